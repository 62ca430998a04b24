import { checkListener, checkNumber, checkPath } from '../arguments.ts'
import { guarded } from '../client-log.ts'
import type { Znode } from '../multi.ts'
import { warnOfUnknownOptions } from '../option-names.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { BackgroundReader } from './background-reader.ts'
import { type TreeChange, TreeMirror } from './tree-mirror.ts'
import { catchUp } from './znodes.ts'

/**
 * A local copy of a znode and its descendants, kept current through lost connections and expired sessions.
 *
 *     await using routes = await TreeCache.open(zk, '/routes')
 *     routes.get('/routes/eu/billing')?.data
 *     routes.onChange(({ type, path }) => console.log(type, path))
 *
 * The cache shows the changes of each znode in order, but may skip intermediate states. The copy as a whole
 * is not a snapshot: use `SharedConfig` for values that must change together. The cache leaves out the
 * receipts and descriptions that other recipes create.
 *
 * Corresponds to Curator's `CuratorCache`.
 */
export class TreeCache implements AsyncDisposable {
  readonly #zk: ZooKeeper
  readonly #mirror: TreeMirror
  readonly #reader: BackgroundReader<TreeChange[]>
  readonly #listeners = new Set<(change: TreeChange) => void>()

  private constructor(zk: ZooKeeper, path: string, maxDepth: number) {
    this.#zk = zk
    this.#mirror = new TreeMirror(zk, path, maxDepth)
    this.#reader = new BackgroundReader(zk, path, this.#mirror, changes => {
      for (const change of changes)
        for (const listener of [...this.#listeners]) guarded(() => listener(change))
    })
  }

  /**
   * Loads a subtree into a new cache. The subtree need not exist yet. A `maxDepth` of 0 caches only the znode
   * at `path`, and a `maxDepth` of 1 also caches its children.
   *
   * @example await using routes = await TreeCache.open(zk, '/routes', { maxDepth: 2 })
   */
  static async open(zk: ZooKeeper, path: string, options: { maxDepth?: number } = {}): Promise<TreeCache> {
    checkPath(path)
    warnOfUnknownOptions(zk.runtime.log, 'TreeCache.open', options, { maxDepth: true })
    const { maxDepth = Number.POSITIVE_INFINITY } = options
    checkNumber(maxDepth, 0, 'the option maxDepth')
    const cache = new TreeCache(zk, path, maxDepth)
    await cache.#reader.current()
    return cache
  }

  /** The number of cached znodes. */
  get size(): number {
    return this.#mirror.size
  }

  /** Returns the znode with this full path, or null. */
  get(path: string): Znode | null {
    return this.#mirror.get(path)
  }

  /**
   * Returns the children of a znode, sorted by name.
   *
   * @example for (const [name, { data }] of routes.childrenOf('/routes/eu')) console.log(name, data)
   */
  childrenOf(path: string): ReadonlyMap<string, Znode> {
    return this.#mirror.childrenOf(path)
  }

  /** Yields all znodes with their paths, each after its parent. */
  entries(): IterableIterator<[string, Znode]> {
    return this.#mirror.entries()
  }

  /**
   * Calls `listener` after each change, until the returned function is called. If the listener throws, the
   * error becomes an uncaught exception.
   *
   * @example const stop = routes.onChange(({ type, path }) => console.log(type, path))
   */
  onChange(listener: (change: TreeChange) => void): () => void {
    checkListener(listener, 'the listener of onChange')
    this.#listeners.add(listener)
    return () => this.#listeners.delete(listener)
  }

  /**
   * Waits until the cache shows all writes that any client has completed before this call.
   *
   * @example
   * await zk.setData('/routes/eu', 'closed')
   * await routes.sync()
   * console.log(routes.get('/routes/eu')?.data?.toString()) // closed
   */
  async sync(): Promise<void> {
    await catchUp(this.#zk)
    await this.#reader.current()
  }

  /** Stops following changes. The cached znodes stay readable. */
  async close(): Promise<void> {
    await this.#reader.close()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}
