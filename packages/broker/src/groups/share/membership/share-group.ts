import { errorCode } from '@vivarium/kafka-protocol'
import { nextCount } from '@vivarium/platform/internal/base'
import type { Partitions } from '../../consumer/assignors.ts'
import type { Topic } from '../../consumer/group-state.ts'
import { isSame as isSameList } from '../../consumer/targets.ts'
import { sharedTargets } from './simple-assignor.ts'

/** Epoch in the first heartbeat of a member, and in its last. */
export const joining = 0
export const leaving = -1

export interface ShareMember {
  readonly id: string
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly topicNames: readonly string[]
  /** Epoch of its current assignment. */
  readonly epoch: number
  readonly previousEpoch: number
  readonly assigned: Partitions
}

export interface SharedTopic {
  readonly name: string
  readonly partitions: ReadonlySet<number>
}

/**
 * A share group (KIP-932). Several members can be assigned the same partition, so there is no revocation to
 * wait for. Immutable.
 */
export interface ShareGroup {
  /** The group epoch. Bumped whenever a new assignment is needed. */
  readonly epoch: number
  /** The group epoch for which the target assignment was computed. */
  readonly targetEpoch: number
  readonly members: ReadonlyMap<string, ShareMember>
  readonly targets: ReadonlyMap<string, Partitions>
  /** Topics, by id, whose partitions have a state in `__share_group_state`. Only these are assigned. */
  readonly initialized: ReadonlyMap<string, SharedTopic>
  /** Topics whose share-partition state is being initialized or deleted, and so may or may not exist. */
  readonly unsettled: ReadonlyMap<string, SharedTopic>
}

export const emptyShareGroup: ShareGroup = {
  epoch: 0,
  targetEpoch: 0,
  members: new Map(),
  targets: new Map(),
  initialized: new Map(),
  unsettled: new Map(),
}

/** Finds a topic that a member may see; null if there is none. */
export type FindTopic = (name: string) => Topic | null

/** Fields are null if they have not changed since the last heartbeat. */
export interface ShareHeartbeat {
  readonly memberId: string
  readonly memberEpoch: number
  readonly rackId: string | null
  readonly clientId: string
  readonly clientHost: string
  readonly topicNames: readonly string[] | null
}

/**
 * Returns the member if its heartbeat changes nothing and it already has its target assignment; otherwise
 * null.
 */
export function unchangedMember(group: ShareGroup, request: ShareHeartbeat): ShareMember | null {
  const { memberId, memberEpoch, rackId, clientId, clientHost, topicNames } = request
  const known = group.members.get(memberId)
  if (known === undefined || memberEpoch !== known.epoch || known.epoch !== group.epoch) return null
  const isSame =
    known.clientId === clientId &&
    known.clientHost === clientHost &&
    (rackId ?? known.rackId) === known.rackId &&
    (topicNames === null || isSameList(known.topicNames, topicNames))
  return isSame ? known : null
}

/** Returns the group after a heartbeat and the member in it, or the error code for the member. */
export function shareHeartbeat(
  group: ShareGroup,
  request: ShareHeartbeat,
  find: FindTopic,
  maxSize: number,
): { group: ShareGroup; member: ShareMember } | number {
  const { memberId, memberEpoch, rackId, clientId, clientHost, topicNames } = request
  const known = group.members.get(memberId)
  if (known === undefined && memberEpoch !== joining) return errorCode.UNKNOWN_MEMBER_ID
  if (known === undefined && group.members.size >= maxSize) return errorCode.GROUP_MAX_SIZE_REACHED
  // A member that missed the last response retries its heartbeat with the previous epoch.
  const isCurrent = memberEpoch === known?.epoch || memberEpoch === known?.previousEpoch
  if (memberEpoch !== joining && !isCurrent) return errorCode.FENCED_MEMBER_EPOCH
  const before = known ?? newMember(memberId)
  const member = {
    ...before,
    clientId,
    clientHost,
    rackId: rackId ?? before.rackId,
    topicNames: topicNames ?? before.topicNames,
  }
  const hasChanged = known === undefined || !isSameList(known.topicNames, member.topicNames)
  const targeted = withTargets(
    unchangedMember(group, request) === null ? withMember(group, member) : group,
    hasChanged,
    find,
  )
  if (targeted === group) return { group, member: known! }
  const assigned = targeted.targets.get(memberId) ?? none
  const isNew = member.epoch !== targeted.targetEpoch
  const updated = isNew
    ? { ...member, assigned, epoch: targeted.targetEpoch, previousEpoch: member.epoch }
    : member
  return { group: withMember(targeted, updated), member: updated }
}

/** Recomputes the target assignment if members, subscriptions or topics have changed. */
function withTargets(group: ShareGroup, hasChanged: boolean, find: FindTopic): ShareGroup {
  const topics = [...new Set(group.members.values().flatMap(({ topicNames }) => topicNames))].flatMap(
    name => find(name) ?? [],
  )
  const partitions = new Set<string>()
  for (const { id, partitionCount } of topics)
    for (const index of group.initialized.get(id)?.partitions ?? [])
      if (index < partitionCount) partitions.add(`${id} ${index}`)
  const isAssigned = isSameSet(
    new Set([...group.targets.values()].flatMap(target => [...target])),
    partitions,
  )
  if (isAssigned && !hasChanged && group.epoch === group.targetEpoch) return group
  const epoch = group.epoch === group.targetEpoch || hasChanged ? nextCount(group.epoch) : group.epoch
  const subscribers = Array.from(group.members.values(), ({ id, topicNames }) => ({
    id,
    topicIds: new Set(topicNames.flatMap(name => find(name)?.id ?? [])),
    target: group.targets.get(id) ?? none,
  }))
  return { ...group, epoch, targetEpoch: epoch, targets: sharedTargets(subscribers, partitions) }
}

/** Removes a member that has left, or whose session has expired. */
export function withoutMember(group: ShareGroup, memberId: string): ShareGroup {
  if (!group.members.has(memberId)) return group
  const members = new Map(group.members)
  const targets = new Map(group.targets)
  members.delete(memberId)
  targets.delete(memberId)
  return { ...group, epoch: nextCount(group.epoch), members, targets }
}

// ---- share-partition state --------------------------------------------------------------------------------

/** The subscribed partitions that have no share-partition state yet. */
export function uninitialized(group: ShareGroup, find: FindTopic): Map<string, SharedTopic> {
  const missing = new Map<string, SharedTopic>()
  for (const name of new Set(group.members.values().flatMap(({ topicNames }) => topicNames))) {
    const topic = find(name)
    const known = group.initialized.get(topic?.id ?? '')?.partitions
    if (topic === null || (known?.size ?? 0) >= topic.partitionCount) continue
    const all = new Set(Array.from({ length: topic.partitionCount }, (_, index) => index))
    missing.set(topic.id, { name, partitions: known === undefined ? all : all.difference(known) })
  }
  return missing
}

/**
 * Whether the group already consumes a topic with this name. If so, a partition without share state must be
 * newer than the group: it was added, or its topic was recreated. All records of such a partition are
 * delivered, regardless of `share.auto.offset.reset`.
 */
export function isReading({ initialized }: ShareGroup, topicName: string): boolean {
  return initialized.values().some(({ name }) => name === topicName)
}

/** Records that the state of these partitions is about to be initialized or deleted. */
export function unsettled(group: ShareGroup, topics: ReadonlyMap<string, SharedTopic>): ShareGroup {
  const initialized = new Map(group.initialized)
  for (const [id, { partitions }] of topics) {
    const known = initialized.get(id)
    if (known === undefined) continue
    const left = known.partitions.difference(partitions)
    if (left.size > 0) initialized.set(id, { ...known, partitions: left })
    else initialized.delete(id)
  }
  return { ...group, initialized, unsettled: union(group.unsettled, topics) }
}

/** Records that the state of these partitions exists or, if `exist` is false, has been deleted. */
export function settled(
  group: ShareGroup,
  topics: ReadonlyMap<string, SharedTopic>,
  exist: boolean,
): ShareGroup {
  const rest = new Map(group.unsettled)
  for (const id of topics.keys()) rest.delete(id)
  if (!exist) return { ...group, unsettled: rest }
  // A topic replaces a deleted one of the same name, whose state the share coordinators clean up themselves.
  const names = new Set(topics.values().map(({ name }) => name))
  const current = [...group.initialized].filter(([id, { name }]) => topics.has(id) || !names.has(name))
  return { ...group, initialized: union(new Map(current), topics), unsettled: rest }
}

function union(
  a: ReadonlyMap<string, SharedTopic>,
  b: ReadonlyMap<string, SharedTopic>,
): Map<string, SharedTopic> {
  const all = new Map(a)
  for (const [id, { name, partitions }] of b)
    all.set(id, { name, partitions: partitions.union(all.get(id)?.partitions ?? new Set()) })
  return all
}

// ---- members ----------------------------------------------------------------------------------------------

const none: Partitions = new Set()

export function newMember(id: string): ShareMember {
  return {
    id,
    rackId: null,
    clientId: '',
    clientHost: '',
    topicNames: [],
    epoch: joining,
    previousEpoch: joining,
    assigned: none,
  }
}

export function withMember(group: ShareGroup, member: ShareMember): ShareGroup {
  return { ...group, members: new Map(group.members).set(member.id, member) }
}

export function isSameSet<T>(a: ReadonlySet<T>, b: ReadonlySet<T>): boolean {
  return a.size === b.size && a.isSubsetOf(b)
}
