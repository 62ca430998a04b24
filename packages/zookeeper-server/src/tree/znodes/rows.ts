import { type Arena, unitBytes } from './arena.ts'

/** Position of each field in a znode's row. */
export const field = {
  // The stat in the format of snapshots, big-endian, so that it can be copied directly.
  czxid: 0,
  mzxid: 8,
  ctimeMs: 16,
  mtimeMs: 24,
  version: 32,
  cversion: 36,
  aversion: 40,
  ephemeralOwner: 44,
  pzxid: 52,
  // The following fields are 32-bit numbers, little-endian.
  /** The meaning of the owner field: an index into `ownerKinds`. */
  kind: 60,
  /** Key in the table of ACLs. */
  acl: 64,
  /** Address of its content: the path, followed by the data. */
  content: 68,
  pathLength: 72,
  /** −1 for null. */
  dataLength: 76,
  childCount: 80,
  /** Hash of the path. */
  hash: 84,
  parent: 88,
  firstChild: 92,
  lastChild: 96,
  nextSibling: 100,
  previousSibling: 104,
  /** CRC of the path, for the digest. Not used if `isExcludedFromDigest`. */
  pathCrc: 108,
  isExcludedFromDigest: 112,
  digest: 116,
  /** The next row in the same bucket of the index by hash. */
  nextInBucket: 120,
} as const

export const statBytes = 60
const rowBytes = 128
const rowUnits = rowBytes / unitBytes
/** Shorter content is stored in the same block, directly after the row. */
const maxBesideBytes = 384

/**
 * Stores fixed-size rows, each with variable-size content. The content lies either directly after its row or
 * in a separate block. A row is identified by its address.
 */
export class Rows {
  readonly #memory: Arena

  constructor(memory: Arena) {
    this.#memory = memory
  }

  /** Allocates a row with space for its content. All other fields are undefined. */
  allocate(contentBytes: number): number {
    const isBeside = contentBytes <= maxBesideBytes
    const row = this.#memory.allocate(isBeside ? rowBytes + contentBytes : rowBytes)
    this.set(row, field.content, isBeside ? row + rowUnits : this.#memory.allocate(contentBytes))
    return row
  }

  free(row: number): void {
    this.freeContent(row, this.get(row, field.content))
    this.#memory.free(row)
  }

  /**
   * Returns the address at which to store a row's content of the given length: the current address if the
   * content fits there, or else the address of a new block.
   */
  placeFor(row: number, contentBytes: number): number {
    const now = this.get(row, field.content)
    const beside = row + rowUnits
    if (contentBytes <= this.#memory.capacityOf(row) - rowBytes) return beside
    if (now === beside) return this.#memory.allocate(contentBytes)
    const capacity = this.#memory.capacityOf(now)
    // Also move content that became much smaller, so that the znode does not keep unused memory.
    const isFit = contentBytes <= capacity && (contentBytes >= capacity / 4 || capacity <= 64)
    return isFit ? now : this.#memory.allocate(contentBytes)
  }

  /** Frees the previous block of a row's content. */
  freeContent(row: number, address: number): void {
    if (address !== row + rowUnits) this.#memory.free(address)
  }

  /** A 32-bit field. */
  get(row: number, at: number): number {
    return this.#memory.viewOf(row).getUint32(this.#memory.offsetOf(row) + at, true)
  }

  set(row: number, at: number, value: number): void {
    this.#memory.viewOf(row).setUint32(this.#memory.offsetOf(row) + at, value, true)
  }
}
