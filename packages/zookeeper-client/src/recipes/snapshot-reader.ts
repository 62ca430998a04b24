/**
 * Reads a fixed set of znodes as of one moment, while anybody writes them.
 *
 * Separate reads can straddle a transaction, and return a mixture that never existed. Writers such as zkCli
 * and Curator keep no common version that would show that. But ZooKeeper sends the event of a watch before
 * any reply that shows a later state. So if every znode is watched and no event has arrived by the last
 * reply, all znodes still had the values that were read when the server sent that reply:
 *
 *     read user ── old                                   read user ── new
 *                     multi(user, password) ── event ──►
 *                          read password ── new          no event is pending: a snapshot
 *
 * Only znodes with an event are read again, so the cost of a change does not depend on the number or size of
 * the other znodes. Busy writers could keep an event pending forever. After two such rounds, the reader
 * therefore fetches all znodes with one multiRead, which is atomic. It continues with rounds if the server is
 * too old for that, or the znodes are too large for one reply.
 *
 * Servers send no event about a znode that the client may not read, so a watch cannot report that a znode has become
 * unreadable. The reader therefore also watches the children of a missing znode's nearest ancestor, and checks all
 * znodes at intervals. It then fails with NOAUTH, instead of keeping an old value in silence.
 *
 * Invariants:
 * - Each znode is either watched since it was read, or marked as stale. Servers report the changes during a
 *   disconnection before any other reply, so that holds across connections and sessions.
 * - A snapshot is never older than the one before it.
 */
import type { Timer } from '@vivarium/platform'
import { errorCode, parentOf } from '@vivarium/zookeeper-protocol'
import { orMissing, type Source } from '../follow.ts'
import type { Znode } from '../multi.ts'
import { ignore, isCode } from '../persist.ts'
import type { WatchEvent } from '../watch-registry.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { inBatches } from './tree-mirror.ts'

/** Znodes by path; null for a znode that does not exist. */
export type Snapshot = ReadonlyMap<string, Znode | null>

const roundsBeforeMultiRead = 2
const checkIntervalMs = 30_000
/** The interval at which missing znodes are checked if the client may not watch their ancestor. */
const pollIntervalMs = 3_000

/**
 * Maximum total size of the znodes to fetch with one multiRead. This is only a quarter of the client's reply
 * size limit, because the znodes may have grown since they were last read.
 */
const maxMultiReadBytes = 16 * 1024 * 1024

export class SnapshotReader implements Source<Snapshot> {
  readonly #zk: ZooKeeper
  readonly #paths: readonly string[]
  readonly #znodes = new Map<string, Znode | null>()
  #stale: Set<string>
  #changed = () => {}
  /** The znodes whose children are watched, or were. */
  readonly #ancestors = new Set<string>()
  #isAncestorWatched = false
  #isCheckDue = false
  #timer: Timer | null = null
  #mustPoll = false
  #pollTimer: Timer | null = null

  constructor(zk: ZooKeeper, paths: readonly string[]) {
    this.#zk = zk
    this.#paths = paths
    this.#stale = new Set(paths)
  }

  readonly #onEvent = ({ path }: WatchEvent): void => {
    this.#stale.add(path)
    this.#changed()
  }

  readonly #onAncestorEvent = (): void => {
    this.#isAncestorWatched = false
    this.#changed()
  }

  async read(changed: () => void): Promise<Snapshot> {
    this.#changed = changed
    this.#timer ??= this.#zk.runtime.clock.every(checkIntervalMs, () => {
      this.#isCheckDue = true
      this.#changed()
    })
    if (this.#isCheckDue) await this.#check(this.#paths)
    this.#isCheckDue = false
    const snapshot = await this.#readSnapshot()
    const missing = this.#paths.filter(path => snapshot.get(path) === null)
    if (missing.length === 0 || this.#isAncestorWatched) return snapshot
    await this.#watchAncestorOf(missing[0]!)
    await this.#check(missing).catch(error => {
      this.#isAncestorWatched = false
      throw error
    })
    if (this.#stale.size > 0) changed()
    return snapshot
  }

  /** Marks the znodes that have changed without an event as stale. */
  async #check(paths: readonly string[]): Promise<void> {
    await inBatches(
      new Set(paths),
      path => this.#zk.exists(path),
      (path, stat) => stat?.mzxid !== this.#znodes.get(path)?.stat.mzxid && this.#stale.add(path),
    )
  }

  /** All znodes have the same parent. */
  async #watchAncestorOf(missing: string): Promise<void> {
    const watch = this.#onAncestorEvent
    this.#isAncestorWatched = true
    for (let path = parentOf(missing); path !== null && !this.#mustPoll; path = parentOf(path))
      try {
        this.#ancestors.add(path)
        if (await this.#zk.getChildren(path, { watch }).catch(ignore(errorCode.NONODE))) return
      } catch (error) {
        // A client may be allowed to read znodes that it may not list.
        this.#mustPoll = isCode(error, errorCode.NOAUTH)
        this.#isAncestorWatched = this.#mustPoll
        if (!this.#mustPoll) throw error
      }
    this.#pollTimer?.cancel()
    if (this.#mustPoll) this.#pollTimer = this.#zk.runtime.clock.after(pollIntervalMs, watch)
  }

  async #readSnapshot(): Promise<Snapshot> {
    for (let round = 1; this.#stale.size > 0; round++) {
      await this.#readStale()
      if (this.#stale.size === 0 || round % roundsBeforeMultiRead !== 0) continue
      // The znodes keep changing between separate reads, so read them all in one request. That request sets
      // no watches, so leave the changed znodes in `#stale`: the next read, which their watch events have
      // already scheduled, then sets their watches again.
      const snapshot = await this.#readAtomically()
      if (snapshot !== null) return snapshot
    }
    return new Map(this.#znodes)
  }

  forget(): void {
    this.#timer?.cancel()
    this.#pollTimer?.cancel()
    for (const path of this.#ancestors) this.#zk.forgetWatches(path, this.#onAncestorEvent)
    for (const path of this.#paths) this.#zk.forgetWatches(path, this.#onEvent)
  }

  async #readStale(): Promise<void> {
    const zk = this.#zk
    const watch = this.#onEvent
    const paths = this.#stale
    this.#stale = new Set()
    try {
      const fetch = (path: string) => orMissing(zk, path, watch, () => zk.getData(path, { watch }))
      await inBatches(paths, fetch, (path, znode) => this.#znodes.set(path, znode))
    } finally {
      for (const path of paths) this.#stale.add(path)
    }
  }

  async #readAtomically(): Promise<Snapshot | null> {
    let bytes = 0
    for (const znode of this.#znodes.values()) bytes += znode?.stat.dataLength ?? 0
    if (bytes > maxMultiReadBytes) return null
    const znodes = await this.#zk.readAtomically(this.#paths)
    return znodes && new Map(this.#paths.map((path, index) => [path, znodes[index] ?? null]))
  }
}
