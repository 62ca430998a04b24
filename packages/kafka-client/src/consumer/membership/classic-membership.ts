import { errorCode, errorName } from '@vivarium/kafka-protocol'
import { fencedInstanceHint } from '../../cluster/group-offsets.ts'
import { ServerError } from '../../common/errors.ts'

/**
 * The next step for a member of a classic group: join the group (`join`), get its assignment (`sync`),
 * consume until the next rebalance (`work`), prepare for that rebalance (`rebalance`), or drop partitions
 * that may already have other owners (`lose`).
 */
export type ClassicStep = 'join' | 'sync' | 'work' | 'rebalance' | 'lose'

/** Two members with the same instance id replace each other at most this often before their first assignment. */
const maxFencings = 5

/** Determines the state of a member in a classic group from the coordinator's answers. */
export class ClassicMembership {
  readonly #groupId: string
  memberId = ''
  generationId = -1
  /** The id with which this member last got an assignment. The coordinator has stored that id. */
  #storedId = ''
  /** How often this member was fenced since its last assignment. */
  #fencings = 0

  constructor(groupId: string) {
    this.#groupId = groupId
  }

  joined(
    answer: { errorCode: number; memberId: string; generationId: number },
    assignors: string,
  ): ClassicStep {
    const { errorCode: code, memberId, generationId } = answer
    if (code === errorCode.MEMBER_ID_REQUIRED) {
      this.memberId = memberId
      return 'join'
    }
    if (code === errorCode.INCONSISTENT_GROUP_PROTOCOL)
      throw new ServerError(
        code,
        `membership in group ${this.#groupId}`,
        `its members do not offer the assignor '${assignors}'; offer one of theirs, or choose another group id`,
      )
    if (code !== errorCode.NONE) return this.#startOver(code)
    this.memberId = memberId
    this.generationId = generationId
    return 'sync'
  }

  synced(code: number): ClassicStep {
    if (code !== errorCode.NONE) return this.#startOver(code)
    this.#storedId = this.memberId
    this.#fencings = 0
    return 'work'
  }

  /** Handles the answer to a heartbeat. */
  heard(code: number): ClassicStep {
    if (code === errorCode.NONE) return 'work'
    if (code === errorCode.REBALANCE_IN_PROGRESS) return 'rebalance'
    return this.#startOver(code)
  }

  /** The member has left the group, so that it needs a new id. */
  left(): void {
    this.memberId = ''
    this.generationId = -1
  }

  /**
   * During a rebalance, a coordinator stores the new id of a static member only with the assignment. If the
   * group moves before that, the next coordinator still has the earlier id, and fences the new one. A member
   * therefore asks for another id. Of two real duplicates, one still fails: at the latest, the first that is
   * fenced after it got an assignment.
   */
  get #mayBeForgotten(): boolean {
    return this.memberId !== '' && this.memberId !== this.#storedId && this.#fencings < maxFencings
  }

  #startOver(code: number): ClassicStep {
    if (code === errorCode.FENCED_INSTANCE_ID && this.#mayBeForgotten) {
      this.#fencings++
      this.left()
    } else if (code === errorCode.UNKNOWN_MEMBER_ID) this.left()
    // The id is still valid: if this member joined with a new one, the group would wait for the old one.
    else if (code !== errorCode.ILLEGAL_GENERATION && code !== errorCode.REBALANCE_IN_PROGRESS)
      throw new ServerError(code, `membership in group ${this.#groupId}`, hints[errorName(code)])
    return code === errorCode.REBALANCE_IN_PROGRESS ? 'join' : 'lose'
  }
}

const hints: Readonly<Record<string, string>> = {
  FENCED_INSTANCE_ID: fencedInstanceHint,
  INVALID_SESSION_TIMEOUT:
    "sessionTimeoutMs is outside the brokers' group.min.session.timeout.ms and group.max.session.timeout.ms",
}
