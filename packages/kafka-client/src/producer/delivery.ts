import type { PartitionOffset } from '../common/records.ts'

/** Where a record was written. */
export interface RecordMetadata extends Omit<PartitionOffset, 'metadata'> {
  /** −1 with `acks: 0`, and if the broker reported only that it already had the record. */
  offset: number
  /** The broker's time if the topic uses LogAppendTime, otherwise the record's own. */
  timestampMs: number
}

/** Waits for some consecutive records of a batch. */
export interface Waiter {
  /** `firstOffset` and `appendTimeMs` are −1 if unknown. */
  settle(count: number, error: Error | null, firstOffset: number, appendTimeMs: number): void
}

/** The records of one call of `send`, which can be in several batches. */
export class Delivery implements Waiter {
  readonly done: Promise<void>
  /** One entry for each record, in their order; null if the caller does not want them. */
  readonly metadata: RecordMetadata[] | null
  #left: number
  #error: Error | null = null
  #finish!: (error: Error | null) => void

  constructor(recordCount: number, metadata: RecordMetadata[] | null) {
    this.#left = recordCount
    this.metadata = metadata
    this.done = new Promise((resolve, reject) => {
      this.#finish = error => (error === null ? resolve() : reject(error))
    })
    if (recordCount === 0) this.#finish(null)
  }

  /** Returns the waiter for the next record. */
  waiterFor(topic: string, partition: number, timestampMs: number): Waiter {
    if (this.metadata === null) return this
    const entry = { topic, partition, offset: -1, timestampMs }
    this.metadata.push(entry)
    return {
      settle: (count, error, offset, appendTimeMs) => {
        entry.offset = offset
        if (appendTimeMs >= 0) entry.timestampMs = appendTimeMs
        this.settle(count, error)
      },
    }
  }

  settle(count: number, error: Error | null): void {
    this.#error ??= error
    this.#left -= count
    if (this.#left === 0) this.#finish(this.#error)
  }
}
