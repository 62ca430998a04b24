import { useEffect, useState } from 'preact/hooks'
import type { LogEntry, LogKind, LogPage } from '../../api/logs.ts'
import { api, ask, useSearch } from '../client.ts'
import { ParamSelect } from '../components/inputs.tsx'
import { LogText, shortened } from '../components/log-text.tsx'
import { Mark } from '../components/mark.tsx'
import { Empty, PageHead, RequestState } from '../components/page.tsx'
import { SearchBox } from '../components/search-box.tsx'
import { Sparkline } from '../components/sparkline.tsx'
import { count, counted, dateTime, span } from '../format.ts'
import type { State } from '../health.ts'
import { nowMs, processNames } from '../live.ts'
import { param, setParams } from '../location.ts'
import { range } from '../range.ts'

type Level = 'INFO' | 'WARN' | 'ERROR'
const liveMs = 2_000
/**
 * Rows are loaded in small steps, because every update redraws the whole list. The API returns at most 500
 * rows.
 */
const rowsPerStep = 100
const maxRows = 500
const entriesPerStep = 300
/** A search in a time range may read whole topics, so it begins this long after the last keystroke. */
const debounceMs = 400
const newest = { from: '0', to: '0' }
const levels = Object.entries({ INFO: 'All levels', WARN: 'Warnings and errors', ERROR: 'Errors' })
const orders = Object.entries({ '': 'Grouped by kind', time: 'Newest first' })
const states: Record<string, State> = { ERROR: 'bad', FATAL: 'bad', WARN: 'warn' }

/**
 * The Logs page. Entries that differ only in numbers and names are grouped into one row, so that a rare
 * message stays visible among thousands of entries.
 */
export function Logs() {
  const level = param('level', 'INFO') as Level
  const isByTime = param('order') === 'time'
  const query = { level, search: useSearchText(), server: param('server') }
  const [rows, setRows] = useState(rowsPerStep)
  const {
    value: page,
    error,
    isPending,
  } = useSearch(
    `${level} ${query.server} ${range.value?.key}`,
    `${rows} ${query.search}`,
    signal =>
      ask(
        api.logs.kinds.$get(
          { query: { ...query, count: rows, ...(range.value?.bounds() ?? newest) } },
          { init: { signal } },
        ),
      ),
    range.value?.everyMs ?? liveMs,
  )
  // A server may have left since.
  const servers = new Set(['', ...processNames(), query.server])
  return (
    <>
      <PageHead
        title="Logs"
        about={
          page === null || page.sinceMs === null
            ? undefined
            : `${(page.thinnedUntilMs ?? page.unsearchedUntilMs) ? 'At least ' : ''}${page.entries === 1 ? '1 entry' : `${count(page.entries)} entries`} since ${dateTime(page.sinceMs, nowMs.peek())}${isByTime ? '' : ', grouped by kind'}`
        }
      />
      <div class="tools">
        <SearchBox label="Search messages" />
        <ParamSelect name="level" label="Lowest level" value={level} options={levels} />
        <ParamSelect
          name="server"
          label="Server"
          value={query.server}
          options={[...servers].map(name => [name, name || 'All servers'])}
        />
        <ParamSelect name="order" label="Order" value={isByTime ? 'time' : ''} options={orders} />
      </div>
      <RequestState value={page} error={error} />
      {page === null ? null : <Gaps {...page} />}
      {page?.kinds.length === 0 ? <Empty text={isPending ? 'Searching …' : whyEmpty(page, query)} /> : null}
      {isByTime ? (
        <Entries template="" query={query} />
      ) : (
        <ol class="kinds">
          {page?.kinds.map(kind => (
            <Kind key={`${kind.level} ${kind.class} ${kind.template}`} kind={kind} query={query} />
          ))}
        </ol>
      )}
      {isByTime || page === null || page.found <= rows ? null : (
        <p class="below soft">
          {count(rows)} of {counted(page.found, 'kind')}. Search to find others.
          {rows < maxRows ? (
            <button type="button" onClick={() => setRows(rows + rowsPerStep)}>
              Show more
            </button>
          ) : null}
        </p>
      )}
    </>
  )
}

function useSearchText(): string {
  const typed = param('search')
  const [settled, setSettled] = useState(typed)
  useEffect(() => {
    const timer = setTimeout(() => setSettled(typed), debounceMs)
    return () => clearTimeout(timer)
  }, [typed])
  return range.value === null ? typed : settled
}

function whyEmpty({ sinceMs, unsearchedUntilMs }: LogPage, { level, search, server }: Query): string {
  const since = (ms: number) => `No entry since ${dateTime(ms, nowMs.peek())} matches.`
  if (range.value === null)
    return sinceMs === null
      ? 'No log entry has arrived yet. The monitor needs a source for each log, such as vivarium agent on each machine.'
      : `${since(sinceMs)} To search older entries, choose a time range in the top bar.`
  if (unsearchedUntilMs !== undefined) return since(unsearchedUntilMs)
  return level === 'INFO' && search === '' && server === ''
    ? 'There is no log entry from that time.'
    : 'No entry matches.'
}

/** Says which parts of the time range the page does not cover completely. */
function Gaps({ unsearchedUntilMs, thinnedUntilMs }: LogPage) {
  const at = (ms: number) => dateTime(ms, nowMs.peek())
  return (
    <>
      {unsearchedUntilMs === undefined ? null : (
        <p class="banner">
          Entries before {at(unsearchedUntilMs)} were not searched, because there are too many or Kafka does
          not answer. To search them, choose a time range that ends then.
        </p>
      )}
      {thinnedUntilMs === undefined ? null : (
        <p class="banner">
          Frequent messages are counted and listed only since {at(thinnedUntilMs)}. To see older ones, search
          for them or choose a time range that ends then.
        </p>
      )}
    </>
  )
}

interface Query {
  level: Level
  search: string
  server: string
}

function Kind({ kind, query }: { kind: LogKind; query: Query }) {
  const { template, level, class: name, message, servers, count: times, lastMs, perMinute } = kind
  const isOpen = param('kind') === template
  return (
    <li>
      <button
        type="button"
        class="line"
        data-row
        aria-expanded={isOpen}
        onClick={() => setParams({ kind: isOpen ? '' : template })}
      >
        {states[level] === undefined ? <span class="mark" /> : <Mark state={states[level]} />}
        <span class="message" title={name}>
          {shortened(message)}{' '}
          {kind.reason === undefined ? null : <span class="soft">{shortened(kind.reason)}</span>}
        </span>
        <span class="soft from" title={servers.join(', ')}>
          {servers.length > 1 ? counted(servers.length, 'server') : servers[0]}
        </span>
        <Sparkline
          values={perMinute}
          label={range.value === null ? 'Entries a minute in the last half hour' : 'Entries over that time'}
        />
        <span class="number">{count(times)}</span>
        <span class="soft ago">{span(nowMs.peek() - lastMs)} ago</span>
      </button>
      {isOpen ? <Entries template={template} query={query} /> : null}
    </li>
  )
}

function Entries({ template, query }: { template: string; query: Query }) {
  const [limit, setLimit] = useState(entriesPerStep)
  const key = `${template} ${JSON.stringify(query)} ${range.value?.key}`
  // One entry more than is shown tells whether there are others.
  const { value: loaded, error } = useSearch(
    key,
    String(limit),
    signal =>
      ask(
        api.logs.entries.$get(
          { query: { ...query, template, count: limit + 1, ...(range.value?.bounds() ?? newest) } },
          { init: { signal } },
        ),
      ),
    range.value?.everyMs ?? liveMs,
  )
  // New entries would push an open one down, and soon out of the list.
  const [held, setHeld] = useState<readonly LogEntry[] | null>(null)
  useEffect(() => setHeld(null), [key, limit])
  const entries = held ?? loaded
  const hold = (list: Element) => setHeld(list.querySelector('details[open]') && entries)
  return (
    <>
      <RequestState value={entries} error={error} />
      <ol
        class={`entries mono${template === '' ? ' whole' : ''}`}
        onToggleCapture={event => hold(event.currentTarget)}
      >
        {entries?.slice(0, limit).map(entry => (
          <li key={entry.id}>
            {states[entry.level] === undefined ? null : <Mark state={states[entry.level]!} />}{' '}
            <time>{dateTime(entry.ts, nowMs.peek())}</time> <span class="soft">{entry.server}</span>{' '}
            <LogText
              message={entry.message}
              stack={entry.stack}
              openNote="New entries wait until you close this."
            />
          </li>
        ))}
      </ol>
      {entries === null || entries.length <= limit ? null : (
        <p class="below soft">
          These are the newest {count(limit)} entries.
          <button type="button" onClick={() => setLimit(limit * 2)}>
            Show older entries
          </button>
        </p>
      )}
    </>
  )
}
