import type { MemberProtocol } from '../membership.ts'
import type { Partitions } from './assignors.ts'

/** Epoch in the first heartbeat of a member. */
export const joining = 0
/** Epoch of a static member that has left temporarily. It keeps its partitions until its session expires. */
export const pausing = -2

export interface ConsumerMember {
  readonly id: string
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number
  readonly topicNames: readonly string[]
  /** Also subscribes to the topics that match this regex (RE2 syntax). */
  readonly topicRegex: string | null
  /** The assignor that it prefers; null: no preference. */
  readonly assignor: string | null
  /** Epoch of its current assignment; −2 while a static member has left temporarily. */
  readonly epoch: number
  readonly previousEpoch: number
  /**
   *     stable ── new target ──► unrevoked ── has revoked ──► unreleased ── others have revoked ──► stable
   */
  readonly state: 'stable' | 'unrevoked' | 'unreleased'
  readonly assigned: Partitions
  /** Partitions that it must revoke before it gets new ones. */
  readonly revoking: Partitions
  /** Set for members that still use the classic protocol. */
  readonly classic: ClassicClient | null
}

export interface ClassicClient {
  readonly sessionTimeoutMs: number
  /**
   * The assignors that the classic member supports, each with its subscription. The coordinator computes the
   * assignment on the member's behalf.
   */
  readonly protocols: readonly MemberProtocol[]
}

/**
 * A group that uses the consumer protocol (KIP-848), in which the coordinator assigns the partitions.
 * Immutable.
 */
export interface ConsumerGroup {
  /** The group epoch. Bumped whenever a new assignment is needed. */
  readonly epoch: number
  /** The group epoch for which the target assignment was computed. */
  readonly targetEpoch: number
  readonly members: ReadonlyMap<string, ConsumerMember>
  /** The target assignment: the partitions that each member should own. */
  readonly targets: ReadonlyMap<string, Partitions>
  /** Metadata of the subscribed topics, by name, as of the last target assignment. */
  readonly topics: ReadonlyMap<string, Topic>
  /** The topic names that match each regex subscription. */
  readonly regexes: ReadonlyMap<string, readonly string[]>
}

export interface Topic {
  readonly id: string
  readonly partitionCount: number
}

export const emptyGroup: ConsumerGroup = {
  epoch: 0,
  targetEpoch: 0,
  members: new Map(),
  targets: new Map(),
  topics: new Map(),
  regexes: new Map(),
}

/** A member that has not sent its subscription yet. */
export function newMember(id: string, instanceId: string | null = null): ConsumerMember {
  return {
    id,
    instanceId,
    rackId: null,
    clientId: '',
    clientHost: '',
    rebalanceTimeoutMs: -1,
    topicNames: [],
    topicRegex: null,
    assignor: null,
    epoch: joining,
    previousEpoch: joining,
    state: 'stable',
    assigned: none,
    revoking: none,
    classic: null,
  }
}

export function stateOf(group: ConsumerGroup): 'Empty' | 'Assigning' | 'Reconciling' | 'Stable' {
  if (group.members.size === 0) return 'Empty'
  if (group.epoch !== group.targetEpoch) return 'Assigning'
  const isDone = ({ state, epoch }: ConsumerMember) => state === 'stable' && epoch === group.targetEpoch
  return [...group.members.values()].every(isDone) ? 'Stable' : 'Reconciling'
}

const none: Partitions = new Set()
