/**
 * Decides which monitor of a pair is active. Only the active monitor sends notifications.
 *
 * The monitors cannot use ZooKeeper or a quorum for this election, because they must report the very outage
 * in which nothing else works. A duplicate notification is better than a missing notification, so both
 * monitors are active while they cannot hear each other. Whenever a monitor becomes active, it starts a new
 * term, whose number is higher than all terms that it knows. The monitor with the higher term outranks its
 * peer. If the terms are equal, the monitors' random process ids decide.
 *
 *     the peer is               this monitor
 *     silent for `silenceMs`    becomes active
 *     on standby                becomes active if it outranks the peer
 *     active                    goes on standby unless it outranks the peer
 *     active, but impaired      takes over after `impairedMs`, at most once per `cooldownMs`
 *
 * A monitor is impaired if it cannot reach a receiver, or reaches fewer servers than its standby does.
 *
 * Invariants:
 * - A running monitor never stays on standby without hearing from its peer.
 * - Two monitors that hear each other agree on who outranks whom, so exactly one of them stays active.
 * - A monitor that was suspended resumes on standby. Its peer has probably taken over, and has newer alerts.
 */

/** The state that a monitor reports to its peer. */
export interface Standing {
  /** A random id of the monitor's process. */
  id: string
  /**
   * The term in which the monitor last became active. Like a leader epoch, the term increases with every
   * takeover. If both monitors are active, the higher term wins.
   */
  term: number
  isActive: boolean
  /** The number of servers and brokers that respond to the monitor. */
  reach: number
  /** Whether one of the monitor's notification receivers does not respond. */
  isUndelivering: boolean
}

/** A standby takes over when it has heard nothing for this long. */
export const silenceMs = 4_000
/**
 * A standby also takes over if the active monitor has been impaired for this long. The active monitor is
 * impaired if it cannot deliver notifications, or if it reaches fewer servers and brokers than the standby
 * does.
 */
const impairedMs = 15_000
/**
 * The minimum time between takeovers from an impaired peer. It keeps the roles from flapping when both
 * monitors have the same fault.
 */
const cooldownMs = 10 * 60_000
/** `decide` is called several times a second. A longer gap means that this process was suspended. */
const pauseMs = 2_000

/** The role of one monitor. This state machine does no I/O; `pair.ts` exchanges the messages. */
export class Role {
  isActive = false
  term: number
  /** The highest term of either monitor. */
  #highestTerm: number
  #peer: Standing | null = null
  #heardMs = Number.NEGATIVE_INFINITY
  #resumedMs = Number.NEGATIVE_INFINITY
  #decidedMs: number | null = null
  #impairedSinceMs: number | null = null
  #overruledMs = Number.NEGATIVE_INFINITY

  constructor({ term, highestTerm }: Role['state'] = { term: 0, highestTerm: 0 }) {
    this.term = term
    this.#highestTerm = highestTerm
  }

  get state(): { term: number; highestTerm: number } {
    return { term: this.term, highestTerm: this.#highestTerm }
  }

  hasPeer(nowMs: number): boolean {
    return nowMs - this.#heardMs < silenceMs
  }

  hear(peer: Standing, nowMs: number): void {
    if (this.#decidedMs !== null) this.#noticePause(nowMs)
    this.#peer = peer
    this.#heardMs = nowMs
    this.#highestTerm = Math.max(this.#highestTerm, peer.term)
  }

  /** Re-evaluates this monitor's role. Returns the reason if the role has changed, and null otherwise. */
  decide(own: Pick<Standing, 'id' | 'reach'>, nowMs: number): string | null {
    const wasActive = this.isActive
    const wasPaused = this.#noticePause(nowMs)
    if (wasPaused) return wasActive ? 'this monitor was suspended' : null
    if (!this.hasPeer(nowMs)) return this.#activate('the other monitor does not respond')
    const peer = this.#peer
    if (peer === null) return null
    const outranks = this.term === peer.term ? own.id > peer.id : this.term > peer.term
    const isImpaired = !this.isActive && peer.isActive && (peer.isUndelivering || peer.reach < own.reach)
    this.#impairedSinceMs = isImpaired ? (this.#impairedSinceMs ?? nowMs) : null
    // Just after this process resumes from a suspension, it receives old messages from the peer. Wait for
    // `pauseMs` before believing that the peer is on standby.
    const isCurrent = nowMs - this.#resumedMs > pauseMs
    if (!peer.isActive)
      return outranks && isCurrent ? this.#activate('the other monitor is on standby') : null
    if (this.isActive && !outranks) {
      this.isActive = false
      return 'the other monitor has taken over'
    }
    if (nowMs - (this.#impairedSinceMs ?? nowMs) < impairedMs || nowMs - this.#overruledMs < cooldownMs)
      return null
    this.#overruledMs = nowMs
    return this.#activate(
      `the other monitor cannot reach ${peer.isUndelivering ? 'a receiver' : 'all that this one can'}`,
    )
  }

  /**
   * Detects that this process was suspended, and if so, goes on standby. This process could not hear the peer
   * during the suspension, so the silence does not mean that the peer is down. The peer has probably taken
   * over.
   */
  #noticePause(nowMs: number): boolean {
    const wasPaused = nowMs - (this.#decidedMs ?? nowMs) > pauseMs && this.hasPeer(this.#decidedMs!)
    this.#decidedMs = nowMs
    if (!wasPaused) return false
    this.isActive = false
    this.#peer = null
    this.#heardMs = nowMs
    this.#resumedMs = nowMs
    return true
  }

  #activate(reason: string): string | null {
    if (this.isActive) return null
    this.isActive = true
    this.term = ++this.#highestTerm
    return reason
  }
}
