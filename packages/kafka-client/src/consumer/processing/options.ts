import type { Cluster } from '../../cluster/cluster.ts'
import { checkOptionNames } from '../../cluster/internals.ts'
import { checkNumbers, describe } from '../../common/checks.ts'
import { KafkaError } from '../../common/errors.ts'
import type { OptionNames } from '../../common/options.ts'
import { TransactionalProducer } from '../../producer/transactional-producer.ts'

export interface ProcessingOptions {
  /**
   * Most partitions that are processed at the same time. Records of one partition are always processed in
   * order. Default: 10.
   */
  concurrency?: number
  /** Retries after the handler has failed. A NonRetriableError gets none. Default: 5. */
  retries?: number
  /**
   * The delay before the first retry. Each further one is twice as long, up to a minute. Default: 1 second.
   */
  retryBackoffMs?: number
  /** @deprecated Use `retryBackoffMs`. */
  retryPauseMs?: number
  /**
   * A topic for records that cannot be processed or decoded, with the reason in headers. Without it, the
   * error ends the loop, and the group continues with that record later.
   */
  deadLetters?: string
  /**
   * Processes each record exactly once: the records that the program sends with this producer, and the
   * offsets of the processed ones, are committed together or not at all.
   */
  exactlyOnce?: TransactionalProducer
}

/** Additional facts about an attempt to process records. */
export interface Attempt {
  /**
   * Aborted when the partition may have another owner, or `close` has timed out. To give up, throw, as
   * `signal.throwIfAborted()` does. A handler that returns then has succeeded only if the cause was its
   * exceeding `maxPollIntervalMs`.
   */
  readonly signal: AbortSignal
  /** Number of earlier failures with these records. */
  readonly failures: number
}

/** An attempt of `eachBatch`. A handler that works through its records one by one can end early with it. */
export interface BatchAttempt extends Attempt {
  /**
   * The offset to commit after these records. It is beyond the transaction markers and aborted records that
   * follow them.
   */
  readonly nextOffset: number
  /** The partition's high watermark. */
  readonly endOffset: number
  /**
   * Whether the partition is being revoked, was paused or has moved to another offset, or the consumer is
   * closing.
   */
  readonly isInterrupted: boolean
  /**
   * Marks only the records before `offset` as processed when the handler returns. The others are delivered
   * again.
   */
  stopAt(offset: number): void
  /**
   * Restarts `maxPollIntervalMs`. Returns a promise to await if the event loop needs a turn, for example to
   * send heartbeats.
   */
  keepAlive(): Promise<void> | null
}

const optionNames: OptionNames<ProcessingOptions> = {
  concurrency: true,
  retries: true,
  retryBackoffMs: true,
  retryPauseMs: true,
  deadLetters: true,
  exactlyOnce: true,
}

export function checkProcessingOptions(cluster: Cluster, options: ProcessingOptions): void {
  checkOptionNames(cluster, 'a consumer loop', options, optionNames)
  checkNumbers(options, { concurrency: 1, retries: 0, retryBackoffMs: 0, retryPauseMs: 0 })
  const { exactlyOnce } = options
  if (exactlyOnce !== undefined && !(exactlyOnce instanceof TransactionalProducer))
    throw new KafkaError(
      `the option exactlyOnce is ${describe(exactlyOnce)}; it takes a TransactionalProducer`,
    )
}
