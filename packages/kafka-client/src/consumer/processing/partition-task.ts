import { messageWithCauses } from '../../common/error-text.ts'
import { KafkaError } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import type { Failures } from './failures.ts'

/**
 * One attempt to process records, or to write a record to the dead letter queue. `nextOffset` is the offset
 * after the records, and `failures` is the number of earlier failed attempts.
 */
export type AttemptStep = { records: ReceivedRecord[]; nextOffset: number; failures: number } & (
  | { type: 'run' }
  | { type: 'dead-letter'; error: Error }
)

export type Step =
  | AttemptStep
  /** Wait for `backoffMs` before retrying a failed record. */
  | { type: 'retry'; backoffMs: number }
  /** Stop processing, and return the unprocessed records, starting at `offset`, to the fetcher. */
  | { type: 'release'; offset: number }
  /**
   * Stop consuming and report `error`: a record has exhausted its retries, and there is no dead letter queue.
   */
  | { type: 'fail'; error: Error }

export interface TaskPolicy {
  readonly failures: Failures
  /** Whether the handler gets single records instead of batches. */
  readonly isSingle: boolean
  readonly hasDeadLetterQueue: boolean
}

/**
 * A state machine that decides the next step for one partition's fetched records: process, retry,
 * dead-letter, release or fail. The caller performs each step and reports its outcome.
 */
export class PartitionTask {
  readonly #policy: TaskPolicy
  readonly #records: ReceivedRecord[]
  readonly #endOffset: number
  /** The array index and the offset of the first unprocessed record. */
  #index = 0
  #offset: number
  #state: 'ready' | 'failed' | 'backed-off' | 'stopped' = 'ready'

  /**
   * `startOffset` and `endOffset` delimit the fetched range, which may also contain transaction markers and
   * aborted records.
   */
  constructor(policy: TaskPolicy, records: ReceivedRecord[], startOffset: number, endOffset: number) {
    this.#policy = policy
    this.#records = records
    this.#offset = startOffset
    this.#endOffset = endOffset
  }

  /** The offset before which its records are processed. */
  get offset(): number {
    return this.#offset
  }

  get isDone(): boolean {
    return this.#index === this.#records.length
  }

  /**
   * Returns the next step. `isActive` is false after the partition was revoked or paused, after a seek, and
   * while the consumer is closing.
   */
  next(isActive: boolean): Step {
    const { first } = this
    const { failures, backoffMs, isIsolated, finalError: error } = this.#policy.failures.of(first)
    // If the final retry has just failed, report the error to the application even if the partition has been
    // revoked in the meantime.
    if (error !== null && !this.#policy.hasDeadLetterQueue && (isActive || this.#state === 'failed'))
      return { type: 'fail', error: retriesExhausted(first, failures, error) }
    if (!isActive || this.#state === 'stopped') return { type: 'release', offset: this.#offset }
    if (failures > 0 && this.#state !== 'backed-off') {
      this.#state = 'backed-off'
      return { type: 'retry', backoffMs: error === null ? backoffMs : 0 }
    }
    const records = this.#policy.isSingle || isIsolated || error !== null ? [first] : this.rest
    const nextOffset = this.#records[this.#index + records.length]?.offset ?? this.#endOffset
    return error === null
      ? { type: 'run', records, nextOffset, failures }
      : { type: 'dead-letter', records, nextOffset, failures, error }
  }

  /** The first unprocessed record. */
  get first(): ReceivedRecord {
    return this.#records[this.#index]!
  }

  /** All unprocessed records. */
  get rest(): ReceivedRecord[] {
    return this.#index === 0 ? this.#records : this.#records.slice(this.#index)
  }

  /**
   * Reports that the handler has processed the records before `offset`. If the handler stopped in the middle
   * of its batch, `offset` is lower than `nextOffset`, and this task processes no further records.
   */
  succeeded({ records, nextOffset }: AttemptStep, offset: number): void {
    this.#offset = offset
    this.#state = offset < nextOffset ? 'stopped' : 'ready'
    if (this.#state === 'ready') this.#index += records.length
  }

  failed(): void {
    this.#state = 'failed'
  }
}

export function retriesExhausted(
  { topic, partition, offset }: ReceivedRecord,
  failures: number,
  cause: Error,
): Error {
  const times = failures === 1 ? '' : ` ${failures} times`
  return new KafkaError(
    `processing the record of ${topic}-${partition} at offset ${offset} has failed${times}: ${messageWithCauses(cause)}`,
    { cause },
  )
}
