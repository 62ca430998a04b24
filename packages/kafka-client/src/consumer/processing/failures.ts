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

interface FailedRecord {
  readonly failures: number
  readonly error: Error
  readonly failedAtMs: number
  /** The failures that count against `retries`. Failures during an outage do not. */
  counted: number
}

interface PartitionFailures {
  /**
   * The failure count and last error of each failed record, by offset. A partition can have several failed
   * records at once: with transactions, a record can fail before the dead letter of an earlier record is
   * committed.
   */
  readonly records: Map<number, FailedRecord>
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
    const { failures = 0, counted = 0, error = null } = known?.records.get(offset) ?? {}
    const isIsolated = known !== undefined && offset < known.isolatedUntil
    return {
      failures,
      backoffMs: counted === 0 ? 0 : backoff(this.#backoff, counted - 1),
      isIsolated,
      finalError: error !== null && this.#isFinal(counted, error) ? error : null,
    }
  }

  #isFinal(failures: number, error: Error): boolean {
    return failures > this.#retries || error instanceof NonRetriableError
  }

  /** Notes that processing these records of one partition has failed. Returns the number of that attempt. */
  add(records: readonly ReceivedRecord[], error: Error, nowMs = 0): number {
    const { topic, partition, offset } = records[0]!
    const known: PartitionFailures = this.#partitions.get(`${topic} ${partition}`) ?? {
      records: new Map(),
      isolatedUntil: 0,
    }
    this.#partitions.set(`${topic} ${partition}`, known)
    const earlier = known.records.get(offset)
    const failures = (earlier?.failures ?? 0) + 1
    const counted = (earlier?.counted ?? 0) + 1
    known.records.set(offset, { failures, counted, error, failedAtMs: nowMs })
    if (this.#isFinal(counted, error) && records.length > 1) {
      known.records.delete(offset)
      known.isolatedUntil = records.at(-1)!.offset + 1
    }
    return failures
  }

  /** Returns the time of a failed record's last failure. */
  failedAtMs(record: ReceivedRecord): number {
    return this.#failed(record).failedAtMs
  }

  /** Gives a failed record all its retries again. */
  forgive(record: ReceivedRecord): void {
    this.#failed(record).counted = 0
  }

  /** Makes a failed record's last failure final. */
  giveUp(record: ReceivedRecord): void {
    this.#failed(record).counted = this.#retries + 1
  }

  #failed({ topic, partition, offset }: ReceivedRecord): FailedRecord {
    return this.#partitions.get(`${topic} ${partition}`)!.records.get(offset)!
  }

  /** Marks one record as processed. */
  forget(record: ReceivedRecord): void {
    if (this.#partitions.size === 0) return
    const key = `${record.topic} ${record.partition}`
    const known = this.#partitions.get(key)
    if (known?.records.delete(record.offset) && known.records.size === 0) this.#partitions.delete(key)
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
