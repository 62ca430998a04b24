import { useEffect, useLayoutEffect, useRef, useState } from 'preact/hooks'
import { isErrorHeader } from '../../api/dead-letters.ts'
import { changes } from '../client.ts'
import { DialogButton } from '../components/dialog.tsx'
import { Marked } from '../components/mark.tsx'
import { Empty, Problem } from '../components/page.tsx'
import { bytes, count, counted } from '../format.ts'
import { may } from '../live.ts'
import { param, setParams } from '../location.ts'
import { ChooseColumns } from './choose-columns.tsx'
import { Filters } from './filters.tsx'
import { ImportRecords } from './import-records.tsx'
import { isRunning, type Reading, RecordStream } from './record-stream.ts'
import { RecordTable } from './table.tsx'
import { ExportRecords, ReplayRecords } from './transfer-dialogs.tsx'
import { Transfers } from './transfers.tsx'
import { fieldColumns, isLive, selection, urlOf } from './view.ts'

/** A search begins this long after the last keystroke. */
const debounceMs = 300
const maxLimit = 1000

/** The record browser for a topic. The component must be remounted when the topic changes. */
export function Records({ topic, partitions }: { topic: string; partitions: number }) {
  const [stream] = useState(() => new RecordStream(topic))
  const [selected, setSelected] = useState<ReadonlySet<string>>(new Set())
  const where = selection()
  const limit = Number(param('limit', '100'))
  const url = urlOf(topic, 'messages', {
    ...where,
    columns: fieldColumns().join(),
    sort: param('sort'),
    descending: param('descending'),
    limit: String(limit),
    isPolled: 'true',
  })
  // A record that was just produced here appears at once, unless that would restart a search.
  const changed = isLive() || where.search !== undefined ? 0 : changes.value
  const start = () => stream.start(url, isLive())
  const typed = ['search', 'id', 'also', 'at', 'start', 'end'].map(name => where[name]).join('\n')
  const lastTyped = useRef(typed)
  useEffect(() => {
    const timer = setTimeout(start, typed === lastTyped.current ? 0 : debounceMs)
    lastTyped.current = typed
    return () => clearTimeout(timer)
  }, [url, changed])
  useEffect(() => () => stream.stop(), [])
  useEffect(() => setSelected(new Set()), [JSON.stringify(where)])
  const isHolding = param('open') !== '' || selected.size > 0
  // Use a layout effect. An ordinary effect runs a frame later, and a record that arrives in between would
  // shift the opened record.
  useLayoutEffect(() => stream.hold(isHolding), [isHolding])
  const reading = stream.reading.value
  const { records, state, notice, errors } = reading
  const isMasked = records.some(record => record.isMasked)
  const release = () => {
    setParams({ open: '' })
    setSelected(new Set())
  }
  return (
    <>
      <Filters topic={topic} partitions={partitions} isMasked={isMasked}>
        <button type="button" onClick={isRunning(reading) ? () => stream.stop() : start}>
          {isRunning(reading) ? 'Stop' : 'Refresh'}
        </button>
      </Filters>
      <div class="record-bar">
        <Progress reading={reading} selected={selected.size} onRelease={release} />
        <Actions topic={topic} reading={reading} selected={selected} />
      </div>
      <Transfers topic={topic} />
      {errors.map(error => (
        <Problem key={error} text={error} />
      ))}
      {notice === null ? null : (
        <p class="record-note" role="status">
          <Marked state="warn">{notice}</Marked>
        </p>
      )}
      {isMasked ? (
        <p class="record-note soft">
          Some fields are masked for you, and shown as ***. You cannot copy these records.
        </p>
      ) : null}
      {/* The headings stay during a scan, so that the one that sorts keeps the focus. */}
      {records.length === 0 && !isRunning(reading) ? null : (
        <RecordTable topic={topic} records={records} selected={selected} onSelect={setSelected} />
      )}
      {state !== 'limit' ? null : limit >= maxLimit ? (
        <p class="below soft">The list ends at {counted(maxLimit, 'record')}. An export has all matches.</p>
      ) : (
        <div class="below">
          <button type="button" onClick={() => setParams({ limit: String(Math.min(maxLimit, limit * 3)) })}>
            Show more
          </button>
        </div>
      )}
      {state === 'end' && records.length === 0 ? (
        <Empty>
          <p>{isFiltered() ? 'No record matches.' : 'There are no records here.'}</p>
        </Empty>
      ) : null}
    </>
  )
}

function isFiltered(): boolean {
  const where = selection()
  return ['search', 'id', 'start', 'end', 'latest', 'committed'].some(name => name in where)
}

function Progress(props: { reading: Reading; selected: number; onRelease(): void }) {
  const { reading, selected, onRelease } = props
  const { scanned, total, bytes: read, state, records, held, arrived } = reading
  const shown = count(records.length)
  const found = `${state === 'limit' ? 'First ' : ''}${shown} found; scanned ${counted(scanned, 'record')} (${bytes(read)})`
  const followed = arrived > records.length + held.length ? `${shown} of ${count(arrived)}` : shown
  const text = isLive()
    ? `${followed} new${state === 'reading' ? '; waiting for more' : ''}`
    : isFiltered()
      ? found
      : state === 'end'
        ? counted(records.length, 'record')
        : `${shown} of up to ${count(total)}`
  return (
    <div class="progress">
      <p class="soft" aria-live="polite">
        {state === 'starting' ? 'Loading …' : text}
        {state === 'stopped' ? '; stopped' : ''}
        {selected === 0 ? '' : `; ${count(selected)} selected`}
      </p>
      {held.length === 0 ? null : (
        <button type="button" onClick={onRelease}>
          Show {counted(held.length, 'new record')}
        </button>
      )}
      {state === 'reading' && !isLive() ? (
        <progress aria-label="Scan" max={total ?? 1} value={scanned} />
      ) : null}
    </div>
  )
}

function Actions(props: { topic: string; reading: Reading; selected: ReadonlySet<string> }) {
  const { topic, reading, selected } = props
  const { records } = reading
  const areDeadLetters = records.some(({ headers }) => headers.some(([name]) => isErrorHeader(name)))
  // A live tail has no end, so only selected records can be taken from it.
  const hasSource = selected.size > 0 || (records.length > 0 && !isLive())
  const mayCopy = may('write') && !records.some(record => record.isMasked)
  const action = (text: string, dialog: preact.VNode, isEnabled = true) => (
    <DialogButton text={`${text} …`} disabled={!isEnabled} dialog={dialog} />
  )
  return (
    <div class="actions">
      {action('Columns', <ChooseColumns records={records} />)}
      {action('Export', <ExportRecords topic={topic} selected={selected} />, hasSource)}
      {!mayCopy
        ? null
        : action(
            areDeadLetters ? 'Replay' : 'Copy',
            <ReplayRecords
              topic={topic}
              records={records}
              selected={selected}
              areDeadLetters={areDeadLetters}
            />,
            hasSource,
          )}
      {may('write') ? action('Import', <ImportRecords topic={topic} />) : null}
    </div>
  )
}
