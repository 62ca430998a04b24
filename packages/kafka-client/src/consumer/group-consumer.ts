import { AsyncLocalStorage } from 'node:async_hooks'
import type { Cluster } from '../cluster/cluster.ts'
import { checkChoice, checkNumbers, checkReader } from '../common/checks.ts'
import { KafkaError } from '../common/errors.ts'
import type { PartitionOffset, ReceivedRecord, TopicPartition } from '../common/records.ts'
import { GroupReader, type GroupReaderOptions } from './group-reader.ts'
import { assignors } from './membership/assignors.ts'
import { type AssignorName, joinClassicGroup } from './membership/classic-group.ts'
import { ConsumerMember } from './membership/consumer-member.ts'
import type { Work } from './poll-watchdog.ts'
import { type Attempt, type ProcessingOptions, type Processor, RecordLoop } from './processing/record-loop.ts'

export interface GroupConsumerOptions extends GroupReaderOptions {
  /**
   * Assigns the partitions to the members. With `range`, the default, all members stop while the group rebalances. With
   * `cooperative-sticky`, they stop only for partitions that move.
   */
  assignor?: AssignorName
  /**
   * `consumer` lets the coordinator assign the partitions, so that a rebalance stops no member (KIP-848). Needs Kafka 4 or
   * brokers of Vivarium. While a group changes its protocol, it may have members of both kinds. Default: `classic`.
   */
  protocol?: 'classic' | 'consumer'
}

/** The loop from which the program's function is called. */
const calling = new AsyncLocalStorage<RecordLoop>()

/**
 * Reads topics as a member of a consumer group. `eachRecord` and `eachBatch` call a function with the records, repeat the call
 * when it fails, and commit the processed records.
 *
 * With `poll`, the program contains the loop. Calling `poll` again means that the records of the last call are processed. Their
 * offsets are then committed, at intervals and before partitions go to another member.
 */
export class GroupConsumer implements AsyncDisposable {
  readonly #cluster: Cluster
  readonly #reader: GroupReader
  #polled: Work | null = null
  #loop: RecordLoop | null = null
  /** Settles when the running loop ends. */
  #running: Promise<void> | null = null
  #leaving: Promise<void> | null = null

  constructor(cluster: Cluster, options: GroupConsumerOptions) {
    checkReader(options)
    checkNumbers(options, {
      maxRecords: 1,
      maxPollIntervalMs: 1,
      sessionTimeoutMs: 1,
      rebalanceTimeoutMs: 0,
      heartbeatMs: 0,
      commitIntervalMs: 0,
    })
    checkChoice('protocol', options.protocol, ['classic', 'consumer'])
    checkChoice('assignor', options.assignor, Object.keys(assignors))
    this.#cluster = cluster
    this.#reader = new GroupReader(cluster, options, reader =>
      options.protocol === 'consumer'
        ? new ConsumerMember(cluster, reader)
        : joinClassicGroup(cluster, reader, options),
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
    process: (record: ReceivedRecord, attempt: Attempt) => unknown,
    options: ProcessingOptions = {},
  ): Promise<void> {
    return this.#run(([record], attempt) => process(record!, attempt), true, options)
  }

  /**
   * Like `eachRecord`, but calls the function with all fetched records of a partition, at most `maxRecords`. If it keeps
   * failing with them, it gets them one by one, so that one bad record does not block the others.
   */
  eachBatch(process: Processor, options: ProcessingOptions = {}): Promise<void> {
    // The function may sort or empty its array. The loop needs its own to know what to repeat.
    return this.#run((records, attempt) => process([...records], attempt), false, options)
  }

  async #run(process: Processor, isSingle: boolean, options: ProcessingOptions): Promise<void> {
    if (this.#loop !== null) throw new KafkaError('this consumer already gives its records to a function')
    checkNumbers(options, { concurrency: 1, retries: 0, retryPauseMs: 0 })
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

  /** Resolves to the next records, or to an empty array after `timeoutMs`. */
  async poll(timeoutMs: number): Promise<ReceivedRecord[]> {
    if (this.#loop !== null)
      throw new KafkaError('this consumer gives its records to a function, not to poll')
    this.#endPoll()
    await this.#reader.timeSlicer.next()
    const batches = await this.#reader.take(timeoutMs)
    if (batches.length > 0) this.#polled = this.#reader.watch.begin(batches.map(({ position }) => position))
    return batches.length === 1 ? batches[0]!.records : batches.flatMap(({ records }) => records)
  }

  /** Another call means that the program has processed the records of the last one. */
  #endPoll(): void {
    if (this.#polled !== null) this.#reader.watch.end(this.#polled)
    this.#polled = null
    this.#reader.finishAll()
    this.#reader.comeBack()
  }

  /** Commits the offsets of processed records: those returned before the last call of `poll`. */
  commit(): Promise<void> {
    return this.#reader.commit()
  }

  /** Returns records of the last `poll` that were not processed, so that the group reads them again. */
  giveBack(records: readonly ReceivedRecord[]): void {
    for (const [, list] of Map.groupBy(records, ({ topic, partition }) => `${topic} ${partition}`)) {
      const { topic, partition } = list[0]!
      const position = this.#reader.positions.get(topic, partition)
      const offset = Math.min(...list.map(record => record.offset))
      if (position !== undefined && offset < position.next) this.#reader.giveBack(position, offset)
    }
  }

  /** The partitions that this consumer reads now. */
  get assignment(): TopicPartition[] {
    return this.#reader.positions.owned.map(({ topic, partition }) => ({ topic, partition }))
  }

  /** Returns no more records of these partitions, or of all, until `resume`. The consumer stays a member of its group. */
  pause(partitions?: readonly TopicPartition[]): void {
    this.#reader.setPaused(partitions, true)
  }

  resume(partitions?: readonly TopicPartition[]): void {
    this.#reader.setPaused(partitions, false)
  }

  /** Continues at another offset of a partition. `offsetsOf` finds the offset for a time. */
  seek(position: PartitionOffset): void {
    this.#reader.seek(position)
  }

  /**
   * Waits until the function of `eachRecord` has finished its current records, commits, and leaves the group. With `poll`,
   * commits the offsets of all returned records.
   */
  async close(): Promise<void> {
    if (this.#loop === null) this.#reader.finishAll()
    const leaving = this.#leave()
    // The function may close the consumer, too, but must not wait for its own end.
    if (this.#loop === null || calling.getStore() !== this.#loop) await leaving
  }

  /**
   * Leaves the group like `close`, but does not count the records of the last `poll` as processed: the block may have ended with an
   * error.
   */
  [Symbol.asyncDispose](): Promise<void> {
    return this.#leave()
  }

  #leave(): Promise<void> {
    this.#leaving ??= this.#end()
    return this.#leaving
  }

  async #end(): Promise<void> {
    this.#loop?.stop()
    // The caller of the loop gets its error.
    await this.#running?.catch(() => {})
    await this.#reader.close()
  }
}
