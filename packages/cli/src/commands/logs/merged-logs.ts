/**
 * Reads log entries from two sources, the monitor's topics and the monitor's memory, because either source
 * may lack entries.
 *
 * The memory holds only the newest entries. The topics hold older entries too, but get no new entries while
 * too few brokers are up to accept a write. During such an outage, the newest entries matter most. An entry
 * that is in both sources is shown once.
 *
 * Entries have no ids, and a server may log the same message twice in a millisecond. So this module counts
 * how many times each source has delivered an entry, and shows the entry as many times as the higher of the
 * two counts.
 */
import { hash } from 'node:crypto'
import type { LogRecord } from '@vivarium/monitor'
import { type LogSource, newestOf } from './log-sources.ts'

/**
 * The number of log entries that are remembered to detect duplicates. If one source lags behind the other by
 * more entries than this, an entry may be shown twice.
 */
const maxRemembered = 200_000

export class MergedLogs {
  readonly #sources: readonly LogSource[]
  /**
   * Counts how many times each source has delivered each entry. To bound memory, there are two maps: when
   * `#newer` is full, it replaces `#older`.
   */
  #newer = new Map<string, number[]>()
  #older = new Map<string, number[]>()

  constructor(sources: readonly LogSource[]) {
    this.#sources = sources
  }

  /**
   * Merges the results of `newest()` from all sources and removes duplicates. `entriesBySource` must have the
   * same order as the sources.
   */
  merge(entriesBySource: readonly LogRecord[][], last: number): LogRecord[] {
    return newestOf(
      entriesBySource.flatMap((entries, source) => this.#unseen(source, entries)),
      last,
    )
  }

  /** Yields each new log entry as soon as any source delivers it, until the signal is aborted. */
  async *following(signal: AbortSignal): AsyncIterable<LogRecord[]> {
    const over = new AbortController()
    const untilOver = AbortSignal.any([signal, over.signal])
    const iterators = this.#sources.map(source => source.following(untilOver)[Symbol.asyncIterator]())
    const read = async (source: number) => ({ source, next: await iterators[source]!.next() })
    const reads = new Map(iterators.map((_, source) => [source, read(source)]))
    try {
      while (reads.size > 0) {
        const { source, next } = await Promise.race(reads.values())
        reads.delete(source)
        if (next.done) continue
        yield this.#unseen(source, next.value)
        reads.set(source, read(source))
      }
    } finally {
      over.abort()
    }
  }

  #unseen(source: number, entries: readonly LogRecord[]): LogRecord[] {
    if (this.#sources.length === 1) return [...entries]
    return entries.filter(({ ts, server, level, message }) => {
      const key = hash('sha256', `${ts} ${server} ${level} ${message}`, 'base64')
      const counts = this.#newer.get(key) ?? this.#older.get(key) ?? this.#sources.map(() => 0)
      const shownCount = Math.max(...counts)
      counts[source] = counts[source]! + 1
      this.#newer.set(key, counts)
      if (this.#newer.size >= maxRemembered) [this.#older, this.#newer] = [this.#newer, new Map()]
      return counts[source] > shownCount
    })
  }
}
