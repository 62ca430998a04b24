import { field, type Rows } from './rows.ts'

const segmentShift = 16
const bucketsPerSegment = 1 << segmentShift
const firstMask = 255

/**
 * A hash table that finds a znode's storage row by the hash of the znode's path. The rows in a bucket form a
 * linked list. The table grows by linear hashing: adding a row splits at most one bucket, so no single call
 * has to rebuild the whole table.
 */
export class BucketTable {
  readonly #rows: Rows
  /** The first row of each bucket; 0 if it is empty. */
  readonly #segments: Int32Array[] = []
  /**
   * Buckets 0 … `#mask` (a power of two minus one) are in use. The buckets before `#split` have already been
   * split in two.
   */
  #mask = firstMask
  #split = 0
  #count = 0

  constructor(rows: Rows) {
    this.#rows = rows
    this.clear()
  }

  /** Returns a row with this hash, or the next one after `before`; 0 if there is none. */
  find(hash: number, before = 0): number {
    let row = before === 0 ? this.#first(this.#bucketOf(hash)) : this.#rows.get(before, field.nextInBucket)
    while (row !== 0 && (this.#rows.get(row, field.hash) | 0) !== hash)
      row = this.#rows.get(row, field.nextInBucket)
    return row
  }

  /** Adds a row, whose hash is set. */
  add(row: number): void {
    this.#put(row)
    this.#count++
    if (this.#count > this.#mask + this.#split) this.#splitNext()
  }

  remove(row: number): void {
    const bucket = this.#bucketOf(this.#rows.get(row, field.hash) | 0)
    const next = this.#rows.get(row, field.nextInBucket)
    let before = this.#first(bucket)
    if (before === row) this.#setFirst(bucket, next)
    else {
      while (this.#rows.get(before, field.nextInBucket) !== row)
        before = this.#rows.get(before, field.nextInBucket)
      this.#rows.set(before, field.nextInBucket, next)
    }
    this.#count--
  }

  clear(): void {
    this.#segments.length = 0
    this.#segments.push(new Int32Array(bucketsPerSegment))
    this.#mask = firstMask
    this.#split = 0
    this.#count = 0
  }

  #put(row: number): void {
    const bucket = this.#bucketOf(this.#rows.get(row, field.hash) | 0)
    this.#rows.set(row, field.nextInBucket, this.#first(bucket))
    this.#setFirst(bucket, row)
  }

  #splitNext(): void {
    const bucketCount = this.#mask + 1 + this.#split
    if (bucketCount === this.#segments.length << segmentShift)
      this.#segments.push(new Int32Array(bucketsPerSegment))
    let row = this.#first(this.#split)
    this.#setFirst(this.#split, 0)
    this.#split++
    if (this.#split > this.#mask) {
      this.#mask = 2 * this.#mask + 1
      this.#split = 0
    }
    while (row !== 0) {
      const next = this.#rows.get(row, field.nextInBucket)
      this.#put(row)
      row = next
    }
  }

  #bucketOf(hash: number): number {
    const bucket = hash & this.#mask
    return bucket < this.#split ? hash & (2 * this.#mask + 1) : bucket
  }

  #first(bucket: number): number {
    return this.#segments[bucket >>> segmentShift]![bucket & (bucketsPerSegment - 1)]! >>> 0
  }

  #setFirst(bucket: number, row: number): void {
    this.#segments[bucket >>> segmentShift]![bucket & (bucketsPerSegment - 1)] = row
  }
}
