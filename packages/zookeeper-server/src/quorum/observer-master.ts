import { background, type Listener, type Timer } from '@vivarium/platform'
import type { Sid } from '@vivarium/zab'
import { counterOf, formatZxid } from '@vivarium/zookeeper-protocol'
import type { ForwardedRequest, Forwarding, Upstream } from '../roles/forwarding.ts'
import { listenOnAny } from './addresses.ts'
import type { LearnerHandler, LearnerMaster } from './learner-handler.ts'
import { Learners } from './learners.ts'
import type { MemberContext } from './member.ts'

/** More sessions than observers report between two pings of the leader. */
const maxTouched = 1_000_000

/**
 * Lets observers connect to a follower instead of the leader, so that the leader's load does not grow with
 * their number. The follower sends them its committed transactions, and forwards their requests to the
 * leader.
 *
 * Source: ObserverMaster (ZOOKEEPER-3140).
 */
export class ObserverMaster implements LearnerMaster {
  readonly maxQueuedBytes: number
  readonly #context: MemberContext
  readonly #epoch: bigint
  readonly #upstream: Upstream
  readonly #role: Forwarding
  /**
   * The server at which each resumed session is connected. The leader cannot tell this follower from its
   * observers, so it would accept a late write from one of them after the session has moved to another.
   */
  readonly #owners = new Map<bigint, Sid>()
  readonly #learners: Learners
  #listeners: Listener[] = []
  readonly #timer: Timer
  #isStopped = false
  /** Sessions that observers have reported since the leader's last ping. */
  #touched = new Map<bigint, number>()

  /** `epoch`: that of the current leader. */
  constructor(context: MemberContext, epoch: bigint, upstream: Upstream, role: Forwarding) {
    this.#role = role
    this.#context = context
    this.#epoch = epoch
    this.#upstream = upstream
    this.maxQueuedBytes = context.observerMaster.sizeLimit
    this.#learners = new Learners(context, this, () => {})
    this.#timer = context.clock.every(context.tickMs / 2, () => this.#ping())
    background(this.#listen(), error => context.onFailure(error))
  }

  async #listen(): Promise<void> {
    const { network, own, observerMaster, listenOnAll, log } = this.#context
    const addresses = own.endpoints.map(({ host }) => ({ host, port: observerMaster.port }))
    const options = {
      onAllInterfaces: listenOnAll,
      key: 'observerMasterPort',
      log: log.named('ObserverMaster'),
    }
    this.#listeners = await listenOnAny(network, addresses, options, connection =>
      this.#learners.accept(connection),
    )
    if (this.#isStopped) await this.#closeListeners()
  }

  async stop(reason: string): Promise<void> {
    this.#isStopped = true
    this.#timer.cancel()
    this.#learners.close(reason)
    await this.#closeListeners()
  }

  async #closeListeners(): Promise<void> {
    await Promise.all(this.#listeners.map(listener => listener.close()))
  }

  #ping(): void {
    this.#forgetEndedSessions()
    for (const learner of this.#learners) learner.ping(this.#context.database.tree.lastProcessedZxid, 0)
  }

  /**
   * Sends a committed transaction to the observers. `nextLeader` is given only for a reconfiguration, and
   * names the server that leads under the new configuration.
   */
  commit(zxid: bigint, entry: Buffer, nextLeader?: Sid): void {
    for (const learner of this.#learners) learner.commit(zxid, entry, nextLeader)
  }

  get synced(): number {
    return [...this.#learners].filter(learner => learner.isUpToDate).length
  }

  takeTouches(): { id: bigint; timeoutMs: number }[] {
    const touches = [...this.#touched].map(([id, timeoutMs]) => ({ id, timeoutMs }))
    this.#touched = new Map()
    return touches
  }

  // ---- messages from observers ----------------------------------------------------------------------------

  introduced(learner: LearnerHandler): void {
    if (!learner.isObserver)
      throw new Error(`server ${learner.sid} is a follower: only observers may connect to observerMasterPort`)
    this.#learners.introduced(learner)
    learner.sendLeaderInfo(this.#epoch)
  }

  epochAccepted(learner: LearnerHandler, _currentEpoch: bigint, lastZxid: bigint): void {
    const { lastProcessedZxid } = this.#context.database.tree
    // The observer is ahead of this follower. An observer receives only committed transactions, so its extra
    // transactions from this epoch must not be truncated. Refuse the observer instead.
    if (lastZxid > lastProcessedZxid && lastZxid >> 32n === this.#epoch) {
      throw new Error(
        `observer ${learner.sid} is ahead of this server: its last zxid is 0x${formatZxid(lastZxid)}, the last committed here 0x${formatZxid(lastProcessedZxid)}`,
      )
    }
    learner.synchronize(lastZxid, this.#epoch)
  }

  acknowledged(learner: LearnerHandler, zxid: bigint): void {
    if (counterOf(zxid) === 0n && zxid >> 32n === this.#epoch && !learner.isUpToDate) learner.sendUpToDate()
  }

  answered(): void {}

  touched(_learner: LearnerHandler, sessionId: bigint, timeoutMs: number): void {
    if (this.#touched.size < maxTouched) this.#touched.set(sessionId, timeoutMs)
  }

  revalidateFor(learner: LearnerHandler, sessionId: bigint, timeoutMs: number): void {
    this.#role.disconnect(sessionId)
    this.#upstream.revalidate(sessionId, timeoutMs, state => learner.revalidated(sessionId, state))
    this.#owners.set(sessionId, learner.sid)
  }

  /** Call before this server asks the leader to revalidate a session. */
  sessionMovedHere(sessionId: bigint): void {
    this.#owners.set(sessionId, this.#context.myId)
  }

  #forgetEndedSessions(): void {
    for (const id of this.#owners.keys())
      if (!this.#context.database.sessions.has(id)) this.#owners.delete(id)
  }

  syncFor(learner: LearnerHandler, request: ForwardedRequest): void {
    this.#upstream.sync(request, () => learner.synced())
  }

  submitFor({ sid }: LearnerHandler, request: ForwardedRequest): void {
    const { sessionId } = request
    const owner = this.#owners.get(sessionId) ?? sid
    if (owner === sid) return this.#upstream.forward(request)
    this.#context.log
      .named('ObserverMaster')
      .info(
        `Dropping a write from server ${sid}: session 0x${formatZxid(sessionId)} has moved to server ${owner}`,
      )
  }

  /** Observers get only committed transactions. */
  underWay(): [] {
    return []
  }
}
