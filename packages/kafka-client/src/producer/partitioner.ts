import { murmur2 } from '@vivarium/kafka-protocol'

/** The partition for a key, the same as that of Apache's clients. */
export function partitionOf(key: Uint8Array, partitionCount: number): number {
  return (murmur2(key) & 0x7fff_ffff) % partitionCount
}
