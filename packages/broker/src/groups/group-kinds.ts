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

/** Values of `group.consumer.migration.policy`: changes of kind that are allowed while a group has members. */
type Policy = 'disabled' | 'upgrade' | 'downgrade' | 'bidirectional'

/** The parts of the coordinator that this uses. */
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
 * Finds groups for requests of the classic protocol and of the new one (KIP-848). A group without members takes the kind of the first
 * that joins. One with members changes its kind when the first client with the new protocol joins, and when the last one has left.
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

  /** The same for a member that joins. Only one without an id creates a group. */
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

  /** Returns the group for a heartbeat of the new protocol, or the error. Only a new member creates a group. */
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

  /** Returns a share group, and creates it if allowed. Such a group keeps its kind. */
  share(groupId: string, mayCreate: boolean): LiveShareGroup | number {
    if (!this.#knowsTopics) return errorCode.COORDINATOR_LOAD_IN_PROGRESS
    const found = this.#find(groupId, errorCode.GROUP_ID_NOT_FOUND)
    if (found instanceof LiveShareGroup) return found
    if (typeof found === 'object') return errorCode.GROUP_ID_NOT_FOUND
    return found === errorCode.GROUP_ID_NOT_FOUND && mayCreate
      ? this.#make(groupId, state => state.createShare(groupId))
      : found
  }

  /** Without knowing the topics, a group would take all partitions away from its members. */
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

  /** Deletes the records of a group without members and makes another in its place. Its offsets stay. */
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

  // ---- groups with members ----------------------------------------------------------------------------------------------------

  #upgrade(group: Group, nowMs: number): LiveGroup | number {
    const catalogue: TopicCatalogue = { hasChanged: true, find: this.#host.findTopic, matching: () => [] }
    const { policy } = this.#host
    const next = policy === 'upgrade' || policy === 'bidirectional' ? upgraded(group, catalogue) : null
    if (next === null) return errorCode.GROUP_ID_NOT_FOUND
    const changes = [...group.deletion(), ...changesBetween(group.id, emptyGroup, next)]
    if (!this.#write(group.id, changes)) return errorCode.COORDINATOR_NOT_AVAILABLE
    this.#host.log.info(`Group ${group.id} uses the new protocol now, because a member does`)
    // Members that wait for the others join again at once, and get their partitions from the coordinator.
    group.end(errorCode.REBALANCE_IN_PROGRESS)
    const made = this.#make(group.id, state => state.createConsumer(group.id, next))
    if (made instanceof LiveGroup) made.resume(nowMs)
    return made
  }

  /** Changes the group back to the classic protocol if no member uses the new one any more. */
  downgradeIfClassic(group: AnyGroup, nowMs: number): void {
    if (!(group instanceof LiveGroup) || !hasOnlyClassicMembers(group.current)) return
    if (this.#host.policy !== 'downgrade' && this.#host.policy !== 'bidirectional') return
    const { current, id } = group
    if (!this.#write(id, [...changesBetween(id, current, emptyGroup), ...group.deletion()])) return
    this.#host.log.info(`Group ${id} uses the classic protocol again, because all its members do`)
    const classic = this.#make(id, state => state.createClassic(id))
    if (typeof classic === 'number') return
    classic.restore(downgraded(current))
    classic.resume(nowMs)
    background(this.#host.persist(classic), error => this.#host.onError(error))
    classic.rebalance(nowMs)
  }
}
