import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf, partitionsOf, type RecordCursor } from '@vivarium/kafka-client/internal'
import type { AlertRecord, BrokersRecord, GroupRecord, LogRecord, MetricsRecord } from '@vivarium/monitor'
import { tryParseJson } from '@vivarium/platform/internal/base'
import type { PastGroup, TimeRange } from '../../api/history.ts'
import { maxAlertChangesInRange } from '../../api/limits.ts'
import { RequestError } from '../http.ts'
import { readAt } from '../records/read-at.ts'
import { type OffsetRange, readOffsetRanges } from '../records/read-offset-ranges.ts'
import { importantChanges, isAnnounced } from './alert-changes.ts'
import { isGap, pointsOf, stepOf } from './chart-points.ts'
import { entryOf, type LogFilter, LogKinds, matches, type Remembered } from './log-kinds.ts'
import { LogSelection } from './log-selection.ts'
import { ReadCache } from './read-cache.ts'

/**
 * The longest interval between the monitor's samples of per-topic traffic, in a cluster of up to 60,000
 * partitions.
 */
const maxTrafficIntervalMs = 210_000
/** Samples that are read at a time. */
const concurrency = 8
/** Enough for a sample of each server. */
const readBytes = 64 * 1024
/**
 * The maximum number of fetches in the search for one group's sample. This is enough for a thousand groups.
 */
const maxReads = 10
const logTopics = ['zookeeper-logs', 'kafka-logs']
const offsetsPerStep = 10_000
/** How long a user's search reads a topic, and how long the evidence for an incident is looked for. */
const searchMs = 8_000
const glanceMs = 1_000
const readTimeoutMs = 30_000
/**
 * The monitor is assumed to publish a log entry within this time. The delay is longer only if the monitor was
 * down.
 */
const publishedWithinMs = 10 * 60_000
/** The most entries of a range that are collected from the records after its end. */
const maxLateEntries = 50_000
/** The monitor has published all entries of a range once this many in a row are later. */
const caughtUpEntries = 1_000
/** Ranges whose log entries stay in memory, so that a search in them is fast. */
const rememberedRanges = 8
/** The maximum number of cached charts, and of cached points per chart. */
const rememberedCharts = 32
const rememberedPoints = 400
/** How long samples for a chart point may still arrive, because the monitor publishes samples in batches. */
const settleMs = 15_000
/**
 * A chart point without samples is read again after this time, because the samples may still arrive: the
 * monitor publishes its backlog after an outage.
 */
const recheckEmptyMs = 300_000

interface Point<T> {
  samples: T[]
  validUntilMs: number
}

/** Reads the samples of the point that begins at `time`, starting from an offset in one partition. */
type ReadPoint<T> = (position: TopicPartition & { offset: number }, time: number) => Promise<T[]>

/**
 * Reads past states from the monitor's topics, which retain their records for days. Memory use does not grow
 * with the length of the time range. Each point of a chart is read only once, even if an open page requests
 * the chart many times.
 */
export class StoredHistory {
  readonly #cluster: Cluster
  readonly #logs = new ReadCache<LogKinds>(rememberedRanges)
  readonly #charts = new ReadCache<Map<number, Point<unknown>>>(rememberedCharts)

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** How far a consumer group was behind, and what was written and read meanwhile. */
  async group(id: string, range: TimeRange): Promise<PastGroup> {
    const stepMs = stepOf(range)
    const points: PastGroup['points'] = []
    let before: GroupRecord | null = null
    const first = ([sample]: Iterable<GroupRecord>) => sample
    const read = this.#pickingOne(stepMs, Buffer.from(id), first)
    for (const sample of await this.#points('consumer-lag', id, range, stepMs, read)) {
      if (before !== null && isGap(sample.ts - before.ts, stepMs)) {
        points.push({
          ts: sample.ts - 1,
          lag: null,
          unknownLag: 0,
          writtenPerSecond: null,
          readPerSecond: null,
        })
        before = null
      }
      const seconds = before === null ? 0 : (sample.ts - before.ts) / 1000
      const rise = (now: number | undefined, then: number | undefined) =>
        now === undefined || then === undefined || seconds === 0 ? null : Math.max(0, now - then) / seconds
      points.push({
        ts: sample.ts,
        lag: sample.lag,
        unknownLag: sample.unknown ?? 0,
        writtenPerSecond: rise(sample.written, before?.written),
        readPerSecond: rise(readBy(sample), before === null ? undefined : readBy(before)),
      })
      before = sample
    }
    return { stepMs, points: points.filter(({ ts }) => ts >= range.from && ts <= range.to) }
  }

  /**
   * Returns one broker sample per chart point, plus an extra sample before the first point. Prefers samples
   * that include per-topic traffic.
   */
  brokers(
    range: TimeRange,
    stepMs: number,
    { needsTraffic }: { needsTraffic: boolean },
  ): Promise<BrokersRecord[]> {
    const pick = (found: Iterable<BrokersRecord>) => {
      let first: BrokersRecord | undefined
      for (const sample of found) {
        if (sample.traffic !== undefined) return sample
        first ??= sample
        // Stored samples may have no traffic at all.
        if (!needsTraffic && sample.ts - first.ts > maxTrafficIntervalMs) break
      }
      return needsTraffic ? undefined : first
    }
    return this.#points(
      'kafka-metrics',
      String(needsTraffic),
      range,
      stepMs,
      this.#pickingOne(stepMs, null, pick),
    )
  }

  /**
   * Returns the samples for all chart points in a range, oldest first. `chart` is the cache key that
   * distinguishes charts read from the same topic.
   */
  async #points<T extends { ts: number }>(
    topic: string,
    chart: string,
    range: TimeRange,
    stepMs: number,
    read: ReadPoint<T>,
  ): Promise<T[]> {
    const nowMs = Date.now()
    const cached = (await this.#charts.get(`${topic} ${stepMs} ${chart}`, async () => new Map())) as Map<
      number,
      Point<T>
    >
    const times = pointsOf({ from: range.from, to: Math.min(range.to, nowMs) }, stepMs)
    const points = new Map<number, T[]>()
    const missing: number[] = []
    for (const time of times) {
      const point = cached.get(time)
      const isValid = point !== undefined && point.validUntilMs > nowMs
      points.set(time, isValid ? point.samples : [])
      if (!isValid) missing.push(time)
    }
    for (const partition of missing.length === 0 ? [] : await this.#partitions(topic))
      await eachOf(await this.#measuredAt(partition, missing), async ({ time, offset }) => {
        points.get(time)!.push(...(await read({ ...partition, offset }, time)))
      })
    for (const time of missing.filter(start => start + stepMs + settleMs < nowMs)) {
      const samples = points.get(time)!
      cached.set(time, {
        samples,
        validUntilMs: samples.length > 0 ? Number.POSITIVE_INFINITY : nowMs + recheckEmptyMs,
      })
    }
    for (const time of cached.keys())
      if (cached.size > rememberedPoints && !points.has(time)) cached.delete(time)
    return [...points.values()].flat().sort((a, b) => a.ts - b.ts)
  }

  /**
   * Returns a function that reads one sample per chart point, chosen by `pick`. The partition also contains
   * unrelated records, so a point may need several fetches.
   */
  #pickingOne<T>(
    stepMs: number,
    key: Buffer | null,
    pick: (samples: Iterable<T>) => T | undefined,
  ): ReadPoint<T> {
    return async (position, time) => {
      let { offset } = position
      for (let read = 0; read < maxReads; read++) {
        const records = await readAt(this.#cluster, { ...position, offset }, readBytes)
        const sample = pick(valuesIn<T>(records, time, time + stepMs, key))
        if (sample !== undefined) return [sample]
        if (records.nextOffset === offset || records.timestampMs >= time + stepMs) break
        offset = records.nextOffset
      }
      return []
    }
  }

  /**
   * Returns the alert transitions in a time range, or the most important ones if there are too many. The result may
   * contain duplicates.
   */
  async transitions(range: TimeRange): Promise<AlertRecord[]> {
    const deadlineMs = performance.now() + searchMs
    let [announced, others]: [AlertRecord[], AlertRecord[]] = [[], []]
    for (const offsets of await this.#offsetsBetween('alerts-history', range))
      for await (const { values } of this.#backwards<AlertRecord>(offsets)) {
        // Conditions that never fire must not displace the alerts.
        announced = importantChanges([...announced, ...values.filter(isAnnounced)], maxAlertChangesInRange)
        others = importantChanges(
          [...others, ...values.filter(alert => !isAnnounced(alert))],
          maxAlertChangesInRange,
        )
        if (performance.now() > deadlineMs) break
      }
    return [...others.reverse(), ...announced.reverse()]
  }

  /** Returns a sample of each server for every chart point, including an extra point before the range. */
  servers(range: TimeRange, stepMs: number): Promise<MetricsRecord[]> {
    return this.#points('zookeeper-metrics', '', range, stepMs, async (position, time) => {
      const samples: MetricsRecord[] = []
      const seen = new Map<string, number>()
      const records = await readAt(this.#cluster, position, readBytes)
      for (const sample of valuesIn<MetricsRecord>(records, time, time + stepMs)) {
        const count = (seen.get(sample.server) ?? 0) + 1
        seen.set(sample.server, count)
        if (count === 1) samples.push(sample)
        // Stop at the fourth sample of any one server. By then every server has appeared at least once, even
        // an unresponsive server, which is sampled less often.
        if (count === 4) break
      }
      return samples
    })
  }

  /** Returns the log entries in a time range. If there are too many, the result names its gaps. */
  logs(range: TimeRange): Promise<LogKinds> {
    return this.#cachedLogs(range, null, glanceMs)
  }

  /** Like `logs`, but reads further back for the entries that match a filter. The result may include others. */
  async searchLogs(range: TimeRange, { level, search, server, template = '' }: LogFilter): Promise<LogKinds> {
    const newest = await this.#cachedLogs(range, null, 0)
    if (Object.keys(newest.gaps).length === 0) return newest
    return this.#cachedLogs(range, { level, search, server, template }, searchMs)
  }

  #cachedLogs({ from, to }: TimeRange, filter: LogFilter | null, limitMs: number): Promise<LogKinds> {
    const key = JSON.stringify([from, to, filter, limitMs])
    return this.#logs.get(key, () => this.#readLogs({ from, to }, filter, performance.now() + limitMs))
  }

  async #readLogs({ from, to }: TimeRange, filter: LogFilter | null, deadlineMs: number): Promise<LogKinds> {
    const isWanted = (entry: Remembered) =>
      entry.ts >= from && entry.ts <= to && (filter === null || matches(entry, filter))
    const search = async (range: OffsetRange) => {
      const selection = new LogSelection()
      let unsearchedUntilMs = 0
      for await (const { values, isLast } of this.#backwards<LogRecord>(range)) {
        for (const entry of values.map(entryOf)) if (isWanted(entry)) selection.add(entry)
        if (isLast || (!selection.isFull && performance.now() < deadlineMs)) continue
        unsearchedUntilMs = values.at(-1)?.ts ?? to
        break
      }
      return { selection, unsearchedUntilMs }
    }
    // Entries of the range that were published after its end precede the later entries, so read those forwards.
    const searchLate = async (range: OffsetRange) => {
      const found: Remembered[] = []
      let unsearchedUntilMs = 0
      for (let { offset } = range; offset < range.end; offset += offsetsPerStep) {
        const end = Math.min(range.end, offset + offsetsPerStep)
        const values = await this.#valuesOf<LogRecord>({ ...range, offset, end })
        found.push(...values.map(entryOf).filter(isWanted))
        if (end === range.end || (found.length < maxLateEntries && performance.now() < deadlineMs)) continue
        if (values.slice(-caughtUpEntries).some(({ ts }) => ts <= to)) unsearchedUntilMs = to
        break
      }
      const selection = new LogSelection()
      for (const entry of found.toReversed()) selection.add(entry)
      return { selection, unsearchedUntilMs }
    }
    const searchAll = async (written: TimeRange, searchOne: typeof search) => {
      const ranges = await Promise.all(logTopics.map(topic => this.#offsetsBetween(topic, written)))
      return Promise.all(ranges.flat().map(searchOne))
    }
    const [inTime, late] = await Promise.all([
      searchAll({ from, to }, search),
      searchAll({ from: to + 1, to: to + publishedWithinMs }, searchLate),
    ])
    const results = [...inTime, ...late]
    const selections = results.map(({ selection }) => selection)
    const unsearchedUntilMs = Math.max(0, ...results.map(found => found.unsearchedUntilMs))
    const thinnedUntilMs = Math.max(0, ...selections.map(selection => selection.thinnedUntilMs))
    return new LogKinds(
      selections.flatMap(({ entries }) => entries.toReversed()),
      { ...(unsearchedUntilMs > 0 && { unsearchedUntilMs }), ...(thinnedUntilMs > 0 && { thinnedUntilMs }) },
    )
  }

  /** The offset of the first record since each time, for times in which anything was written. */
  async #measuredAt(
    partition: TopicPartition,
    times: readonly number[],
  ): Promise<{ time: number; offset: number }[]> {
    const starts = await eachOf(times, async time => {
      const [at] = await offsetsOf(this.#cluster, [partition], time)
      return { time, offset: at!.offset }
    })
    return starts.filter(({ offset }, index) => offset !== starts[index + 1]?.offset)
  }

  /** The offsets of the records that were written to a topic in that time. */
  async #offsetsBetween(topic: string, { from, to }: TimeRange): Promise<OffsetRange[]> {
    const partitions = await this.#partitions(topic)
    const [starts, ends] = [
      await offsetsOf(this.#cluster, partitions, from),
      await offsetsOf(this.#cluster, partitions, to + 1),
    ]
    return ends.map(({ partition, offset: end }) => {
      const { offset } = starts.find(position => position.partition === partition)!
      return { topic, partition, offset, end }
    })
  }

  /** Yields the values of a range in steps, the newest first. */
  async *#backwards<T>(range: OffsetRange): AsyncGenerator<{ values: T[]; isLast: boolean }> {
    for (let { end } = range; end > range.offset; end -= offsetsPerStep) {
      const offset = Math.max(range.offset, end - offsetsPerStep)
      const values = await this.#valuesOf<T>({ ...range, offset, end })
      yield { values: values.reverse(), isLast: offset === range.offset }
    }
  }

  async #valuesOf<T>(range: OffsetRange): Promise<T[]> {
    const values: T[] = []
    const signal = AbortSignal.timeout(readTimeoutMs)
    for await (const { records } of readOffsetRanges(this.#cluster, [range], signal))
      for (const value of valuesIn<T>(records)) if (records.offset < range.end) values.push(value)
    if (signal.aborted)
      throw new RequestError(502, `${range.topic} could not be read within ${readTimeoutMs / 1000} s`)
    return values
  }

  async #partitions(topic: string): Promise<TopicPartition[]> {
    return partitionsOf([await this.#cluster.topic(topic)])
  }
}

function readBy({ written, lag, belowStart = 0 }: GroupRecord): number | undefined {
  return written === undefined ? undefined : written - lag - belowStart
}

/** Calls `work` for every item, some at a time, and returns the results in the order of the items. */
async function eachOf<T, R>(items: readonly T[], work: (item: T) => Promise<R>): Promise<R[]> {
  const results: R[] = []
  const waiting = items.entries()
  const run = async () => {
    for (const [index, item] of waiting) results[index] = await work(item)
  }
  await Promise.all(Array.from({ length: concurrency }, run))
  return results
}

/**
 * Yields the JSON values of the records with timestamps in [`from`, `to`), filtered by `key` if it is given.
 * Skips tombstones, and non-JSON records written by other programs.
 */
function* valuesIn<T>(
  records: RecordCursor,
  from = 0,
  to = Number.POSITIVE_INFINITY,
  key: Buffer | null = null,
): Generator<T> {
  while (records.next()) {
    if (records.timestampMs < from) continue
    if (records.timestampMs >= to) return
    const { value } = records
    if (value === null || (key !== null && records.key?.equals(key) !== true)) continue
    const parsed = tryParseJson(value.toString())
    if (parsed !== undefined) yield parsed
  }
}
