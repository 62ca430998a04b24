import {
  errorCodes,
  type GroupConsumer,
  type PartitionOffset,
  ServerError,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { partitionKey } from '@vivarium/kafka-client/internal'
import type { Connection } from '../client/connection.ts'
import { topicOffsetsOf } from '../common/metadata.ts'
import { isRebalanceError } from '../common/protocol-errors.ts'
import type { ConsumerRunConfig } from '../types/consumer.ts'
import { KafkaJSError, KafkaJSNumberOfRetriesExceeded } from '../types/errors.ts'

/**
 * The progress in a partition during one generation of the group. Both offsets point to the next record to
 * read.
 */
export interface Progress extends TopicPartition {
  resolved: number | null
  committed: number | null
  /** Whether a handler is processing records of this partition. */
  isBusy: boolean
  /** Whether it may have another owner. */
  isGone: boolean
  /** Failures of the handler since its last progress. */
  failures: number
}

/** Processing, rebalances and shutdowns wait no longer than this for an automatic commit. */
const autoCommitTimeoutMs = 10_000

/** Keeps the resolved offsets of the assigned partitions, and commits them. */
export class Commits {
  readonly #connection: Connection
  readonly #consumer: GroupConsumer
  readonly #config: ConsumerRunConfig
  readonly #partitions = new Map<string, Progress>()
  /** Commits run one after another, so that a retry never overwrites a later one. */
  #last: Promise<unknown> = Promise.resolve()
  #lastCommitMs = Date.now()
  #resolvedSinceCommit = 0

  constructor(connection: Connection, consumer: GroupConsumer, config: ConsumerRunConfig) {
    this.#connection = connection
    this.#consumer = consumer
    this.#config = config
  }

  get all(): Progress[] {
    return [...this.#partitions.values()]
  }

  get(partition: TopicPartition): Progress | undefined {
    return this.#partitions.get(partitionKey(partition))
  }

  /** Replaces all partitions. Offsets that were not committed are forgotten. */
  reset(partitions: readonly TopicPartition[] = []): void {
    for (const progress of this.#partitions.values()) progress.isGone = true
    this.#partitions.clear()
    for (const { topic, partition } of partitions) {
      const progress = {
        topic,
        partition,
        resolved: null,
        committed: null,
        isBusy: false,
        isGone: false,
        failures: 0,
      }
      this.#partitions.set(partitionKey(progress), progress)
    }
  }

  /** Marks everything before `offset` as processed, which adds `count` messages. */
  resolve(progress: Progress, offset: number, count: number): void {
    progress.resolved = offset
    this.#resolvedSinceCommit += count
  }

  get uncommitted(): PartitionOffset[] {
    return this.all.flatMap(({ topic, partition, resolved: offset, committed }) =>
      offset === null || offset === committed ? [] : [{ topic, partition, offset }],
    )
  }

  /** Whether `autoCommitThreshold` or `autoCommitInterval` is reached. */
  get isDue(): boolean {
    const { autoCommitThreshold: threshold = null, autoCommitInterval: intervalMs = null } = this.#config
    return (
      (threshold !== null && this.#resolvedSinceCommit >= threshold) ||
      (intervalMs !== null && Date.now() >= this.#lastCommitMs + intervalMs)
    )
  }

  /** Commits these offsets, or the resolved ones. */
  commit(explicit?: readonly PartitionOffset[]): Promise<void> {
    this.#lastCommitMs = Date.now()
    this.#resolvedSinceCommit = 0
    const commit = this.#last.then(() => this.#write(explicit ?? this.uncommitted))
    this.#last = commit.catch(() => {})
    return commit
  }

  /**
   * Commits the starting offset of each partition. Without this commit, a group that starts at the log end
   * would skip every record that is produced while the group is stopped.
   */
  commitStarts(): void {
    if (this.#config.autoCommit === false) return
    this.#last = this.#last
      .then(() => this.#consumer.commit())
      .catch((error: Error) => {
        const failure = this.#connection.errorOf(error)
        // Ignore a failure caused by a rebalance, because the commit is retried after the next assignment.
        if (isRebalanceError(failure)) return
        this.#connection.logger.warn('Failed to commit the start offsets, so a restart may skip messages', {
          error: failure.message,
        })
      })
  }

  async #write(offsets: readonly PartitionOffset[]): Promise<void> {
    if (offsets.length === 0) return
    try {
      const foreign = offsets.find(offset => this.get(offset) === undefined)
      if (foreign !== undefined && this.#consumer.groupMetadata !== null)
        throw new ServerError(
          errorCodes.ILLEGAL_GENERATION,
          `committing ${foreign.topic}-${foreign.partition}`,
          'it is not assigned to this consumer',
        )
      await this.#consumer.commit(offsets)
    } catch (error) {
      throw this.#connection.errorOf(error)
    }
    this.markCommitted(offsets)
    const { groupMetadata } = this.#consumer
    if (groupMetadata === null || !this.#connection.emitter.has('COMMIT_OFFSETS')) return
    const { groupId, memberId, generationId: groupGenerationId } = groupMetadata
    this.#connection.emitter.emit('COMMIT_OFFSETS', {
      groupId,
      memberId,
      groupGenerationId,
      topics: topicOffsetsOf(offsets),
    })
  }

  markCommitted(offsets: readonly PartitionOffset[]): void {
    for (const offset of offsets) {
      const progress = this.get(offset)
      if (progress !== undefined) progress.committed = offset.offset
    }
  }

  /**
   * Commits the resolved offsets, unless `autoCommit` is off. Rejects only on a permanent error; after a
   * temporary error, a later commit can still succeed.
   */
  async autoCommit(): Promise<void> {
    if (this.#config.autoCommit === false) return
    const { promise: timedOut, reject } = Promise.withResolvers<never>()
    const timer = setTimeout(
      () => reject(new KafkaJSError(`no response within ${autoCommitTimeoutMs} ms`)),
      autoCommitTimeoutMs,
    )
    try {
      await Promise.race([this.commit(), timedOut])
    } catch (error) {
      const isTemporary = (error as KafkaJSError).retriable || error instanceof KafkaJSNumberOfRetriesExceeded
      if (!isTemporary && !isRebalanceError(error)) throw error
      this.#connection.logger.warn('Failed to commit offsets, so messages may be processed again', {
        error: (error as Error).message,
      })
    } finally {
      clearTimeout(timer)
    }
  }
}
