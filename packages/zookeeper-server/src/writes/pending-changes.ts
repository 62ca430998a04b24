import { Fifo } from '@vivarium/platform'
import type { DataTree } from '../tree/data-tree.ts'
import { DigestSum, nodeDigest, type TreeDigest } from '../tree/digest.ts'
import { PendingGrowth } from './pending-growth.ts'
import { type NodeView, PendingZnode } from './pending-znode.ts'

/** How many `PendingZnode` objects are kept for reuse: more than are usually in flight. */
const keptNodes = 4096

/**
 * The changes of all transactions that are proposed and not yet applied to the tree. A leader checks requests
 * against the tree plus these changes, so that it need not wait for one write before it checks the next.
 * Example: `create /a` is in flight, and `create /a/b` arrives: `/a` is found here, so the second request is
 * valid.
 */
export class PendingChanges {
  readonly growth: PendingGrowth
  readonly #tree: DataTree
  /** The newest pending change of each path. */
  readonly #byPath = new Map<string, PendingZnode>()
  /** The pending ephemeral znodes of each session. */
  readonly #ephemerals = new Map<bigint, Set<string>>()
  /** All pending changes in zxid order; each is dropped once its transaction is applied. */
  readonly #inOrder = new Fifo<PendingZnode>()
  /** Objects to reuse for later changes. */
  readonly #unused: PendingZnode[] = []
  readonly #digest = new DigestSum()
  readonly #digests: boolean
  /** During a multi: each changed path's pending change from before the multi. */
  #undo: Map<string, PendingZnode | undefined> | null = null

  constructor(tree: DataTree, options: { digests: boolean }) {
    this.#tree = tree
    this.growth = new PendingGrowth(tree.quotas, this.#inOrder)
    this.#digest.value = tree.digest
    this.#digests = options.digests
  }

  /** The tree's digest once all pending changes are applied. */
  get digest(): TreeDigest {
    return this.#digest.halves
  }

  get(path: string): NodeView | null {
    const pending = this.#byPath.get(path)
    if (pending !== undefined) return pending.isDeleted ? null : pending
    return this.#tree.nodes.get(path) ?? null
  }

  /** A copy of `node` for the caller to change and hand to `set`. */
  copyOf(node: NodeView, data: Buffer | null = node.data): PendingZnode {
    const draft = this.newZnode()
    draft.copy(node, data)
    return draft
  }

  /** An empty znode for the caller to fill and hand to `set`. */
  newZnode(): PendingZnode {
    return this.#unused.pop() ?? new PendingZnode()
  }

  /** Transaction `zxid` turns the znode `before` (null: there was none) into `node`. */
  set(path: string, zxid: bigint, before: NodeView | null, node: PendingZnode, knownDigest?: number): void {
    if (this.#digests) {
      node.digest = knownDigest ?? nodeDigest(node)
      this.#digest.add(node.digest - (before?.digest ?? 0))
    }
    this.#record(path, zxid, before, node)
    if (node.hasOwner) this.#addOwned(path, node.ephemeralOwner)
  }

  /** Transaction `zxid` deletes the znode `before`. */
  remove(path: string, zxid: bigint, before: NodeView): void {
    const node = this.newZnode()
    node.isDeleted = true
    this.#digest.add(-before.digest)
    this.#removeOwned(path, before.ephemeralOwner)
    this.#record(path, zxid, before, node)
  }

  #record(path: string, zxid: bigint, before: NodeView | null, node: PendingZnode): void {
    if (this.#undo !== null && !this.#undo.has(path)) this.#undo.set(path, this.#byPath.get(path))
    node.path = path
    node.zxid = zxid
    this.#byPath.set(path, node)
    this.#inOrder.push(node)
    node.addedZnodes = (node.isDeleted ? 0 : 1) - (before === null ? 0 : 1)
    node.addedBytes = Math.max(0, node.dataLength) - Math.max(0, before?.dataLength ?? 0)
    this.growth.count(node, 1)
  }

  /** Paths of the ephemeral znodes that `sessionId` owns once all pending changes are applied. */
  ephemeralsOf(sessionId: bigint): Set<string> {
    const paths = new Set<string>()
    const isOwn = (path: string) => this.get(path)?.ephemeralOwner === sessionId
    for (const path of this.#tree.ephemeralsOf(sessionId)) if (isOwn(path)) paths.add(path)
    for (const path of this.#ephemerals.get(sessionId) ?? []) if (isOwn(path)) paths.add(path)
    return paths
  }

  /** An upper bound for the size of `ephemeralsOf`, which takes no time. */
  maxEphemeralsOf(sessionId: bigint): number {
    return this.#tree.ephemeralsOf(sessionId).size + (this.#ephemerals.get(sessionId)?.size ?? 0)
  }

  /**
   * Counts a change in the digest without recording it. The caller must check no further request until the
   * change is in the tree.
   */
  changeDigest(difference: number): void {
    if (this.#digests) this.#digest.add(difference)
  }

  #addOwned(path: string, owner: bigint): void {
    const paths = this.#ephemerals.get(owner)
    if (paths === undefined) this.#ephemerals.set(owner, new Set([path]))
    else paths.add(path)
  }

  #removeOwned(path: string, owner: bigint): void {
    const paths = this.#ephemerals.get(owner)
    if (paths?.delete(path) && paths.size === 0) this.#ephemerals.delete(owner)
  }

  /** Drops a pending change, unless a newer one of the same path has replaced it already. */
  #forget(node: PendingZnode): void {
    if (this.#byPath.get(node.path) !== node) return
    this.#byPath.delete(node.path)
    if (!node.isDeleted && node.hasOwner) this.#removeOwned(node.path, node.ephemeralOwner)
  }

  /**
   * The paths of a znode and all its descendants, pending ones included; null if there are more than about
   * `max`.
   */
  subtreeOf(path: string, max: number): Set<string> | null {
    const paths = new Set<string>()
    const top = this.#tree.nodes.get(path)
    for (const node of top === undefined ? [] : this.#tree.nodes.subtreeOf(top)) {
      if (paths.size === max) return null
      paths.add(node.path)
    }
    for (const [at, { isDeleted }] of this.#byPath) {
      if (at !== path && !at.startsWith(`${path}/`)) continue
      if (isDeleted) paths.delete(at)
      else paths.add(at)
    }
    return paths
  }

  /** Runs the parts of a multi. If one throws, undoes the pending changes of all parts and rethrows. */
  allOrNothing<T>(parts: () => T): T {
    const digest = this.#digest.value
    const { length } = this.#inOrder
    this.#undo = new Map()
    try {
      return parts()
    } catch (error) {
      for (const [path, before] of this.#undo) {
        this.#forget(this.#byPath.get(path)!)
        if (before === undefined) continue
        this.#byPath.set(path, before)
        if (!before.isDeleted && before.hasOwner) this.#addOwned(path, before.ephemeralOwner)
      }
      while (this.#inOrder.length > length) this.growth.count(this.#inOrder.pop()!, -1)
      this.#digest.value = digest
      throw error
    } finally {
      this.#undo = null
    }
  }

  /** Drops the changes up to `zxid`: they are in the tree now. */
  applied(zxid: bigint): void {
    for (let node = this.#inOrder.peek(); node !== undefined; node = this.#inOrder.peek()) {
      if (node.zxid > zxid) return
      this.#inOrder.shift()
      this.#forget(node)
      this.growth.count(node, -1)
      node.clear()
      if (this.#unused.length < keptNodes) this.#unused.push(node)
    }
  }
}
