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
 * - If a deposed leader returns before Apache's timeout would have expired, the suspicion was false. For a
 *   while, that server may then stay silent twice as long as before.
 *
 * No verdict affects Zab's safety. A verdict only closes a connection, as the network may do at any time.
 *
 * Pure: heartbeats and time are inputs.
 */
import { backoff } from '@vivarium/platform'
import { peerState, type QuorumRule, type Sid } from '@vivarium/zab'
import type { Heartbeat } from './peer-messages.ts'

/** A server that misses this many heartbeats in a row is suspected. */
export const maxMissed = 5
/** If an interval ends this many intervals late, this server was paused. */
const pausedAfterIntervals = 2
/** The state in a heartbeat counts as current for this many intervals. */
const freshIntervals = 3
/** The duration of the backoff after a false suspicion. It doubles with each repeat. */
const falseSuspicionBackoff = { initialMs: 30_000, maxMs: 600_000 }

export interface DetectorOptions {
  readonly myId: Sid
  readonly intervalMs: number
  /** `syncLimit` ticks: the silence after which Apache's follower leaves its leader. */
  readonly syncLimitMs: number
  /** The longest time that Apache's ensemble takes to replace a silent leader. */
  readonly graceMs: number
}

/** The state of another member. */
interface Watched {
  /** The member's most recent heartbeat. */
  last: Heartbeat
  /** The number of intervals that have ended since the most recent heartbeat. */
  age: number
  /** Consecutive intervals without a heartbeat that has `hearsReceiver` set. */
  missed: number
  /** Consecutive intervals at the end of which the member was looking for a leader. */
  looking: number
  /** Whether a heartbeat with `hearsReceiver` has arrived in the current interval. */
  isHeard: boolean
  /**
   * The time at which Apache's follower would have left this member. Set only if the member was deposed as
   * leader and has been silent since.
   */
  deposedUntilMs: number | null
  /**
   * The number of recent false suspicions of the member, and the time at which the resulting backoff ends.
   */
  falseSuspicions: number
  backoffUntilMs: number
  /** The factor by which the member's timeout is extended after a false suspicion; 1 outside that backoff. */
  tolerance: number
}

/** The backoff that a false suspicion has started. */
export interface Backoff {
  readonly timeoutMs: number
  readonly durationMs: number
}

export class FailureDetector {
  readonly #options: DetectorOptions
  /** The members that have sent a heartbeat. No other member is suspected. */
  readonly #watched = new Map<Sid, Watched>()
  #wasPaused = false
  #graceUntilMs = Number.NEGATIVE_INFINITY
  /** Whether anybody may be suspected. False while a member does not take part, such as an Apache server. */
  isEnabled = true

  constructor(options: DetectorOptions) {
    this.#options = options
  }

  // ---- inputs ---------------------------------------------------------------------------------------------

  /** Takes a heartbeat. Returns the backoff if the heartbeat proves a suspicion false. */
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

  /** Ends an interval, `lateMs` after it was due. */
  endInterval(nowMs: number, lateMs: number): void {
    const { intervalMs } = this.#options
    this.#wasPaused = lateMs > intervalMs / 2
    const isReset = lateMs > pausedAfterIntervals * intervalMs
    for (const [sid, watched] of this.#watched) {
      watched.age++
      watched.looking = this.fresh(sid)?.state === peerState.LOOKING ? watched.looking + 1 : 0
      // Keep a suspicion from before the pause. Otherwise an overloaded server would wait for dead voters
      // again.
      const isExcused = isReset && !this.isSilent(sid)
      watched.missed = watched.isHeard || isExcused ? 0 : watched.missed + 1
      watched.isHeard = false
      if (nowMs >= watched.backoffUntilMs && watched.missed === 0) watched.tolerance = 1
    }
  }

  /** This server has left its leader because of `isDeposed`. */
  deposed(leader: Sid, nowMs: number): void {
    const { intervalMs, syncLimitMs } = this.#options
    const watched = this.#watched.get(leader)
    if (watched !== undefined) watched.deposedUntilMs = nowMs + syncLimitMs - watched.missed * intervalMs
  }

  /**
   * Call when this server has stopped leading or following sooner than it would have with Apache's timeouts.
   */
  leftEarly(nowMs: number): void {
    this.#graceUntilMs = nowMs + this.#options.graceMs
  }

  // ---- verdicts -------------------------------------------------------------------------------------------

  /**
   * Converts a number of a peer's heartbeats to a number of this server's intervals. The peer may be
   * configured with a longer interval.
   */
  #intervalsOf({ last, tolerance }: Watched, heartbeats: number): number {
    return Math.ceil(heartbeats * tolerance * Math.max(1, last.intervalMs / this.#options.intervalMs))
  }

  /** The newest heartbeat of a member, unless it is too old to describe that member. */
  fresh(sid: Sid): Heartbeat | null {
    const watched = this.#watched.get(sid)
    if (watched === undefined) return null
    return watched.age <= this.#intervalsOf(watched, freshIntervals) ? watched.last : null
  }

  /**
   * Whether this server reports to a member that it receives the member's heartbeats. Always true after a
   * pause of this server, because heartbeats may be waiting to be read.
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

  /** The servers that suspect a member, this server included. */
  accusersOf(suspect: Sid): Sid[] {
    const others = [...this.#watched.keys()].filter(sid => this.fresh(sid)?.suspects.includes(suspect))
    return this.isSuspected(suspect) ? [this.#options.myId, ...others] : others
  }

  /** Whether a quorum suspects the leader. That quorum can elect the next leader. */
  isDeposed(leader: Sid, rule: QuorumRule): boolean {
    const leaderless = this.isSuspected(leader) ? this.#leaderless() : []
    return this.isEnabled && rule.isQuorum([...new Set([...this.accusersOf(leader), ...leaderless])])
  }

  /**
   * The members that have been looking for a leader for a whole timeout. They count against the leader,
   * because they cannot suspect a server that they have never heard from.
   */
  #leaderless(): Sid[] {
    return [...this.#watched].filter(([, { looking }]) => looking >= maxMissed).map(([sid]) => sid)
  }

  /**
   * Whether the ensemble goes on without a member: the leader, which may be this server, suspects that member
   * but hears a quorum. A leader that hears no quorum is probably the one that is cut off.
   */
  isReplaced(sid: Sid, leader: Sid, rule: QuorumRule): boolean {
    const suspects = leader === this.#options.myId ? this.suspects : (this.fresh(leader)?.suspects ?? [])
    if (!this.isEnabled || !suspects.includes(sid)) return false
    return rule.isQuorum([...rule.voters].filter(voter => !suspects.includes(voter)))
  }

  /**
   * Whether this server should stop leading, because it has no quorum and another leader can have one. A
   * leader whose followers are merely silent stays, because they may be paused, and an election would not
   * help.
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
   * The time left until Apache's ensemble would have noticed the failure that made this server stop leading
   * or following; 0 if that moment has passed.
   */
  ownGraceMs(nowMs: number): number {
    return Math.max(0, this.#graceUntilMs - nowMs)
  }

  /**
   * The time for which a new leader must extend the sessions that it inherits. Apache's ensemble would have
   * started their timeouts that much later, and a client may need this time to notice that its server is
   * silent.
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
    isHeard: true,
    deposedUntilMs: null,
    falseSuspicions: 0,
    backoffUntilMs: Number.NEGATIVE_INFINITY,
    tolerance: 1,
  }
}
