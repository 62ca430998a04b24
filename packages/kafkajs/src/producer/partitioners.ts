import { partitionOf } from '@vivarium/kafka-client'
import type { ICustomPartitioner } from '../types/producer.ts'

const murmurFactor = 0x5bd1e995

/**
 * The hash of kafkajs 1.x, which must be kept bit for bit. It differs from murmur2 in two ways: products are
 * rounded to doubles instead of wrapping around, and an incomplete last word is mixed in twice.
 */
function legacyHash(key: Buffer): number {
  const padded = Buffer.alloc(Math.ceil(key.length / 4) * 4)
  key.copy(padded)
  let hash = 0x9747b28c ^ key.length
  for (let at = 0; at < padded.length; at += 4) {
    const word = padded.readInt32LE(at) * murmurFactor
    hash = (hash * murmurFactor) ^ ((word ^ (word >>> 24)) * murmurFactor)
  }
  if (padded.length > key.length) hash = (hash ^ padded.readInt32LE(padded.length - 4)) * murmurFactor
  hash = (hash ^ (hash >>> 13)) * murmurFactor
  return (hash ^ (hash >>> 15)) & 0x7fff_ffff
}

/** Messages without a key go round robin to the partitions that have a leader. */
function byKey(choose: (key: Buffer, partitionCount: number) => number): ICustomPartitioner {
  return () => {
    const turns = new Map<string, number>()
    return ({ topic, partitionMetadata: all, message: { partition = null, key = null } }) => {
      if (partition !== null) return partition
      if (key !== null) return choose(Buffer.isBuffer(key) ? key : Buffer.from(String(key)), all.length)
      const led = all.filter(({ leader }) => leader >= 0)
      const candidates = led.length > 0 ? led : all
      const turn = turns.get(topic) ?? Math.floor(Math.random() * all.length)
      turns.set(topic, turn + 1)
      return candidates[turn % candidates.length]!.partitionId
    }
  }
}

const DefaultPartitioner = byKey(partitionOf)

export const Partitioners: {
  /** Chooses the same partitions as Java's client. */
  DefaultPartitioner: ICustomPartitioner
  /** Chooses the same partitions as kafkajs 1.x. */
  LegacyPartitioner: ICustomPartitioner
  /** @deprecated Use `DefaultPartitioner`. */
  JavaCompatiblePartitioner: ICustomPartitioner
} = {
  DefaultPartitioner,
  LegacyPartitioner: byKey((key, partitionCount) => legacyHash(key) % partitionCount),
  JavaCompatiblePartitioner: DefaultPartitioner,
}
