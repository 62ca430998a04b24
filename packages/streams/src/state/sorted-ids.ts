import { partitionPoint } from '@vivarium/platform/internal/base'
import type { Id } from './ids.ts'

/** Up to this many new ids are inserted one by one. For more, sorting all is quicker. */
const maxInserted = 32

/** A set of ids that is sorted lazily, on read. */
export class SortedIds {
  #sorted: Id[] = []
  #added: Id[] = []
  readonly #removed = new Set<Id>()

  /** The set must not have this id. */
  add(id: Id): void {
    if (!this.#removed.delete(id)) this.#added.push(id)
  }

  /** The set must have this id. */
  remove(id: Id): void {
    this.#removed.add(id)
    // Even without readers, removed ids must not accumulate.
    if (this.#removed.size > (this.#sorted.length + this.#added.length) / 2) this.#purge()
  }

  /** The ids from `from` up to `to`, exclusive. The set must not change meanwhile. */
  *between(from: Id, to: Id): Generator<Id> {
    const sorted = this.#inOrder()
    for (let i = lowerBound(sorted, from); i < sorted.length && sorted[i]! < to; i++) yield sorted[i]!
  }

  #inOrder(): readonly Id[] {
    if (this.#removed.size > 0) this.#purge()
    if (this.#added.length > maxInserted) this.#sorted = this.#sorted.concat(this.#added).sort()
    else for (const id of this.#added) this.#sorted.splice(lowerBound(this.#sorted, id), 0, id)
    this.#added = []
    return this.#sorted
  }

  #purge(): void {
    const stays = (id: Id) => !this.#removed.has(id)
    this.#sorted = this.#sorted.filter(stays)
    this.#added = this.#added.filter(stays)
    this.#removed.clear()
  }
}

/** Index of the first id that is not less than `id`. */
function lowerBound(sorted: readonly Id[], id: Id): number {
  return partitionPoint(sorted.length, i => sorted[i]! < id)
}
