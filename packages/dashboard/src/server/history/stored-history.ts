import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf, partitionsOf, type RecordCursor } from '@vivarium/kafka-client/internal'
import type { AlertRecord, BrokersRecord, GroupRecord, LogRecord, MetricsRecord } from '@vivarium/monitor'
import { tryParseJson } from '@vivarium/platform/internal/base'
import type { PastGroup, TimeRange } from '../../api/history.ts'
import { RequestError } from '../http.ts'
import { readAt } from '../records/read-at.ts'
import { readOffsetRanges } from '../records/read-offset-ranges.ts'
import { LogKinds } from './log-kinds.ts'

/** Points of a chart. */
const steps = 160
/** The monitor publishes a sample of each source at least this often. */
const minStepMs = 6_000
/** The monitor samples the traffic of topics at least this often, up to 60,000 partitions. */
const maxTrafficIntervalMs = 210_000
/** Samples that are read at a time. */
const concurrency = 8
/** Enough for a sample of each server. */
const readBytes = 64 * 1024
/** Reads until a sample of one group is found: enough for a thousand groups. */
const maxReads = 10
/** Newest entries of each topic that are read for a range of time. */
const maxEntries = 10_000
const maxAlerts = 2_000
const readTimeoutMs = 30_000
/** The monitor publishes an entry this much later at most, unless it was down for longer. */
const publishedWithinMs = 10 * 60_000
/** Ranges whose log entries stay in memory, so that a search in them is fast. */
const rememberedRanges = 2

/**
 * Reads past states from the monitor's topics, which keep them for days. Nothing is stored here: memory does not grow with the
 * length of the range.
 */
export class StoredHistory {
  readonly #cluster: Cluster
  readonly #logs = new Map<string, Promise<LogKinds>>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  /** How far a consumer group was behind, and what was written and read meanwhile. */
  async group(id: string, range: TimeRange): Promise<PastGroup> {
    const { stepMs, times } = pointsOf(range)
    const points: PastGroup['points'] = []
    let before: GroupRecord | null = null
    const first = ([sample]: Iterable<GroupRecord>) => sample
    for (const sample of await this.#firstSamples('consumer-lag', times, stepMs, Buffer.from(id), first)) {
      const seconds = before === null ? 0 : (sample.ts - before.ts) / 1000
      const rise = (now: number | undefined, then: number | undefined) =>
        now === undefined || then === undefined || seconds === 0 ? null : Math.max(0, now - then) / seconds
      points.push({
        ts: sample.ts,
        lag: sample.lag,
        writtenPerSecond: rise(sample.written, before?.written),
        readPerSecond: rise(readBy(sample), before === null ? undefined : readBy(before)),
      })
      before = sample
    }
    return { stepMs, points: points.filter(({ ts }) => ts >= range.from && ts <= range.to) }
  }

  /** One sample of the brokers for each point of a chart, and one before the first. Prefers those with the traffic of topics. */
  async brokers(
    range: TimeRange,
    { needsTraffic }: { needsTraffic: boolean },
  ): Promise<{ stepMs: number; samples: BrokersRecord[] }> {
    const { stepMs, times } = pointsOf(range)
    const pick = (found: Iterable<BrokersRecord>) => {
      let first: BrokersRecord | undefined
      for (const sample of found) {
        if (sample.traffic !== undefined) return sample
        first ??= sample
        // Earlier releases sampled no traffic.
        if (!needsTraffic && sample.ts - first.ts > maxTrafficIntervalMs) break
      }
      return needsTraffic ? undefined : first
    }
    const samples = await this.#firstSamples('kafka-metrics', times, stepMs, null, pick)
    return { stepMs, samples: samples.filter(({ ts }) => ts <= range.to) }
  }

  /**
   * For each time, the sample that `pick` chooses among those of the following step. Other records can lie in between, so a point may
   * need several reads.
   */
  async #firstSamples<T extends { ts: number }>(
    topic: string,
    times: readonly number[],
    stepMs: number,
    key: Buffer | null,
    pick: (samples: Iterable<T>) => T | undefined,
  ): Promise<T[]> {
    const samples: T[] = []
    for (const partition of await this.#partitions(topic)) {
      await eachOf(await this.#measuredAt(partition, times), async ({ time, offset }) => {
        let next = offset
        for (let read = 0; read < maxReads; read++) {
          const records = await readAt(this.#cluster, { ...partition, offset: next }, readBytes)
          const sample = pick(valuesIn<T>(records, time, time + stepMs, key))
          if (sample !== undefined) return void samples.push(sample)
          if (records.nextOffset === next || records.timestampMs >= time + stepMs) return
          next = records.nextOffset
        }
      })
    }
    return samples.sort((a, b) => a.ts - b.ts)
  }

  /** The transitions of alerts in that time. One may be there twice. */
  transitions(range: TimeRange): Promise<AlertRecord[]> {
    return this.#between<AlertRecord>('alerts-history', range, maxAlerts)
  }

  /** One sample of each server for every point of a chart, and one before the first. */
  async servers(range: TimeRange): Promise<{ stepMs: number; samples: MetricsRecord[] }> {
    const { stepMs, times } = pointsOf(range)
    // The page groups samples by multiples of the step. With other bounds, some groups would be empty, and look like an outage.
    const aligned = times.map(time => time - (time % stepMs)).concat(range.to - (range.to % stepMs))
    return { stepMs, samples: await this.#serverSamples(aligned, stepMs) }
  }

  /** The log entries of that time. If there are too many, the newest. */
  logs({ from, to }: TimeRange): Promise<LogKinds> {
    const key = `${from} ${to}`
    const known = this.#logs.get(key)
    if (known !== undefined) return known
    const reading = this.#readLogs({ from, to })
    this.#logs.set(key, reading)
    for (const old of [...this.#logs.keys()].slice(0, -rememberedRanges)) this.#logs.delete(old)
    // The next request tries again.
    reading.catch(() => this.#logs.delete(key))
    return reading
  }

  async #readLogs({ from, to }: TimeRange): Promise<LogKinds> {
    // Separate reads, so that many later entries do not displace those that are wanted.
    const ranges = [
      { from, to },
      { from: to + 1, to: to + publishedWithinMs },
    ]
    const found = await Promise.all(
      ['zookeeper-logs', 'kafka-logs'].flatMap(topic =>
        ranges.map(part => this.#between<LogRecord>(topic, part, maxEntries)),
      ),
    )
    const logs = new LogKinds()
    const entries = found.flat().filter(({ ts }) => ts >= from && ts <= to)
    for (const entry of entries.sort((a, b) => a.ts - b.ts).slice(-maxEntries)) logs.add(entry)
    return logs
  }

  /** For each time, the first sample of every server, in the order of time. */
  async #serverSamples(times: readonly number[], stepMs: number): Promise<MetricsRecord[]> {
    const found = new Map<string, MetricsRecord>()
    for (const partition of await this.#partitions('zookeeper-metrics')) {
      await eachOf(await this.#measuredAt(partition, times), async ({ time, offset }) => {
        const seen = new Map<string, number>()
        const records = await readAt(this.#cluster, { ...partition, offset }, readBytes)
        for (const sample of valuesIn<MetricsRecord>(records, time, time + stepMs)) {
          const key = sample.server
          const count = (seen.get(key) ?? 0) + 1
          seen.set(key, count)
          if (count === 1) found.set(`${key} ${sample.ts}`, sample)
          // Samples of servers that do not answer are rarer, but by now there was one of each.
          if (count === 4) break
        }
      })
    }
    return [...found.values()].sort((a, b) => a.ts - b.ts)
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

  /** The records that were written to a topic in that time; the newest `limit` of each partition. */
  async #between<T>(topic: string, { from, to }: TimeRange, limit: number): Promise<T[]> {
    const partitions = await this.#partitions(topic)
    const [starts, ends] = [
      await offsetsOf(this.#cluster, partitions, from),
      await offsetsOf(this.#cluster, partitions, to + 1),
    ]
    const ranges = ends.map(({ partition, offset: end }) => {
      const start = starts.find(one => one.partition === partition)!.offset
      return { topic, partition, offset: Math.max(start, end - limit), end }
    })
    const found: T[] = []
    const signal = AbortSignal.timeout(readTimeoutMs)
    for await (const fetched of readOffsetRanges(this.#cluster, ranges, signal))
      for (const value of valuesIn<T>(fetched.records)) found.push(value)
    if (signal.aborted)
      throw new RequestError(502, `${topic} could not be read within ${readTimeoutMs / 1000} s`)
    return found
  }

  async #partitions(topic: string): Promise<TopicPartition[]> {
    return partitionsOf([await this.#cluster.topic(topic)])
  }
}

/** The times at which the points of a chart begin. The rates of the first point need a sample before it. */
function pointsOf({ from, to }: TimeRange): { stepMs: number; times: number[] } {
  const stepMs = Math.max(minStepMs, Math.ceil((to - from) / steps))
  const times: number[] = []
  for (let time = from - stepMs; time <= Math.min(to, Date.now()); time += stepMs) times.push(time)
  return { stepMs, times }
}

function readBy({ written, lag }: GroupRecord): number | undefined {
  return written === undefined ? undefined : written - lag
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
 * The records written since `from` and before `to`, with that key if there is one. Leaves out tombstones and records of other
 * programs that are not JSON.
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
