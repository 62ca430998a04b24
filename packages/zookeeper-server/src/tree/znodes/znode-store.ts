import { assert } from '@vivarium/platform'
import type { Acl } from '@vivarium/zookeeper-protocol'
import { excludedFromDigest, pathCrcOf } from '../digest.ts'
import { type OwnerKind, ownerKinds } from '../ephemeral-owner.ts'
import { AclTable } from './acl-table.ts'
import { Arena } from './arena.ts'
import { BucketTable } from './bucket-table.ts'
import { type HashedPath, PathHasher } from './path-hash.ts'
import { field, Rows, statBytes } from './rows.ts'
import { Znode, type ZnodeMemory } from './znode.ts'

/** The first state of a znode. */
export interface NewZnode {
  data: Uint8Array | null
  acl: readonly Acl[]
  owner: bigint
  kind: OwnerKind
  zxid: bigint
  /** Milliseconds. */
  time: bigint
}

/** A znode from a snapshot, in its serialised form. */
export interface StoredZnode {
  /** Begins with `pathLength` bytes of path; 0 for the root. */
  path: Buffer
  pathLength: number
  /** Begins with `dataLength` bytes of data; −1 for null. The 60 bytes from `statAt` on are StatPersisted. */
  rest: Buffer
  dataLength: number
  statAt: number
  /** Key of its ACL in this process, already counted as used. */
  aclKey: number
}

/** An iteration during which the tree may change. */
interface Cursor {
  /** The next row; 0 at the end. */
  next: number
  /** Whether all znodes were removed, so that the iteration cannot continue. */
  isCut: boolean
}

/**
 * Stores all znodes outside the JavaScript heap, so that even millions of znodes cost the garbage collector
 * nothing. Each znode occupies a fixed-size row. The rows are linked into a tree, and are also indexed by a
 * hash of the path.
 */
export class ZnodeStore implements Iterable<Znode> {
  readonly acls: AclTable = new AclTable()
  readonly #arena = new Arena()
  readonly #rows = new Rows(this.#arena)
  readonly #memory: ZnodeMemory = { rows: this.#rows, arena: this.#arena, acls: this.acls }
  readonly #hasher: PathHasher
  readonly #buckets = new BucketTable(this.#rows)
  readonly #cursors = new Set<Cursor>()
  #root = 0
  #size = 0

  /** `hashSeed`: 32 secret bits. */
  constructor(hashSeed: number) {
    this.#hasher = new PathHasher(hashSeed)
  }

  get size(): number {
    return this.#size
  }

  get(path: string): Znode | undefined {
    return this.#viewOf(this.#find(this.#hasher.ofString(path)))
  }

  /** Returns the znode whose path is in `bytes`. */
  getAt(bytes: Buffer, start: number, length: number): Znode | undefined {
    const row = this.#find(this.#hasher.ofBytes(bytes, start, length))
    if (row !== 0) return new Znode(this.#memory, row)
    for (let at = start; at < start + length; at++)
      // If the bytes are not valid UTF-8, look up the string that they decode to.
      if (bytes[at]! > 0x7f) return this.get(bytes.toString('utf8', start, start + length))
    return undefined
  }

  has(path: string): boolean {
    return this.#find(this.#hasher.ofString(path)) !== 0
  }

  /** Adds a new znode below an existing parent, or the root with null. */
  add(path: string, parent: Znode | null, { data, acl, owner, kind, zxid, time }: NewZnode): Znode {
    const key = this.acls.acquire(acl)
    const row = this.#insert(this.#hasher.ofString(path), parent?.row ?? 0, data?.length ?? -1, key, kind)
    const znode = new Znode(this.#memory, row)
    if (data !== null) znode.data = data
    const view = this.#arena.viewOf(row)
    const start = this.#arena.offsetOf(row)
    this.#arena.memoryOf(row).fill(0, start, start + statBytes)
    view.setBigInt64(start + field.czxid, zxid)
    view.setBigInt64(start + field.ctimeMs, time)
    view.setBigInt64(start + field.ephemeralOwner, owner)
    znode.mzxid = zxid
    znode.pzxid = zxid
    znode.mtime = time
    return znode
  }

  /** Adds a znode from a snapshot. Returns undefined if its parent is missing or it exists already. */
  restore(stored: StoredZnode, kind: OwnerKind): Znode | undefined {
    const { path, pathLength, aclKey } = stored
    const isRoot = pathLength === 0
    const parent = isRoot ? 0 : this.#find(this.#hasher.ofBytes(path, 0, parentLength(path, pathLength)))
    if (parent === 0 && !isRoot) return undefined
    const hashed = isRoot ? this.#hasher.ofString('/') : this.#hasher.ofBytes(path, 0, pathLength)
    if (this.#find(hashed) !== 0) return undefined
    this.acls.retain(aclKey)
    const row = this.#insert(hashed, parent, stored.dataLength, aclKey, kind)
    const znode = new Znode(this.#memory, row)
    znode.fill(stored.rest, stored.statAt)
    return znode
  }

  /** Removes a znode that has no children. */
  remove(znode: Znode): void {
    const { row } = znode
    assert(znode.childCount === 0, 'a znode that is removed has no children')
    for (const cursor of this.#cursors) if (cursor.next === row) cursor.next = this.#behind(row, 0)
    this.#unlink(row)
    this.#buckets.remove(row)
    this.acls.release(znode.aclKey)
    this.#rows.free(row)
    this.#size--
  }

  clear(): void {
    for (const cursor of this.#cursors) cursor.isCut = true
    this.#arena.clear()
    this.#buckets.clear()
    this.acls.clear()
    this.#root = 0
    this.#size = 0
  }

  // ---- walks ----------------------------------------------------------------------------------------------

  /**
   * Returns every znode, parents before their children. The tree may change during the iteration. A znode
   * that exists throughout is returned exactly once, and a znode that is created during the iteration may or
   * may not be returned. Throws if all znodes are replaced, because a snapshot would then be incomplete.
   */
  *[Symbol.iterator](): Generator<Znode> {
    const cursor: Cursor = { next: this.#root, isCut: false }
    this.#cursors.add(cursor)
    try {
      while (cursor.next !== 0) {
        const row = cursor.next
        cursor.next = this.#after(row, 0)
        yield new Znode(this.#memory, row)
        if (cursor.isCut) throw new Error('all znodes were replaced during a walk over them')
      }
    } finally {
      this.#cursors.delete(cursor)
    }
  }

  /** Returns the children of a znode in the order of their creation. They must not change in the meantime. */
  *childrenOf(znode: Znode, behind: Znode | null = null): Generator<Znode> {
    let row =
      behind === null
        ? this.#rows.get(znode.row, field.firstChild)
        : this.#rows.get(behind.row, field.nextSibling)
    for (; row !== 0; row = this.#rows.get(row, field.nextSibling)) yield new Znode(this.#memory, row)
  }

  /**
   * Returns a znode and all its descendants, parents before their children. The subtree must not change
   * during the iteration.
   */
  *subtreeOf(znode: Znode): Generator<Znode> {
    for (let { row } = znode; row !== 0; row = this.#after(row, znode.row)) yield new Znode(this.#memory, row)
  }

  /** Returns the number of a znode's descendants, or `max` if it has more. */
  descendantsOf(znode: Znode, max: number = Number.POSITIVE_INFINITY): number {
    let count = -1
    for (let { row } = znode; row !== 0 && count < max; row = this.#after(row, znode.row)) count++
    return count
  }

  /** Returns the next row of an iteration over the subtree of `top` (0: all znodes); 0 at the end. */
  #after(row: number, top: number): number {
    return this.#rows.get(row, field.firstChild) || this.#behind(row, top)
  }

  /** Like `#after`, but skips the row's descendants. */
  #behind(row: number, top: number): number {
    for (let at = row; at !== top && at !== 0; at = this.#rows.get(at, field.parent)) {
      const sibling = this.#rows.get(at, field.nextSibling)
      if (sibling !== 0) return sibling
    }
    return 0
  }

  // ---- rows -----------------------------------------------------------------------------------------------

  #viewOf(row: number): Znode | undefined {
    return row === 0 ? undefined : new Znode(this.#memory, row)
  }

  #find(path: HashedPath): number {
    let row = this.#buckets.find(path.hash)
    while (row !== 0 && !this.#isAt(row, path)) row = this.#buckets.find(path.hash, row)
    return row
  }

  #isAt(row: number, { bytes, length }: HashedPath): boolean {
    if (this.#rows.get(row, field.pathLength) !== length) return false
    const content = this.#rows.get(row, field.content)
    const memory = this.#arena.memoryOf(content)
    const offset = this.#arena.offsetOf(content)
    // Compare from the end, because siblings differ there.
    for (let at = length - 1; at >= 0; at--) if (memory[offset + at] !== bytes[at]) return false
    return true
  }

  /** Inserts a row with all fields except its stat and data, for which it reserves space. */
  #insert(path: HashedPath, parent: number, dataLength: number, aclKey: number, kind: OwnerKind): number {
    const { bytes, length, hash } = path
    const rows = this.#rows
    const row = rows.allocate(length + Math.max(0, dataLength))
    const content = rows.get(row, field.content)
    const memory = this.#arena.memoryOf(content)
    const offset = this.#arena.offsetOf(content)
    for (let at = 0; at < length; at++) memory[offset + at] = bytes[at]!
    const crc = pathCrcOf(bytes, length)
    rows.set(row, field.kind, ownerKinds.indexOf(kind))
    rows.set(row, field.acl, aclKey)
    rows.set(row, field.pathLength, length)
    rows.set(row, field.dataLength, dataLength)
    rows.set(row, field.childCount, 0)
    rows.set(row, field.hash, hash)
    rows.set(row, field.firstChild, 0)
    rows.set(row, field.lastChild, 0)
    rows.set(row, field.pathCrc, crc)
    rows.set(row, field.isExcludedFromDigest, crc === excludedFromDigest ? 1 : 0)
    rows.set(row, field.digest, 0)
    this.#buckets.add(row)
    this.#link(row, parent)
    this.#size++
    return row
  }

  /** Adds a row after its siblings, to keep children in the order of their creation. */
  #link(row: number, parent: number): void {
    const rows = this.#rows
    const last = parent === 0 ? 0 : rows.get(parent, field.lastChild)
    rows.set(row, field.parent, parent)
    rows.set(row, field.previousSibling, last)
    rows.set(row, field.nextSibling, 0)
    if (parent === 0) {
      this.#root = row
      return
    }
    if (last === 0) rows.set(parent, field.firstChild, row)
    else rows.set(last, field.nextSibling, row)
    rows.set(parent, field.lastChild, row)
    rows.set(parent, field.childCount, rows.get(parent, field.childCount) + 1)
  }

  #unlink(row: number): void {
    const rows = this.#rows
    const parent = rows.get(row, field.parent)
    if (parent === 0) {
      this.#root = 0
      return
    }
    const previous = rows.get(row, field.previousSibling)
    const next = rows.get(row, field.nextSibling)
    if (previous === 0) rows.set(parent, field.firstChild, next)
    else rows.set(previous, field.nextSibling, next)
    if (next === 0) rows.set(parent, field.lastChild, previous)
    else rows.set(next, field.previousSibling, previous)
    rows.set(parent, field.childCount, rows.get(parent, field.childCount) - 1)
  }
}

/** Length of the parent's path in bytes. */
function parentLength(path: Buffer, length: number): number {
  let at = length - 1
  while (at > 0 && path[at] !== slash) at--
  return Math.max(1, at)
}

const slash = 0x2f
