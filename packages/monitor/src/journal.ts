import { getOrInsert } from '@vivarium/platform/internal/base'
import type { AlertRecord, BrokersRecord, LogRecord, MetricsRecord } from './records.ts'

interface Kinds {
  log: LogRecord
  server: MetricsRecord
  brokers: BrokersRecord
  alert: AlertRecord
}

/** The monitor's response to `POST /journal`. */
export interface JournalPage {
  /** The records on this page, oldest first. */
  entries: { [K in keyof Kinds]: { kind: K; record: Kinds[K] } }[keyof Kinds][]
  /** Pass this cursor in the next request to get the following entries. */
  cursor: string
  hasMore: boolean
}

interface Entry {
  sequence: number
  json: string
}

/**
 * The size limit for each kind of record. Separate limits keep a flood of log entries from evicting the
 * metric samples.
 */
const maxLength = 4 * 2 ** 20
const maxPageLength = 2 ** 20
/**
 * The maximum number of entries below WARN that are kept per log and second, so that they do not evict
 * warnings. The Kafka topic still receives all entries.
 */
const maxRoutinePerSecond = 1_000

/**
 * Keeps the monitor's newest records in memory, so that the dashboard can fetch them while it cannot read
 * from Kafka. Pure.
 */
export class Journal {
  readonly #run: string
  readonly #kinds = new Map<keyof Kinds, { entries: Entry[]; length: number }>()
  #sequence = 0
  /** For each log, the number of entries below WARN in its most recent second. */
  readonly #routine = new Map<string, { second: number; count: number }>()

  /** `run` identifies this monitor process, so that cursors issued before a restart are ignored. */
  constructor(run: string) {
    this.#run = run
  }

  add<K extends keyof Kinds>(kind: K, record: Kinds[K]): void {
    if (kind === 'log' && this.#isFlood(record as LogRecord)) return
    const kept = getOrInsert(this.#kinds, kind, () => ({ entries: [], length: 0 }))
    const json = JSON.stringify({ kind, record })
    kept.entries.push({ sequence: ++this.#sequence, json })
    kept.length += json.length
    if (kept.length <= maxLength) return
    let dropped = 0
    while (kept.length > maxLength * 0.9) kept.length -= kept.entries[dropped++]!.json.length
    kept.entries.splice(0, dropped)
  }

  #isFlood({ server, ts, level }: LogRecord): boolean {
    if (level === 'WARN' || level === 'ERROR' || level === 'FATAL') return false
    const second = Math.floor(ts / 1000)
    if (this.#routine.get(server)?.second !== second) this.#routine.set(server, { second, count: 0 })
    return ++this.#routine.get(server)!.count > maxRoutinePerSecond
  }

  /** Returns the entries after `cursor` as a JSON-encoded `JournalPage`. */
  read(cursor: string): string {
    const [run, sequence] = cursor.split(':')
    let last = run === this.#run ? Number(sequence) || 0 : 0
    const waiting = [...this.#kinds.values()]
      .flatMap(({ entries }) => entries.slice(entries.findLastIndex(entry => entry.sequence <= last) + 1))
      .sort((a, b) => a.sequence - b.sequence)
    const page: string[] = []
    let length = 0
    for (const entry of waiting) {
      if (length > maxPageLength) break
      page.push(entry.json)
      length += entry.json.length
      last = entry.sequence
    }
    return `{"entries":[${page}],"cursor":"${this.#run}:${last}","hasMore":${page.length < waiting.length}}`
  }
}
