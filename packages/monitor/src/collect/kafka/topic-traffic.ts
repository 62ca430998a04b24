import type { TopicCounters, TrafficSample } from '../../records.ts'
import { MetricsPage } from './metrics-page.ts'
import { OffsetGrowth } from './offset-growth.ts'
import type { Partition } from './partition-health.ts'

/** The counters that brokers have for each topic. Apache's, behind the JMX exporter, have the first two. */
const metricNames = {
  bytesIn: 'kafka_server_brokertopicmetrics_bytesin_total',
  bytesOut: 'kafka_server_brokertopicmetrics_bytesout_total',
  batches: 'vivarium_topic_acknowledged_batches_total',
  acknowledgeSeconds: 'vivarium_topic_acknowledge_seconds_total',
} as const
type Field = keyof typeof metricNames | 'records'

export const trafficMetrics: readonly string[] = Object.values(metricNames)

/**
 * How long a topic stays in the samples after it has become idle. A one-week chart uses one sample every 63
 * minutes. The topic must stay for longer than that interval, or the chart could miss the topic's last
 * traffic.
 */
const listedForMs = 70 * 60_000
/** Keeps a sample below the default `max.message.bytes`, even with the longest names. */
const maxTopics = 2_000
const minIntervalMs = 10_000
/**
 * The sampling interval grows with the number of active topics, so that a week of samples takes about 200 MB.
 * It also grows with the number of partitions, to limit the load on the brokers.
 */
const msPerTopic = 100
const msPerPartition = 3

/** One scrape of the cluster. Brokers that have not responded are missing from the maps. */
export interface Scraped {
  partitions: readonly Pick<Partition, 'topic' | 'name'>[]
  /** High watermarks, and sizes of the largest replicas, by `topic-partition`. */
  ends: ReadonlyMap<string, number>
  sizes: ReadonlyMap<string, number>
  /** Prometheus metrics, by broker id. */
  pages: ReadonlyMap<number, string>
}

interface Listed {
  counters: TopicCounters
  changedMs: number
}

/**
 * Adds up the traffic of each topic over all brokers, and keeps counting across broker restarts. Idle topics
 * are left out, so they cost no storage.
 */
export class TopicTraffic {
  readonly #sinceMs: number
  readonly #listed = new Map<string, Listed>()
  /** The last values of each broker, by metric and topic. */
  readonly #values = new Map<number, Map<string, number>>()
  readonly #growth = new OffsetGrowth()
  #dueMs = 0

  constructor(wallMs: number) {
    this.#sinceMs = wallMs
  }

  isDue(nowMs: number): boolean {
    return nowMs >= this.#dueMs
  }

  sample({ partitions, ends, sizes, pages }: Scraped, nowMs: number): TrafficSample {
    this.#addRecords(partitions, ends, nowMs)
    for (const [id, page] of pages) this.#addPage(id, new MetricsPage(page), nowMs)
    // NaN if the size of a partition is unknown.
    const sizeOf = new Map<string, number>()
    for (const { topic, name } of partitions)
      if (this.#listed.has(topic))
        sizeOf.set(topic, (sizeOf.get(topic) ?? 0) + (sizes.get(name) ?? Number.NaN))
    const topics: TopicCounters[] = []
    for (const [topic, listed] of this.#listed) {
      const size = sizeOf.get(topic)
      const sizeBytes = size === undefined || Number.isNaN(size) ? null : size
      if (sizeBytes !== null && sizeBytes !== listed.counters.sizeBytes) listed.changedMs = nowMs
      listed.counters.sizeBytes = sizeBytes
      if (size === undefined || nowMs - listed.changedMs > listedForMs) this.#listed.delete(topic)
      else
        topics.push({
          ...listed.counters,
          acknowledgeSeconds: Number(listed.counters.acknowledgeSeconds.toFixed(6)),
        })
    }
    const omitted = Math.max(0, topics.length - maxTopics)
    if (omitted > 0) topics.sort((a, b) => b.records - a.records).length = maxTopics
    this.#dueMs =
      nowMs + Math.max(minIntervalMs, topics.length * msPerTopic, partitions.length * msPerPartition)
    return { sinceMs: this.#sinceMs, hasBytes: pages.size > 0, topics, omitted }
  }

  #addRecords(partitions: Scraped['partitions'], ends: Scraped['ends'], nowMs: number): void {
    const growth = this.#growth.add(
      partitions.map(({ name }) => name),
      ends,
    )
    for (const { topic, name } of partitions) this.#add(topic, 'records', growth.get(name) ?? 0, nowMs)
  }

  #addPage(id: number, page: MetricsPage, nowMs: number): void {
    const earlier = this.#values.get(id)
    const values = new Map<string, number>()
    for (const [field, name] of Object.entries(metricNames) as [Field, string][]) {
      for (const { labels, value } of page.series(name)) {
        if (labels.topic === undefined) continue
        // The topic name is copied, because a slice of the page would keep the whole page in memory.
        const topic = Buffer.from(labels.topic).toString()
        const key = `${field} ${topic}`
        const before = earlier?.get(key) ?? 0
        values.set(key, value)
        // A broker counts from zero after a restart.
        if (earlier !== undefined) this.#add(topic, field, value < before ? value : value - before, nowMs)
      }
    }
    this.#values.set(id, values)
  }

  #add(topic: string, field: Field, rise: number, nowMs: number): void {
    if (!(rise > 0)) return
    const counters = this.#listed.get(topic)?.counters ?? {
      topic,
      records: 0,
      bytesIn: 0,
      bytesOut: 0,
      batches: 0,
      acknowledgeSeconds: 0,
      sizeBytes: null,
    }
    counters[field] += rise
    this.#listed.set(topic, { counters, changedMs: nowMs })
  }
}
