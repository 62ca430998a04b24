import { useState } from 'preact/hooks'
import type { AccessView, QuotaView } from '../../api/access.ts'
import { quotaNameProblem } from '../../api/quota-names.ts'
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
import { Dialog, firstOf, unchanged } from '../components/dialog.tsx'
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
      obstacle={firstOf(problem, !isFilled && 'Fill in all fields.')}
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
      <Problem text={denial === undefined ? null : `Another ACL overrides this: ${denial.because}.`} />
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
      obstacle={firstOf(name === '' && 'Enter a name.', password.length < 8 && 'The password is too short.')}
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

const quotaOwners = {
  user: 'A user',
  'client-id': 'A client id',
  'default user': 'Each user without a quota of their own',
  'default client-id': 'Each client id without a quota of its own',
}

const rateLabels = { producer_byte_rate: 'Produce quota in MB/s', consumer_byte_rate: 'Fetch quota in MB/s' }

/** Shows the present quotas of a user or client id, and changes only those that the user edits. */
export function SetQuota({ quotas }: { quotas: readonly QuotaView[] }) {
  const [choice, setChoice] = useState<keyof typeof quotaOwners>('user')
  const [typed, setName] = useState('')
  const [edits, setEdits] = useState<Record<string, string>>({})
  const type = choice.replace('default ', '')
  const given = type === 'user' ? typed.trim().replace(/^User:/, '') : typed.trim()
  const name = choice === type ? given : null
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
      obstacle={firstOf(
        name === '' && 'Enter a name.',
        changes.some(([, rate]) => rate !== null) && quotaNameProblem(name),
        !isValid && 'A quota is a positive number, such as 4.1.',
        changes.length === 0 && unchanged,
      )}
      run={async () => {
        await ask(
          api.access.quotas.$put({ json: { entity: { [type]: name }, limits: Object.fromEntries(changes) } }),
        )
        return name === null ? 'The default quota is set' : `The quota of ${name} is set`
      }}
    >
      <SelectField label="For" value={choice} options={Object.entries(quotaOwners)} onChange={setChoice} />
      {name === null ? null : <TextField label="Name" value={typed} onInput={setName} />}
      {Object.entries(rateLabels).map(([key, label]) => (
        <TextField
          key={key}
          label={label}
          value={edits[key] ?? presentText(key)}
          onInput={text => setEdits({ ...edits, [key]: text })}
        />
      ))}
      <p class="soft">Quotas apply on each broker. An empty field means no limit of its own.</p>
    </Dialog>
  )
}
