import { useState } from 'preact/hooks'
import { aclsFor, type Program, programs, type Sentence, sentencesOf } from '../access-words.ts'
import { api, ask } from '../client.ts'
import { Dialog } from '../components/dialog.tsx'
import { InputField, SelectField, TextField } from '../components/inputs.tsx'

/** Creates all ACLs that a client needs. */
export function AllowProgram() {
  const [program, setProgram] = useState<Program>('producer')
  const [user, setUser] = useState('')
  const [topic, setTopic] = useState('')
  const [id, setId] = useState('')
  const principal = user.includes(':') ? user : `User:${user}`
  const isReady = user !== '' && topic !== '' && (program === 'producer' || id !== '')
  const acls = isReady ? aclsFor(program, { principal, topic, id }) : []
  return (
    <Dialog
      title="Grant access"
      action="Allow"
      isReady={isReady}
      run={async () => {
        await ask(api.access.acls.$post({ json: { acls } }))
        return `${user} may do that now`
      }}
    >
      <SelectField label="Client" value={program} options={Object.entries(programs)} onChange={setProgram} />
      <TextField label="User" value={user} onInput={setUser} />
      <TextField
        label="Topic"
        hint="shop-* means all topics that begin with shop-"
        value={topic}
        onInput={setTopic}
      />
      {program === 'producer' ? null : (
        <TextField label={program === 'consumer' ? 'Group' : 'Application id'} value={id} onInput={setId} />
      )}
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
  const [name, setName] = useState('')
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
      <TextField label="Name" value={name} onInput={setName} />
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

export function SetQuota() {
  const [type, setType] = useState<'user' | 'client-id'>('user')
  const [name, setName] = useState('')
  const [writes, setWrites] = useState('')
  const [reads, setReads] = useState('')
  const numbers = [writes, reads].map(text => (text.trim() === '' ? null : Number(text) * 1e6))
  return (
    <Dialog
      title="Set quota"
      action="Set quota"
      isReady={name !== '' && numbers.every(value => value === null || value > 0)}
      run={async () => {
        const [producer, consumer] = numbers
        const limits = { producer_byte_rate: producer ?? null, consumer_byte_rate: consumer ?? null }
        await ask(api.access.quotas.$put({ json: { entity: { [type]: name }, limits } }))
        return `The quota of ${name} is set`
      }}
    >
      <SelectField label="For" value={type} options={Object.entries(entityTypes)} onChange={setType} />
      <TextField label="Name" value={name} onInput={setName} />
      <TextField label="Produce quota in MB/s" value={writes} onInput={setWrites} />
      <TextField
        label="Fetch quota in MB/s"
        hint="For each broker. An empty field means no limit."
        value={reads}
        onInput={setReads}
      />
    </Dialog>
  )
}
