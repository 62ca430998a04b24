import { uuidBytes } from './uuid.ts'

/** Computes Java's String.hashCode. */
export function javaStringHash(text: string): number {
  let hash = 0
  for (let i = 0; i < text.length; i++) hash = (Math.imul(hash, 31) + text.charCodeAt(i)) | 0
  return hash
}

/**
 * Returns the partition of `__consumer_offsets` or `__transaction_state` that stores a group or transactional
 * id.
 */
export function coordinatorPartition(id: string, count: number): number {
  const hash = javaStringHash(id)
  return (hash === -(2 ** 31) ? 0 : Math.abs(hash)) % count
}

/** Austin Appleby's MurmurHash2 with Kafka's seed. */
export function murmur2(data: Uint8Array): number {
  const { length } = data
  const m = 0x5bd1e995
  let hash = 0x9747b28c ^ length
  const whole = length & ~3
  for (let i = 0; i < whole; i += 4) {
    let k = data[i]! | (data[i + 1]! << 8) | (data[i + 2]! << 16) | (data[i + 3]! << 24)
    k = Math.imul(k, m)
    k ^= k >>> 24
    hash = Math.imul(hash, m) ^ Math.imul(k, m)
  }
  const rest = length - whole
  if (rest >= 3) hash ^= data[whole + 2]! << 16
  if (rest >= 2) hash ^= data[whole + 1]! << 8
  if (rest >= 1) hash = Math.imul(hash ^ data[whole]!, m)
  hash = Math.imul(hash ^ (hash >>> 13), m)
  return hash ^ (hash >>> 15)
}

/** Returns the partition of `__remote_log_metadata` that lists the segments of a partition. */
export function remoteLogPartition(topicId: string, partition: number, count: number): number {
  const id = uuidBytes(topicId)
  let hash = 1
  for (const field of [longHash(id, 8), longHash(id, 0), partition]) hash = (Math.imul(hash, 31) + field) | 0
  const bytes = Buffer.alloc(4)
  bytes.writeInt32BE(hash)
  return (murmur2(bytes) & 0x7fff_ffff) % count
}

/** Computes Java's Long.hashCode of the eight bytes at `at`. */
function longHash(bytes: Buffer, at: number): number {
  return bytes.readInt32BE(at) ^ bytes.readInt32BE(at + 4)
}
