import { compressionTypes } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { checkChoice, checkNumbers, describe } from '../common/checks.ts'
import { diagnostics } from '../common/diagnostics.ts'
import { KafkaError } from '../common/errors.ts'
import type { Content, OutgoingHeader, OutgoingRecord } from '../common/records.ts'
import { Delivery } from './batch.ts'
import { checkRecord } from './batch-writer.ts'
import { type Identity, requestIdentity } from './identity.ts'
import { partitionOf } from './partitioner.ts'
import { Sender, type SenderOptions, type Terms } from './sender.ts'

export interface ProducerOptions {
  compression?: (typeof compressionTypes)[number]
  /**
   * Replicas that must have a record before it is acknowledged: all in-sync ones, which other clients call −1, or only the
   * leader. 0: send without acknowledgement.
   */
  acks?: 'all' | -1 | 1 | 0
  /** Whether to prevent retries from writing records twice or out of order. Needs `acks: 'all'`. */
  isIdempotent?: boolean
  /** Time for which a record is retried before `send` and `flush` reject. */
  deliveryTimeoutMs?: number
}

/** Rules for records outside of transactions. */
class SingleRecords implements Terms {
  readonly transactionalId = null
  readonly versions = undefined
  readonly #cluster: Cluster

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  identify(): Promise<Identity> {
    return requestIdentity(this.#cluster, null, 60_000)
  }

  isPrepared(): boolean {
    return true
  }

  async prepare(): Promise<void> {}
}

/**
 * Writes records in batches. Records that are added while a request is unanswered are sent together in the next one. Keeps the
 * order within each partition.
 */
export class Producer implements AsyncDisposable {
  protected readonly cluster: Cluster
  protected readonly options: SenderOptions
  protected readonly sender: Sender
  readonly #nextRoundRobin = new Map<string, number>()
  /** The last call of `send` for each topic whose partitions are not known yet. */
  readonly #placing = new Map<string, Promise<void>>()

  /** `terms` are for `TransactionalProducer`. */
  constructor(cluster: Cluster, options: ProducerOptions = {}, terms?: Terms) {
    checkChoice('acks', options.acks, ['all', -1, 1, 0])
    checkNumbers(options, { deliveryTimeoutMs: 0 })
    const { compression = 'none', deliveryTimeoutMs = 120_000 } = options
    const acks = options.acks === -1 ? 'all' : (options.acks ?? 'all')
    if (!compressionTypes.includes(compression))
      throw new KafkaError(`compression '${compression}' does not exist; use ${compressionTypes.join(', ')}`)
    const isIdempotent = options.isIdempotent ?? acks === 'all'
    this.cluster = cluster
    this.options = { compression, acks, isIdempotent, deliveryTimeoutMs }
    this.sender = new Sender(cluster, this.options, terms ?? new SingleRecords(cluster))
  }

  /** Number of bytes that are not acknowledged yet. When adding many records, await `flush` if this grows too large. */
  get bufferedBytes(): number {
    return this.sender.bufferedBytes
  }

  /** Adds a record to the next batch of its partition. Await `flush` to be sure that it was written. */
  add(
    topic: string,
    partition: number,
    key: Content,
    value: Content,
    timestampMs: number,
    headers?: readonly OutgoingHeader[],
  ): void {
    this.sender.checkOpen()
    checkPlace(topic, partition)
    this.sender.add(topic, partition, key, value, timestampMs, headers, null)
  }

  /** Number of calls of `send` with valid records. */
  protected accepted = 0

  /**
   * Writes records, and resolves when all are acknowledged. The key chooses the partition, as in Apache's clients. If one of them is
   * invalid, none is written. The program may change the array, the records and their bytes as soon as this returns.
   */
  send(records: readonly OutgoingRecord[]): Promise<void> {
    if (!Array.isArray(records))
      return Promise.reject(
        new KafkaError(`send takes an array such as [{ topic, value }], not ${describe(records)}`),
      )
    const { send } = diagnostics
    if (!send.hasSubscribers) return this.#send(records)
    const trace = { clientId: this.cluster.clientId, records: records.map(record => ({ ...record })) }
    return send.tracePromise(() => this.#send(trace.records), trace)
  }

  async #send(records: readonly OutgoingRecord[]): Promise<void> {
    const delivery = new Delivery(records.length)
    const counts = neededPartitions(records)
    this.accepted++
    this.sender.checkOpen()
    const isKnown = [...counts].every(
      ([topic, count]) =>
        !this.#placing.has(topic) && this.cluster.isCurrent(topic) && this.#partitionCount(topic) >= count,
    )
    if (isKnown) this.#place(records, delivery)
    else await this.#placeLater(counts, records.map(copyOf), delivery)
    await delivery.done
  }

  #partitionCount(topic: string): number {
    return this.cluster.known(topic)?.partitions.length ?? 0
  }

  #place(records: readonly OutgoingRecord[], delivery: Delivery): void {
    const nowMs = this.cluster.clock.wallMs()
    for (const { topic, key = null, value, timestampMs = nowMs, headers, partition } of records) {
      const keyBytes = typeof key === 'string' ? Buffer.from(key) : key
      const place = partition ?? this.#choosePartition(topic, keyBytes)
      this.sender.add(topic, place, keyBytes, value, timestampMs, headers, delivery)
    }
  }

  /** Reads the metadata of topics first. Later records for them also wait, to keep the order. */
  async #placeLater(
    counts: ReadonlyMap<string, number>,
    records: readonly OutgoingRecord[],
    delivery: Delivery,
  ): Promise<void> {
    const { round } = this.sender
    const earlier = [...counts.keys()].map(topic => this.#placing.get(topic))
    const placed = (async () => {
      await Promise.allSettled(earlier)
      await Promise.all([...counts].map(([topic, count]) => this.#findPartitions(topic, count)))
      this.sender.checkOpen(round)
      this.#place(records, delivery)
    })()
    for (const topic of counts.keys()) this.#placing.set(topic, placed)
    try {
      await placed
    } catch (error) {
      this.sender.refuse(error as Error, round)
      throw error
    } finally {
      for (const topic of counts.keys()) if (this.#placing.get(topic) === placed) this.#placing.delete(topic)
    }
  }

  async #findPartitions(topic: string, count: number): Promise<void> {
    const { partitions } = await this.cluster.topic(topic)
    if (partitions.length >= count) return
    // Partitions may have been added since.
    await this.cluster.refresh([topic])
    const known = this.#partitionCount(topic)
    if (known < count)
      throw new KafkaError(`partition ${count - 1} of ${topic} does not exist: the last one is ${known - 1}`)
  }

  #choosePartition(topic: string, key: Uint8Array | null): number {
    const count = this.#partitionCount(topic)
    if (key !== null) return partitionOf(key, count)
    const next = this.#nextRoundRobin.get(topic) ?? this.cluster.random.below(count)
    this.#nextRoundRobin.set(topic, next + 1)
    return next % count
  }

  /** Offset of the last record acknowledged in a partition; null if this producer has written none. */
  lastOffsetOf(topic: string, partition: number): number | null {
    const offset = this.sender.lastOffsetOf(topic, partition)
    return offset < 0 ? null : offset
  }

  /**
   * Resolves when all records added so far are acknowledged, including those of calls of `send` that are not awaited. Rejects
   * with their first error, or with that of a record that `add` has added since the last call.
   */
  async flush(): Promise<void> {
    const problem = await this.placed()
    const error = (await this.sender.flush()) ?? problem
    if (error !== null) throw error
  }

  /** Waits until the records of all calls of `send` have a partition. Returns the first error. */
  protected async placed(): Promise<Error | null> {
    const results = await Promise.allSettled(this.#placing.values())
    return results.find(result => result.status === 'rejected')?.reason ?? null
  }

  /** Sends the remaining records, then stops. */
  async close(): Promise<void> {
    try {
      await this.flush()
    } finally {
      this.stop()
    }
  }

  /** Stops at once. Records that are not acknowledged are rejected. */
  stop(): void {
    this.sender.stop(new KafkaError('the producer was closed'))
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close()
  }
}

/** Checks records, and returns the number of partitions that each topic needs for them. */
function neededPartitions(records: readonly OutgoingRecord[]): Map<string, number> {
  const counts = new Map<string, number>()
  for (const { topic, partition = 0, key = null, value, timestampMs = 0, headers } of records) {
    checkPlace(topic, partition)
    checkRecord(key, value, timestampMs, headers)
    if ((counts.get(topic) ?? 0) <= partition) counts.set(topic, partition + 1)
  }
  return counts
}

/** Copies a record with its bytes, because the program may reuse both while the record waits for its partition. */
function copyOf({
  topic,
  partition,
  key = null,
  value,
  timestampMs,
  headers,
}: OutgoingRecord): OutgoingRecord {
  const own = (content: Content) => (content instanceof Uint8Array ? Buffer.from(content) : content)
  return {
    topic,
    key: own(key),
    value: own(value),
    ...(partition !== undefined && { partition }),
    ...(timestampMs !== undefined && { timestampMs }),
    ...(headers !== undefined && {
      headers: headers.map(([name, content]) => [name, own(content)] as const),
    }),
  }
}

function checkPlace(topic: string, partition: number): void {
  if (typeof topic !== 'string' || topic === '')
    throw new KafkaError(`a record must name its topic, which is ${topic === '' ? 'empty' : topic}`)
  if (!Number.isInteger(partition) || partition < 0)
    throw new KafkaError(`a record for ${topic} has the partition ${partition}; it takes a number from 0`)
}
