/**
 * Chooses instances of one service from a local copy of its znodes, as Curator's `ServiceProvider` does.
 *
 * Watches keep the copy current, so a lookup sends no request, and still works while ZooKeeper is down. A
 * client gets a watch event before the reply to the write that has caused it. A lookup therefore sees the
 * client's own registrations, provided that it first lets the copy apply the events that have arrived.
 */
import { getOrInsert } from '@vivarium/platform/internal/base'
import { abortable, whileConnected } from '../abortable.ts'
import { hasQuorum, isOver } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { BackgroundReader } from './background-reader.ts'
import { enabledInstances, type ServiceInstance } from './service-entries.ts'
import { type TreeChange, TreeMirror } from './tree-mirror.ts'
import { childTexts } from './watched-children.ts'

/** All directories of a client share its providers, so a directory needs no closing. */
const providers = new WeakMap<ZooKeeper, Map<string, ServiceProvider>>()

export class ServiceProvider {
  readonly #zk: ZooKeeper
  readonly #path: string
  readonly #reader: BackgroundReader<TreeChange[]>
  /** Null until the first read has finished. */
  #instances: readonly ServiceInstance[] | null = null
  /** The monotonic time until which an instance is avoided, by its id. */
  readonly #pausedUntilMs = new Map<string, number>()
  /** Starts at random, so that short-lived programs do not all choose the same instance. */
  #turn: number

  private constructor(zk: ZooKeeper, path: string) {
    this.#zk = zk
    this.#path = path
    this.#turn = zk.runtime.random.below(2 ** 30)
    const mirror = new TreeMirror(zk, path, 1)
    this.#reader = new BackgroundReader(zk, path, mirror, changes => {
      if (changes.length > 0 || this.#instances === null)
        this.#take(enabledInstances(path, childTexts(mirror, path), zk.runtime.log))
    })
  }

  static of(zk: ZooKeeper, path: string): ServiceProvider {
    const byPath = providers.get(zk) ?? new Map<string, ServiceProvider>()
    providers.set(zk, byPath)
    return getOrInsert(byPath, path, () => new ServiceProvider(zk, path))
  }

  /** Avoids an instance for a while. Does nothing if the client has not looked its service up. */
  static pause(zk: ZooKeeper, path: string, id: string, ms: number): void {
    const provider = providers.get(zk)?.get(path)
    if (provider !== undefined) provider.#pausedUntilMs.set(id, zk.runtime.clock.monotonicMs() + ms)
  }

  /** Returns the next instance, or null if the service has none. */
  async next(signal: AbortSignal | undefined): Promise<ServiceInstance | null> {
    const zk = this.#zk
    if (this.#instances === null) await abortable(zk, this.#refresh(), signal)
    else if (hasQuorum(zk)) await abortable(zk, whileConnected(zk, this.#refresh()), signal)
    const instances = this.#instances
    if (isOver(zk) || !instances?.length) return null
    const nowMs = zk.runtime.clock.monotonicMs()
    const healthy = instances.filter(({ id }) => (this.#pausedUntilMs.get(id) ?? nowMs) <= nowMs)
    // An instance that has failed is still better than none.
    const candidates = healthy.length > 0 ? healthy : instances
    return structuredClone(candidates[this.#turn++ % candidates.length]!)
  }

  async #refresh(): Promise<void> {
    try {
      await this.#reader.refresh()
    } catch (error) {
      this.#forget()
      throw error
    }
  }

  #take(instances: readonly ServiceInstance[]): void {
    this.#instances = instances
    for (const paused of this.#pausedUntilMs.keys())
      if (!instances.some(({ id }) => id === paused)) this.#pausedUntilMs.delete(paused)
    if (instances.length > 0) return
    // Otherwise every name that was ever looked up would keep a copy.
    this.#forget()
    void this.#reader.close()
  }

  /** Makes the next lookup start with a new provider. */
  #forget(): void {
    const byPath = providers.get(this.#zk)!
    if (byPath.get(this.#path) === this) byPath.delete(this.#path)
  }
}
