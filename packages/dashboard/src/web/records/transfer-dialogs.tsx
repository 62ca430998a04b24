import { useState } from 'preact/hooks'
import { originHeader } from '../../api/dead-letters.ts'
import type { RecordView } from '../../api/records.ts'
import { api, ask, refusalOf, useSearch } from '../client.ts'
import { Dialog } from '../components/dialog.tsx'
import { Checkbox, SelectField, TextField } from '../components/inputs.tsx'
import { counted } from '../format.ts'
import { positionOf } from './table.tsx'
import { expectTransfer } from './transfers.tsx'
import { fieldColumns, selection, urlOf } from './view.ts'

const topicList = { sort: 'name', descending: 'false', internal: 'false', services: 'false' } as const

/** The selected records, or else all that match the filters. */
function sourceOf(selected: ReadonlySet<string>): { title: string; where: Record<string, string> } {
  const where = selection()
  if (selected.size === 0) return { title: 'all matching records', where }
  const { keyFormat = '', valueFormat = '' } = where
  return {
    title: counted(selected.size, 'selected record'),
    where: { only: [...selected].join(), keyFormat, valueFormat },
  }
}

export function ExportRecords({ topic, selected }: { topic: string; selected: ReadonlySet<string> }) {
  const [as, setAs] = useState('jsonl')
  const { title, where } = sourceOf(selected)
  return (
    <Dialog
      title={`Export ${title}`}
      action="Export"
      run={async signal => {
        const link = document.createElement('a')
        link.href = urlOf(topic, 'export', { ...where, as, columns: fieldColumns().join() })
        link.download = `${topic}.${as}`
        // A browser does not show why a download was refused, so the request is checked first.
        const check = await fetch(link.href.replace('?', '?isPreview=true&'), { signal })
        if (!check.ok) throw await refusalOf(check)
        link.click()
        expectTransfer()
        return 'The export has started'
      }}
    >
      <SelectField
        label="File format"
        hint={
          as === 'csv' ? 'Has a column for each field in the list' : 'Can be imported again byte for byte'
        }
        value={as}
        options={[
          ['jsonl', 'JSON Lines'],
          ['csv', 'CSV, for spreadsheets'],
        ]}
        onChange={setAs}
      />
      <p>The records are in offset order within each partition, and are not truncated.</p>
    </Dialog>
  )
}

/** Copies records to another topic, or dead letters back to where they failed. */
export function ReplayRecords(props: {
  topic: string
  records: readonly RecordView[]
  selected: ReadonlySet<string>
  areDeadLetters: boolean
}) {
  const { topic, records, selected, areDeadLetters } = props
  const { title, where } = sourceOf(selected)
  const { also: _, ...own } = where
  const origins = originsOf(records.filter(record => selected.size === 0 || selected.has(positionOf(record))))
  const [to, setTo] = useState('')
  const [withoutErrors, setWithoutErrors] = useState(areDeadLetters)
  const [withUncommitted, setWithUncommitted] = useState(false)
  const [withReplayed, setWithReplayed] = useState(false)
  const { value: topics } = useSearch('topics', to, () =>
    ask(api.topics.$get({ query: { ...topicList, search: to, from: '0', count: '20' } })),
  )
  const verb = areDeadLetters ? 'Replay' : 'Copy'
  return (
    <Dialog
      title={`${verb} ${title}`}
      action={verb}
      obstacle={to.trim() !== '' || origins.length > 0 ? null : 'Enter the target topic.'}
      run={async () => {
        const json = {
          ...(to.trim() !== '' && { to: to.trim() }),
          where: own as never,
          resumeAt: [],
          withoutErrors,
          withUncommitted,
          withReplayed,
        }
        await ask(api.topics[':name'].replays.$post({ param: { name: topic }, json }))
        expectTransfer()
        return 'Copying has started'
      }}
    >
      <TextField
        label="Target topic"
        {...(origins.length > 0 && {
          hint: `Empty: the topic in which each one failed, such as ${origins.join(', ')}`,
        })}
        value={to}
        list="topics"
        onInput={setTo}
      />
      <datalist id="topics">
        {topics?.rows.map(({ name }) => (
          <option key={name} value={name} />
        ))}
      </datalist>
      <div>
        {areDeadLetters ? (
          <>
            <Checkbox label="Remove the error headers" checked={withoutErrors} onChange={setWithoutErrors} />
            <Checkbox
              label="Include letters that were replayed before"
              checked={withReplayed}
              onChange={setWithReplayed}
            />
          </>
        ) : null}
        <Checkbox
          label="Include records of aborted and open transactions"
          checked={withUncommitted}
          onChange={setWithUncommitted}
        />
      </div>
      <p>
        {selected.size === 0 ? `This takes every match in ${topic}, not only the listed ones. ` : ''}
        {areDeadLetters && !withReplayed ? 'Letters that an earlier replay has sent are left out. ' : ''}
        The copies keep their keys and headers, and get the current time. Every consumer of the target topic
        will receive them. The originals stay in {topic}.
      </p>
    </Dialog>
  )
}

/** Some of the topics in which dead letters have failed. */
function originsOf(records: readonly RecordView[]): string[] {
  const names = records.flatMap(({ headers }) => {
    const content = originHeader(headers, 'topic')
    return content != null && 'text' in content ? content.text : []
  })
  return [...new Set(names)].slice(0, 3)
}
