import { type BackoffPolicy, backoff } from '@vivarium/platform'
import { NonRetriableError } from '../../common/errors.ts'
import type { ReceivedRecord, TopicPartition } from '../../common/records.ts'

/** A record's retry state, which determines how the next attempt to process the record is made. */
interface RetryState {
  /** Failures with this record so far. */
  failures: number
  backoffMs: number
  /** Whether to process the record by itself, to find the one that makes a batch fail. */
  isIsolated: boolean
  /** The last error, if no further attempt follows. */
  finalError: Error | null
}

interface PartitionFailures {
  /**
   * The failure count and last error of each failed record, by offset. A partition can have several failed
   * records at once: with transactions, a record can fail before the dead letter of an earlier record is
   * committed.
   */
  readonly records: Map<number, { failures: number; error: Error }>
  /** Records before this offset are processed one by one. */
  isolatedUntil: number
}

const maxBackoffMs = 60_000
const fresh: RetryState = { failures: 0, backoffMs: 0, isIsolated: false, finalError: null }

/** Counts the failures with records, and decides when to stop trying. */
export class Failures {
  readonly #retries: number
  readonly #backoff: BackoffPolicy
  /** By partition. */
  readonly #partitions = new Map<string, PartitionFailures>()

  constructor(retries: number, initialMs: number) {
    this.#retries = retries
    this.#backoff = { initialMs, maxMs: maxBackoffMs }
  }

  of({ topic, partition, offset }: ReceivedRecord): RetryState {
    if (this.#partitions.size === 0) return fresh
    const known = this.#partitions.get(`${topic} ${partition}`)
    const { failures = 0, error = null } = known?.records.get(offset) ?? {}
    const isIsolated = known !== undefined && offset < known.isolatedUntil
    return {
      failures,
      backoffMs: failures === 0 ? 0 : backoff(this.#backoff, failures - 1),
      isIsolated,
      finalError: error !== null && this.#isFinal(failures, error) ? error : null,
    }
  }

  #isFinal(failures: number, error: Error): boolean {
    return failures > this.#retries || error instanceof NonRetriableError
  }

  /** Notes that processing these records of one partition has failed. Returns the number of that attempt. */
  add(records: readonly ReceivedRecord[], error: Error): number {
    const { topic, partition, offset } = records[0]!
    const known: PartitionFailures = this.#partitions.get(`${topic} ${partition}`) ?? {
      records: new Map(),
      isolatedUntil: 0,
    }
    this.#partitions.set(`${topic} ${partition}`, known)
    const failures = (known.records.get(offset)?.failures ?? 0) + 1
    known.records.set(offset, { failures, error })
    if (this.#isFinal(failures, error) && records.length > 1) {
      known.records.delete(offset)
      known.isolatedUntil = records.at(-1)!.offset + 1
    }
    return failures
  }

  /** Marks all records before this offset as processed. */
  clear({ topic, partition }: TopicPartition, offset: number): void {
    if (this.#partitions.size === 0) return
    const known = this.#partitions.get(`${topic} ${partition}`)
    if (known === undefined) return
    for (const failed of known.records.keys()) if (failed < offset) known.records.delete(failed)
    if (known.records.size === 0 && offset >= known.isolatedUntil)
      this.#partitions.delete(`${topic} ${partition}`)
  }
}
