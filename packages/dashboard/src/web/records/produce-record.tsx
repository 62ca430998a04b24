import { useState } from 'preact/hooks'
import type { Content, RecordView, SchemaView } from '../../api/records.ts'
import { api, ask, useAnswer } from '../client.ts'
import { Dialog, Note } from '../components/dialog.tsx'
import { Checkbox, CodeField, InputField, TextField } from '../components/inputs.tsx'
import { Problem } from '../components/page.tsx'
import { prettyJson } from '../format.ts'
import { base64Of, isTruncated, loadRecord } from './whole-record.ts'

type Part = 'key' | 'value'
/** A value of null stays null until the user types into it. */
type Header = readonly [name: string, text: string | null]
const parts = ['key', 'value'] as const
const schemaRetryMs = 5_000

/**
 * Produces a copy of a listed record, which the user may edit first. The record is fetched again, because the
 * list truncates long records.
 */
export function ProduceAgain({ topic, record }: { topic: string; record: RecordView }) {
  // Only the schemas of a registry can encode JSON, so anything else is edited as it is stored.
  const formatOf = (part: Part) => (record[part]?.schema === undefined ? 'raw' : '')
  const { value: loaded, error } = useAnswer('whole record', async () => {
    const [copy, stored] = await Promise.all([
      loadRecord(topic, record, { keyFormat: formatOf('key'), valueFormat: formatOf('value') }),
      loadRecord(topic, record, { keyFormat: 'raw', valueFormat: 'raw' }),
    ])
    return { copy, stored }
  })
  if (loaded !== null && !Object.values(loaded).some(isTruncated))
    return <ProduceRecord topic={topic} {...loaded} />
  const problem =
    loaded === null ? error : 'The record is too large to edit here. Select it and copy it instead.'
  return problem === null ? null : (
    <Note title={`Produce to ${topic}`}>
      <Problem text={problem} />
    </Note>
  )
}

/**
 * Produces a record, which may begin as a `copy` of another. A key or value that the user does not edit keeps
 * its `stored` bytes, and with them its version of the schema.
 */
export function ProduceRecord(props: { topic: string; copy?: RecordView; stored?: RecordView }) {
  const { topic, copy, stored } = props
  const { value: schemas, error } = useAnswer(
    `schemas of ${topic}`,
    () => ask(api.topics[':name'].schemas.$get({ param: { name: topic } })),
    schemaRetryMs,
  )
  const copied = copy?.headers ?? []
  const unread = [copy?.key, copy?.value, ...copied.map(([, content]) => content)].filter(
    content => !isDecoded(content),
  )
  const isBinary = unread.some(content => content && 'base64' in content)
  const [initial] = useState({ key: textOf(copy?.key, isBinary), value: textOf(copy?.value, isBinary) })
  const [texts, setTexts] = useState(initial)
  /** Parts that are produced without a schema, although the topic has one. */
  const [plain, setPlain] = useState<readonly Part[]>(
    copy === undefined ? [] : parts.filter(part => !isDecoded(copy[part])),
  )
  const [headers, setHeaders] = useState<readonly Header[]>(
    copied.map(([name, content]) => [name, content && textOf(content, isBinary)]),
  )
  const [isTombstone, setTombstone] = useState(copy?.value === null)
  const hasEmptyKey = copy?.key != null && textOf(copy.key, false) === ''
  const [chosenPartition, setPartition] = useState<string | null>(null)
  // The original's producer may have had another partitioner, so the key alone does not find its partition.
  const partition =
    chosenPartition ?? (copy !== undefined && texts.key === initial.key ? `${copy.partition}` : '')
  const isAsJson = (part: Part) =>
    (schemas?.[part] != null || isDecoded(copy?.[part])) && !plain.includes(part)
  const isKept = (part: Part) => isDecoded(copy?.[part]) && isAsJson(part) && texts[part] === initial[part]
  const withSchema = parts.filter(part => isAsJson(part) && !isKept(part))
  const isNull = { key: texts.key === '' && !hasEmptyKey, value: isTombstone }
  const needsSchemas = parts.some(part => !isNull[part] && !isKept(part) && !plain.includes(part))
  const asBase64 = (text: string) => (isBinary ? text : base64Of({ text }))
  const contentOf = (part: Part) => {
    if (isNull[part]) return null
    if (isKept(part)) return base64Of(stored![part]!)
    return withSchema.includes(part) ? texts[part] : asBase64(texts[part])
  }
  const choice = (part: Part) => (
    <SchemaChoice
      schema={schemas?.[part] ?? null}
      text={texts[part]}
      isUsed={isAsJson(part)}
      onChange={isUsed =>
        setPlain(
          isUsed ? plain.filter(other => other !== part) : [...plain.filter(other => other !== part), part],
        )
      }
    />
  )
  const label = (text: string, part: Part) =>
    isAsJson(part) ? `${text}, as JSON` : isBinary ? `${text}, as base64` : text
  return (
    <Dialog
      title={`Produce to ${topic}`}
      action="Produce"
      obstacle={
        schemas !== null || !needsSchemas ? null : 'The record cannot be checked until its schema is known.'
      }
      run={async () => {
        const json = {
          key: contentOf('key'),
          value: contentOf('value'),
          headers: headers
            .filter(([name, text]) => name !== '' || text !== '')
            .map(([name, text]): [string, string | null] => [name, text && asBase64(text)]),
          encoding: 'base64' as const,
          withSchema,
          ...(partition === '' ? {} : { partition: Number(partition) }),
        }
        await ask(api.topics[':name'].messages.$post({ param: { name: topic }, json }))
        return `Produced a record to ${topic}`
      }}
    >
      {schemas !== null ? null : error === null ? (
        <p class="soft">Looking for the schemas of {topic} …</p>
      ) : (
        <>
          <Problem text={`It is unknown whether ${topic} has a schema: ${error}`} />
          <Checkbox
            label="Produce without a schema"
            checked={plain.length === parts.length}
            onChange={isPlain => setPlain(isPlain ? parts : [])}
          />
        </>
      )}
      <div class="side">
        <TextField
          label={label('Key', 'key')}
          hint={hasEmptyKey ? 'Empty: an empty key' : 'Empty: null'}
          value={texts.key}
          onInput={text => setTexts({ ...texts, key: text })}
        />
        <InputField
          label="Partition"
          hint="Empty: chosen by key"
          type="number"
          min="0"
          value={partition}
          onInput={setPartition}
        />
      </div>
      {choice('key')}
      <CodeField
        label={label('Value', 'value')}
        disabled={isTombstone}
        rows={8}
        value={texts.value}
        onInput={text => setTexts({ ...texts, value: text })}
      />
      <Checkbox label="Tombstone" checked={isTombstone} onChange={setTombstone} />
      {isTombstone ? null : choice('value')}
      <Headers headers={headers} isBinary={isBinary} onChange={setHeaders} />
      {copy?.transaction === 'aborted' || copy?.transaction === 'open' ? (
        <Problem
          text={`The transaction of the original is ${copy.transaction}, but this copy will be committed.`}
        />
      ) : null}
      <p>Every consumer of the topic will receive it. A record cannot be taken back.</p>
    </Dialog>
  )
}

function Headers(props: {
  headers: readonly Header[]
  isBinary: boolean
  onChange: (headers: readonly Header[]) => void
}) {
  const { headers, isBinary, onChange } = props
  const change = (at: number, header: Header) => onChange(headers.with(at, header))
  return (
    <fieldset class="headers">
      <legend>{isBinary ? 'Headers, as base64' : 'Headers'}</legend>
      {headers.map(([name, text], index) => (
        <div key={String(index)}>
          <input
            aria-label={`Name of header ${index + 1}`}
            placeholder="Name"
            value={name}
            onInput={event => change(index, [event.currentTarget.value, text])}
            autocomplete="off"
          />
          <input
            aria-label={`Value of header ${index + 1}`}
            placeholder={text === null ? 'null' : 'Value'}
            value={text ?? ''}
            onInput={event => change(index, [name, event.currentTarget.value])}
            autocomplete="off"
          />
          <button
            type="button"
            class="quiet"
            aria-label={`Remove header ${index + 1}`}
            onClick={() => onChange(headers.filter((_, at) => at !== index))}
          >
            Remove
          </button>
        </div>
      ))}
      <button type="button" class="quiet flush" onClick={() => onChange([...headers, ['', '']])}>
        Add header
      </button>
    </fieldset>
  )
}

function SchemaChoice(props: {
  schema: SchemaView | null
  text: string
  isUsed: boolean
  onChange: (isUsed: boolean) => void
}) {
  const { schema, isUsed, onChange } = props
  if (schema === null) return null
  const { kind, id, text } = schema
  // A Protobuf schema can have several messages.
  const name = /^\s*\{\s*"@type":\s*"([^"]+)"/.exec(props.text)?.[1] ?? schema.name
  return (
    <div>
      <Checkbox label={`Encode as ${kind}${name && `: ${name}`}`} checked={isUsed} onChange={onChange} />
      <details>
        <summary class="soft">Schema {id}</summary>
        <pre class="content">{prettyJson(text) ?? text}</pre>
      </details>
    </div>
  )
}

/** Whether it was decoded with a schema of the registry. */
function isDecoded(content: Content | null | undefined): boolean {
  return content != null && 'text' in content && content.schema !== undefined
}

function textOf(content: Content | null | undefined, asBase64: boolean): string {
  if (content == null) return ''
  if ('base64' in content) return content.base64
  if (isDecoded(content)) return prettyJson(content.text) ?? content.text
  return asBase64 ? base64Of(content) : content.text
}
