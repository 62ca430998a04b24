import { getOrInsert } from '@vivarium/platform/internal/base'
import type { Id } from './ids.ts'
import { SortedIds } from './sorted-ids.ts'

/** Entries of a store that changed since the last commit; null deletes. */
export type Changes = ReadonlyMap<Id, Buffer | null>

/** A checkpoint: the position in its changelog that a store has reached. */
export interface Mark {
  readonly changelog: string
  /** The store contains all records before this offset. */
  readonly offset: number
  /** The highest epoch of its records; 0 if they have none. */
  readonly epoch: number
  /** Wall-clock time of the last commit; 0 if unknown. */
  readonly atMs: number
  /** For a store that expires by time, the index that `expiry-index.ts` describes. Earlier releases kept none. */
  readonly slots?: readonly Slot[]
  /** For the checkpoint of a table in its source topic: whether the table's changelog has all rows of this store. */
  readonly isLogged?: boolean
}

/** A period of event time, with the offset of the first changelog record that has reached it. */
export interface Slot {
  readonly offset: number
  /** The end of the period. */
  readonly beforeMs: number
}

export interface Commit {
  /** By store. */
  readonly changes: ReadonlyMap<string, Changes>
  /** By store: all entries before this id have expired. */
  readonly expired: ReadonlyMap<string, Id>
  /** By store. */
  readonly marks: ReadonlyMap<string, Mark>
  /** Whether this is a part of a long restore, of which a crash may lose the last seconds. */
  readonly isBulk?: boolean
}

/**
 * The placeholder that is recorded as a store's origin (source cluster and topic) while the store is being
 * cleared. The placeholder matches no real topic, so after a crash, a partly cleared store is cleared again.
 */
export const clearedOrigin = 'cleared'

/** State cannot be read or written. No record is to blame, so the instance stops, whatever `onError` says. */
export class StorageError extends Error {
  override name = 'StorageError'
}

/** Storage for the committed state of a task. */
export interface Engine {
  get(store: string, id: Id): Buffer | null
  /** Entries from `from` up to `to`, exclusive. */
  range(store: string, from: Id, to: Id): Iterable<readonly [Id, Buffer]>
  /**
   * Writes changes that are already committed to their changelogs. After a crash, some changes may be stored
   * without their checkpoint; they are then simply restored again.
   */
  commit(commit: Commit): void
  /** All numbers are 0 for a changelog of which the state contains nothing. */
  markOf(changelog: string): Mark
  /** Identifies the cluster and the topic that the offset belongs to; null if that is not known. */
  originOf(changelog: string): string | null
  setOrigin(changelog: string, origin: string): void
  /** Removes all entries of a store and its checkpoint, and sets `clearedOrigin`. */
  clear(store: string, changelog: string): Promise<void>
  close(): Promise<void>
}

/** The part of an engine that a running task uses. */
export type TaskEngine = Pick<Engine, 'get' | 'range' | 'commit'>

/** The commit of entries that were read from one store's changelog. */
export function commitOf(store: string, entries: Changes, mark: Mark): Commit {
  return { changes: new Map([[store, entries]]), expired: new Map(), marks: new Map([[store, mark]]) }
}

/** Keeps state in memory: for tests, and for state that is small enough to be restored at every start. */
export class MemoryEngine implements Engine {
  readonly #stores = new Map<string, SortedMap>()
  readonly #marks = new Map<string, Mark>()
  readonly #origins = new Map<string, string>()

  get(store: string, id: Id): Buffer | null {
    return this.#stores.get(store)?.get(id) ?? null
  }

  range(store: string, from: Id, to: Id): Iterable<readonly [Id, Buffer]> {
    return this.#stores.get(store)?.range(from, to) ?? []
  }

  commit({ changes, expired, marks }: Commit): void {
    for (const [store, entries] of changes) {
      const map = getOrInsert(this.#stores, store, () => new SortedMap())
      for (const [id, value] of entries) map.set(id, value)
    }
    for (const [store, before] of expired) this.#stores.get(store)?.dropBefore(before)
    for (const mark of marks.values()) this.#marks.set(mark.changelog, mark)
  }

  markOf(changelog: string): Mark {
    return this.#marks.get(changelog) ?? { changelog, offset: 0, epoch: 0, atMs: 0 }
  }

  originOf(changelog: string): string | null {
    return this.#origins.get(changelog) ?? null
  }

  setOrigin(changelog: string, origin: string): void {
    this.#origins.set(changelog, origin)
  }

  async clear(store: string, changelog: string): Promise<void> {
    this.#origins.set(changelog, clearedOrigin)
    this.#stores.delete(store)
    this.#marks.delete(changelog)
  }

  async close(): Promise<void> {}
}

/** A Map whose entries can be read in order. */
class SortedMap {
  readonly #entries = new Map<Id, Buffer>()
  readonly #ids = new SortedIds()

  get(id: Id): Buffer | undefined {
    return this.#entries.get(id)
  }

  set(id: Id, value: Buffer | null): void {
    const before = this.#entries.size
    if (value === null) this.#entries.delete(id)
    else this.#entries.set(id, value)
    if (this.#entries.size > before) this.#ids.add(id)
    if (this.#entries.size < before) this.#ids.remove(id)
  }

  *range(from: Id, to: Id): Generator<readonly [Id, Buffer]> {
    for (const id of this.#ids.between(from, to)) yield [id, this.#entries.get(id)!]
  }

  dropBefore(before: Id): void {
    for (const id of [...this.#ids.between('', before)]) this.set(id, null)
  }
}
