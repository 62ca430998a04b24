import { type BackoffPolicy, backoff } from '@vivarium/platform'
import { NonRetriableError } from '../../common/errors.ts'
import type { ReceivedRecord, TopicPartition } from '../../common/records.ts'

/** Describes the next attempt with a record, based on earlier ones. */
export interface Prospect {
  /** Failures with this record so far. */
  failures: number
  backoffMs: number
  /** Whether to process the record by itself, to find the one that makes a batch fail. */
  isSingle: boolean
  /** The last error, if no further attempt follows. */
  error: Error | null
}

interface Trouble {
  /** By offset. With transactions, a record can fail while the dead letter of an earlier one is not committed yet. */
  readonly records: Map<number, { failures: number; error: Error }>
  /** Records before this offset are processed one by one. */
  singleUntil: number
}

const maxBackoffMs = 60_000
const fresh: Prospect = { failures: 0, backoffMs: 0, isSingle: false, error: null }

/** Counts the failures with records, and decides when to stop trying. */
export class Failures {
  readonly #retries: number
  readonly #backoff: BackoffPolicy
  /** By partition. */
  readonly #troubles = new Map<string, Trouble>()

  constructor(retries: number, initialMs: number) {
    this.#retries = retries
    this.#backoff = { initialMs, maxMs: maxBackoffMs }
  }

  prospectOf({ topic, partition, offset }: ReceivedRecord): Prospect {
    if (this.#troubles.size === 0) return fresh
    const trouble = this.#troubles.get(`${topic} ${partition}`)
    const { failures = 0, error = null } = trouble?.records.get(offset) ?? {}
    const isSingle = trouble !== undefined && offset < trouble.singleUntil
    return {
      failures,
      backoffMs: failures === 0 ? 0 : backoff(this.#backoff, failures - 1),
      isSingle,
      error: error !== null && this.#isFinal(failures, error) ? error : null,
    }
  }

  #isFinal(failures: number, error: Error): boolean {
    return failures > this.#retries || error instanceof NonRetriableError
  }

  /** Notes that processing these records of one partition has failed. Returns the number of that attempt. */
  add(records: readonly ReceivedRecord[], error: Error): number {
    const { topic, partition, offset } = records[0]!
    const trouble: Trouble = this.#troubles.get(`${topic} ${partition}`) ?? {
      records: new Map(),
      singleUntil: 0,
    }
    this.#troubles.set(`${topic} ${partition}`, trouble)
    const failures = (trouble.records.get(offset)?.failures ?? 0) + 1
    trouble.records.set(offset, { failures, error })
    if (this.#isFinal(failures, error) && records.length > 1) {
      trouble.records.delete(offset)
      trouble.singleUntil = records.at(-1)!.offset + 1
    }
    return failures
  }

  /** Marks all records before this offset as processed. */
  clear({ topic, partition }: TopicPartition, offset: number): void {
    if (this.#troubles.size === 0) return
    const trouble = this.#troubles.get(`${topic} ${partition}`)
    if (trouble === undefined) return
    for (const failed of trouble.records.keys()) if (failed < offset) trouble.records.delete(failed)
    if (trouble.records.size === 0 && offset >= trouble.singleUntil)
      this.#troubles.delete(`${topic} ${partition}`)
  }
}
