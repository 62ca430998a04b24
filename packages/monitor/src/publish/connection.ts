import {
  Cluster,
  type ClusterOptions,
  KafkaError,
  Producer,
  type ReceivedRecord,
  readTopics,
} from '@vivarium/kafka-client'
import { compress, compressionTypes, decompress } from '@vivarium/kafka-protocol'
import { backoff, type Clock, type Log, sleep } from '@vivarium/platform'
import { reportIfBug, tryParseJson } from '@vivarium/platform/internal/base'
import { entriesIn, type LogTopic } from '../collect/log-topics/topic-logs.ts'
import { untilReplicated } from './replicated.ts'
import { MonitorTopics } from './topics.ts'

export interface Outgoing {
  topic: string
  key: string
  /** null: a tombstone. */
  value: string | null
  timestampMs?: number
}

/** A record whose value may be serialised already. */
export type Sendable = Omit<Outgoing, 'value'> & { value: Outgoing['value'] | Buffer }

const retries = { initialMs: 100, maxMs: 2_000 }
/**
 * The delivery timeout is longer than any expected outage. The idempotent producer therefore keeps retrying
 * by itself, and its retries never write a record twice.
 */
const deliveryTimeoutMs = 7 * 24 * 3_600_000
/**
 * A problem is logged only after it has lasted this long, because brokers that start together with the
 * monitor need a few seconds to become available.
 */
const logAfterMs = 10_000
/** A fetch returns as soon as records arrive, so a long wait adds no latency and saves requests. */
const fetchMaxWaitMs = 5_000
const replicationCheckMs = 5_000

const gzip = compressionTypes.indexOf('gzip')
const maxDecompressedBytes = 2 ** 28
/**
 * Uses gzip level 1, which needs a quarter of the default level's CPU time and makes batches of log records
 * only a sixth larger.
 */
const fastGzip = {
  compress: (records: Buffer) => compress(gzip, records, 1),
  decompress: (stored: Buffer) => decompress(gzip, stored, maxDecompressedBytes),
}

/**
 * Reads and writes the monitor's topics, which have string keys and JSON values. During a Kafka outage, any
 * call may block until the outage ends.
 */
export class Connection {
  readonly signal: AbortSignal
  /** The latest error of anything that is being retried. */
  lastError: string | null = null
  /**
   * A message that says which of the monitor's topics have too few replicas, and why; null if all topics have
   * enough replicas.
   */
  topicsProblem: string | null = null
  readonly #cluster: Cluster
  /** The cluster to which log shippers write. */
  readonly #shipped: Cluster
  readonly topics: MonitorTopics
  readonly #world: { clock: Clock; log: Log }
  readonly #closing = new AbortController()
  readonly #producers = new Map<string, Producer>()
  #creating: Promise<void> | null = null

  constructor(
    client: ClusterOptions & { bootstrapServers: readonly string[] },
    world: { clock: Clock; log: Log },
    hasAudit = false,
    shipped: ClusterOptions | null = null,
    replicationFactor?: number,
  ) {
    const timeouts = { connectTimeoutMs: 2_000, requestTimeoutMs: 10_000, retryForMs: 5_000 }
    this.#cluster = new Cluster({ ...client, ...timeouts, codecs: { gzip: fastGzip } })
    this.#shipped = shipped === null ? this.#cluster : new Cluster({ ...shipped, ...timeouts })
    this.topics = new MonitorTopics(
      this.#cluster,
      client.bootstrapServers.length,
      hasAudit,
      replicationFactor,
    )
    this.#world = world
    this.signal = this.#closing.signal
  }

  /**
   * Retries a task that needs the topics until it succeeds. Resolves to null if the connection is closed
   * first.
   */
  async retry<T>(what: string, task: () => Promise<T>): Promise<T | null> {
    const { clock, log } = this.#world
    const startMs = clock.monotonicMs()
    let isLogged = false
    for (let attempt = 0; !this.signal.aborted; attempt++) {
      try {
        this.#creating ??= this.topics.create()
        await this.#creating
        const result = await task()
        this.lastError = null
        return result
      } catch (error) {
        reportIfBug(error)
        // Somebody may have deleted a topic.
        this.#creating = null
        this.lastError = (error as Error).message
        if (!isLogged && !this.signal.aborted && clock.monotonicMs() - startMs >= logAfterMs) {
          log.warn(`Still trying to ${what}: ${this.lastError}`)
          isLogged = true
        }
      }
      await sleep(clock, backoff(retries, attempt), this.signal)
    }
    return null
  }

  /**
   * Adds missing replicas to the monitor's topics as brokers become available. Runs until the connection is
   * closed.
   */
  async keepReplicated(): Promise<void> {
    const { clock, log } = this.#world
    for (; !this.signal.aborted; await sleep(clock, replicationCheckMs, this.signal))
      try {
        const { raised, problem } = await this.topics.replicate()
        if (raised.length > 0) log.info(`Adding replicas to ${raised.join(', ')}`)
        else if (problem !== null && problem !== this.topicsProblem) log.warn(problem)
        this.topicsProblem = problem
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
        // Ignore retriable errors, because separate alerts report unavailable brokers.
        if (error.isRetriable || this.signal.aborted) continue
        const problem = `The replicas of the monitor's topics cannot be checked or added: ${error.message}`
        if (problem !== this.topicsProblem) log.warn(problem)
        this.topicsProblem = problem
      }
  }

  /**
   * Resolves when every in-sync replica has the records. Some records may be stored even if the call fails.
   * Each `lane` has its own producer, and gets a new producer after a failure.
   */
  async send(lane: string, records: readonly Sendable[]): Promise<void> {
    if (records.length === 0) return
    // gzip is the one codec that kafkajs and every other client read without a plugin.
    const producer =
      this.#producers.get(lane) ?? new Producer(this.#cluster, { deliveryTimeoutMs, compression: 'gzip' })
    this.#producers.set(lane, producer)
    try {
      await producer.send(records)
    } catch (error) {
      producer.stop()
      this.#producers.delete(lane)
      throw error
    }
  }

  /**
   * Resolves when `tail` can read all records that the brokers hold for this topic, including records whose
   * writes were never acknowledged.
   */
  untilReplicated(topic: string): Promise<void> {
    return untilReplicated(this.#cluster, topic, this.signal)
  }

  /** The newest records of a topic, oldest first: up to `last` of each partition. */
  async *tail(topic: string, last: number): AsyncGenerator<ReceivedRecord[]> {
    yield* readTopics(this.#cluster, [{ topic, last }], {
      isReadCommitted: false,
      untilEnd: true,
      signal: this.signal,
    })
    this.signal.throwIfAborted()
  }

  /**
   * Reads a topic until the connection is closed. Each partition starts at its entry in `offsets`, or at its
   * beginning if it has no entry.
   */
  follow(
    topic: string,
    offsets: ReadonlyMap<number, number>,
    { isReadCommitted = false } = {},
  ): AsyncGenerator<ReceivedRecord[]> {
    return readTopics(this.#cluster, [{ topic, last: Number.POSITIVE_INFINITY, offsets }], {
      isReadCommitted,
      signal: this.signal,
      fetchMaxWaitMs,
    })
  }

  /** Reads the log entries in a shipper's topic, starting at `offsets`, until the connection is closed. */
  logEntries(topic: LogTopic, offsets: ReadonlyMap<number, number>): ReturnType<typeof entriesIn> {
    return entriesIn(this.#shipped, topic, { offsets, last: Number.POSITIVE_INFINITY, signal: this.signal })
  }

  async close(): Promise<void> {
    this.#closing.abort()
    for (const producer of this.#producers.values()) producer.stop()
    await Promise.all([...new Set([this.#cluster, this.#shipped])].map(cluster => cluster.close()))
  }
}

/**
 * Parses a record's value as a JSON object. Returns null for a tombstone, and for any other value that a
 * different program has written to the topic.
 */
export function objectIn<T>({ value }: Pick<ReceivedRecord, 'value'>): Partial<T> | null {
  const json = tryParseJson(value?.toString() ?? 'null')
  return typeof json === 'object' ? json : null
}
