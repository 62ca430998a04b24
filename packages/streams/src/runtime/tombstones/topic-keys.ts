import { hash } from 'node:crypto'
import { partitionPoint } from '@vivarium/platform/internal/base'
import type { Id } from '../../state/ids.ts'

/**
 * The keys of a partition, as hashes of 52 bits, because a table can be larger than memory. A collision would only keep
 * a deleted row. Add all keys before the first lookup.
 */
export class TopicKeys {
  #hashes = new Float64Array(1_024)
  #count = 0
  #isSorted = false

  add(id: Id): void {
    if (this.#count === this.#hashes.length) {
      const larger = new Float64Array(2 * this.#count)
      larger.set(this.#hashes)
      this.#hashes = larger
    }
    this.#hashes[this.#count++] = hashOf(id)
  }

  has(id: Id): boolean {
    if (!this.#isSorted) this.#hashes = this.#hashes.subarray(0, this.#count).sort()
    this.#isSorted = true
    const wanted = hashOf(id)
    return this.#hashes[partitionPoint(this.#count, i => this.#hashes[i]! < wanted)] === wanted
  }
}

function hashOf(id: Id): number {
  return Number.parseInt(hash('sha256', id, 'hex').slice(0, 13), 16)
}
