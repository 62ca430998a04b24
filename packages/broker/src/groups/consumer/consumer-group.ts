import { errorCode } from '@vivarium/kafka-protocol'
import { nextCount } from '@vivarium/platform/internal/base'
import type { Partitions } from './assignors.ts'
import {
  type ClassicClient,
  type ConsumerGroup,
  type ConsumerMember,
  joining,
  newMember,
  pausing,
} from './group-state.ts'
import { reconcile } from './reconciliation.ts'
import { isSame, type TopicCatalogue, withTargets, withTopics } from './targets.ts'

/** Fields are null if they have not changed since the last heartbeat. */
export interface Heartbeat {
  readonly memberId: string
  readonly memberEpoch: number
  readonly instanceId: string | null
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly rebalanceTimeoutMs: number | null
  readonly topicNames: readonly string[] | null
  /** An empty string clears the regex subscription. */
  readonly topicRegex: string | null
  readonly assignor: string | null
  /** The partitions that the member currently owns. */
  readonly owned: Partitions | null
  readonly classic: ClassicClient | null
}

export interface GroupRules {
  /** The assignors that members can choose from. The first is the default. */
  readonly assignors: readonly string[]
  readonly maxSize: number
}

/** The group after a heartbeat and the member in it, or the error code for the member. */
export type Decision = { readonly group: ConsumerGroup; readonly member: ConsumerMember } | number

const none: Partitions = new Set()

/**
 * Handles a member that joins, heartbeats or changes its subscription. For leaving, see `without` and
 * `pause`.
 */
export function heartbeat(
  group: ConsumerGroup,
  request: Heartbeat,
  catalogue: TopicCatalogue,
  rules: GroupRules,
): Decision {
  if (request.assignor !== null && !rules.assignors.includes(request.assignor))
    return errorCode.UNSUPPORTED_ASSIGNOR
  const found = findMember(group, request)
  if (typeof found === 'number') return found
  const member = updated(found, request)
  // A rejoining static member inherits its previous target assignment, so the other targets stay valid.
  const isNew = !group.members.has(found.id) && !isReturning(group, found)
  if (isNew && group.members.size >= rules.maxSize) return errorCode.GROUP_MAX_SIZE_REACHED
  let next = taking(group, member)
  const hasChanged = isNew || hasNewSubscription(found, member)
  if (hasChanged || catalogue.hasChanged) {
    next = withTopics(next, catalogue)
    if (hasChanged && next.epoch === group.epoch) next = { ...next, epoch: nextCount(next.epoch) }
  }
  if (next.epoch !== next.targetEpoch) next = withTargets(next, rules.assignors)
  const reconciled = reconcile(next, member, request.owned)
  return { group: withMember(next, reconciled), member: reconciled }
}

/** Whether a static member is rejoining under a new member id. */
function isReturning({ members }: ConsumerGroup, { instanceId }: ConsumerMember): boolean {
  return instanceId !== null && members.values().some(member => member.instanceId === instanceId)
}

function hasNewSubscription(before: ConsumerMember, after: ConsumerMember): boolean {
  return (
    !isSame(before.topicNames, after.topicNames) ||
    before.topicRegex !== after.topicRegex ||
    before.assignor !== after.assignor
  )
}

/** Removes a member that has left, or whose session timeout or rebalance timeout has expired. */
export function without(group: ConsumerGroup, memberId: string): ConsumerGroup {
  if (!group.members.has(memberId)) return group
  const members = new Map(group.members)
  const targets = new Map(group.targets)
  members.delete(memberId)
  targets.delete(memberId)
  return { ...group, epoch: nextCount(group.epoch), members, targets }
}

export function pause(group: ConsumerGroup, member: ConsumerMember): ConsumerGroup {
  return withMember(group, { ...member, epoch: pausing })
}

/**
 * Checks that a member with this member epoch may use the group's offsets. Clients that are not members may
 * use the offsets if the group is empty.
 */
export function checkOffsetsAccess(group: ConsumerGroup, memberId: string, memberEpoch: number): number {
  if (memberEpoch < 0 && group.members.size === 0) return errorCode.NONE
  const member = group.members.get(memberId)
  if (member === undefined) return errorCode.UNKNOWN_MEMBER_ID
  if (member.epoch === memberEpoch) return errorCode.NONE
  return member.classic === null ? errorCode.STALE_MEMBER_EPOCH : errorCode.ILLEGAL_GENERATION
}

// ---- members ----------------------------------------------------------------------------------------------

function findMember(group: ConsumerGroup, request: Heartbeat): ConsumerMember | number {
  const { memberId, memberEpoch, instanceId } = request
  const isJoining = memberEpoch === joining
  const known = group.members.get(memberId)
  const former =
    instanceId === null
      ? undefined
      : [...group.members.values()].find(candidate => candidate.instanceId === instanceId)
  if (former !== undefined && former !== known) {
    if (!isJoining) return errorCode.FENCED_INSTANCE_ID
    // A restarted static member replaces its previous entry and inherits its partitions. This requires that
    // the member announced a temporary leave before its restart. The requirement is waived if the old or the
    // new instance uses the classic protocol, which has no such announcement.
    const isReleased = former.epoch === pausing || former.classic !== null || request.classic !== null
    return isReleased ? { ...former, id: memberId } : errorCode.UNRELEASED_INSTANCE_ID
  }
  if (known === undefined) return isJoining ? newMember(memberId, instanceId) : errorCode.UNKNOWN_MEMBER_ID
  return isJoining ? known : checkEpoch(known, request)
}

/** A member that missed the last response retries its heartbeat with the previous epoch. */
function checkEpoch(member: ConsumerMember, { memberEpoch, owned }: Heartbeat): ConsumerMember | number {
  if (memberEpoch === member.epoch) return member
  const isRepeated =
    memberEpoch === member.previousEpoch && owned !== null && owned.isSubsetOf(member.assigned)
  return isRepeated ? member : errorCode.FENCED_MEMBER_EPOCH
}

function updated(member: ConsumerMember, request: Heartbeat): ConsumerMember {
  return {
    ...member,
    clientId: request.clientId,
    clientHost: request.clientHost,
    rackId: request.rackId ?? member.rackId,
    rebalanceTimeoutMs: request.rebalanceTimeoutMs ?? member.rebalanceTimeoutMs,
    topicNames: request.topicNames ?? member.topicNames,
    topicRegex: request.topicRegex === '' ? null : (request.topicRegex ?? member.topicRegex),
    assignor: request.assignor ?? member.assignor,
    epoch: Math.max(member.epoch, joining),
    classic: request.classic,
  }
}

function withMember(group: ConsumerGroup, member: ConsumerMember): ConsumerGroup {
  return { ...group, members: new Map(group.members).set(member.id, member) }
}

/** Adds or updates a member. A static member that left temporarily replaces its previous entry. */
function taking(group: ConsumerGroup, member: ConsumerMember): ConsumerGroup {
  const members = new Map(group.members)
  const targets = new Map(group.targets)
  for (const { id, instanceId } of group.members.values()) {
    if (instanceId === null || instanceId !== member.instanceId || id === member.id) continue
    members.delete(id)
    targets.set(member.id, targets.get(id) ?? none)
    targets.delete(id)
  }
  return { ...group, members: members.set(member.id, member), targets }
}
