import { crc32, crc32OfWords } from '@vivarium/bytes'

export const digestVersion = 2

/** The fields of a znode that its digest covers. */
export interface DigestedNode {
  readonly data: Buffer | null
  /** Length of its data in bytes; −1 for null. */
  readonly dataLength: number
  /** Copies its data to the start of `into`, without creating a view. */
  copyData(into: Buffer): void
  /** Writes its stat in the layout of `digested`. */
  writeDigested(into: DataView, at: number): void
  /** `pathCrc` of its path. Paths never change, so it is computed only once. */
  readonly pathCrc: number
  /**
   * Caches the CRC of its path and data, if it has this field. A parent's digest changes with each child that a
   * multi creates, and covers up to 1 MB of data.
   */
  dataCrc?: number | null
}

/** Positions of the fields of a znode's stat in the digest's input, big-endian. */
export const digested = {
  czxid: 0,
  mzxid: 8,
  pzxid: 16,
  ctimeMs: 24,
  mtimeMs: 32,
  version: 40,
  cversion: 44,
  aversion: 48,
  ephemeralOwner: 52,
} as const
export const digestedStatBytes = 60
/** Shorter data is checked together with the stat in JavaScript. Longer data is left to native code. */
const joinedBytes = 320
const scratch = Buffer.allocUnsafeSlow(joinedBytes + digestedStatBytes)
const view = new DataView(scratch.buffer)
const words = new Int32Array(scratch.buffer)
/**
 * The value of `pathCrc` for znodes that are excluded from the digest. The znodes below /zookeeper are
 * excluded, because they hold quota usage, which differs between servers.
 */
export const excludedFromDigest = -1
const systemFolder = Buffer.from('/zookeeper/')
const firstOfSystem = systemFolder[1]
const root = 1

/** Returns the CRC of the first `length` bytes of `path` in UTF-8, with which a znode's digest begins. */
export function pathCrcOf(path: Buffer, length: number = path.length): number {
  if (length === root) return 0
  return isSystemPath(path, length) ? excludedFromDigest : crc32(path, 0, length)
}

function isSystemPath(path: Buffer, length: number): boolean {
  if (path[1] !== firstOfSystem || length <= systemFolder.length) return false
  return path.compare(systemFolder, 0, systemFolder.length, 0, systemFolder.length) === 0
}

/**
 * Returns a znode's digest: CRC-32 over path, data and stored stat. The tree's digest is the sum of all znode
 * digests, so servers that applied the same transactions have the same digest. Source: DigestCalculator
 * (version 2).
 */
export function nodeDigest(node: DigestedNode): number {
  const { dataLength, pathCrc } = node
  if (pathCrc === excludedFromDigest) return 0
  const isJoined = dataLength <= joinedBytes
  const at = isJoined ? Math.max(0, dataLength) : 0
  if (at > 0) node.copyData(scratch)
  node.writeDigested(view, at)
  return crc32OfWords(words, at + digestedStatBytes, isJoined ? pathCrc : dataCrcOf(node))
}

function dataCrcOf(node: DigestedNode): number {
  const crc = node.dataCrc ?? crc32(node.data!, node.pathCrc)
  if (node.dataCrc === null) node.dataCrc = crc
  return crc
}

/** Writes a time as 64 bits, big-endian. */
export function setMs(into: DataView, at: number, ms: number): void {
  into.setInt32(at, Math.floor(ms / 0x1_0000_0000))
  into.setUint32(at + 4, ms >>> 0)
}

/** The digest of a tree, in two unsigned halves, to avoid a bigint for every write. */
export interface TreeDigest {
  version: number
  high: number
  low: number
}

/** A sum of digests, modulo 2⁶⁴. */
export class DigestSum {
  #high = 0
  #low = 0

  /** The current sum. */
  get halves(): TreeDigest {
    return { version: digestVersion, high: this.#high, low: this.#low }
  }

  isSame({ high, low }: TreeDigest): boolean {
    return high === this.#high && low === this.#low
  }

  get value(): bigint {
    return (BigInt(this.#high) << 32n) | BigInt(this.#low)
  }

  set value(value: bigint) {
    this.#high = Number(BigInt.asUintN(32, value >> 32n))
    this.#low = Number(BigInt.asUintN(32, value))
  }

  /** Adds the difference of two digests, between −2³² and 2³². */
  add(change: number): void {
    const low = this.#low + change
    if (low < 0) this.#high = (this.#high - 1) >>> 0
    else if (low > 0xffff_ffff) this.#high = (this.#high + 1) >>> 0
    this.#low = low >>> 0
  }

  clear(): void {
    this.#high = 0
    this.#low = 0
  }
}
