/**
 * An ephemeral znode that stands for a running process, such as a member of a group or an instance of a
 * service.
 *
 * In a rolling update, two live processes use the same name. With these rules, the newer process wins, and
 * the two do not keep replacing each other's znode:
 *
 *     the znode is …                       when a process starts     later
 *     absent                               create it                 create it
 *     owned by this session                keep it                   keep it
 *     owned by an expired session of ours  –                         replace it
 *     owned by another session             replace it                watch it, and create it once it is gone
 *
 * Invariants:
 * - A replacement is one transaction, so readers never miss the name.
 * - A process changes and deletes only a znode of its own session. ZooKeeper cannot make a write depend on
 *   the owner, and a replaced znode starts at version 0 again. So a replacement also raises the version of
 *   the parent, and every change and deletion checks that version. The process reads the parent's version
 *   before it reads the znode's owner.
 * - If one client has several presences for a path, the newest one that is open writes the znode.
 */

import { assert } from '@vivarium/platform'
import { getOrInsert, reportIfBug } from '@vivarium/platform/internal/base'
import { errorCode, parentOf, type Stat } from '@vivarium/zookeeper-protocol'
import { whileConnected } from '../abortable.ts'
import { bytesOf, checkPath } from '../arguments.ts'
import { ofRecipe } from '../default-acls.ts'
import { MultiError, type Operation, type Znode } from '../multi.ts'
import { hasQuorum, ignore, isCode, isOver, persist } from '../persist.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { inTurnFor, Turns } from './turns.ts'

/** The open `Presence` objects of each client, grouped by znode path and ordered from oldest to newest. */
const presences = new WeakMap<ZooKeeper, Map<string, Presence[]>>()

/**
 * An ephemeral znode that the client recreates whenever the znode disappears, for example after the session
 * has expired.
 */
export class Presence implements AsyncDisposable {
  readonly path: string
  readonly #zk: ZooKeeper
  readonly #stopListening: () => void
  /** All open `Presence` objects that this client has for the same path, including this object. */
  readonly #siblings: Presence[]
  #data: string
  /** Whether the current data may not have been written to this session's znode yet. */
  #isUnwritten = true
  /**
   * Whether this process may replace a znode that another process owns. True only until this process first
   * writes the znode, so that in a rolling update the new process replaces the old process, and not the
   * reverse.
   */
  #isNewest = true
  /**
   * The czxid of the znode that this process most recently tried to replace. After a lost connection, a retry
   * may still replace that znode, but not a znode that another process has created since.
   */
  #predecessor: bigint | null = null
  /** The id of the session that was used for the most recent write to the znode. */
  #sessionId: bigint | null = null
  #isReplaced = false
  #isClosed = false
  readonly #steps = new Turns()

  private constructor(zk: ZooKeeper, path: string, data: string) {
    this.path = path
    this.#zk = zk
    this.#data = data
    const byPath = presences.get(zk) ?? new Map<string, Presence[]>()
    presences.set(zk, byPath)
    this.#siblings = getOrInsert(byPath, path, () => [])
    this.#siblings.push(this)
    this.#stopListening = zk.onState(() => hasQuorum(zk) && this.#maintain())
  }

  static async create(zk: ZooKeeper, path: string, data: string): Promise<Presence> {
    checkPath(path)
    bytesOf(data, path)
    const presence = new Presence(zk, path, data)
    try {
      await presence.#steps.take(() => presence.#untilDone(() => presence.#claim()))
      return presence
    } catch (error) {
      presence.#withdraw()
      throw error
    }
  }

  /**
   * Whether a newer process has taken over the name. This process takes the name back only after the newer
   * process's znode is gone.
   */
  get isReplaced(): boolean {
    return this.#isReplaced || (!this.#isClosed && this.#siblings.at(-1) !== this)
  }

  /**
   * Replaces the data of the znode. While another process owns the znode (`isReplaced`), the new data is kept
   * in memory, and is written when this process recreates the znode.
   */
  async update(data: string): Promise<void> {
    bytesOf(data, this.path)
    if (this.#isClosed) this.#zk.runtime.log.warnOnce(`${this.path} is closed, so update() has no effect`)
    await this.#steps.take(async () => {
      const before = this.#data
      this.#data = data
      this.#isUnwritten = true
      try {
        await this.#untilDone(() => this.#claim())
      } catch (error) {
        // Restore the previous data. If the servers rejected the new data, keeping it would make every later
        // attempt to recreate the znode fail.
        this.#data = before
        throw error
      }
    })
  }

  /** Checks the znode in the background, after it has changed or the client has reconnected. */
  readonly #maintain = (): void => {
    this.#steps
      .take(() => this.#untilDone(() => this.#claim()))
      .catch((error: Error) => {
        reportIfBug(error)
        if (this.#isClosed || isOver(this.#zk)) return
        this.#zk.runtime.log.warn(
          `${this.path} may be missing until the client next reconnects: ${error.message}`,
        )
      })
  }

  /**
   * Runs `attempt`, and retries if the connection is lost or another client changes the znode concurrently.
   */
  #untilDone(attempt: () => Promise<void>): Promise<void> {
    return persist(this.#zk, async () => {
      for (;;) {
        try {
          return await attempt()
        } catch (error) {
          const isRace = error instanceof MultiError && isCode(error, errorCode.NONODE, errorCode.BADVERSION)
          if (!isRace && !isCode(error, errorCode.NODEEXISTS)) throw error
        }
      }
    })
  }

  /**
   * Creates, keeps, replaces or watches the znode, depending on which session owns it. See the table at the
   * top of this file.
   */
  async #claim({ hasTurn = false } = {}): Promise<void> {
    if (this.#siblings.at(-1) !== this) return
    const zk = this.#zk
    const { path } = this
    const { parent, stat } = await this.#read({ watch: this.#maintain })
    if (this.#siblings.at(-1) !== this) return
    const data = this.#data
    if (stat === null) {
      await this.#write(() =>
        zk.create(path, data, { mode: 'ephemeral', parents: 'container', isOfRecipe: true }),
      )
    } else if (stat.ephemeralOwner === zk.sessionId) {
      const change: Operation = { op: 'setData', path, data, version: stat.version }
      if (this.#isUnwritten) await this.#write(() => this.#fenced('check', parent, [change]))
    } else if (
      this.#isNewest ||
      stat.czxid === this.#predecessor ||
      stat.ephemeralOwner === this.#sessionId
    ) {
      // Replace the znodes under one parent one at a time. Each replacement increments the parent's version,
      // so concurrent replacements would fail each other's version checks.
      if (!hasTurn) return await inTurnFor(zk, parentOf(path) ?? '/', () => this.#claim({ hasTurn: true }))
      this.#predecessor = stat.czxid
      const removal: Operation = { op: 'delete', path, version: stat.version }
      await this.#write(() =>
        this.#fenced('raise', parent, [removal, { op: 'create', path, data, mode: 'ephemeral' }]),
      )
    } else {
      if (!this.#isReplaced)
        zk.runtime.log.warn(
          `another process has taken over ${path}; this process will recreate the znode when the other process releases it`,
        )
      this.#isReplaced = true
      return
    }
    this.#isReplaced = false
  }

  /**
   * Reads the parent znode, and then the stat of this znode. In the result, `parent` is null if the parent is
   * missing or the client may not read it.
   */
  async #read(options: { watch?: () => void }): Promise<{ parent: Znode | null; stat: Stat | null }> {
    const [parent = null, stat] = await Promise.all([
      this.#zk.getData(parentOf(this.path) ?? '/').catch(ignore(errorCode.NONODE, errorCode.NOAUTH)),
      this.#zk.exists(this.path, options),
    ])
    return { parent, stat }
  }

  async #write(request: () => Promise<unknown>): Promise<void> {
    this.#sessionId = this.#zk.sessionId
    try {
      await request()
    } catch (error) {
      // The write may have succeeded despite the lost connection, and a newer process may replace the znode
      // before the retry. This process must therefore stop assuming that it is the newest.
      if (isCode(error, errorCode.CONNECTIONLOSS)) this.#isNewest = false
      throw error
    }
    this.#isNewest = false
    this.#isUnwritten = false
  }

  /**
   * Applies the operations only if the parent znode's version is unchanged since it was read. A process that
   * replaces another process's znode passes 'raise', which increments that version, so that pending writes of
   * the previous owner fail.
   */
  async #fenced(
    action: 'check' | 'raise',
    parent: Znode | null,
    operations: readonly Operation[],
  ): Promise<void> {
    if (parent !== null) {
      const target = { path: parentOf(this.path) ?? '/', version: parent.stat.version }
      const fence: Operation =
        action === 'check' ? { op: 'check', ...target } : { op: 'setData', ...target, data: parent.data }
      try {
        await this.#zk.multi(ofRecipe([fence, ...operations]))
        return
      } catch (error) {
        // If the ACL denies access to the parent, retry without the parent's version check. The write is then
        // guarded only by the znode's own version.
        const isFenceRefused =
          error instanceof MultiError && error.failedIndex === 0 && isCode(error, errorCode.NOAUTH)
        if (!isFenceRefused) throw error
      }
    }
    await this.#zk.multi(ofRecipe(operations))
  }

  /**
   * Stops maintaining the znode. If this client has an older open `Presence` for the same path, that object
   * takes over the znode.
   */
  #withdraw(): void {
    assert(!this.#isClosed, 'a Presence must not be withdrawn twice')
    this.#isClosed = true
    this.#stopListening()
    this.#zk.forgetWatches(this.path, this.#maintain)
    const wasNewest = this.#siblings.at(-1) === this
    this.#siblings.splice(this.#siblings.indexOf(this), 1)
    const successor = this.#siblings.at(-1)
    if (successor === undefined) presences.get(this.#zk)?.delete(this.path)
    else if (wasNewest) {
      successor.#isUnwritten = true
      successor.#maintain()
    }
  }

  /**
   * Deletes the znode, unless another process has taken it over. If the client is disconnected, this method
   * returns immediately, and the znode is deleted after reconnecting or when the session expires.
   */
  async close(): Promise<void> {
    if (this.#isClosed)
      return await whileConnected(
        this.#zk,
        this.#steps.take(async () => {}),
      )
    this.#withdraw()
    const removal = this.#steps
      .take(() => this.#untilDone(() => this.#deleteIfOwned()))
      .catch(error => {
        // Ignore the error if the session has ended, because the server then deletes the ephemeral znode
        // itself.
        if (!isOver(this.#zk)) throw error
      })
    await whileConnected(this.#zk, removal)
  }

  async #deleteIfOwned(): Promise<void> {
    // Sync before reading. If the reply to a create request was lost, the znode may exist on the leader but
    // not yet on this client's server.
    await this.#zk.sync()
    const { parent, stat } = await this.#read({})
    const isInUse = presences.get(this.#zk)?.has(this.path)
    if (isInUse || stat?.ephemeralOwner !== this.#zk.sessionId) return
    await this.#fenced('check', parent, [{ op: 'delete', path: this.path, version: stat.version }])
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }
}
