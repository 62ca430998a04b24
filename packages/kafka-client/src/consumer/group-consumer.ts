import { AsyncLocalStorage } from 'node:async_hooks'
import type { Cluster } from '../cluster/cluster.ts'
import { checkOffset } from '../common/checks.ts'
import type { PartitionLag } from '../common/diagnostics.ts'
import { isRetriable, KafkaError } from '../common/errors.ts'
import type { Membership, PartitionOffset, ReceivedRecord, TopicPartition } from '../common/records.ts'
import { type CloseOptions, closeTimeoutOf, settlesWithin } from '../common/timeouts.ts'
import type { Decoder, WithTopics } from '../formats/decoding.ts'
import { consumerSettingsOf, type GroupConsumerOptions } from './consumer-options.ts'
import { GroupReader } from './group-reader.ts'
import { joinClassicGroup } from './membership/classic-group.ts'
import { ConsumerMember } from './membership/consumer-member.ts'
import type { Work } from './poll-watchdog.ts'
import {
  type Attempt,
  type BatchAttempt,
  checkProcessingOptions,
  type ProcessingOptions,
} from './processing/options.ts'
import { type Processor, RecordLoop } from './processing/record-loop.ts'
import { undecodable } from './read-topics.ts'

/** Time that `close` allows for the commit and for leaving the group, after its timeout. */
const leaveGraceMs = 2_000

/** The loop from which the program's function is called. */
const calling = new AsyncLocalStorage<RecordLoop>()

/**
 * Reads topics as a member of a consumer group. `eachRecord` and `eachBatch` call a function with the records, retry the call
 * when it fails, and commit the processed records.
 *
 * With `poll`, the program contains the loop. Calling `poll` again means that the records of the last call are processed. Their
 * offsets are then committed, at intervals and before partitions go to another member.
 */
export class GroupConsumer<K = Buffer, V = Buffer> implements AsyncDisposable {
  readonly #cluster: Cluster
  readonly #reader: GroupReader
  #polled: Work | null = null
  #loop: RecordLoop | null = null
  /** Settles when the running loop ends. */
  #running: Promise<void> | null = null
  #leaving: Promise<void> | null = null
  /** Resolves when `close` stops waiting for the brokers. */
  readonly #cutOff = Promise.withResolvers<void>()

  constructor(cluster: Cluster, options: GroupConsumerOptions | WithTopics<GroupConsumerOptions, K, V>) {
    const settings = consumerSettingsOf(cluster, options)
    this.#cluster = cluster
    this.#reader = new GroupReader(cluster, settings, reader =>
      options.protocol === 'consumer'
        ? new ConsumerMember(cluster, reader)
        : joinClassicGroup(cluster, reader, settings),
    )
  }

  /**
   * Calls a function for each record, until `close`. Records of one partition are processed in order, one after another;
   * several partitions are processed at the same time.
   *
   * If the function keeps failing with a record, and there is no topic for dead letters, this rejects with the error. All
   * records before it are committed, and the consumer has left the group.
   */
  eachRecord(
    process: (record: ReceivedRecord<K, V>, attempt: Attempt) => unknown,
    options: ProcessingOptions = {},
  ): Promise<void> {
    return this.#run(([record], attempt) => process(record as ReceivedRecord<K, V>, attempt), true, options)
  }

  /**
   * Like `eachRecord`, but calls the function with all fetched records of a partition, at most `maxRecords`. If it keeps
   * failing with them, it gets them one by one, so that one bad record does not block the others.
   */
  eachBatch(
    process: (records: ReceivedRecord<K, V>[], attempt: BatchAttempt) => unknown,
    options: ProcessingOptions = {},
  ): Promise<void> {
    // The function may sort or empty its array. The loop needs its own to know what to retry.
    return this.#run(
      (records, attempt) => process([...records] as ReceivedRecord<K, V>[], attempt),
      false,
      options,
    )
  }

  async #run(process: Processor, isSingle: boolean, options: ProcessingOptions): Promise<void> {
    if (this.#loop !== null) throw new KafkaError('this consumer already gives its records to a function')
    checkProcessingOptions(this.#cluster, options)
    this.#endPoll()
    const loop = new RecordLoop(this.#cluster, this.#reader, process, isSingle, options)
    this.#loop = loop
    this.#running = calling.run(loop, () => loop.run())
    try {
      await this.#running
      await this.#leaving
    } catch (error) {
      if (this.#leaving === null) await this.#reader.stepBack()
      throw error
    } finally {
      await this.#reader.endTransactions()
      this.#loop = null
      this.#reader.watch.limit(this.#reader.options.maxPollIntervalMs)
    }
  }

  /**
   * Resolves to the next records, or to an empty array after `timeoutMs`. Rejects with a DamagedRecordsError when it reaches a record
   * that cannot be read or decoded; `seek` skips it.
   */
  async poll(timeoutMs: number): Promise<ReceivedRecord<K, V>[]> {
    if (this.#loop !== null)
      throw new KafkaError('this consumer gives its records to a function, not to poll')
    this.#endPoll()
    await this.#reader.timeSlicer.next()
    const batches = await this.#reader.take(timeoutMs)
    if (batches.length > 0) this.#polled = this.#reader.watch.begin(batches.map(({ position }) => position))
    const records = batches.length === 1 ? batches[0]!.records : batches.flatMap(batch => batch.records)
    const { decoder } = this.#reader.options
    return (decoder === null ? records : await this.#decode(decoder, records)) as ReceivedRecord<K, V>[]
  }

  /** Returns the records before the first that cannot be decoded now. The next `poll` gets the others again. */
  async #decode(
    decoder: Decoder,
    records: readonly ReceivedRecord[],
  ): Promise<ReceivedRecord<unknown, unknown>[]> {
    const { decoded, error } = await decoder.decodeAll(records)
    if (error === null) return decoded
    this.giveBack(records.slice(decoded.length))
    if (decoded.length > 0) return decoded
    throw isRetriable(error) ? error : undecodable(records[0]!, error)
  }

  /** Another call means that the program has processed the records of the last one. */
  #endPoll(): void {
    if (this.#polled !== null) this.#reader.watch.end(this.#polled)
    this.#polled = null
    this.#reader.finishAll()
    this.#reader.comeBack()
  }

  /**
   * Commits `offsets`, each being that of the next record to read; by default, those of all processed records. The records of the last
   * `poll` count as processed only with `commits: false`, where this call is the way to say so.
   */
  async commit(offsets?: readonly PartitionOffset[]): Promise<void> {
    // Programs pass this method to timers and promises, which add arguments of their own.
    const explicit = Array.isArray(offsets) ? offsets : undefined
    if (explicit === undefined && (offsets as Partial<PartitionOffset> | undefined)?.topic !== undefined)
      throw new KafkaError('commit takes an array such as [{ topic, partition, offset }]')
    for (const one of explicit ?? []) checkOffset('commit', one)
    if (explicit === undefined && this.#loop === null && this.#reader.options.commits === false)
      this.#reader.finishAll()
    await this.#reader.commit(explicit)
  }

  /** This member's id and generation, for `sendOffsets` of a transaction; null while the group rebalances. */
  get groupMetadata(): Membership | null {
    return this.#reader.membership
  }

  /** How far this consumer is behind in each of its partitions. */
  get lag(): PartitionLag[] {
    return this.#reader.lag
  }

  /** Returns records of the last `poll` that were not processed, so that the group reads them again. */
  giveBack(records: readonly ReceivedRecord<unknown, unknown>[]): void {
    for (const [, list] of Map.groupBy(records, ({ topic, partition }) => `${topic} ${partition}`)) {
      const { topic, partition } = list[0]!
      const position = this.#reader.positions.get(topic, partition)
      const offset = list.reduce((min, record) => Math.min(min, record.offset), Number.POSITIVE_INFINITY)
      if (position !== undefined && offset < position.next) this.#reader.giveBack(position, offset)
    }
  }

  /** The partitions that this consumer reads now. */
  get assignment(): TopicPartition[] {
    return this.#reader.positions.owned.map(({ topic, partition }) => ({ topic, partition }))
  }

  /** Hands out no more records of these partitions until `resume`; by default of all, including those assigned later. */
  pause(partitions?: readonly TopicPartition[]): void {
    this.#reader.setPaused(partitions, true)
  }

  resume(partitions?: readonly TopicPartition[]): void {
    this.#reader.setPaused(partitions, false)
  }

  /** Continues at another offset of a partition. `Admin.listOffsets` finds the offset for a time. */
  seek(position: PartitionOffset): void {
    checkOffset('seek', position)
    this.#reader.seek(position)
  }

  /**
   * Waits until the function of `eachRecord` has finished its current records, commits, and leaves the group. With `poll`,
   * commits the offsets of all returned records.
   *
   * After `timeoutMs`, aborts the signals of running handlers and leaves their records to the next owner. It then allows two more
   * seconds for the commit.
   */
  async close(options: CloseOptions = {}): Promise<void> {
    const timeoutMs = closeTimeoutOf(options)
    if (this.#loop === null) this.#reader.finishAll()
    const leaving = this.#leave()
    if (timeoutMs < Number.POSITIVE_INFINITY) void this.#limit(leaving, timeoutMs)
    // The function may close the consumer, too, but must not wait for its own end.
    if (this.#loop === null || calling.getStore() !== this.#loop) await leaving
  }

  async #limit(leaving: Promise<void>, timeoutMs: number): Promise<void> {
    const { clock } = this.#cluster
    if (await settlesWithin(clock, leaving, timeoutMs)) return
    this.#loop?.abandon()
    if (await settlesWithin(clock, leaving, leaveGraceMs)) return
    this.#reader.events.warn(
      'close() has timed out before the commit was confirmed, so some records may be processed again',
    )
    this.#reader.stop()
    this.#cutOff.resolve()
  }

  /**
   * Leaves the group like `close`, but does not count the records of the last `poll` as processed: the block may have ended with an
   * error.
   */
  [Symbol.asyncDispose](): Promise<void> {
    const { positions, options, events } = this.#reader
    const isPolling = this.#leaving === null && this.#loop === null && options.commits !== false
    if (isPolling && positions.held.some(({ done, next }) => done !== next))
      events.warn(
        'the records of the last poll() are not committed, and will be read again; call close() once they are processed',
      )
    return this.#leave()
  }

  #leave(): Promise<void> {
    this.#leaving ??= Promise.race([this.#end(), this.#cutOff.promise])
    return this.#leaving
  }

  async #end(): Promise<void> {
    this.#loop?.stop()
    // The caller of the loop gets its error.
    await this.#running?.catch(() => {})
    await this.#reader.close()
  }
}
