import type { ReceivedRecord, TopicPartition } from '../../common/records.ts'

/** Describes the next attempt with a record, based on earlier ones. */
export interface Prospect {
  /** Failures with this record so far. */
  failures: number
  pauseMs: number
  /** Whether to process the record by itself, to find the one that makes a batch fail. */
  isSingle: boolean
  /** The last error, if no further attempt follows. */
  error: Error | null
}

interface Trouble {
  offset: number
  failures: number
  error: Error
  singleUntil: number
}

const longestPauseMs = 60_000
const fresh: Prospect = { failures: 0, pauseMs: 0, isSingle: false, error: null }

/** Counts the failures with records, and decides when to stop trying. */
export class Failures {
  readonly #retries: number
  readonly #firstPauseMs: number
  /** The last failure in each partition. */
  readonly #troubles = new Map<string, Trouble>()

  constructor(retries: number, firstPauseMs: number) {
    this.#retries = retries
    this.#firstPauseMs = firstPauseMs
  }

  prospectOf({ topic, partition, offset }: ReceivedRecord): Prospect {
    if (this.#troubles.size === 0) return fresh
    const trouble = this.#troubles.get(`${topic} ${partition}`)
    const failures = trouble?.offset === offset ? trouble.failures : 0
    const isSingle = trouble !== undefined && offset < trouble.singleUntil
    return {
      failures,
      pauseMs: failures === 0 ? 0 : Math.min(this.#firstPauseMs * 2 ** (failures - 1), longestPauseMs),
      isSingle,
      error: failures > this.#retries ? trouble!.error : null,
    }
  }

  /** Notes that processing these records of one partition has failed. */
  add(records: readonly ReceivedRecord[], error: Error): void {
    const { topic, partition, offset } = records[0]!
    const before = this.#troubles.get(`${topic} ${partition}`)
    const failures = (before?.offset === offset ? before.failures : 0) + 1
    const isOver = failures > this.#retries
    const mustSplit = isOver && records.length > 1
    this.#troubles.set(`${topic} ${partition}`, {
      offset,
      error,
      failures: mustSplit ? 0 : failures,
      singleUntil: mustSplit ? records.at(-1)!.offset + 1 : (before?.singleUntil ?? 0),
    })
  }

  /** Notes that all records before this offset are processed. */
  clear({ topic, partition }: TopicPartition, offset: number): void {
    if (this.#troubles.size === 0) return
    const trouble = this.#troubles.get(`${topic} ${partition}`)
    if (trouble !== undefined && offset > trouble.offset && offset >= trouble.singleUntil)
      this.#troubles.delete(`${topic} ${partition}`)
  }
}
