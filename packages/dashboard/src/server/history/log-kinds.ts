import type { LogRecord } from '@vivarium/monitor'
import type { TimeRange } from '../../api/history.ts'
import type { EntryQuery, LogEntry, LogGaps, LogKind, LogPage, LogQuery } from '../../api/logs.ts'

const remembered = 10_000
const shownEntries = 300
const shownKinds = 500
/** Bars of the small chart beside each kind. */
const bars = 30
const minuteMs = 60_000
const ranks: Record<string, number> = { TRACE: 0, DEBUG: 1, INFO: 2, WARN: 3, ERROR: 4, FATAL: 5 }

export type Remembered = LogEntry & { template: string }
export type LogFilter = Pick<LogQuery, 'level' | 'search' | 'server'> & { template?: string }

export function entryOf({
  ts,
  server,
  level,
  class: name,
  message,
  stack,
  template,
  source,
}: LogRecord): Remembered {
  const id = `${server} ${ts} ${source?.offset ?? message}`
  const entry = { id, ts, server, level, class: name, message, template }
  return stack === undefined ? entry : { ...entry, stack }
}

/** The newest log entries, grouped by kind on request. Pure. */
export class LogKinds {
  /** Entries up to this time may have been dropped to make room. */
  droppedUntilMs = 0
  readonly gaps: LogGaps
  #byId = new Map<string, Remembered>()
  #sorted: Remembered[] | null = null

  constructor(entries: readonly Remembered[] = [], gaps: LogGaps = {}) {
    this.gaps = gaps
    for (const entry of entries) this.#byId.set(entry.id, entry)
  }

  has(id: string): boolean {
    return this.#byId.has(id)
  }

  /**
   * Stores a log entry by its id, because the same entry may arrive both from Kafka and directly from the
   * monitor.
   */
  keep(entry: Remembered): void {
    this.#byId.set(entry.id, entry)
    this.#sorted = null
    if (this.#byId.size <= remembered * 1.2) return
    this.#sorted = this.#entries.slice(-remembered)
    this.droppedUntilMs = this.#sorted[0]!.ts
    this.#byId = new Map(this.#sorted.map(kept => [kept.id, kept]))
  }

  get #entries(): Remembered[] {
    this.#sorted ??= [...this.#byId.values()].sort((a, b) => a.ts - b.ts)
    return this.#sorted
  }

  /** Returns the log entries in a time range, oldest first. */
  between({ from, to }: TimeRange): Remembered[] {
    return this.#entries.filter(({ ts }) => ts >= from && ts <= to)
  }

  /** Errors first, then warnings; within a level, the most recent kind first. */
  kinds(query: LogQuery): LogPage {
    const lastMs = query.to || (this.#entries.at(-1)?.ts ?? 0)
    const barMs = query.to === 0 ? minuteMs : (lastMs - query.from) / bars
    const matching = this.#entries.filter(entry => matches(entry, query))
    const byKind = Map.groupBy(matching, entry => `${entry.level} ${entry.class} ${entry.template}`)
    const kinds = Array.from(byKind.values(), alike => kindOf(alike, lastMs, barMs))
      .sort((a, b) => (ranks[b.level] ?? 5) - (ranks[a.level] ?? 5) || b.lastMs - a.lastMs)
      .slice(0, query.count ?? shownKinds)
    return {
      entries: matching.length,
      sinceMs: this.#entries[0]?.ts ?? null,
      kinds,
      found: byKind.size,
      ...this.gaps,
    }
  }

  /** Single entries, newest first. */
  entries(query: EntryQuery): LogEntry[] {
    const found: LogEntry[] = []
    for (
      let index = this.#entries.length - 1;
      index >= 0 && found.length < (query.count ?? shownEntries);
      index--
    ) {
      const entry = this.#entries[index]!
      // A list with holes would look whole.
      if (entry.ts < (this.gaps.thinnedUntilMs ?? 0)) break
      if (!matches(entry, query)) continue
      const { template: _, ...shown } = entry
      found.push(shown)
    }
    return found
  }
}

/**
 * Summarizes similar log entries, which must be sorted oldest first. The histogram in the summary ends at
 * `endMs`.
 */
function kindOf(alike: readonly Remembered[], endMs: number, barMs: number): LogKind {
  const { template, level, class: name, message, stack, ts: lastMs } = alike.at(-1)!
  const perMinute = Array<number>(bars).fill(0)
  for (const { ts } of alike) {
    const bar = bars - 1 - Math.floor((endMs - ts) / barMs)
    if (bar >= 0 && bar < bars) perMinute[bar]!++
  }
  const servers = [...new Set(alike.map(({ server }) => server))].sort()
  const count = alike.length
  const firstMs = alike[0]!.ts
  const reason = stack?.split('\n', 1)[0]
  return { template, level, class: name, message, servers, count, firstMs, lastMs, perMinute, reason }
}

export function matches(entry: Remembered, { level, search, server, template = '' }: LogFilter): boolean {
  if (template !== '' && entry.template !== template) return false
  if ((ranks[entry.level] ?? 5) < ranks[level]!) return false
  if (server !== '' && entry.server !== server) return false
  const wanted = search.trim().toLowerCase()
  return (
    wanted === '' || `${entry.class} ${entry.message} ${entry.stack ?? ''}`.toLowerCase().includes(wanted)
  )
}
