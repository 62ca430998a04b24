import { crc32 } from '@vivarium/bytes'
import { murmur2 } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import type { PartitionInfo } from '../cluster/known-topics.ts'
import { describe } from '../common/checks.ts'
import { KafkaError } from '../common/errors.ts'
import type { OutgoingRecord } from '../common/records.ts'

/**
 * Returns the partition that the default partitioner of Apache's Java client chooses for a key.
 *
 * @example const partition = partitionOf(Buffer.from('anna'), 6)
 */
export function partitionOf(key: Uint8Array, partitionCount: number): number {
  return (murmur2(key) & 0x7fff_ffff) % partitionCount
}

/**
 * Chooses the partition for a record that does not specify one. The key and value are already serialized.
 * Return undefined to use the default partitioner.
 */
export type Partitioner = (record: OutgoingRecord, partitions: readonly PartitionInfo[]) => number | undefined

/** Each returns the partition of a key, or null if any will do. */
export const hashPartitioners = {
  murmur2: partitionOf,
  /** The default of librdkafka, which treats an empty key as none. */
  consistent_random: (key: Uint8Array, count: number) => (key.length === 0 ? null : crc32(key) % count),
} as const

/** Chooses partitions for the records of a producer. */
export class PartitionChooser {
  readonly #cluster: Cluster
  readonly #hash: (key: Uint8Array, count: number) => number | null
  readonly #custom: Partitioner | null
  readonly #isFailing: (topic: string, partition: number) => boolean
  readonly #turns = new Map<string, number>()

  constructor(
    cluster: Cluster,
    partitioner: keyof typeof hashPartitioners | Partitioner,
    isFailing: (topic: string, partition: number) => boolean,
  ) {
    this.#cluster = cluster
    this.#hash = typeof partitioner === 'function' ? partitionOf : hashPartitioners[partitioner]
    this.#custom = typeof partitioner === 'function' ? partitioner : null
    this.#isFailing = isFailing
  }

  /** Asks the program's partitioner about all records first, so that none is written if it fails. */
  withCustomChoices<T extends OutgoingRecord>(records: readonly T[]): readonly T[] {
    const custom = this.#custom
    if (custom === null) return records
    return records.map(record => {
      if (record.partition !== undefined) return record
      const partitions = this.#cluster.known(record.topic)?.partitions ?? []
      const partition = custom(record, partitions)
      if (partition === undefined) return record
      if (Number.isInteger(partition) && partition >= 0 && partition < partitions.length)
        return { ...record, partition }
      throw new KafkaError(
        `the partitioner returned ${describe(partition)} for ${record.topic}, which has ${partitions.length} partitions`,
      )
    })
  }

  choose(topic: string, key: Uint8Array | null): number {
    const count = this.#cluster.known(topic)?.partitions.length ?? 1
    return (key === null ? null : this.#hash(key, count)) ?? this.#nextAvailable(topic, count)
  }

  /** Round robin over the partitions that can take records now; over all if there are none. */
  #nextAvailable(topic: string, count: number): number {
    const first = this.#turns.get(topic) ?? this.#cluster.random.below(count)
    let turn = first
    while (turn < first + count && !this.#isAvailable(topic, turn % count)) turn++
    this.#turns.set(topic, (turn + 1) % count)
    return turn % count
  }

  #isAvailable(topic: string, partition: number): boolean {
    return this.#cluster.leaderOf(topic, partition) !== null && !this.#isFailing(topic, partition)
  }
}
