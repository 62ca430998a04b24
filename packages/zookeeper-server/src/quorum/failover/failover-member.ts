import type { Connection } from '@vivarium/platform'
import { peerState, type QuorumRule, type Sid } from '@vivarium/zab'
import type { Clients } from '../../clients/clients.ts'
import type { Membership } from '../../members/membership.ts'
import type { Dialled } from '../election/election-connections.ts'
import { Following } from '../following.ts'
import type { Leading } from '../leading.ts'
import type { Purpose, Standing } from './peer-messages.ts'

/** The part of the class `Elections` that fast failover uses. */
interface Elections {
  readonly leader: Sid
  isMember(sid: Sid): boolean
  dial(to: Sid, purpose: Purpose, outcome: Dialled): void
  ensureConnected(sid: Sid): void
  disconnect(sid: Sid): void
  reached(sid: Sid, isReachable: boolean): void
}

export interface MemberParts {
  readonly membership: Membership
  readonly clients: Clients
  elections(): Elections
  /** Returns this server's current role, or null during an election. */
  role(): Leading | Following | null
}

/** The interface through which fast failover inspects and controls the local ensemble member. */
export class FailoverMember {
  readonly #parts: MemberParts

  constructor(parts: MemberParts) {
    this.#parts = parts
  }

  get elections(): Elections {
    return this.#parts.elections()
  }

  standing(): Standing {
    const role = this.#parts.role()
    const { leader } = this.elections
    if (role === null || role.isLeaving) return { state: peerState.LOOKING, leader, wantsCallBack: false }
    if (!(role instanceof Following)) return { state: peerState.LEADING, leader, wantsCallBack: false }
    const state = role.isObserver ? peerState.OBSERVING : peerState.FOLLOWING
    return { state, leader, wantsCallBack: role.wantsCallBack }
  }

  /**
   * Returns the quorum rule of the current configuration. During a reconfiguration, also returns the quorum
   * rule of the next configuration.
   */
  rules(): readonly QuorumRule[] {
    const { currentRule, nextRule } = this.#parts.membership
    return nextRule === null ? [currentRule] : [currentRule, nextRule]
  }

  /**
   * Whether this server serves clients, either as the leader or as a learner that has synchronised with the
   * leader.
   */
  isServing(): boolean {
    const { role } = this.#parts.clients
    return role !== null && role.name !== 'read-only'
  }

  /** The leader or observer master to which this server is connected; null if it is connected to neither. */
  master(): Sid | null {
    const role = this.#parts.role()
    return role instanceof Following ? role.master : null
  }

  /** Stops following or leading, so that an election begins. */
  leave(reason: string): void {
    this.#parts.role()?.leave(reason)
  }

  /** Passes a reverse connection, which the leader opened to a learner, to this server's current role. */
  calledBack(connection: Connection, received: Buffer): void {
    this.#parts.role()!.calledBack(connection, received)
  }

  /** Answers clients' pending failover queries. Call it whenever a member may have been declared failed. */
  verdictsChanged(): void {
    this.#parts.clients.failover.answerQuestions()
  }
}
