/**
 * A double barrier: members start a round of work together, and end it together. The protocol is that of
 * Curator's `DistributedDoubleBarrier`.
 *
 *     /barriers/benchmark/client-1    ephemeral; one for each member, from entering until leaving
 *     /barriers/benchmark/client-2
 *     /barriers/benchmark/ready       persistent; from the moment that all have entered until all have left
 *
 * Invariants:
 * - `ready` outlives the member that creates it, so a waiter that was disconnected at that moment still sees
 *   it.
 * - `ready` without any member is left over from an earlier round. The next member to enter deletes it.
 * - The member with the lowest name is the last to delete its znode. Curator's members treat the absence of
 *   that znode as the end of the round.
 * - Nobody waits for a round that is over. A waiter whose session has expired enters again only if the round
 *   cannot have ended meanwhile, and a leaving member waits only for the znodes that existed when it began to
 *   leave.
 */

import { errorCode, type Stat, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { nextSequenceNumber } from '@vivarium/zookeeper-protocol/internal'
import type { Deadline } from '../abortable.ts'
import { checkName, checkNumber } from '../arguments.ts'
import { ofRecipe } from '../default-acls.ts'
import { followZnode } from '../follow.ts'
import type { Operation } from '../multi.ts'
import { ignore, isCode, persist, recover } from '../persist.ts'
import { childPath } from '../subtrees.ts'
import type { ZooKeeper } from '../zookeeper.ts'
import { interruption, waitAtBarrier } from './barrier.ts'
import { catchUp, ensure, namesBelow, untilChanged } from './znodes.ts'

const readyName = 'ready'

/**
 * Waits until `count` clients have entered the barrier, so that they all start together. Each client needs a
 * unique name.
 *
 * A client that stops waiting still counts as entered until it calls `leaveDoubleBarrier` or its session
 * ends.
 *
 * Compatible with Curator's `DistributedDoubleBarrier`.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @throws {ZooKeeperError} SESSIONEXPIRED if the session expired during the wait, and the other clients may
 *   have entered and left in the meantime.
 * @example
 * await enterDoubleBarrier(zk, '/barriers/benchmark', 'client-7', 10)
 * await measure()
 * await leaveDoubleBarrier(zk, '/barriers/benchmark', 'client-7')
 */
export async function enterDoubleBarrier(
  zk: ZooKeeper,
  path: string,
  name: string,
  count: number,
  options: Deadline = {},
): Promise<void> {
  checkName(name, 'the name of a member')
  if (name === readyName)
    throw new TypeError(`a member cannot be named ${readyName}, which the barrier uses itself`)
  checkNumber(typeof count === 'string' ? Number(count) : count, 0, 'the count of members')
  await waitAtBarrier(zk, 'enterDoubleBarrier', path, options, async signal => {
    const entry = new Entry(zk, path, String(name), count)
    // Create this member's znode without checking `signal`. As in Curator, the member then counts towards
    // opening the barrier even if its own call has been aborted or has timed out.
    let step: Step = 'read again'
    while (step === 'read again')
      step = await entry.step(
        (await persist(zk, () => zk.getChildren(path)).catch(ignore(errorCode.NONODE))) ?? null,
      )
    while (step !== 'pass') step = await watchAndStep(zk, path, entry, signal)
  })
}

/**
 * Watches the barrier's children, and passes each new list to `entry.step`. Returns when this member may pass
 * the barrier, or must read the children again.
 */
async function watchAndStep(
  zk: ZooKeeper,
  path: string,
  entry: Entry,
  signal: AbortSignal | undefined,
): Promise<Step> {
  for await (const view of followZnode(zk, path, watch => zk.getChildren(path, { watch }), signal)) {
    const step = await entry.step(view)
    if (step !== 'wait') return step
  }
  throw interruption(path, signal)
}

type Step = 'pass' | 'wait' | 'read again'

type View = { children: string[]; stat: Stat } | null

/** The state of one member while it enters the barrier. */
class Entry {
  readonly #zk: ZooKeeper
  readonly #path: string
  readonly #name: string
  readonly #count: number
  /**
   * The stat of the barrier's znode and this member's session id, from the last time that the member saw the
   * barrier still waiting for members. `#mayHaveMissedRound` compares them with the current values.
   */
  #lastClosed: { stat: Stat; sessionId: bigint } | null = null

  constructor(zk: ZooKeeper, path: string, name: string, count: number) {
    this.#zk = zk
    this.#path = path
    this.#name = name
    this.#count = count
  }

  /**
   * Decides from the barrier's current children whether this member may 'pass' or must 'wait'. If a write is
   * needed first, such as creating the member's znode or opening the barrier, attempts the write and returns
   * 'read again'.
   */
  async step(view: View): Promise<Step> {
    const own = childPath(this.#path, this.#name)
    const ready = childPath(this.#path, readyName)
    const join: Operation = { op: 'create', path: own, mode: 'ephemeral' }
    const members = view?.children.filter(name => name !== readyName) ?? []
    const isListed = members.includes(this.#name)

    if (view?.children.includes(readyName)) {
      if (isListed || this.#lastClosed !== null) return 'pass'
      await this.#write(members.length === 0 ? [{ op: 'delete', path: ready }, join] : [join])
      return 'read again'
    }
    if (this.#mayHaveMissedRound(view))
      throw new ZooKeeperError(errorCode.SESSIONEXPIRED, this.#path, {
        detail: 'the session expired during the wait, and the other members may have entered and left since',
      })
    if (view === null) {
      await ensure(this.#zk, this.#path, 'container')
      return 'read again'
    }
    this.#lastClosed = { stat: view.stat, sessionId: this.#zk.sessionId }
    if (isListed && members.length < this.#count) return 'wait'
    // The `check` operation verifies that this member's znode still exists. Without the check, a member that
    // resumes after a long pause could open the barrier for a later round.
    await this.#write(
      isListed
        ? [
            { op: 'check', path: own },
            { op: 'create', path: ready, mode: 'persistent' },
          ]
        : [join],
    )
    return 'read again'
  }

  /**
   * Whether this member may have missed a whole round while its session was expired. In a round, the other
   * members enter and leave the barrier, which deletes `count` member znodes and the `ready` znode. Fewer
   * deletions than that prove that no round has ended.
   */
  #mayHaveMissedRound(view: View): boolean {
    const before = this.#lastClosed
    if (before === null || before.sessionId === this.#zk.sessionId) return false
    if (view === null || view.stat.czxid !== before.stat.czxid) return true
    return deletionsBelow(view.stat) - deletionsBelow(before.stat) > this.#count
  }

  async #write(operations: readonly Operation[]): Promise<void> {
    try {
      await this.#zk.multi(ofRecipe(operations))
    } catch (error) {
      // These errors are harmless races: another member made the change first, or a server deleted the
      // barrier's empty container znode.
      if (isCode(error, errorCode.NODEEXISTS, errorCode.NONODE)) return
      await recover(this.#zk, error)
      await catchUp(this.#zk)
    }
  }
}

/** Returns how many children of a znode have ever been deleted. */
function deletionsBelow(stat: Stat): number {
  return nextSequenceNumber(stat) - stat.numChildren
}

/**
 * Waits until every member has left the barrier or lost its session. The barrier can then be reused. If the
 * barrier has not opened yet, this function only withdraws the member.
 *
 * @throws A DOMException named `TimeoutError` after `timeoutMs`, or the abort reason of `signal`.
 * @example await leaveDoubleBarrier(zk, '/barriers/benchmark', 'client-7')
 */
export async function leaveDoubleBarrier(
  zk: ZooKeeper,
  path: string,
  name: string,
  options: Deadline = {},
): Promise<void> {
  checkName(name, 'the name of a member')
  await waitAtBarrier(zk, 'leaveDoubleBarrier', path, options, async signal => {
    const names = (await namesBelow(zk, path)).sort()
    const znodes = await Promise.all(names.map(child => identify(zk, childPath(path, child))))
    const present = znodes.filter(znode => znode !== null)
    const ready = present.find(znode => znode.path === childPath(path, readyName))
    const members = present.filter(znode => znode !== ready)
    // Match the session as well as the name. A znode with the same name from another session belongs to a
    // different process, and must not be deleted here.
    const own = members.find(znode => znode.path === childPath(path, name) && znode.owner === zk.sessionId)
    if (ready === undefined) return await deleteTogether(zk, [own])

    if (own !== members[0]) await deleteTogether(zk, [own])
    for (const member of members) {
      if (member === own) continue
      while ((await untilChanged(zk, member.path, signal, member.czxid)) !== 'is gone')
        signal?.throwIfAborted()
    }
    await deleteTogether(zk, [own, ready])
  })
}

/** Identifies a znode, and distinguishes it from later znodes with the same path. */
interface Identity {
  path: string
  czxid: bigint
  owner: bigint
}

async function identify(zk: ZooKeeper, path: string): Promise<Identity | null> {
  const stat = await persist(zk, () => zk.exists(path))
  return stat && { path, czxid: stat.czxid, owner: stat.ephemeralOwner }
}

/**
 * Deletes the given znodes in one transaction. Skips znodes that are already gone, or that have been
 * recreated for a later round of the barrier.
 */
async function deleteTogether(zk: ZooKeeper, znodes: readonly (Identity | undefined)[]): Promise<void> {
  for (;;) {
    try {
      const wanted = znodes.filter(znode => znode !== undefined)
      const stats = await Promise.all(wanted.map(({ path }) => zk.exists(path)))
      const present = wanted.filter(({ czxid }, index) => stats[index]?.czxid === czxid)
      if (present.length > 0) await zk.multi(present.map(({ path }) => ({ op: 'delete', path })))
      return
    } catch (error) {
      if (!isCode(error, errorCode.NONODE)) await recover(zk, error)
      await catchUp(zk)
    }
  }
}
