/**
 * Decides which members of the ensemble have failed.
 *
 * Apache's followers wait `syncLimit` ticks, usually 10 s, for a silent leader. A shorter timeout alone would
 * cause an election at every long pause of any server. So members exchange heartbeats, which depend neither
 * on Zab's connections nor on the disk. Each heartbeat names the servers that its sender suspects.
 *
 * - The detector counts missed heartbeat intervals instead of measuring time, and resets the counts when its
 *   own timer fires late. So a server does not suspect others because of its own pause.
 * - A heartbeat counts only if its sender also hears this server. So a cut in one direction is noticed at
 *   both ends.
 * - A leader is deposed only when a quorum suspects it. So one follower cannot depose a leader that the
 *   others hear. A voter that has long been looking for a leader counts towards that quorum, because it may
 *   have started after the leader failed.
 * - After a network outage, every server suspects every other, and the connections resume one by one. So the
 *   word of a member that was itself silent counts only when the other connections have had time to resume.
 * - If a deposed leader returns before Apache's timeout would have expired, the suspicion was false. For a
 *   while, that server may then stay silent twice as long as before.
 *
 * No verdict affects Zab's safety. A verdict only closes a connection, as the network may do at any time.
 *
 * This class does no I/O: the caller passes in the heartbeats and the time.
 */
import { backoff } from '@vivarium/platform'
import { peerState, type QuorumRule, type Sid } from '@vivarium/zab'
import type { Heartbeat } from './peer-messages.ts'

/** A server that misses this many heartbeats in a row is suspected. */
export const maxMissed = 5
/**
 * If the heartbeat timer fires more than this many intervals late, this server assumes that its own process
 * was paused.
 */
const pausedAfterIntervals = 2
/** The state that a heartbeat reports is considered up to date for this many heartbeat intervals. */
const freshIntervals = 3
/**
 * How long a server gets an extended timeout after it was wrongly suspected of having failed. The duration
 * doubles with each further false suspicion.
 */
const falseSuspicionBackoff = { initialMs: 30_000, maxMs: 600_000 }

/** The link to a member counts as interrupted after this many missed heartbeats. */
const interruptedAfterMissed = 2
/** The time within which silent connections are replaced after an outage, in heartbeat intervals. */
const maxRecoveryIntervals = 4 * maxMissed

export interface DetectorOptions {
  readonly myId: Sid
  readonly intervalMs: number
  /** `syncLimit` in milliseconds: how long an Apache follower waits for an unresponsive leader. */
  readonly syncLimitMs: number
  /**
   * The longest time that Apache ZooKeeper takes to replace an unresponsive leader. After a fast failover,
   * client sessions are extended by up to this time, so that they expire no earlier than with Apache
   * ZooKeeper.
   */
  readonly graceMs: number
}

/** The state of another member. */
interface Watched {
  /** The member's most recent heartbeat. */
  last: Heartbeat
  /** The number of intervals that have ended since the most recent heartbeat. */
  age: number
  /**
   * The number of consecutive intervals in which no heartbeat from the member confirmed that it can hear this
   * server.
   */
  missed: number
  /** The number of consecutive heartbeat intervals for which the member has been in the LOOKING state. */
  looking: number
  /** The number of intervals for which the member's word does not count, because its link was interrupted. */
  recovering: number
  /** Whether a heartbeat in the current interval has confirmed that the member can hear this server. */
  isHeard: boolean
  /**
   * Set when this server stops following the member because of missed heartbeats. Holds the time until which
   * an Apache follower would have kept waiting (`syncLimit`). A heartbeat before that time shows that the
   * member was only slow, and earns the member a longer failure timeout.
   */
  deposedUntilMs: number | null
  /**
   * `falseSuspicions` counts how many times the member was recently suspected by mistake. As a result, the
   * member gets an extended timeout until `backoffUntilMs`.
   */
  falseSuspicions: number
  backoffUntilMs: number
  /**
   * The multiplier for the member's failure timeout. It is normally 1, and is raised temporarily after a
   * false suspicion.
   */
  tolerance: number
}

/**
 * The extended failure timeout that a member gets after a false suspicion, and how long the extension lasts.
 */
export interface Backoff {
  readonly timeoutMs: number
  readonly durationMs: number
}

export class FailureDetector {
  readonly #options: DetectorOptions
  /**
   * The members from which this server has received at least one heartbeat. Only these members can be
   * suspected of having failed.
   */
  readonly #watched = new Map<Sid, Watched>()
  #wasPaused = false
  #graceUntilMs = Number.NEGATIVE_INFINITY
  /**
   * Whether failure detection is active. False while any member lacks fast failover, as an Apache server
   * does.
   */
  isEnabled = true

  constructor(options: DetectorOptions) {
    this.#options = options
  }

  // ---- inputs ---------------------------------------------------------------------------------------------

  /**
   * Processes a heartbeat. If the heartbeat shows that a deposed leader was in fact alive, this method gives
   * that server a longer timeout, to avoid another false suspicion, and returns the new timeout. Otherwise
   * it returns null.
   */
  heard(sid: Sid, heartbeat: Heartbeat, nowMs: number): Backoff | null {
    let watched = this.#watched.get(sid)
    if (watched?.last.incarnation !== heartbeat.incarnation) {
      watched = newlyWatched(heartbeat)
      this.#watched.set(sid, watched)
    }
    watched.last = heartbeat
    watched.age = 0
    if (!heartbeat.hearsReceiver) return null
    watched.isHeard = true
    watched.missed = 0
    const { deposedUntilMs } = watched
    watched.deposedUntilMs = null
    return deposedUntilMs !== null && nowMs < deposedUntilMs ? this.#backOff(watched, nowMs) : null
  }

  #backOff(watched: Watched, nowMs: number): Backoff {
    if (nowMs - watched.backoffUntilMs > falseSuspicionBackoff.maxMs) watched.falseSuspicions = 0
    const durationMs = backoff(falseSuspicionBackoff, watched.falseSuspicions++)
    watched.backoffUntilMs = nowMs + durationMs
    watched.tolerance = 2 ** watched.falseSuspicions
    const { intervalMs, syncLimitMs } = this.#options
    return {
      timeoutMs: Math.min(syncLimitMs, this.#intervalsOf(watched, maxMissed) * intervalMs),
      durationMs,
    }
  }

  /**
   * Call when a member has voted. The vote counts as a sign of life, because a restarted member may be
   * elected before its first heartbeat arrives.
   */
  voted(sid: Sid): void {
    const watched = this.#watched.get(sid)
    if (watched !== undefined) watched.missed = 0
  }

  /** Stops watching a server, because it has left the ensemble or no longer sends heartbeats. */
  forget(sid: Sid): void {
    this.#watched.delete(sid)
  }

  /**
   * Ends a heartbeat interval, and updates the counts of missed heartbeats. `lateMs` is how late the
   * interval's timer fired.
   */
  endInterval(nowMs: number, lateMs: number): void {
    const { intervalMs } = this.#options
    this.#wasPaused = lateMs > intervalMs / 2
    const isReset = lateMs > pausedAfterIntervals * intervalMs
    for (const [sid, watched] of this.#watched) {
      watched.age++
      watched.looking = this.fresh(sid)?.state === peerState.LOOKING ? watched.looking + 1 : 0
      // If this server's own process was paused, the missed heartbeats are not the member's fault, so reset
      // the count. But keep suspecting a member that was already suspected. Otherwise a server that is paused
      // often would keep waiting for voters that are down.
      const isExcused = isReset && !this.isSilent(sid)
      watched.missed = watched.isHeard || isExcused ? 0 : watched.missed + 1
      watched.isHeard = false
      watched.recovering = Math.max(watched.recovering - 1, this.#recoveryIntervalsOf(watched))
      if (nowMs >= watched.backoffUntilMs && watched.missed === 0) watched.tolerance = 1
    }
  }

  /**
   * Returns how much longer other connections may stay silent if this member's connection resumes now. TCP
   * doubles its retransmission timeout, so that time grows with the length of the outage.
   */
  #recoveryIntervalsOf(watched: Watched): number {
    if (watched.missed < this.#intervalsOf(watched, interruptedAfterMissed)) return 0
    return Math.min(maxRecoveryIntervals, 2 * (watched.missed + 1))
  }

  #isRecovering(sid: Sid): boolean {
    return (this.#watched.get(sid)?.recovering ?? 0) > 0
  }

  /** Records that this server has stopped following its leader because a quorum suspects that leader. */
  deposed(leader: Sid, nowMs: number): void {
    const { intervalMs, syncLimitMs } = this.#options
    const watched = this.#watched.get(leader)
    if (watched !== undefined) watched.deposedUntilMs = nowMs + syncLimitMs - watched.missed * intervalMs
  }

  /**
   * Starts a grace period of `graceMs`. The next leader extends all client sessions by the time that is left
   * of this period. Call this method when fast failover makes this server stop leading or following before
   * `syncLimit` has expired.
   */
  leftEarly(nowMs: number): void {
    this.#graceUntilMs = nowMs + this.#options.graceMs
  }

  // ---- verdicts -------------------------------------------------------------------------------------------

  /**
   * Returns how many of this server's heartbeat intervals a peer needs to send the given number of
   * heartbeats. For example, 5 heartbeats take 10 intervals if the peer's interval is twice as long. The
   * result is multiplied by the peer's `tolerance`.
   */
  #intervalsOf({ last, tolerance }: Watched, heartbeats: number): number {
    return Math.ceil(heartbeats * tolerance * Math.max(1, last.intervalMs / this.#options.intervalMs))
  }

  /** Returns a member's most recent heartbeat, or null if there is no recent heartbeat. */
  fresh(sid: Sid): Heartbeat | null {
    const watched = this.#watched.get(sid)
    if (watched === undefined) return null
    return watched.age <= this.#intervalsOf(watched, freshIntervals) ? watched.last : null
  }

  /**
   * Whether to tell a member that its heartbeats are arriving. Always true just after this server was paused,
   * because unread heartbeats may still be in the socket buffer.
   */
  hears(sid: Sid): boolean {
    return this.#wasPaused || (this.#watched.get(sid)?.age ?? Number.POSITIVE_INFINITY) <= 1
  }

  /** Whether a member has missed at least `times` × `maxMissed` heartbeats in a row. */
  isSilent(sid: Sid, times = 1): boolean {
    const watched = this.#watched.get(sid)
    return watched !== undefined && watched.missed >= this.#intervalsOf(watched, times * maxMissed)
  }

  isSuspected(sid: Sid): boolean {
    return this.isEnabled && this.isSilent(sid)
  }

  get suspects(): Sid[] {
    return [...this.#watched.keys()].filter(sid => this.isSuspected(sid))
  }

  /**
   * Returns the ids of all servers that suspect the given member of having failed, which may include this
   * server.
   */
  accusersOf(suspect: Sid): Sid[] {
    const others = [...this.#watched.keys()].filter(
      sid => !this.#isRecovering(sid) && this.fresh(sid)?.suspects.includes(suspect),
    )
    return this.isSuspected(suspect) ? [this.#options.myId, ...others] : others
  }

  /** Whether a quorum suspects the leader. That quorum can elect the next leader. */
  isDeposed(leader: Sid, rule: QuorumRule): boolean {
    const leaderless = this.isSuspected(leader) ? this.#leaderless() : []
    return this.isEnabled && rule.isQuorum([...new Set([...this.accusersOf(leader), ...leaderless])])
  }

  /** Whether this server suspects the leader, and some voter already has another leader. */
  hasSuccessor(leader: Sid): boolean {
    const namesSuccessor = (heartbeat: Heartbeat | null) =>
      (heartbeat?.state === peerState.LEADING || heartbeat?.state === peerState.FOLLOWING) &&
      heartbeat.leader !== leader
    return this.isSuspected(leader) && this.#watched.keys().some(sid => namesSuccessor(this.fresh(sid)))
  }

  /**
   * Returns the members that have been LOOKING for a leader for a whole failure timeout. These members count
   * towards the quorum that declares the leader failed. Such a member cannot always report the leader as a
   * suspect: if the member started after the leader failed, it has never had a heartbeat from the leader, and
   * so never suspects the leader.
   */
  #leaderless(): Sid[] {
    return [...this.#watched].filter(([, { looking }]) => looking >= maxMissed).map(([sid]) => sid)
  }

  /**
   * Whether the ensemble considers a member failed: the leader suspects the member, and still receives
   * heartbeats from a quorum. Without that quorum, the leader itself is probably the server that is cut off.
   */
  isReplaced(sid: Sid, leader: Sid, rule: QuorumRule): boolean {
    const suspects = leader === this.#options.myId ? this.suspects : (this.fresh(leader)?.suspects ?? [])
    if (!this.isEnabled || !suspects.includes(sid)) return false
    return rule.isQuorum(
      [...rule.voters].filter(voter => !suspects.includes(voter) && !this.#isRecovering(voter)),
    )
  }

  /**
   * Whether this leader should step down, because it has lost its quorum and the other servers can form a
   * quorum under a new leader. A leader does not step down if its followers are merely silent: they may be
   * paused, and an election would not help.
   */
  isAbandoned(rule: QuorumRule): boolean {
    const { myId } = this.#options
    const voters = [...rule.voters]
    const isLooking = (sid: Sid) => this.fresh(sid)?.state === peerState.LOOKING
    const hasOtherLeader = (sid: Sid) => !isLooking(sid) && (this.fresh(sid)?.leader ?? myId) !== myId
    if (!rule.isQuorum(voters.filter(sid => !hasOtherLeader(sid)))) return true
    const running = voters.filter(sid => !this.isSuspected(sid))
    const following = running.filter(sid => !isLooking(sid) && !hasOtherLeader(sid))
    return rule.isQuorum(running) && !rule.isQuorum(following)
  }

  /**
   * Returns the remaining grace period for client sessions after a fast failover, or 0. The grace period ends
   * when Apache's slower timeouts would have detected the same failure.
   */
  ownGraceMs(nowMs: number): number {
    return Math.max(0, this.#graceUntilMs - nowMs)
  }

  /**
   * Returns the extra time that a new leader must add to the timeouts of existing sessions. Fast failover
   * must not expire a session earlier than Apache ZooKeeper would, because a client may need that long to
   * notice that its server has failed.
   */
  sessionGraceMs(nowMs: number): number {
    const ofOthers = [...this.#watched.keys()].map(sid => this.fresh(sid)?.sessionGraceMs ?? 0)
    return Math.min(this.#options.graceMs, Math.max(this.ownGraceMs(nowMs), ...ofOthers))
  }
}

function newlyWatched(last: Heartbeat): Watched {
  return {
    last,
    age: 0,
    missed: 0,
    looking: 0,
    recovering: 0,
    isHeard: true,
    deposedUntilMs: null,
    falseSuspicions: 0,
    backoffUntilMs: Number.NEGATIVE_INFINITY,
    tolerance: 1,
  }
}
