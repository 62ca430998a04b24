/**
 * A copy of a subtree that is kept current with one-shot watches.
 *
 * Persistent recursive watches would need fewer requests at the start. But they lose the changes during a
 * disconnection, so the whole subtree would have to be read again each time. Servers report what one-shot
 * watches have missed.
 *
 * Invariants:
 * - The data and the child list of each znode in the copy are either watched, or marked as stale. So the cost
 *   of a refresh depends on the number of changes, not on the size of the subtree.
 * - Replies are applied in the order of their requests, so the copy of a znode never goes back in time.
 * - A znode is in the copy only if its parent is. The receipts of other recipes are never in it.
 */
import { errorCode, parentOf } from '@vivarium/zookeeper-protocol'
import { orMissing, type Source } from '../follow.ts'
import type { Znode } from '../multi.ts'
import { ignore, isCode } from '../persist.ts'
import { batchSize, childPath } from '../subtrees.ts'
import type { WatchEvent } from '../watch-registry.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { isBookkeeping } from './bookkeeping.ts'

/** A change to a cached znode. For a `deleted` change, `data` and `stat` hold the last cached values. */
export interface TreeChange extends Znode {
  type: 'created' | 'changed' | 'deleted'
  path: string
}

interface Entry {
  znode: Znode
  depth: number
  /** The paths of this znode's cached children. */
  children: Set<string>
}

/**
 * A local copy of a subtree. Each call to `read` updates the copy, and returns the changes since the previous
 * call.
 */
export class TreeMirror implements Source<TreeChange[]> {
  readonly #zk: ZooKeeper
  readonly #root: string
  readonly #maxDepth: number
  readonly #entries = new Map<string, Entry>()
  /** Paths whose data or child list the next read must fetch. */
  #stale = { data: new Set<string>(), children: new Set<string>() }
  /** Changes that have not been returned yet, because the read that found them failed halfway. */
  #changes: TreeChange[] = []
  #changed = () => {}

  /** `maxDepth` is the number of levels below `root` to copy; 0 copies only the root znode. */
  constructor(zk: ZooKeeper, root: string, maxDepth: number) {
    this.#zk = zk
    this.#root = root
    this.#maxDepth = maxDepth
    this.#stale.data.add(root)
  }

  get size(): number {
    return this.#entries.size
  }

  get(path: string): Znode | null {
    return this.#entries.get(path)?.znode ?? null
  }

  /** Returns the children of a znode, sorted by name. */
  childrenOf(path: string): Map<string, Znode> {
    const paths = [...(this.#entries.get(path)?.children ?? [])].sort()
    return new Map(
      paths.map(child => [child.slice(child.lastIndexOf('/') + 1), this.#entries.get(child)!.znode]),
    )
  }

  *entries(): Generator<[string, Znode], void, void> {
    for (const [path, { znode }] of this.#entries) yield [path, znode]
  }

  readonly #onEvent = ({ type, path }: WatchEvent): void => {
    if (type !== 'NodeChildrenChanged') this.#stale.data.add(path)
    if (type === 'NodeChildrenChanged' || type === 'ChildWatchRemoved') this.#stale.children.add(path)
    this.#changed()
  }

  async read(changed: () => void): Promise<TreeChange[]> {
    this.#changed = changed
    // Handle only the paths that are stale now, and leave later watch events to the next read. Otherwise
    // continuous writes could keep this read from ever finishing.
    const { data, children } = this.#stale
    this.#stale = { data: new Set(), children: new Set() }
    try {
      while (data.size > 0 || children.size > 0) {
        await inBatches(
          data,
          path => this.#fetchData(path),
          (path, znode) => this.#applyData(path, znode, children),
        )
        await inBatches(
          children,
          path => this.#fetchChildren(path),
          (path, names) => this.#applyChildren(path, names, data),
        )
      }
    } finally {
      for (const path of data) this.#stale.data.add(path)
      for (const path of children) this.#stale.children.add(path)
    }
    return this.#changes.splice(0)
  }

  forget(): void {
    for (const path of [this.#root, ...this.#entries.keys()]) this.#zk.forgetWatches(path, this.#onEvent)
  }

  async #fetchData(path: string): Promise<Znode | null> {
    const read = () => this.#zk.getData(path, { watch: this.#onEvent })
    // Only the root needs an exists watch while it is missing. The creation of any other znode triggers the
    // child watch on its parent.
    if (path === this.#root) return await orMissing(this.#zk, path, this.#onEvent, read)
    try {
      return await read()
    } catch (error) {
      if (!isCode(error, errorCode.NONODE, errorCode.NOAUTH)) throw error
      if (isCode(error, errorCode.NOAUTH))
        this.#zk.runtime.log.warn(`${path} is not cached, because the client lacks the READ permission`)
      return null
    }
  }

  async #fetchChildren(path: string): Promise<string[]> {
    const listing = this.#zk.getChildren(path, { watch: this.#onEvent })
    const ignored = path === this.#root ? [errorCode.NONODE] : [errorCode.NONODE, errorCode.NOAUTH]
    return (await listing.catch(ignore(...ignored)))?.children ?? []
  }

  /**
   * Stores the content of a znode in the local copy. If the znode is new and its children are within the
   * depth limit, it is added to `toList`, so that its children are fetched next.
   */
  #applyData(path: string, znode: Znode | null, toList: Set<string>): void {
    const known = this.#entries.get(path)
    if (known !== undefined && known.znode.stat.czxid === znode?.stat.czxid) {
      if (known.znode.stat.mzxid !== znode.stat.mzxid) this.#changes.push({ type: 'changed', path, ...znode })
      known.znode = znode
      return
    }
    this.#drop(path)
    if (znode === null) return
    const parent = path === this.#root ? null : this.#entries.get(parentOf(path)!)
    // Skip a znode whose parent is no longer cached. If the parent has been recreated, this znode is found
    // again when the parent's children are listed.
    if (parent === undefined) return
    const depth = parent === null ? 0 : parent.depth + 1
    parent?.children.add(path)
    this.#entries.set(path, { znode, depth, children: new Set() })
    this.#changes.push({ type: 'created', path, ...znode })
    if (depth < this.#maxDepth) toList.add(path)
  }

  /**
   * Applies a znode's current child list: removes deleted children from the local copy, and adds new children
   * to `toRead`.
   */
  #applyChildren(path: string, names: readonly string[], toRead: Set<string>): void {
    const entry = this.#entries.get(path)
    if (entry === undefined) return
    const listed = new Set(names.filter(name => !isBookkeeping(name)).map(name => childPath(path, name)))
    for (const child of entry.children) if (!listed.has(child)) this.#drop(child)
    for (const child of listed) if (!entry.children.has(child)) toRead.add(child)
  }

  /** Removes a znode from the copy, after its descendants. */
  #drop(path: string): void {
    const entry = this.#entries.get(path)
    if (entry === undefined) return
    for (const child of entry.children) this.#drop(child)
    this.#entries.delete(path)
    this.#entries.get(parentOf(path) ?? '')?.children.delete(path)
    this.#changes.push({ type: 'deleted', path, ...entry.znode })
  }
}

/**
 * Fetches the paths in batches of pipelined requests. Each path is removed from `paths` once its result has
 * been passed to `take`.
 */
export async function inBatches<T>(
  paths: Set<string>,
  fetch: (path: string) => Promise<T>,
  take: (path: string, result: T) => void,
): Promise<void> {
  const all = [...paths]
  for (let at = 0; at < all.length; at += batchSize) {
    const batch = all.slice(at, at + batchSize)
    const results = await Promise.all(batch.map(fetch))
    for (const [index, path] of batch.entries()) {
      paths.delete(path)
      take(path, results[index]!)
    }
  }
}
