import { useEffect, useState } from 'preact/hooks'
import type { TransferView } from '../../api/records.ts'
import { ask, changed, failureOf } from '../client.ts'
import { Dialog, Field, firstOf, say } from '../components/dialog.tsx'
import { Checkbox, InputField, SelectField } from '../components/inputs.tsx'
import { Problem } from '../components/page.tsx'
import { counted } from '../format.ts'
import { skippedIn } from './transfer-words.ts'
import { expectTransfer } from './transfers.tsx'
import { urlOf } from './view.ts'

const fileFormats = [
  ['jsonl', 'JSON Lines with key, value and headers'],
  ['csv', 'CSV'],
  ['lines', 'Plain lines: each is a value'],
] as const

/**
 * Produces the records of a file. The server checks the whole file first, so that a bad line causes no
 * partial import.
 */
export function ImportRecords({ topic }: { topic: string }) {
  const [file, setFile] = useState<File | null>(null)
  const [as, setAs] = useState('jsonl')
  const [keepsPartitions, setKeepsPartitions] = useState(false)
  const [keepsTimestamps, setKeepsTimestamps] = useState(false)
  const [withoutSchema, setWithoutSchema] = useState(false)
  const [fromLine, setFromLine] = useState('')
  const [preview, setPreview] = useState<TransferView | Error | null>(null)
  const upload = (isPreview: boolean, signal: AbortSignal | null = null) => {
    const flags = Object.entries({ keepsPartitions, keepsTimestamps, withoutSchema, isPreview }).filter(
      ([, isSet]) => isSet,
    )
    const url = urlOf(topic, 'import', {
      as,
      fromLine,
      ...Object.fromEntries(flags.map(([name]) => [name, 'true'])),
    })
    const headers = { 'content-type': 'application/octet-stream' }
    return ask<TransferView>(fetch(url, { method: 'POST', headers, body: file, signal }))
  }
  useEffect(() => {
    setPreview(null)
    if (file === null) return
    const stopping = new AbortController()
    const show = (result: TransferView | Error) => stopping.signal.aborted || setPreview(result)
    upload(true, stopping.signal).then(show, show)
    return () => stopping.abort()
  }, [file, as, fromLine, keepsPartitions, keepsTimestamps, withoutSchema])
  const choose = (chosen: File | null) => {
    setFile(chosen)
    const extension = chosen?.name.split('.').at(-1)?.toLowerCase()
    setAs(extension === 'csv' || extension === 'tsv' ? 'csv' : extension === 'txt' ? 'lines' : 'jsonl')
  }
  const checked = preview instanceof Error ? null : preview
  return (
    <Dialog
      title={`Import to ${topic}`}
      action="Import"
      obstacle={firstOf(
        file === null && 'Choose a file.',
        checked === null && 'The file must pass the check first.',
        checked?.written === 0 && 'The file has no record to import.',
      )}
      run={async () => {
        upload(false).then(changed, error => say(failureOf(error)))
        expectTransfer()
        return 'The import has started. Keep this tab open'
      }}
    >
      <Field label="File">
        <input type="file" onChange={event => choose(event.currentTarget.files?.[0] ?? null)} />
      </Field>
      <SelectField label="Read it as" value={as} options={fileFormats} onChange={setAs} />
      {as === 'lines' ? null : (
        <div>
          <Checkbox label="Keep partitions" checked={keepsPartitions} onChange={setKeepsPartitions} />
          <Checkbox label="Keep timestamps" checked={keepsTimestamps} onChange={setKeepsTimestamps} />
        </div>
      )}
      <Checkbox label="Import without a schema" checked={withoutSchema} onChange={setWithoutSchema} />
      <InputField
        label="From line"
        hint="Empty: all lines"
        type="number"
        min="1"
        value={fromLine}
        onInput={setFromLine}
      />
      <Problem text={preview instanceof Error ? preview.message : null} />
      <p role="status">
        {checked !== null
          ? [
              `${counted(checked.written, 'record')} will be produced.`,
              ...skippedIn(checked.skipped),
              ...checked.notices,
            ].join(' ')
          : file !== null && preview === null
            ? 'Checking the file …'
            : ''}
      </p>
    </Dialog>
  )
}
