import { useState } from 'preact/hooks'
import type { AccessView, QuotaView } from '../../api/access.ts'
import {
  aclsFor,
  grantProblem,
  mayDo,
  type Program,
  principalOf,
  programs,
  type Sentence,
  sentencesOf,
} from '../access-words.ts'
import { api, ask } from '../client.ts'
import { Dialog } from '../components/dialog.tsx'
import { InputField, SelectField, TextField } from '../components/inputs.tsx'
import { Problem } from '../components/page.tsx'

/** Creates all ACLs that a client needs. */
export function AllowProgram({ view }: { view: AccessView }) {
  const [program, setProgram] = useState<Program>('producer')
  const [user, setUser] = useState('')
  const [topic, setTopic] = useState('')
  const [id, setId] = useState('')
  const grant = { principal: principalOf(user), topic, id: program === 'producer' ? '' : id }
  const problem = grantProblem(grant)
  const isFilled = [user, topic, ...(program === 'producer' ? [] : [id])].every(text => /[^\s,]/.test(text))
  const isReady = isFilled && problem === null
  const acls = isReady ? aclsFor(program, grant) : []
  const denial = acls
    .map(acl => mayDo({ ...view, acls: [...view.acls, ...acls] }, { ...acl, name: acl.resourceName }))
    .find(({ isAllowed }) => !isAllowed)
  return (
    <Dialog
      title="Grant access"
      action="Allow"
      isReady={isReady}
      run={async () => {
        await ask(api.access.acls.$post({ json: { acls } }))
        return denial === undefined
          ? `${user.trim()} may do that now`
          : `The ACLs are created, but ${denial.because}`
      }}
    >
      <SelectField label="Client" value={program} options={Object.entries(programs)} onChange={setProgram} />
      <TextField label="User" value={user} onInput={setUser} />
      <TextField
        label="Topic"
        hint="Separate several with commas. shop-* means all topics that begin with shop-"
        value={topic}
        onInput={setTopic}
      />
      {program === 'producer' ? null : (
        <TextField label={program === 'consumer' ? 'Group' : 'Application id'} value={id} onInput={setId} />
      )}
      <Problem
        text={problem ?? (denial === undefined ? null : `Another ACL overrides this: ${denial.because}.`)}
      />
      {isReady ? (
        <div>
          <p>{user}</p>
          <ul class="plain">
            {sentencesOf(acls).map(({ text }) => (
              <li key={text}>{text}</li>
            ))}
          </ul>
        </div>
      ) : null}
    </Dialog>
  )
}

export function TakeAway({ principal, sentence }: { principal: string; sentence: Sentence }) {
  return (
    <Dialog
      title="Delete ACL"
      action="Delete ACL"
      isDangerous
      run={async () => {
        await ask(api.access.acls.$delete({ json: { acls: sentence.acls } }))
        return 'The ACL is deleted'
      }}
    >
      <p>
        {principal} {sentence.text}. Clients that need this fail from now on.
      </p>
    </Dialog>
  )
}

export function AddUser() {
  const [typed, setName] = useState('')
  const name = typed.trim().replace(/^User:/, '')
  const [password, setPassword] = useState('')
  return (
    <Dialog
      title="Add user"
      action="Add user"
      isReady={name !== '' && password.length >= 8}
      run={async () => {
        await ask(api.access.users[':name'].$put({ param: { name }, json: { password } }))
        return `${name} can authenticate`
      }}
    >
      <TextField label="Name" value={typed} onInput={setName} />
      <InputField
        label="Password"
        hint="At least 8 characters. It replaces the password of an existing user."
        type="password"
        value={password}
        autocomplete="new-password"
        onInput={setPassword}
      />
      <p class="soft">For authentication with SCRAM-SHA-512. Grant access separately.</p>
    </Dialog>
  )
}

export function DeleteUser({ name }: { name: string }) {
  return (
    <Dialog
      title={`Delete ${name}`}
      action="Delete user"
      isDangerous
      word={name}
      run={async () => {
        await ask(api.access.users[':name'].$delete({ param: { name } }))
        return `${name} is deleted`
      }}
    >
      <p>{name} can no longer authenticate. The user’s ACLs stay until you delete them.</p>
    </Dialog>
  )
}

const entityTypes = { user: 'A user', 'client-id': 'A client id' }

const rateLabels = { producer_byte_rate: 'Produce quota in MB/s', consumer_byte_rate: 'Fetch quota in MB/s' }

/** Shows the present quotas of a user or client id, and changes only those that the user edits. */
export function SetQuota({ quotas }: { quotas: readonly QuotaView[] }) {
  const [type, setType] = useState<'user' | 'client-id'>('user')
  const [typed, setName] = useState('')
  const [edits, setEdits] = useState<Record<string, string>>({})
  const name = type === 'user' ? typed.trim().replace(/^User:/, '') : typed.trim()
  const present =
    quotas.find(({ owner }) => JSON.stringify(owner) === JSON.stringify([[type, name]]))?.limits ?? {}
  const presentText = (key: string) => (present[key] === undefined ? '' : String(present[key] / 1e6))
  const changes = Object.entries(edits)
    .filter(([key, text]) => text.trim() !== presentText(key))
    .map(([key, text]) => [key, text.trim() === '' ? null : Math.round(Number(text) * 1e6)] as const)
  const isValid = changes.every(([, rate]) => rate === null || (rate > 0 && Number.isFinite(rate)))
  return (
    <Dialog
      title="Set quota"
      action="Set quota"
      isReady={name !== '' && changes.length > 0 && isValid}
      run={async () => {
        await ask(
          api.access.quotas.$put({ json: { entity: { [type]: name }, limits: Object.fromEntries(changes) } }),
        )
        return `The quota of ${name} is set`
      }}
    >
      <SelectField label="For" value={type} options={Object.entries(entityTypes)} onChange={setType} />
      <TextField label="Name" value={typed} onInput={setName} />
      {Object.entries(rateLabels).map(([key, label]) => (
        <TextField
          key={key}
          label={label}
          value={edits[key] ?? presentText(key)}
          onInput={text => setEdits({ ...edits, [key]: text })}
        />
      ))}
      <p class="soft">Quotas apply on each broker. An empty field means no limit of its own.</p>
      <Problem text={isValid ? null : 'A quota is a positive number, such as 4.1.'} />
    </Dialog>
  )
}
