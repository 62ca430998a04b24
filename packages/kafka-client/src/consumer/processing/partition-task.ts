import { KafkaError } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import type { Failures } from './failures.ts'

/** An attempt to get past some records. `nextOffset` follows them, and `failures` counts their earlier attempts. */
export type AttemptStep = { records: ReceivedRecord[]; nextOffset: number; failures: number } & (
  | { type: 'run' }
  | { type: 'dead-letter'; error: Error }
)

export type Step =
  | AttemptStep
  /** Back off before the next attempt with a record that has failed. */
  | { type: 'retry'; backoffMs: number }
  /** Give the records from this offset on back to the fetcher. */
  | { type: 'release'; offset: number }
  /** End the loop: a record has exhausted its retries, and there is no dead letter queue. */
  | { type: 'fail'; error: Error }

export interface TaskPolicy {
  readonly failures: Failures
  /** Whether the handler gets single records instead of batches. */
  readonly isSingle: boolean
  readonly hasDeadLetterQueue: boolean
}

/** Decides what happens to the fetched records of one partition, step by step. The caller reports the outcome of each attempt. */
export class PartitionTask {
  readonly #policy: TaskPolicy
  readonly #records: ReceivedRecord[]
  readonly #endOffset: number
  /** The records before this index and offset are processed. */
  #index = 0
  #offset: number
  #state: 'ready' | 'failed' | 'backed-off' | 'stopped' = 'ready'

  /** The two offsets enclose the records, with the transaction markers and aborted records around them. */
  constructor(policy: TaskPolicy, records: ReceivedRecord[], startOffset: number, endOffset: number) {
    this.#policy = policy
    this.#records = records
    this.#offset = startOffset
    this.#endOffset = endOffset
  }

  get isDone(): boolean {
    return this.#index === this.#records.length
  }

  /** `isActive` is false if the partition is revoked, paused or moved by a seek, or the consumer is closing. */
  next(isActive: boolean): Step {
    const first = this.#records[this.#index]!
    const { failures, backoffMs, isIsolated, finalError: error } = this.#policy.failures.of(first)
    // The program learns of its handler's last failure even if the partition has been revoked since.
    if (error !== null && !this.#policy.hasDeadLetterQueue && (isActive || this.#state === 'failed'))
      return { type: 'fail', error: retriesExhausted(first, failures, error) }
    if (!isActive || this.#state === 'stopped') return { type: 'release', offset: this.#offset }
    if (failures > 0 && this.#state !== 'backed-off') {
      this.#state = 'backed-off'
      return { type: 'retry', backoffMs: error === null ? backoffMs : 0 }
    }
    const records = this.#policy.isSingle || isIsolated || error !== null ? [first] : this.#rest
    const nextOffset = this.#records[this.#index + records.length]?.offset ?? this.#endOffset
    return error === null
      ? { type: 'run', records, nextOffset, failures }
      : { type: 'dead-letter', records, nextOffset, failures, error }
  }

  get #rest(): ReceivedRecord[] {
    return this.#index === 0 ? this.#records : this.#records.slice(this.#index)
  }

  /** The records of an attempt are processed up to `offset`, which is before their end if the handler has stopped early. */
  succeeded({ records, nextOffset }: AttemptStep, offset: number): void {
    this.#offset = offset
    this.#state = offset < nextOffset ? 'stopped' : 'ready'
    if (this.#state === 'ready') this.#index += records.length
  }

  failed(): void {
    this.#state = 'failed'
  }
}

function retriesExhausted(
  { topic, partition, offset }: ReceivedRecord,
  failures: number,
  cause: Error,
): Error {
  const times = failures === 1 ? '' : ` ${failures} times`
  return new KafkaError(
    `processing the record of ${topic}-${partition} at offset ${offset} has failed${times}: ${cause.message}`,
    { cause },
  )
}
