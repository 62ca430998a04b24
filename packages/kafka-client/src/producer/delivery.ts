import type { Compression } from '../common/codecs.ts'
import type { PartitionOffset, TopicPartition } from '../common/records.ts'

/** Where a record was written. */
export interface RecordMetadata extends Omit<PartitionOffset, 'metadata'> {
  /** −1 with `acks: 0`, and if the broker reported only that it already had the record. */
  offset: number
  /** The broker's time if the topic uses LogAppendTime, otherwise the record's own. */
  timestampMs: number
}

/**
 * The position at which one call's records were written in one partition. Each number is −1 if the broker has
 * not reported it.
 */
export interface PartitionResult extends TopicPartition {
  /** Offset of the first record. */
  baseOffset: number
  /** The broker's time, if the topic uses LogAppendTime. */
  logAppendTimeMs: number
  logStartOffset: number
}

/** Waits for some consecutive records of a batch. */
export interface Waiter {
  /** The memory that it takes, as far as no batch has counted that yet. */
  uncountedBytes: number
  /** Offsets and time are −1 if unknown. */
  settle(
    count: number,
    error: Error | null,
    firstOffset: number,
    appendTimeMs: number,
    logStartOffset: number,
  ): void
}

/** The promises and closures of a waiting call, which outweigh a small record. */
const callBytes = 1_000
const waiterBytes = 300

/** The records of one call of `send`, which can be in several batches. */
export class Delivery implements Waiter {
  uncountedBytes = callBytes
  readonly done: Promise<void>
  /** One entry for each record, in their order; null if the caller does not want them. */
  readonly metadata: RecordMetadata[] | null
  /** Replaces the producer's compression for these records. */
  readonly compression: Compression | undefined
  #left: number
  #error: Error | null = null
  #finish!: (error: Error | null) => void

  constructor(recordCount: number, metadata: RecordMetadata[] | null, compression?: Compression) {
    this.compression = compression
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
      uncountedBytes: this.bytesOfNewWaiter(),
      settle: (count, error, offset, appendTimeMs) => {
        entry.offset = offset
        if (appendTimeMs >= 0) entry.timestampMs = appendTimeMs
        this.settle(count, error)
      },
    }
  }

  /** The first waiter also stands for the call. */
  protected bytesOfNewWaiter(): number {
    const bytes = waiterBytes + this.uncountedBytes
    this.uncountedBytes = 0
    return bytes
  }

  settle(count: number, error: Error | null): void {
    this.#error ??= error
    this.#left -= count
    if (this.#left === 0) this.#finish(this.#error)
  }
}

/** A delivery with one result for each partition, which costs less than one for each record. */
export class PartitionDelivery extends Delivery {
  readonly results: PartitionResult[] = []
  readonly #waiters = new Map<string, Waiter[]>()

  override waiterFor(topic: string, partition: number): Waiter {
    let waiters = this.#waiters.get(topic)
    if (waiters === undefined) {
      waiters = []
      this.#waiters.set(topic, waiters)
    }
    waiters[partition] ??= this.#newWaiter(topic, partition)
    return waiters[partition]
  }

  #newWaiter(topic: string, partition: number): Waiter {
    const result = { topic, partition, baseOffset: -1, logAppendTimeMs: -1, logStartOffset: -1 }
    this.results.push(result)
    let isFirst = true
    return {
      uncountedBytes: this.bytesOfNewWaiter(),
      settle: (count, error, baseOffset, logAppendTimeMs, logStartOffset) => {
        if (isFirst) Object.assign(result, { baseOffset, logAppendTimeMs, logStartOffset })
        isFirst = false
        this.settle(count, error)
      },
    }
  }
}
