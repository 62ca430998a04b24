import { useState } from 'preact/hooks'
import type { CompatibilityLevel, SchemaDraft } from '../../../api/schemas.ts'
import { api, ask } from '../../client.ts'
import { Dialog, firstOf, unchanged } from '../../components/dialog.tsx'
import { CodeField, SelectField, TextField } from '../../components/inputs.tsx'
import { go, href } from '../../location.ts'

export const typeNames: Record<string, string> = { AVRO: 'Avro', JSON: 'JSON Schema', PROTOBUF: 'Protobuf' }

const examples: Record<SchemaDraft['type'], string> = {
  AVRO: '{"type": "record", "name": "Order", "fields": [{"name": "id", "type": "string"}]}',
  JSON: '{"type": "object", "properties": {"id": {"type": "string"}}}',
  PROTOBUF: 'syntax = "proto3";\nmessage Order { string id = 1; }',
}

const guarantees: Record<CompatibilityLevel, string> = {
  BACKWARD: 'A new version can read the records of the previous version. Upgrade consumers first.',
  BACKWARD_TRANSITIVE: 'A new version can read the records of all earlier versions. Upgrade consumers first.',
  FORWARD: 'The previous version can read the records of a new version. Upgrade producers first.',
  FORWARD_TRANSITIVE: 'All earlier versions can read the records of a new version. Upgrade producers first.',
  FULL: 'A new version and the previous version can read each other’s records.',
  FULL_TRANSITIVE: 'A new version and all earlier versions can read each other’s records.',
  NONE: 'New versions are not checked, and may break consumers.',
}

export function CreateSubject() {
  const [name, setName] = useState('')
  const [type, setType] = useState<SchemaDraft['type']>('AVRO')
  const [text, setText] = useState('')
  const subject = name.trim()
  return (
    <Dialog
      title="Create a subject"
      action="Create subject"
      obstacle={firstOf(subject === '' && 'Enter a name.', text.trim() === '' && 'Enter the schema.')}
      run={async () => {
        await ask(
          api.schemas[':subject'].$post({
            param: { subject },
            json: { type, text, references: [], basedOn: 0 },
          }),
        )
        go(href(['schemas', subject]))
        return `${subject} is created`
      }}
    >
      <TextField
        label="Name"
        hint="For the topic orders: orders-value, or orders-key"
        value={name}
        onInput={setName}
      />
      <SelectField label="Type" value={type} options={Object.entries(typeNames)} onChange={setType} />
      <CodeField
        label="Schema"
        rows={12}
        spellcheck={false}
        placeholder={examples[type]}
        value={text}
        onInput={setText}
      />
    </Dialog>
  )
}

export function SetCompatibility({ subject, current }: { subject: string; current: string }) {
  const [level, setLevel] = useState(current as CompatibilityLevel)
  return (
    <Dialog
      title={`Compatibility of ${subject}`}
      action="Save"
      obstacle={level === current ? unchanged : null}
      run={async () => {
        await ask(api.schemas[':subject'].$patch({ param: { subject }, json: { level } }))
        return `The compatibility of ${subject} is ${level}`
      }}
    >
      <SelectField
        label="Level"
        hint={guarantees[level]}
        value={level}
        options={Object.keys(guarantees).map(name => [name, name])}
        onChange={setLevel}
      />
      <p>The level applies to future versions. Existing versions are not checked again.</p>
    </Dialog>
  )
}

export function DeleteSubject({ subject }: { subject: string }) {
  return (
    <Dialog
      title={`Delete ${subject}?`}
      action="Delete subject"
      isDangerous
      word={subject}
      run={async () => {
        await ask(api.schemas[':subject'].$delete({ param: { subject } }))
        go('/schemas')
        return `${subject} is deleted`
      }}
    >
      <p>
        All versions will be soft-deleted. Existing records stay readable, because their schemas keep their
        ids. Producers that look up this subject will fail, unless they register their schema again.
      </p>
    </Dialog>
  )
}
