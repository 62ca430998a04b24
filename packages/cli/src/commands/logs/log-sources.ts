// Reads the log entries that the monitor has collected. The entries come from the monitor's topics, or from
// the monitor's memory while Kafka is down.
import { setTimeout as sleep } from 'node:timers/promises'
import { type Cluster, type ReceivedRecord, readTopics, type TopicPartition } from '@vivarium/kafka-client'
import type { LogRecord } from '@vivarium/monitor'
import { type MonitorClient, topics } from '@vivarium/monitor/internal/client'
import { reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import { availableOffsetsAt, earliest, latest, partitionsOf } from '../../kafka-tools/offsets.ts'

export interface LogQuery {
  matches(entry: LogRecord): boolean
  /** Entries older than this timestamp are left out. Null means no time limit. */
  sinceMs: number | null
  /** The number of newest entries to show. */
  last: number
}

export interface LogSource {
  /** The newest matching entries, oldest first. */
  newest(): Promise<LogRecord[]>
  /** Yields the matching entries that arrive after the call to `newest()`, until the signal is aborted. */
  following(signal: AbortSignal): AsyncIterable<LogRecord[]>
}

/**
 * The search reads each partition backwards in steps. The first step covers this many offsets, and each
 * further step is twice as large, up to `largestStep`.
 */
const firstStep = 1_000
const largestStep = 64_000
const maxSearched = 2_000_000

export class TopicLogs implements LogSource {
  readonly #cluster: Cluster
  readonly #query: LogQuery
  readonly #notice: (text: string) => void
  /** For each topic, the log end offsets of its partitions when `newest()` was called. */
  readonly #ends = new Map<string, Map<number, number>>()
  #hasReportedForeign = false
  /** The partitions that `newest()` could not read, because they have no leader. */
  readonly unavailable: TopicPartition[] = []

  constructor(cluster: Cluster, query: LogQuery, notice: (text: string) => void) {
    this.#cluster = cluster
    this.#query = query
    this.#notice = notice
  }

  async newest(): Promise<LogRecord[]> {
    const cluster = this.#cluster
    const { sinceMs, last } = this.#query
    const found: LogRecord[][] = []
    for (const { name: topic } of await cluster.refresh([topics.logs, topics.brokerLogs])) {
      const partitions = await partitionsOf(cluster, [topic])
      const [startOffsets, endOffsets] = await Promise.all([
        availableOffsetsAt(cluster, partitions, sinceMs ?? earliest),
        availableOffsetsAt(cluster, partitions, latest),
      ])
      const isAvailable = ({ partition }: TopicPartition) =>
        [startOffsets, endOffsets].every(offsets => offsets.has(`${topic}-${partition}`))
      this.unavailable.push(...partitions.filter(one => !isAvailable(one)))
      const ends = new Map(
        partitions
          .filter(isAvailable)
          .map(({ partition }) => [partition, endOffsets.get(`${topic}-${partition}`)!]),
      )
      this.#ends.set(topic, ends)
      for (const [partition, end] of ends) {
        // The start offset is -1 if all records of the partition are older than `sinceMs`.
        const start = startOffsets.get(`${topic}-${partition}`)!
        if (start >= 0) found.push(await this.#searchBackwards(topic, partition, start, end))
      }
    }
    return newestOf(found.flat(), last)
  }

  async #searchBackwards(topic: string, partition: number, start: number, end: number): Promise<LogRecord[]> {
    const { last } = this.#query
    let found: LogRecord[] = []
    for (
      let to = end, step = firstStep;
      to > start && found.length < last;
      step = Math.min(2 * step, largestStep)
    ) {
      if (end - to >= maxSearched) {
        this.#notice(
          `Only the newest ${end - to} entries of ${topic} were searched. vivarium consume reads all of them.`,
        )
        break
      }
      const from = Math.max(start, to - step)
      found = [...(await this.#read(topic, partition, from, to)), ...found]
      to = from
    }
    return found
  }

  async #read(topic: string, partition: number, from: number, to: number): Promise<LogRecord[]> {
    const entries: LogRecord[][] = []
    const source = { topic, offsets: new Map([[partition, from]]) }
    for await (const batch of readTopics(this.#cluster, [source], {
      isReadCommitted: false,
      untilEnd: true,
    })) {
      const records = batch.filter(record => record.partition === partition)
      entries.push(this.#matching(records.filter(({ offset }) => offset < to)))
      if (records.some(({ offset }) => offset >= to - 1)) break
    }
    return entries.flat()
  }

  async *following(signal: AbortSignal): AsyncIterable<LogRecord[]> {
    const sources = [...this.#ends].map(([topic, offsets]) => ({ topic, offsets, last: Infinity }))
    for await (const records of readTopics(this.#cluster, sources, { isReadCommitted: false, signal }))
      yield this.#matching(records)
  }

  #matching(records: readonly ReceivedRecord[]): LogRecord[] {
    return records.flatMap(({ topic, offset, value }) => {
      const entry: Partial<LogRecord> | null = tryParseJson(`${value}`)
      if (isEntry(entry)) return this.#query.matches(entry) ? [entry] : []
      if (!this.#hasReportedForeign)
        this.#notice(
          `Skipping records that are not log entries of the monitor, such as offset ${offset} of ${topic}.`,
        )
      this.#hasReportedForeign = true
      return []
    })
  }
}

const pollMs = 500

export class MonitorLogs implements LogSource {
  readonly #client: MonitorClient
  readonly #query: LogQuery
  readonly #notice: (text: string) => void
  #cursor = ''

  constructor(client: MonitorClient, query: LogQuery, notice: (text: string) => void) {
    this.#client = client
    this.#query = query
    this.#notice = notice
  }

  async newest(): Promise<LogRecord[]> {
    return newestOf(await this.#readNew(), this.#query.last)
  }

  async *following(signal: AbortSignal): AsyncIterable<LogRecord[]> {
    let isAnswering = true
    while (await sleep(pollMs, true, { signal }).catch(() => false)) {
      const entries = await this.#readNew().catch((error: Error) => {
        reportIfBug(error)
        return error
      })
      if (!(entries instanceof Error)) yield entries
      else if (isAnswering) this.#notice(`Waiting for the monitor, which does not answer: ${entries.message}`)
      isAnswering = !(entries instanceof Error)
    }
  }

  async #readNew(): Promise<LogRecord[]> {
    const found: LogRecord[] = []
    let cursor = this.#cursor
    for (let hasMore = true; hasMore; ) {
      const page = await this.#client.journal(cursor)
      for (const entry of page.entries)
        if (entry.kind === 'log' && this.#query.matches(entry.record)) found.push(entry.record)
      cursor = page.cursor
      hasMore = page.hasMore
    }
    this.#cursor = cursor
    return found
  }
}

function isEntry(value: Partial<LogRecord> | null): value is LogRecord {
  const texts = [value?.server, value?.level, value?.message]
  return typeof value?.ts === 'number' && texts.every(text => typeof text === 'string')
}

export function newestOf(entries: LogRecord[], count: number): LogRecord[] {
  return entries.sort((a, b) => a.ts - b.ts).slice(Math.max(0, entries.length - count))
}
