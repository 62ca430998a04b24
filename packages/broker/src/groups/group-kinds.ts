import { errorCode } from '@vivarium/kafka-protocol'
import { background, type Log } from '@vivarium/platform'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import { type ClassicHost, ClassicMembers } from './consumer/classic-members.ts'
import { emptyGroup } from './consumer/group-state.ts'
import { LiveGroup } from './consumer/live-group.ts'
import { downgraded, hasOnlyClassicMembers, upgraded } from './consumer/migration.ts'
import { changesBetween } from './consumer/stored-group.ts'
import type { TopicCatalogue } from './consumer/targets.ts'
import type { Change } from './decisions.ts'
import { Group } from './group.ts'
import type { AnyGroup, GroupsOfPartition } from './groups-of-partition.ts'
import { allowsSession } from './membership.ts'
import { LiveShareGroup } from './share/membership/live-share-group.ts'

/**
 * Values of `group.consumer.migration.policy`: which protocol migrations are allowed while a group has
 * members.
 */
type Policy = 'disabled' | 'upgrade' | 'downgrade' | 'bidirectional'

/** The parts of the coordinator that `GroupKinds` uses. */
interface KindsHost extends ClassicHost {
  readonly metadata: MetadataCache
  readonly log: Log
  readonly policy: Policy
  /** The groups in the same partition of `__consumer_offsets`, or the error for the client. */
  neighbours(groupId: string): GroupsOfPartition | number
  append(groupId: string, changes: readonly Change[]): { isWritten: boolean; settled: Promise<number> }
  persist(group: Group): Promise<number>
}

/**
 * Looks up groups for the classic protocol and the consumer protocol (KIP-848). An empty group takes the type
 * of the first member that joins. A non-empty group is upgraded when the first consumer-protocol member
 * joins, and downgraded when the last one leaves.
 */
export class GroupKinds {
  readonly #host: KindsHost

  constructor(host: KindsHost) {
    this.#host = host
  }

  /** Returns the group as members of the classic protocol see it, or the error for them. */
  classic(groupId: string, ifAbsent: number): Group | ClassicMembers | number {
    const found = this.#find(groupId, ifAbsent)
    if (found instanceof LiveShareGroup) return errorCode.INCONSISTENT_GROUP_PROTOCOL
    return found instanceof LiveGroup ? new ClassicMembers(found, this.#host) : found
  }

  /** Like `classic`, for JoinGroup. Only a member without an id creates a group. */
  classicToJoin(request: {
    groupId: string
    memberId: string
    sessionTimeoutMs: number
  }): Group | ClassicMembers | number {
    const { groupId, memberId, sessionTimeoutMs } = request
    const found = this.#find(groupId, errorCode.UNKNOWN_MEMBER_ID)
    if (found instanceof Group) return found
    if (found instanceof LiveShareGroup) return errorCode.INCONSISTENT_GROUP_PROTOCOL
    if (found instanceof LiveGroup) {
      if (found.state === 'Empty') return this.#replace(found, state => state.createClassic(groupId))
      return this.#knowsTopics
        ? new ClassicMembers(found, this.#host)
        : errorCode.COORDINATOR_LOAD_IN_PROGRESS
    }
    if (found !== errorCode.UNKNOWN_MEMBER_ID) return found
    if (!allowsSession(this.#host.options, sessionTimeoutMs)) return errorCode.INVALID_SESSION_TIMEOUT
    return memberId === '' ? this.#make(groupId, state => state.createClassic(groupId)) : found
  }

  /** Returns the group for a ConsumerGroupHeartbeat, or the error. Only a new member creates a group. */
  newToBeat(groupId: string, isJoining: boolean, nowMs: number): LiveGroup | number {
    if (!this.#knowsTopics) return errorCode.COORDINATOR_LOAD_IN_PROGRESS
    const found = this.#find(groupId, errorCode.GROUP_ID_NOT_FOUND)
    if (found instanceof LiveShareGroup) return errorCode.GROUP_ID_NOT_FOUND
    if (found instanceof LiveGroup || !isJoining)
      return found instanceof Group ? errorCode.GROUP_ID_NOT_FOUND : found
    if (found instanceof Group)
      return found.state === 'Empty'
        ? this.#replace(found, state => state.createConsumer(groupId))
        : this.#upgrade(found, nowMs)
    return found === errorCode.GROUP_ID_NOT_FOUND
      ? this.#make(groupId, state => state.createConsumer(groupId))
      : found
  }

  /** Returns a share group, and creates it if allowed. A share group never changes its type. */
  share(groupId: string, mayCreate: boolean): LiveShareGroup | number {
    if (!this.#knowsTopics) return errorCode.COORDINATOR_LOAD_IN_PROGRESS
    const found = this.#find(groupId, errorCode.GROUP_ID_NOT_FOUND)
    if (found instanceof LiveShareGroup) return found
    if (typeof found === 'object') return errorCode.GROUP_ID_NOT_FOUND
    return found === errorCode.GROUP_ID_NOT_FOUND && mayCreate
      ? this.#make(groupId, state => state.createShare(groupId))
      : found
  }

  /** Without topic metadata, a group would revoke all partitions from its members. */
  get #knowsTopics(): boolean {
    return this.#host.metadata.controllerId !== null
  }

  #find(groupId: string, ifAbsent: number): AnyGroup | number {
    if (groupId === '') return errorCode.INVALID_GROUP_ID
    return this.#make(groupId, ({ groups }) => groups.get(groupId) ?? ifAbsent)
  }

  #make<T>(groupId: string, make: (state: GroupsOfPartition) => T): T | number {
    const state = this.#host.neighbours(groupId)
    return typeof state === 'number' ? state : make(state)
  }

  /** Replaces an empty group with one of another type. Its committed offsets are kept. */
  #replace<T>(group: AnyGroup, make: (state: GroupsOfPartition) => T): T | number {
    return this.#write(group.id, group.deletion())
      ? this.#make(group.id, make)
      : errorCode.COORDINATOR_NOT_AVAILABLE
  }

  /** Members write their own changes after these and wait for them, so this need not wait. */
  #write(groupId: string, changes: readonly Change[]): boolean {
    const { isWritten, settled } = this.#host.append(groupId, changes)
    background(settled, error => this.#host.onError(error))
    return isWritten
  }

  // ---- groups with members --------------------------------------------------------------------------------

  #upgrade(group: Group, nowMs: number): LiveGroup | number {
    const catalogue: TopicCatalogue = { hasChanged: true, find: this.#host.findTopic, matching: () => [] }
    const { policy } = this.#host
    const next = policy === 'upgrade' || policy === 'bidirectional' ? upgraded(group, catalogue) : null
    if (next === null) return errorCode.GROUP_ID_NOT_FOUND
    const changes = [...group.deletion(), ...changesBetween(group.id, emptyGroup, next)]
    if (!this.#write(group.id, changes)) return errorCode.COORDINATOR_NOT_AVAILABLE
    this.#host.log.info(`Upgraded group ${group.id} to the consumer protocol, because a member uses it`)
    // Members that are waiting in JoinGroup rejoin immediately, and get their assignment from the
    // coordinator.
    group.end(errorCode.REBALANCE_IN_PROGRESS)
    const made = this.#make(group.id, state => state.createConsumer(group.id, next))
    if (made instanceof LiveGroup) made.resume(nowMs)
    return made
  }

  /** Downgrades the group to the classic protocol if no member uses the consumer protocol any more. */
  downgradeIfClassic(group: AnyGroup, nowMs: number): void {
    if (!(group instanceof LiveGroup) || !hasOnlyClassicMembers(group.current)) return
    if (this.#host.policy !== 'downgrade' && this.#host.policy !== 'bidirectional') return
    const { current, id } = group
    if (!this.#write(id, [...changesBetween(id, current, emptyGroup), ...group.deletion()])) return
    this.#host.log.info(`Downgraded group ${id} to the classic protocol, because all its members use it`)
    const classic = this.#make(id, state => state.createClassic(id))
    if (typeof classic === 'number') return
    classic.restore(downgraded(current))
    classic.resume(nowMs)
    background(this.#host.persist(classic), error => this.#host.onError(error))
    classic.rebalance(nowMs)
  }
}
