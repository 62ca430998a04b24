import { MalformedBytesError } from '@vivarium/bytes'
import { background, type Connection, Fifo, type Listener, sleep, type Timer } from '@vivarium/platform'
import { firstCount } from '@vivarium/platform/internal/base'
import { Leader, type Reconfiguration, type Sid } from '@vivarium/zab'
import { counterOf, errorCode, formatZxid, type ReconfigRequest } from '@vivarium/zookeeper-protocol'
import { epochRequestPath, requestedEpoch } from '@vivarium/zookeeper-protocol/internal'
import {
  type Configuration,
  configurationIn,
  configurationText,
  isDisplaced,
  isReconfiguration,
  peerOf,
  quorumAddresses,
  ruleOf,
} from '../members/configuration.ts'
import { reconfigured } from '../members/reconfiguration.ts'
import type { ForwardedRequest, SessionState } from '../roles/forwarding.ts'
import { Ordering, type Quorum } from '../roles/ordering.ts'
import type { LogListener } from '../storage/txn-log.ts'
import { Refusal } from '../writes/refusal.ts'
import { listenOnAny } from './addresses.ts'
import type { EpochFiles } from './epoch-files.ts'
import type { LearnerHandler, LearnerMaster } from './learner-handler.ts'
import { Learners } from './learners.ts'
import type { MemberContext } from './member.ts'

/** The last counter of an epoch. As in Apache's leader, no transaction gets it. */
const lastCounter = 0xffff_ffffn
/** Maximum number of bytes queued for a learner. */
const maxQueuedBytes = 256 * 1024 * 1024

/** How long a reconfiguration, and all writes behind it, wait for the new voters to prove that they work. */
const probeTimeoutMs = 2_000
const probePollMs = 5

/** Sizes of proposals in bytes; −1 if there was none. */
export interface ProposalSizes {
  last: number
  min: number
  max: number
}

export const noProposals: Readonly<ProposalSizes> = { last: -1, min: -1, max: -1 }

/** Executes the effects of zab's Leader while this server leads. */
export class Leading implements Quorum, LearnerMaster, LogListener {
  readonly #context: MemberContext
  readonly #epochs: EpochFiles
  readonly #leader: Leader
  /** Serves the clients, once a quorum has this server's history. */
  #ordering: Ordering | null = null
  readonly maxQueuedBytes = maxQueuedBytes
  readonly #learners: Learners
  readonly #timers: Timer[] = []
  #listeners: Listener[] = []
  #isPingQueued = false
  /** Resolves when a proposed reconfiguration is stored. This server's own acknowledgements wait for that. */
  #ownAcks: Promise<void> | null = null
  readonly #lastCounter: bigint
  #hasRolledOver = false
  #end: (reason: string) => void = () => {}
  readonly #ended: Promise<string>
  readonly proposalSizes: ProposalSizes = { ...noProposals }
  #servingSinceMs = 0
  /** Time of the proposal of each outstanding transaction, in the same order. */
  readonly #proposedAtMs = new Fifo<number>()

  constructor(context: MemberContext, epochs: EpochFiles) {
    this.#context = context
    this.#epochs = epochs
    // The zxids of an epoch must begin at 1, so an aged ensemble ends its first epoch early instead.
    const usedCount = epochs.current === 0n ? firstCount(context.clock, 0, Number(lastCounter)) : 0
    this.#lastCounter = lastCounter - BigInt(usedCount)
    this.#ended = new Promise(resolve => {
      this.#end = resolve
    })
    const minEpoch = requestedEpoch(context.database.tree.nodes.get(epochRequestPath)?.data)
    const own = {
      acceptedEpoch: epochs.accepted,
      currentEpoch: epochs.current,
      lastZxid: context.database.lastLoggedZxid,
      seenEpoch: minEpoch > epochs.seen ? minEpoch - 1n : epochs.seen,
    }
    const fail = (error: Error) => context.onFailure(error)
    this.#learners = new Learners(context, this, sid => this.#leader.learnerGone(sid))
    const { membership } = context
    const next = membership.pending
    this.#leader = new Leader(
      context.myId,
      membership.currentRule,
      own,
      {
        persistAcceptedEpoch: epoch =>
          background(
            epochs.setAccepted(epoch).then(() => this.#leader.acceptedEpochDurable()),
            fail,
          ),
        persistCurrentEpoch: epoch =>
          background(
            this.#numberConfiguration(epoch)
              .then(() => epochs.setCurrent(epoch))
              .then(() => this.#leader.currentEpochDurable()),
            fail,
          ),
        sendLeaderInfo: (to, epoch) => this.#learners.get(to)?.sendLeaderInfo(epoch),
        synchronize: (sid, zxid) => this.#learners.get(sid)?.synchronize(zxid, this.#leader.epoch!),
        startServing: zxid => this.#startServing(zxid),
        sendUpToDate: to => this.#learners.get(to)?.sendUpToDate(),
        propose: (zxid, entry) => this.#propose(zxid, entry as Buffer),
        commit: (zxid, entry, nextLeader) => this.#commit(zxid, entry as Buffer, nextLeader),
        confirm: () => this.#pingThisTick(),
        refuse: (sid, reason) => this.#learners.get(sid)?.stream.close(new Error(reason)),
        giveUp: reason => this.#end(reason),
      },
      next === null ? null : this.#reconfigurationTo(next),
    )
  }

  #reconfigurationTo(configuration: Configuration): Reconfiguration {
    const { own } = this.#context
    return {
      rule: ruleOf(configuration),
      mayLead: !isDisplaced(own, peerOf(configuration, own.sid)),
    }
  }

  /**
   * A configuration that has never been committed gets its first version from this epoch (ZOOKEEPER-1783).
   */
  async #numberConfiguration(epoch: bigint): Promise<void> {
    const { membership } = this.#context
    if (membership.isDynamic && membership.lastSeen.version === 0n)
      await membership.see({ ...membership.lastSeen, version: epoch << 32n })
    // The election may have brought a pending configuration, which this server must not forget from now on.
    if (membership.pending !== null) await membership.written()
  }

  /**
   * Call when a better candidate has appeared. If this leader has no quorum yet, it steps down, because a
   * quorum will probably follow that candidate.
   */
  betterCandidateAppeared(): void {
    if (this.#leader.phase === 'discovery') this.#end('another server has a newer history and should lead')
  }

  /** Steps down. */
  leave(reason: string): void {
    this.#end(reason)
  }

  get isLeaving(): boolean {
    return this.#leader.phase === 'over'
  }

  /**
   * Accepts a learner over a connection that this leader has opened, because the learner could not connect to
   * the leader.
   */
  calledBack(connection: Connection, received: Buffer): void {
    this.#learners.accept(connection)
    if (received.length > 0) connection.onData(received)
  }

  get leader(): Leader {
    return this.#leader
  }

  /** Leads until there is a reason to stop, and returns that reason. */
  async run(): Promise<string> {
    const { clock, network, own, myId, tickMs, syncLimit, listenOnAll, log } = this.#context
    this.#listeners = await listenOnAny(
      network,
      quorumAddresses(own),
      { onAllInterfaces: listenOnAll, key: `server.${myId}`, log: log.named('Leader') },
      connection => this.#learners.accept(connection),
    )
    this.#limitPhase()
    this.#timers.push(clock.every(tickMs / 2, () => this.#ping()))
    this.#timers.push(
      clock.every(tickMs, () => this.#leader.checkQuorum(clock.monotonicMs(), syncLimit * tickMs)),
    )
    return this.#ended
  }

  /** Discovery and synchronisation may each take initLimit ticks. */
  #limitPhase(): void {
    const { clock, tickMs, initLimit } = this.#context
    const { phase } = this.#leader
    const timer = clock.after(initLimit * tickMs, () => {
      if (phase === 'discovery' && this.#leader.phase === 'synchronization') this.#limitPhase()
      else this.#leader.initTimedOut()
    })
    this.#timers.push(timer)
  }

  /** Stops leading. Keeps uncommitted transactions in the log, because a quorum may have them. */
  async stop(reason: string): Promise<void> {
    this.#end(reason)
    this.#leader.stop()
    for (const timer of this.#timers) timer.cancel()
    this.#learners.close(reason)
    const { clients, database } = this.#context
    clients.end(reason)
    await Promise.all(this.#listeners.map(listener => listener.close()))
    await database.snapshotsDone()
    await database.applyTentatively(this.#leader.outstanding())
  }

  // ---- messages from learners -----------------------------------------------------------------------------

  introduced(learner: LearnerHandler, acceptedEpoch: bigint): void {
    const { sid } = learner
    if (sid === this.#context.myId)
      throw new MalformedBytesError(
        `a server connected with the id ${sid}, which is this leader's own: give each server its own myid`,
      )
    this.#learners.introduced(learner)
    if (this.#context.membership.isVoter(sid) && acceptedEpoch > this.#epochs.seen)
      this.#epochs.seen = acceptedEpoch
    this.#leader.learnerInfo(sid, acceptedEpoch, this.#nowMs, learner.isObserver)
  }

  epochAccepted({ sid }: LearnerHandler, currentEpoch: bigint, lastZxid: bigint): void {
    this.#leader.ackEpoch(sid, currentEpoch, lastZxid, this.#nowMs)
  }

  acknowledged({ sid }: LearnerHandler, zxid: bigint): void {
    this.#leader.ack(sid, zxid, this.#nowMs)
  }

  answered({ sid }: LearnerHandler, round: number): void {
    this.#leader.confirmed(sid, round, this.#nowMs)
  }

  touched(_learner: LearnerHandler, sessionId: bigint, timeoutMs: number): void {
    this.#ordering?.touchForLearner(sessionId, timeoutMs)
  }

  revalidateFor(learner: LearnerHandler, sessionId: bigint, timeoutMs: number): void {
    this.#leader.heardFrom(learner.sid, this.#nowMs)
    this.#context.stats.sessionsRevalidated++
    const answer = (state: SessionState) => learner.revalidated(sessionId, state)
    if (this.#ordering === null) answer('ended')
    else this.#ordering.revalidateForLearner(learner.sid, sessionId, timeoutMs, answer)
  }

  syncFor(learner: LearnerHandler): void {
    this.#leader.heardFrom(learner.sid, this.#nowMs)
    if (this.#ordering === null) this.#leader.afterOutstanding(() => learner.synced())
    else this.#ordering.afterEarlierWrites(() => learner.synced())
  }

  submitFor({ sid }: LearnerHandler, request: ForwardedRequest): void {
    this.#leader.heardFrom(sid, this.#nowMs)
    this.#ordering?.submitForLearner(sid, request)
  }

  get #nowMs(): number {
    return this.#context.clock.monotonicMs()
  }

  // ---- synchronisation ------------------------------------------------------------------------------------

  /** Returns the proposals that are not committed yet, or whose commit the learners have not been sent. */
  underWay(): { zxid: bigint; entry: Buffer }[] {
    const txns = [...(this.#ordering?.unapplied() ?? []), ...this.#leader.outstanding()]
    return txns.map(({ zxid, entry }) => ({ zxid, entry: entry as Buffer }))
  }

  #startServing(zxid: bigint): void {
    const { clients, log, clock } = this.#context
    log
      .named('Leader')
      .info(
        `Have quorum of supporters, sids: [[${this.#leader.synced.join(', ')}]]; starting up and setting last processed zxid: 0x${formatZxid(zxid)}`,
      )
    this.#servingSinceMs = clock.monotonicMs()
    this.#ordering = new Ordering('leader', this.#context, this, zxid)
    this.#ordering.tracker.extendAll(this.#context.sessionGraceMs(), clock.monotonicMs())
    clients.begin(this.#ordering)
    const { lastSeen } = this.#context.membership
    const mayLead = this.#reconfigurationTo(lastSeen).mayLead
    this.#context.activate(lastSeen, mayLead ? this.#context.myId : null)
    this.#context.established(this.#leader.epoch!)
  }

  // ---- broadcast ------------------------------------------------------------------------------------------

  propose(zxid: bigint, entry: Buffer): void {
    // The epoch has no zxids left. Requests that arrive before this server stops leading are lost
    // (ZOOKEEPER-1277).
    if (counterOf(zxid) === this.#lastCounter) this.#hasRolledOver = true
    if (this.#hasRolledOver)
      return this.#end(
        'zxid lower 32 bits have rolled over, forcing re-election, and therefore new epoch start',
      )
    if (isReconfiguration(entry)) this.#proposeReconfiguration(zxid, entry)
    else this.#leader.propose(zxid, entry)
  }

  #proposeReconfiguration(zxid: bigint, entry: Buffer): void {
    const configuration = configurationIn(entry)
    // This server may acknowledge the reconfiguration only after storing it, so that it cannot forget it.
    const seen = this.#context.membership.see(configuration).then(() => {
      // A newer reconfiguration may have replaced this promise with its own.
      if (this.#ownAcks === seen) this.#ownAcks = null
    })
    this.#ownAcks = seen
    background(seen, error => this.#context.onFailure(error))
    this.#leader.propose(zxid, entry, this.#reconfigurationTo(configuration))
  }

  reconfigure(request: ReconfigRequest, zxid: bigint): string {
    const { membership, reconfigurable, log } = this.#context
    if (membership.lastSeen.version !== membership.committed.version)
      throw new Refusal(errorCode.RECONFIGINPROGRESS)
    const next = reconfigured(membership.committed, request, zxid, reconfigurable)
    if (this.#leader.hasQuorumOf(ruleOf(next))) return configurationText(next)
    log
      .named('Leader')
      .warn(
        'Refusing a reconfiguration, because too few of its voters are up-to-date followers. Start them first. An observer does not count: remove it, and then add it as a participant',
      )
    throw new Refusal(errorCode.NEWCONFIGNOQUORUM)
  }

  async isLoggedByQuorumOf(request: ReconfigRequest, zxid: bigint): Promise<boolean> {
    const { membership, reconfigurable, clock, log } = this.#context
    const rule = ruleOf(reconfigured(membership.committed, request, zxid, reconfigurable))
    for (let waitedMs = 0; waitedMs < probeTimeoutMs; waitedMs += probePollMs) {
      if (this.isLeaving) return false
      if (this.#leader.hasQuorumOf(rule, zxid)) return true
      await sleep(clock, probePollMs)
    }
    log
      .named('Leader')
      .warn(
        `Refusing a reconfiguration, because too few of its voters wrote a transaction to disk within ${probeTimeoutMs} ms. Check their disks and their network`,
      )
    return false
  }

  #propose(zxid: bigint, entry: Buffer): void {
    const { proposalSizes } = this
    this.#proposedAtMs.push(this.#nowMs)
    this.#context.stats.proposals++
    proposalSizes.last = entry.length
    proposalSizes.max = Math.max(proposalSizes.max, entry.length)
    proposalSizes.min = proposalSizes.min === -1 ? entry.length : Math.min(proposalSizes.min, entry.length)
    for (const learner of this.#learners) learner.propose(zxid, entry)
    this.#context.database.append(zxid, entry, this)
  }

  durable(zxid: bigint, _entry: Buffer, isLast: boolean): void {
    if (!isLast) return
    if (this.#ownAcks === null) return this.#acknowledge(zxid)
    // If storing fails, `onFailure` stops this server, so ignore the error here.
    void this.#ownAcks.then(
      () => this.#acknowledge(zxid),
      () => {},
    )
  }

  #acknowledge(zxid: bigint): void {
    this.#leader.ack(this.#context.myId, zxid, this.#nowMs)
  }

  /** `nextLeader`: the leader after a reconfiguration in this transaction. */
  #commit(zxid: bigint, entry: Buffer, nextLeader?: Sid): void {
    const proposedAtMs = this.#proposedAtMs.shift()
    const nowMs = this.#nowMs
    if (proposedAtMs !== undefined) this.#context.stats.quorumAckLatency.record(nowMs - proposedAtMs, nowMs)
    if (nextLeader !== undefined) this.#context.activate(configurationIn(entry), nextLeader)
    this.#ordering!.commit(zxid, this.#announce, nextLeader)
    // A reconfiguration may end this leadership, and the learners must hear of the commit before that.
    if (nextLeader !== undefined) this.#context.database.commits.finishNow()
  }

  readonly #announce = (zxid: bigint, entry: Buffer, nextLeader?: Sid): void => {
    for (const learner of this.#learners) learner.commit(zxid, entry, nextLeader)
  }

  afterOutstanding(onSynced: () => void): void {
    this.#leader.afterOutstanding(onSynced)
  }

  afterConfirmation(onConfirmed: () => void): void {
    this.#leader.afterConfirmation(onConfirmed)
  }

  /** Sends one ping for all syncs of an event-loop tick. */
  #pingThisTick(): void {
    if (this.#isPingQueued) return
    this.#isPingQueued = true
    queueMicrotask(() => {
      this.#isPingQueued = false
      this.#ping()
    })
  }

  #ping(): void {
    for (const learner of this.#learners) learner.ping(this.#leader.lastProposed, this.#leader.round)
  }

  // ---- for operators --------------------------------------------------------------------------------------

  get stateText(): string {
    return `leading - ${this.#leader.phase}`
  }

  monitor(): [string, number][] {
    const learners = [...this.#learners]
    const synced = learners.filter(learner => learner.isUpToDate)
    const { last, min, max } = this.proposalSizes
    return [
      ['learners', learners.length],
      ['synced_followers', synced.filter(learner => !learner.isObserver).length],
      ['synced_non_voting_followers', 0],
      ['synced_observers', synced.filter(learner => learner.isObserver).length],
      ['leader_uptime', Math.round(this.#nowMs - this.#servingSinceMs)],
      ['last_proposal_size', last],
      ['max_proposal_size', max],
      ['min_proposal_size', min],
      ['pending_syncs', this.#leader.pendingSyncs],
    ]
  }
}
