/**
 * Notices new dead letters, whichever library writes them.
 *
 * Nothing marks a topic as a dead letter queue, but every dead letter has a header that names its original topic. So
 * the monitor looks at one new record of a topic that has grown, and leaves a topic with an ordinary record alone for a
 * day. It asks for its permissions first, because brokers log each denied fetch.
 */
import type { Cluster, Header } from '@vivarium/kafka-client'
import { RecordCursor } from '@vivarium/kafka-client/internal'
import { fetch, metadata } from '@vivarium/kafka-protocol'
import { keepNewest, reportIfBug } from '@vivarium/platform/internal/base'
import type { BrokersRecord } from '../../records.ts'
import { isSystemTopic } from '../../system-topics.ts'
import type { Partition } from './partition-health.ts'

type Arrival = NonNullable<BrokersRecord['deadLetters']>[number]

/** The headers of share groups and Vivarium's consumers, stream applications, Kafka Connect and Spring. */
const originHeaders = [
  '__dlq.errors.topic',
  '__streams.errors.topic',
  '__connect.errors.topic',
  'kafka_dlt-original-topic',
]
/** An ordinary record in such a topic may be somebody's experiment. */
const likelyName = /dead|dlq|dlt|fail/i
const dayMs = 86_400_000
/** Limits the requests of one scrape. The other topics follow in later ones. */
const maxFetches = 20
const fetchBytes = 16 * 1024
const maxTopics = 100
const readPermission = 1 << 3

export class DeadLetterTopics {
  readonly #cluster: Cluster
  /** The first offset of each partition that has not been examined. null: its leader has not responded yet. */
  #next: Map<string, number | null> | null = null
  /** When each ordinary or unreadable topic was last examined. */
  readonly #skippedMs = new Map<string, number>()
  readonly #arrivals: Map<string, Arrival>

  constructor(cluster: Cluster, known: readonly Arrival[] = []) {
    this.#cluster = cluster
    this.#arrivals = new Map(known.map(arrival => [arrival.topic, arrival]))
  }

  get arrivals(): Arrival[] {
    return [...this.#arrivals.values()]
  }

  /** `ends` are the end offsets of the partitions, by name. The records that exist at the first call are not new. */
  async examine(
    partitions: readonly Partition[],
    ends: ReadonlyMap<string, number>,
    wallMs: number,
  ): Promise<void> {
    for (const [topic, atMs] of this.#skippedMs) if (wallMs - atMs > dayMs) this.#skippedMs.delete(topic)
    for (const [topic, { ts }] of this.#arrivals) if (wallMs - ts > dayMs) this.#arrivals.delete(topic)
    const grown = [...Map.groupBy(this.#follow(partitions, ends), ({ topic }) => topic)]
      .sort(([a], [b]) => Number(likelyName.test(b)) - Number(likelyName.test(a)))
      .slice(0, maxFetches)
    if (grown.length === 0) return
    const readable = await this.#readableAmong(grown.map(([topic]) => topic))
    for (const [topic, all] of grown) {
      const headers = readable.has(topic) ? await this.#nextHeaders(all[0]!) : []
      for (const { name } of headers === null ? all.slice(0, 1) : all) this.#next!.set(name, ends.get(name)!)
      const source = headers?.findLast(([name]) => originHeaders.includes(name))?.[1]?.toString()
      if (source !== undefined && /^[\w.-]{1,249}$/.test(source))
        this.#arrivals.set(topic, { topic, source, ts: wallMs })
      else if (headers !== null && !likelyName.test(topic) && !this.#arrivals.has(topic))
        this.#skippedMs.set(topic, wallMs)
    }
    keepNewest(this.#arrivals, maxTopics)
  }

  /** Returns the partitions that have records to examine. */
  #follow(partitions: readonly Partition[], ends: ReadonlyMap<string, number>): Partition[] {
    const before = this.#next
    const next = new Map<string, number | null>()
    this.#next = next
    return partitions.filter(({ name, topic }) => {
      const end = ends.get(name) ?? null
      const known = before === null ? null : before.has(name) ? before.get(name)! : 0
      const isSkipped = this.#skippedMs.has(topic) || isSystemTopic(topic)
      const hasGrown = known !== null && end !== null && end > known && !isSkipped
      next.set(name, hasGrown ? known : (end ?? known))
      return hasGrown
    })
  }

  async #readableAmong(names: readonly string[]): Promise<Set<string | null>> {
    const request = {
      topics: names.map(name => ({ name })),
      allowAutoTopicCreation: false,
      includeTopicAuthorizedOperations: true,
    }
    const { topics } = await this.#cluster.any(metadata, request)
    // Brokers before Kafka 2.3 do not tell, and send a negative number.
    const readable = topics.filter(
      ({ topicAuthorizedOperations: bits }) => bits < 0 || (bits & readPermission) !== 0,
    )
    return new Set(readable.map(({ name }) => name))
  }

  /** Returns the headers of the partition's next record; null if there are only markers, or if it cannot be read. */
  async #nextHeaders({ topic, partition, name, leader }: Partition): Promise<readonly Header[] | null> {
    const fetchOffset = this.#next!.get(name)!
    const topics = [{ topic, partitions: [{ partition, fetchOffset, partitionMaxBytes: fetchBytes }] }]
    const request = { maxWaitMs: 0, minBytes: 0, maxBytes: fetchBytes, isolationLevel: 0, topics }
    const answer = await this.#cluster.broker(leader, fetch, request, { lane: 'fetch', versions: [4, 12] })
    const records = new RecordCursor(
      answer.responses[0]?.partitions[0]?.records ?? Buffer.alloc(0),
      fetchOffset,
      [],
    )
    try {
      return records.next() ? records.headers : null
    } catch (error) {
      // Other alerts report a corrupt batch.
      reportIfBug(error)
      return null
    }
  }
}
