/**
 * Caches the log entries that were parsed for the alert rules, until the log's publisher needs them. Pure.
 *
 * After a Kafka outage, the publisher may be hours behind the rules, so it has its own log reader. Usually,
 * though, the publisher is only just behind, and takes its entries from this cache instead of reading and
 * parsing them again. A run is a batch of consecutive entries:
 *
 *     file     ── published ──┬── run 1 ──┬── run 2 ──┬── not read yet ──
 *                         publisher                 rules
 *
 * If the cache lacks the entries after the publisher's position, the publisher's own reader reads them from
 * the file. Only that reader follows rotations and reports gaps.
 *
 * Invariants:
 * - `takeAfter` returns exactly the records that follow a position in its file, without a gap.
 * - At most `maxBytes` are held. Records are held in serialised form, which keeps them out of the heap while
 *   the brokers are slow.
 */
import { Fifo } from '@vivarium/platform'
import type { Position } from '../collect/log-files/log-follower.ts'
import type { Run } from '../collect/log-files/log-relay.ts'
import type { DeadLetter, LogRecord } from '../records.ts'
import { topics } from '../topic-names.ts'
import type { Outgoing, Sendable } from './connection.ts'

/** A record with its value as text. */
export type OutgoingText = Outgoing & { value: string }

interface Held extends Omit<Run, 'records'> {
  /** The values of all records, one after another. */
  values: Buffer
  /**
   * `ends[i]` is the index in `values` at which the value of record `i` ends. `offsets[i]` is the file offset
   * of that record's log entry.
   */
  ends: Uint32Array
  offsets: Float64Array
  /**
   * The records without their values. Consecutive records with equal topic, key and timestamp share one
   * object.
   */
  destinations: Omit<Outgoing, 'value'>[]
  hasDeadLetters: boolean
}

/**
 * The memory limit for cached records. It is enough for all lines that the monitor can read during a 200 ms
 * produce request.
 */
const maxBytes = 32 * 2 ** 20
const maxRuns = 2_000
const maxTakenBytes = 2 ** 19

export class RelayedRuns {
  readonly #outgoingOf: (record: LogRecord | DeadLetter) => OutgoingText | null
  readonly #held = new Fifo<Held>()
  #bytes = 0
  /** The last entry that the rules have read. */
  #newest: Position | null = null

  constructor(outgoingOf: (record: LogRecord | DeadLetter) => OutgoingText | null) {
    this.#outgoingOf = outgoingOf
  }

  /** Whether `position` is the latest entry that has been read for the alert rules. */
  isNewest(position: Position): boolean {
    return this.#newest?.file === position.file && this.#newest.offset === position.offset
  }

  add(run: Run): void {
    this.#newest = { file: run.file, offset: run.lastOffset }
    const held = this.#serialize(run)
    this.#held.push(held)
    this.#bytes += held.values.length
    while (this.#bytes > maxBytes || this.#held.length > maxRuns) this.#shift()
  }

  /**
   * Advances past a batch of entries without caching it, so the publisher has to read those entries from the
   * file.
   */
  skip({ file, lastOffset }: Run): void {
    this.#newest = { file, offset: lastOffset }
  }

  /**
   * Returns the records that follow the entry at `position`, or null if these records are not cached. In the
   * result, `offset` and `end` are the file offsets at which the last returned entry starts and ends.
   */
  takeAfter({ file, offset }: Position): { records: Sendable[]; offset: number; end: number } | null {
    const follows = (run: Held, last: number) =>
      run.file === file &&
      (run.afterOffset ?? run.offsets[0] ?? run.lastOffset) <= last &&
      last < run.lastOffset
    const isPublished = (run: Held) => run.file === file && run.lastOffset <= offset
    // Find the cached batch (run) that continues from `offset`, and discard all batches before it. If no
    // batch continues from `offset`, discard all batches up to and including the last published batch.
    const runs = [...this.#held]
    const next = runs.findIndex(run => follows(run, offset))
    for (let old = next < 0 ? runs.findLastIndex(isPublished) + 1 : next; old > 0; old--) this.#shift()
    if (next < 0) return null

    const records: Sendable[] = []
    let [last, end, takenBytes] = [offset, 0, 0]
    for (let run = this.#held.peek(); run !== undefined && follows(run, last); run = this.#held.peek()) {
      // If a batch has dead letters (unparsable entries), do not send it together with earlier batches. After
      // a crash, publishing resumes from the newest record in either the log's topic or the dead letter
      // topic. If the dead letter had been written but an earlier batch had not, that earlier batch would be
      // skipped.
      if (last > offset && (run.hasDeadLetters || takenBytes + run.values.length > maxTakenBytes)) break
      this.#shift()
      for (let i = 0; i < run.destinations.length; i++) {
        if (run.offsets[i]! <= last) continue
        const { topic, key, timestampMs } = run.destinations[i]!
        const value = run.values.subarray(run.ends[i - 1] ?? 0, run.ends[i])
        records.push(timestampMs === undefined ? { topic, key, value } : { topic, key, value, timestampMs })
      }
      last = run.lastOffset
      end = run.end
      takenBytes += run.values.length
      if (run.hasDeadLetters) break
    }
    return { records, offset: last, end }
  }

  #shift(): void {
    this.#bytes -= this.#held.shift()!.values.length
  }

  #serialize({ records, ...place }: Run): Held {
    const ends = new Uint32Array(records.length)
    const offsets = new Float64Array(records.length)
    const destinations: Held['destinations'] = []
    let text = ''
    for (const record of records) {
      const outgoing = this.#outgoingOf(record)
      if (outgoing === null) continue
      const { topic, key, value, timestampMs } = outgoing
      const previous = destinations.at(-1)
      text += value
      ends[destinations.length] = text.length
      offsets[destinations.length] = record.source.offset
      const isSame = previous?.topic === topic && previous.key === key && previous.timestampMs === timestampMs
      destinations.push(isSame ? previous : { topic, key, ...(timestampMs !== undefined && { timestampMs }) })
    }
    const values = Buffer.from(text)
    // If the text is not pure ASCII, convert the character offsets to byte offsets.
    if (values.length !== text.length)
      for (let i = 0, start = 0, bytes = 0; i < destinations.length; i++) {
        bytes += Buffer.byteLength(text.slice(start, ends[i]))
        start = ends[i]!
        ends[i] = bytes
      }
    const hasDeadLetters = destinations.some(({ topic }) => topic === topics.deadLetters)
    const count = destinations.length
    return { ...place, values, ends, offsets: offsets.subarray(0, count), destinations, hasDeadLetters }
  }
}
