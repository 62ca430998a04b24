import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { ReceivedRecord, TopicPartition } from '../../common/records.ts'

/** Each failed transaction divides the size of the next ones by this factor. */
const shrinkFactor = 8

/**
 * Finds the record whose output makes transactions fail. Outputs of many records share a batch, and handlers
 * need not await their sends, so the error does not name the culprit. All records of the failed transaction
 * become suspects instead, and are processed again in ever smaller transactions, until the culprit is alone.
 */
export class Suspects {
  /** By partition: the records before `end` may be only in transactions of up to `maxRecords` records. */
  readonly #partitions = new Map<string, { end: number; maxRecords: number }>()

  /** Notes that a transaction of `records` records has failed. `ends` has the offset after each partition's last. */
  add(ends: Iterable<readonly [TopicPartition, number]>, records: number): void {
    const maxRecords = Math.max(1, Math.floor(records / shrinkFactor))
    for (const [partition, end] of ends) this.#partitions.set(partitionKey(partition), { end, maxRecords })
  }

  /** Returns the maximum number of records in a transaction that contains this record. */
  limitOf(record: ReceivedRecord): number {
    const suspect = this.#partitions.size === 0 ? undefined : this.#partitions.get(partitionKey(record))
    return suspect !== undefined && record.offset < suspect.end
      ? suspect.maxRecords
      : Number.POSITIVE_INFINITY
  }

  /** Marks the records before this offset as committed. */
  clear(partition: TopicPartition, offset: number): void {
    const key = partitionKey(partition)
    if (offset >= (this.#partitions.get(key)?.end ?? 0)) this.#partitions.delete(key)
  }
}
