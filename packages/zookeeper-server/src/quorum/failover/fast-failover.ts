/**
 * Fast failover of an ensemble: sends heartbeats to the other members, and acts on the verdicts of
 * `failure-detector.ts`.
 *
 * | observation                                        | action                                             |
 * |----------------------------------------------------|----------------------------------------------------|
 * | a quorum suspects the leader                       | its learners leave it, and an election follows     |
 * | the leader has restarted                           | its learners leave it, and an election follows     |
 * | the elected server is silent, or does not lead     | a learner that is still dialling it gives up       |
 * | the voters follow another leader, or look for one  | this leader steps down                             |
 * | the leader suspects a member                       | that member's clients and observers switch servers |
 * | the voters cannot connect to this server           | it avoids leading, and fails its readiness check   |
 * | a learner cannot connect to this leader            | the leader opens the connection: it calls back     |
 *
 * The call back is needed because a server with the newest history must lead even if nobody can reach it.
 */
import {
  type Address,
  type Clock,
  type Connection,
  formatAddress,
  type Log,
  type Random,
  type Timer,
} from '@vivarium/platform'
import { peerState, type Sid } from '@vivarium/zab'
import type { ServerSettings } from '../../settings.ts'
import type { Greeter } from '../election/election-connections.ts'
import type { Protection } from './call-back-trust.ts'
import { FailoverMember, type MemberParts } from './failover-member.ts'
import { FailureDetector, maxMissed } from './failure-detector.ts'
import { type LinkHost, PeerLink } from './peer-link.ts'
import { encodeHeartbeat, type Greeting, type Heartbeat, type Standing } from './peer-messages.ts'

const defaultTimeoutMs = 1_000
const minIntervalMs = 20
/**
 * This server acts on a disagreement about who is leader only after this many heartbeat intervals. Brief
 * disagreements are normal, because heartbeats and votes can arrive out of order.
 */
const disagreementIntervals = 3
/**
 * The connections to a member are closed and reopened when the member has been silent for this many failure
 * timeouts.
 */
const renewAfterTimeouts = 3
/** Limits how many non-member servers are remembered as lacking fast failover. */
const maxServersWithoutFailover = 100
/**
 * How long a learner tries to connect to the leader before it asks the leader to open the connection instead.
 * The delay is longer if the leader's election port is reachable, because the leader is then probably just
 * slow.
 */
const callBackDelaysMs = { unreachable: 250, reachable: 2_000 }

/**
 * Whether this server takes part in fast failover. Every election ends all local sessions, so if local
 * sessions are enabled, fast failover is off by default.
 */
export function hasFastFailover({ values }: ServerSettings): boolean {
  return values['fastFailover.enabled'] ?? !values.localSessionsEnabled
}

/** Returns how long a member may miss heartbeats before it is suspected of having failed. */
function failoverTimeoutMs({ values }: ServerSettings): number {
  const timeoutMs =
    values['fastFailover.timeoutMs'] || Math.max(defaultTimeoutMs, (values.syncLimit! * values.tickTime) / 10)
  return Math.max(timeoutMs, maxMissed * minIntervalMs)
}

export class FastFailover implements Greeter {
  readonly protection: Protection
  readonly #clock: Clock
  readonly #log: Log
  readonly #myId: Sid
  readonly #member: FailoverMember
  readonly #detector: FailureDetector
  readonly #incarnation: number
  readonly #intervalMs: number
  readonly #linkHost: LinkHost
  /** The heartbeat links to the members that support fast failover, by server id. */
  readonly #links = new Map<Sid, PeerLink>()
  /**
   * The servers that do not take part in fast failover: Apache's servers, and those on which it is disabled.
   */
  readonly #serversWithoutFailover = new Set<Sid>()
  /** The list of suspected servers that this server most recently sent to the other members. */
  #suspects: readonly Sid[] = []
  /** The learners to which this leader is opening a connection, because they cannot connect to the leader. */
  readonly #pendingCallBacks = new Set<Sid>()
  /**
   * The number of consecutive intervals in which other servers' heartbeats have disagreed with this server
   * about who is leader.
   */
  #disagreements = 0
  /**
   * Identifies the server from which this learner gets its transactions. `incarnation` changes whenever that
   * server restarts. Null until the server has sent a heartbeat.
   */
  #masterProcess: { sid: Sid; incarnation: number } | null = null
  /**
   * Whether the leader has asked for a new election connection since its last heartbeat. A leader does that
   * after a restart. If this server cannot connect to the restarted leader, no heartbeats arrive, and that
   * request is the only sign of the restart.
   */
  #hasLeaderRedialled = false
  /**
   * Whether every running member has connected to this server at least once. Once this is true, connection
   * problems of peers no longer affect this server's readiness.
   */
  #wasReached = false
  #timer: Timer | null = null
  #isStopped = false

  constructor(
    world: { clock: Clock; log: Log; random: Random },
    myId: Sid,
    settings: ServerSettings,
    parts: MemberParts,
  ) {
    const member = new FailoverMember(parts)
    this.protection = settings
    this.#clock = world.clock
    this.#log = world.log.named('FastFailover')
    this.#myId = myId
    this.#member = member
    this.#incarnation = world.random.below(2 ** 31)
    this.#intervalMs = Math.ceil(failoverTimeoutMs(settings) / maxMissed)
    const { syncLimit, tickTime } = settings.values
    const syncLimitMs = syncLimit! * tickTime
    // Add one tick, because Apache's servers check their timeouts only about once per tick.
    const graceMs = syncLimitMs + tickTime
    this.#detector = new FailureDetector({ myId, intervalMs: this.#intervalMs, syncLimitMs, graceMs })
    this.#linkHost = {
      clock: this.#clock,
      log: this.#log,
      dial: (sid, outcome) => member.elections.dial(sid, 'heartbeats', outcome),
      heartbeatFor: sid => this.#heartbeatFor(sid),
      heard: (sid, heartbeat) => this.#heard(sid, heartbeat),
    }
  }

  stop(): void {
    this.#isStopped = true
    this.#timer?.cancel()
    for (const sid of [...this.#links.keys()]) this.#unlink(sid)
  }

  // ---- members --------------------------------------------------------------------------------------------

  /**
   * Call for each vote. `takesPart` says whether the vote announces that its sender supports fast failover.
   */
  voted(sid: Sid, takesPart: boolean): void {
    if (this.#isStopped) return
    const isMember = this.#member.elections.isMember(sid)
    if (takesPart) {
      this.#serversWithoutFailover.delete(sid)
      if (isMember) this.#linkTo(sid).maintain()
      this.#detector.voted(sid)
    } else {
      this.#unlink(sid)
      // Also remember non-members that lack fast failover. A server that joins by reconfiguration sends its
      // votes before it is a member, and sends no further votes afterwards.
      if (isMember || this.#serversWithoutFailover.size < maxServersWithoutFailover)
        this.#serversWithoutFailover.add(sid)
    }
    this.#updateDetectorEnabled()
    this.#publishSuspects()
  }

  isWelcome({ purpose, sid }: Greeting): boolean {
    if (this.#isStopped || sid === this.#myId || !this.#member.elections.isMember(sid)) return false
    return purpose === 'heartbeats' || this.#isCallBackWanted(this.#member.standing(), sid)
  }

  /** Takes a connection that another member has opened on the election port. */
  accept(greeting: Greeting, connection: Connection, received: Buffer): void {
    // Check again, because the membership or this server's role may have changed during the authentication.
    if (!this.isWelcome(greeting)) connection.destroy()
    else if (greeting.purpose === 'heartbeats') this.#linkTo(greeting.sid).accept(connection, received)
    else this.#member.calledBack(connection, received)
  }

  connectionRequested(sid: Sid): void {
    if (sid === this.#member.elections.leader) this.#hasLeaderRedialled = true
  }

  /** Closes the heartbeat links to servers that are no longer members. Call it after a reconfiguration. */
  membersChanged(): void {
    for (const sid of [...this.#links.keys()]) if (!this.#member.elections.isMember(sid)) this.#unlink(sid)
    this.#updateDetectorEnabled()
  }

  /** Disables failure detection while any member is known to lack fast failover, and enables it otherwise. */
  #updateDetectorEnabled(): void {
    const outsider = [...this.#serversWithoutFailover].find(sid => this.#member.elections.isMember(sid))
    if (this.#detector.isEnabled === (outsider === undefined)) return
    this.#detector.isEnabled = outsider === undefined
    this.#log.info(
      outsider === undefined
        ? 'All servers take part in fast failover now'
        : `Server ${outsider} does not take part in fast failover, so syncLimit applies to all servers`,
    )
  }

  #linkTo(sid: Sid): PeerLink {
    let link = this.#links.get(sid)
    if (link !== undefined) return link
    link = new PeerLink(sid, this.#linkHost)
    this.#links.set(sid, link)
    if (this.#serversWithoutFailover.delete(sid)) this.#updateDetectorEnabled()
    if (this.#timer === null) this.#planInterval()
    return link
  }

  #unlink(sid: Sid): void {
    this.#links.get(sid)?.close()
    this.#links.delete(sid)
    this.#detector.forget(sid)
  }

  // ---- heartbeats -----------------------------------------------------------------------------------------

  #planInterval(): void {
    const dueMs = this.#clock.monotonicMs() + this.#intervalMs
    this.#timer = this.#clock.after(this.#intervalMs, () => {
      this.#timer = null
      if (this.#links.size === 0) return
      this.#planInterval()
      this.#endInterval(dueMs)
    })
  }

  #endInterval(dueMs: number): void {
    const nowMs = this.#clock.monotonicMs()
    this.#detector.endInterval(nowMs, nowMs - dueMs)
    for (const [sid, link] of this.#links) {
      const isStale = this.#detector.isSilent(sid, renewAfterTimeouts)
      if (isStale && link.renew(nowMs - renewAfterTimeouts * maxMissed * this.#intervalMs))
        this.#member.elections.disconnect(sid)
      link.maintain()
      if (link.reachesPeer && this.#detector.hears(sid)) this.#member.elections.ensureConnected(sid)
    }
    if (!this.#publishSuspects()) this.sendHeartbeats()
    this.#checkAgreement()
    this.#leaveFailedMaster()
    if (!this.#wasReached && this.#member.isServing()) this.#wasReached = this.#cutOff().length === 0
  }

  /** If the set of suspected servers has changed, immediately tells the other members and returns true. */
  #publishSuspects(): boolean {
    const before = this.#suspects
    const now = this.#detector.suspects
    const added = now.filter(sid => !before.includes(sid))
    const removed = before.filter(sid => !now.includes(sid))
    if (added.length === 0 && removed.length === 0) return false
    this.#suspects = now
    this.sendHeartbeats()
    for (const sid of added) {
      this.#log.info(`Server ${sid} misses heartbeats, and may have failed`)
      this.#member.elections.reached(sid, false)
    }
    for (const sid of removed) this.#member.elections.reached(sid, true)
    return true
  }

  /**
   * Sends a heartbeat to every member immediately, so that a change of this server's state does not have to
   * wait for the next interval.
   */
  sendHeartbeats(): void {
    for (const link of this.#links.values()) link.sendHeartbeat()
  }

  #heartbeatFor(sid: Sid): Buffer {
    return encodeHeartbeat({
      ...this.#member.standing(),
      incarnation: this.#incarnation,
      intervalMs: this.#intervalMs,
      hearsReceiver: this.#detector.hears(sid),
      suspects: this.#suspects,
      sessionGraceMs: this.#detector.ownGraceMs(this.#clock.monotonicMs()),
    })
  }

  #heard(sid: Sid, heartbeat: Heartbeat): void {
    const backoff = this.#detector.heard(sid, heartbeat, this.#clock.monotonicMs())
    if (backoff !== null)
      this.#log.warn(
        `Server ${sid} was replaced as leader, but was only paused or cut off. Check the network and that machine's load. For ${backoff.durationMs} ms, it is suspected only after ${backoff.timeoutMs} ms of silence`,
      )
    if (this.#suspects.length > 0) this.#publishSuspects()
    if (sid === this.#member.elections.leader) this.#hasLeaderRedialled = false
    if (sid === this.#member.master()) this.#leaveRestartedMaster(sid, heartbeat)
    if (heartbeat.suspects.length > 0) this.#leaveFailedMaster()
    if (this.#isCallBackWanted(heartbeat, this.#myId)) this.#callBack(sid)
  }

  // ---- actions --------------------------------------------------------------------------------------------

  /** Disconnects from the leader or observer master if the failure detector considers it failed. */
  #leaveFailedMaster(): void {
    const { state, leader } = this.#member.standing()
    if (state === peerState.FOLLOWING || state === peerState.OBSERVING) {
      const master = this.#member.master()
      if (this.#member.rules().every(rule => this.#detector.isDeposed(leader, rule))) this.#depose(leader)
      else if (master === null && this.#detector.isSuspected(leader))
        this.#leave(`the elected server ${leader} misses heartbeats`)
      // An observer may not receive heartbeats from enough voters to see a quorum, so one voter with a new
      // leader is enough. Silence alone is not: the observer would drop its clients, and have nowhere to go.
      else if (state === peerState.OBSERVING && master === leader && this.#detector.hasSuccessor(leader))
        this.#member.leave(`the leader, server ${leader}, misses heartbeats, and has been replaced`)
      else if (master !== null && this.#isReplacedUnder(leader, master))
        this.#member.leave(`the observer master, server ${master}, misses the leader's heartbeats`)
    }
    this.#member.verdictsChanged()
  }

  /**
   * Disconnects from the leader or observer master if it has restarted. After a power loss, the connection to
   * the old process still looks open, and the heartbeats of the new process would hide the failure.
   */
  #leaveRestartedMaster(sid: Sid, { incarnation }: Heartbeat): void {
    if (this.#masterProcess?.sid !== sid) this.#masterProcess = { sid, incarnation }
    if (this.#masterProcess.incarnation === incarnation) return
    this.#masterProcess = null
    this.#leave(`server ${sid} has restarted`)
  }

  #depose(leader: Sid): void {
    const accusers = this.#detector.accusersOf(leader).sort((a, b) => Number(a - b))
    this.#detector.deposed(leader, this.#clock.monotonicMs())
    this.#leave(`servers ${accusers.join(', ')} receive no heartbeats from the leader, server ${leader}`)
  }

  #leave(reason: string): void {
    this.#detector.leftEarly(this.#clock.monotonicMs())
    this.#member.leave(reason)
    // Send heartbeats immediately, because they tell the next leader how long to extend the client sessions.
    this.sendHeartbeats()
  }

  /** Stops leading or following if the other servers keep disagreeing with this server's election result. */
  #checkAgreement(): void {
    const reason = this.#disagreement()
    this.#disagreements = reason === null ? 0 : this.#disagreements + 1
    if (reason !== null && this.#disagreements >= disagreementIntervals) this.#leave(reason)
  }

  #disagreement(): string | null {
    const { state, leader } = this.#member.standing()
    if (state === peerState.LOOKING) return null
    if (state === peerState.LEADING) {
      const isAbandoned = this.#member.rules().some(rule => this.#detector.isAbandoned(rule))
      return isAbandoned ? 'too many servers follow another leader, or are looking for one' : null
    }
    if (this.#hasLeaderRedialled && this.#detector.isSuspected(leader))
      return `the leader, server ${leader}, seems to have restarted, and this server cannot reach it`
    const elected = this.#detector.fresh(leader)
    if (this.#member.master() !== null || elected === null || elected.state === peerState.LEADING) return null
    return `the elected server ${leader} does not lead`
  }

  /** Forgets the observations of the previous role. Call it when this server begins to lead or to follow. */
  roleBegan(): void {
    this.#hasLeaderRedialled = false
    this.#masterProcess = null
    this.#disagreements = 0
  }

  /**
   * Returns how long a learner tries to connect to its leader before it asks the leader to open the
   * connection instead.
   */
  callBackDelayMs(leader: Sid): number {
    return this.#links.get(leader)?.reachesPeer ? callBackDelaysMs.reachable : callBackDelaysMs.unreachable
  }

  #isCallBackWanted(learner: Standing, leader: Sid): boolean {
    return learner.wantsCallBack && learner.leader === leader
  }

  #callBack(sid: Sid): void {
    if (this.#member.standing().state !== peerState.LEADING || this.#pendingCallBacks.has(sid)) return
    this.#pendingCallBacks.add(sid)
    this.#member.elections.dial(sid, 'call-back', {
      done: (connection, received) => {
        this.#pendingCallBacks.delete(sid)
        if (this.#member.standing().state !== peerState.LEADING) return connection.destroy()
        this.#log.info(`Connected to server ${sid}, which could not open a connection to this leader itself`)
        this.#member.calledBack(connection, received)
      },
      failed: error => {
        this.#pendingCallBacks.delete(sid)
        this.#log.warn(`Server ${sid} and this leader cannot connect to each other: ${error.message}`)
      },
    })
  }

  // ---- questions ------------------------------------------------------------------------------------------

  /**
   * How long a member may miss heartbeats before it is suspected of having failed; null while any member
   * lacks fast failover.
   */
  get timeoutMs(): number | null {
    return this.#detector.isEnabled ? maxMissed * this.#intervalMs : null
  }

  isSuspected(sid: Sid): boolean {
    return this.#detector.isSuspected(sid)
  }

  /** Whether the current leader suspects a member. */
  isReplaced(sid: Sid): boolean {
    const { state, leader } = this.#member.standing()
    return state !== peerState.LOOKING && this.#member.isServing() && this.#isReplacedUnder(leader, sid)
  }

  #isReplacedUnder(leader: Sid, sid: Sid): boolean {
    return this.#member.rules().every(rule => this.#detector.isReplaced(sid, leader, rule))
  }

  /** The extra time that a new leader must add to the timeouts of existing sessions after a fast failover. */
  get sessionGraceMs(): number {
    return this.#detector.sessionGraceMs(this.#clock.monotonicMs())
  }

  /**
   * Returns the members that may be unable to reach this server: they have never connected to it, although
   * they are running. A member is assumed to be running while this server's first attempt to connect to it is
   * pending.
   */
  #cutOff(): Sid[] {
    const isCutOff = ([sid, link]: [Sid, PeerLink]) =>
      !link.wasReachedByPeer && (link.isUndecided || (link.reachesPeer && this.#detector.fresh(sid) !== null))
    return [...this.#links].filter(isCutOff).map(([sid]) => sid)
  }

  /**
   * Whether this server is unreachable as a leader: a quorum of voters is running, but the voters that can
   * connect to this server do not form a quorum with it.
   */
  get isUnreachable(): boolean {
    const running = [...this.#links].filter(([sid]) => this.#detector.fresh(sid) !== null)
    const reaching = running.filter(([, link]) => link.isReachedByPeer)
    const isQuorum = (links: typeof running) =>
      this.#member.rules().every(rule => rule.isQuorum([this.#myId, ...links.map(([sid]) => sid)]))
    return isQuorum(running) && !isQuorum(reaching)
  }

  /**
   * Returns a message that lists the running members that have not yet connected to this server, or null if
   * all of them have connected.
   */
  explainUnreachable(own: readonly Address[]): string | null {
    const awaited = this.#wasReached ? [] : this.#cutOff()
    if (awaited.length === 0) return null
    const servers = awaited.map(sid => `server ${sid}`).join(' and ')
    return `Waiting for ${servers} to connect to this server at ${own.map(formatAddress).join('|')}. If this lasts, check DNS and the firewalls.`
  }
}
