import { getRandomValues } from 'node:crypto'
import { SipHash } from './sip-hash.ts'

/** A slot has 96 bits of a key's hash, and its offset in 32 bits. */
const slotWords = 4
const offsetWord = 3
const slotBytes = 4 * slotWords
const maxRelativeOffset = 2 ** 31 - 1

/**
 * The cleaner's offset map, which holds the latest offset of each record key in bounded memory. It is a hash
 * table with linear probing that stores hashes instead of keys. A hash collision would make compaction delete
 * the record of another key, so each map uses its own random hash seed, which producers cannot know.
 */
export class KeyMap {
  readonly #hash = new SipHash(getRandomValues(new Int32Array(4)))
  readonly #slots: Int32Array
  readonly #slotCount: number
  readonly #maxSize: number
  #size = 0
  /** Offsets are stored as deltas from this one, which is before all of them. So 0 marks an empty slot. */
  #baseOffset = 0
  /** All keys up to this offset are in the map; −1 while it is empty. */
  latestOffset = -1

  /** Takes less than `maxBytes` if there cannot be more than `maxKeys` keys. */
  constructor(maxBytes: number, loadFactor: number, maxKeys: number) {
    const enough = Math.ceil(maxKeys / Math.min(loadFactor, 0.5)) + 1
    this.#slotCount = Math.max(2, Math.min(Math.floor(maxBytes / slotBytes), enough, 2 ** 28))
    // A search for a missing key ends at an empty slot, so there must be one.
    this.#maxSize = Math.min(Math.floor(this.#slotCount * loadFactor), this.#slotCount - 1)
    this.#slots = new Int32Array(this.#slotCount * slotWords)
  }

  /**
   * Stores the offset of the key in `bytes` from `start` to `end`. Offsets must ascend. Returns false if the
   * map is full.
   */
  put(bytes: Uint8Array, start: number, end: number, offset: number): boolean {
    if (this.#size === 0) this.#baseOffset = offset - 1
    if (offset - this.#baseOffset > maxRelativeOffset) return false
    const slots = this.#slots
    const digest = this.#hash.digest(bytes, start, end)
    const at = this.#find(digest)
    if (slots[at + offsetWord] === 0) {
      if (this.#size === this.#maxSize) return false
      slots[at] = digest[0]!
      slots[at + 1] = digest[1]!
      slots[at + 2] = digest[2]!
      this.#size++
    }
    slots[at + offsetWord] = offset - this.#baseOffset
    return true
  }

  /** Returns the newest offset of a key; −1 if it is not in the map. */
  get(bytes: Uint8Array, start: number, end: number): number {
    if (this.#size === 0) return -1
    const relative = this.#slots[this.#find(this.#hash.digest(bytes, start, end)) + offsetWord]!
    return relative === 0 ? -1 : this.#baseOffset + relative
  }

  /** Returns the position of the slot that holds a hash, or of the empty slot for it. */
  #find(digest: Int32Array): number {
    const slots = this.#slots
    const first = digest[0]
    for (let at = ((digest[3]! >>> 1) % this.#slotCount) * slotWords; ; at += slotWords) {
      if (at === slots.length) at = 0
      if (slots[at + offsetWord] === 0) return at
      if (slots[at] === first && slots[at + 1] === digest[1] && slots[at + 2] === digest[2]) return at
    }
  }
}
