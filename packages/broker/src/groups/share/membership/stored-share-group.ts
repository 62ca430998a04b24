import {
  decodeStored,
  encodeStored,
  shareGroupAssignmentKey,
  shareGroupAssignmentValue,
  shareGroupKey,
  shareGroupMemberKey,
  shareGroupMemberValue,
  shareGroupTargetEpochKey,
  shareGroupTargetEpochValue,
  shareGroupTargetKey,
  shareGroupTargetValue,
  shareGroupTopicsKey,
  shareGroupTopicsValue,
  shareGroupValue,
} from '@vivarium/kafka-protocol'
import { assignedTopics, setOf } from '../../consumer/stored-group.ts'
import type { Change } from '../../decisions.ts'
import {
  emptyShareGroup,
  isSameSet,
  newMember,
  type SharedTopic,
  type ShareGroup,
  type ShareMember,
  withMember,
  withoutMember,
} from './share-group.ts'

/** The records that turn one group state into the next. */
export function shareChangesBetween(groupId: string, before: ShareGroup, after: ShareGroup): Change[] {
  const ofGroup = { groupId }
  const changes: Change[] = []
  const put = (key: Buffer, value: Buffer | null) => changes.push({ key, value })
  for (const memberId of before.members.keys()) {
    if (after.members.has(memberId)) continue
    const ofMember = { groupId, memberId }
    put(encodeStored(shareGroupAssignmentKey, 14, ofMember), null)
    put(encodeStored(shareGroupTargetKey, 13, ofMember), null)
    put(encodeStored(shareGroupMemberKey, 10, ofMember), null)
  }
  for (const [memberId, member] of after.members) {
    const known = before.members.get(memberId)
    if (known === member || (known !== undefined && metadataOf(known).equals(metadataOf(member)))) continue
    put(encodeStored(shareGroupMemberKey, 10, { groupId, memberId }), metadataOf(member))
  }
  if (after.initialized !== before.initialized || after.unsettled !== before.unsettled)
    put(encodeStored(shareGroupTopicsKey, 15, ofGroup), topicsIn(after))
  if (after.epoch !== before.epoch)
    put(encodeStored(shareGroupKey, 11, ofGroup), encodeStored(shareGroupValue, 0, { epoch: after.epoch }))
  for (const [memberId, target] of after.targets) {
    const known = before.targets.get(memberId)
    if (known === target || (known !== undefined && isSameSet(known, target))) continue
    const value = encodeStored(shareGroupTargetValue, 0, { topicPartitions: assignedTopics(target) })
    put(encodeStored(shareGroupTargetKey, 13, { groupId, memberId }), value)
  }
  if (after.targetEpoch !== before.targetEpoch) {
    const value = encodeStored(shareGroupTargetEpochValue, 0, { assignmentEpoch: after.targetEpoch })
    put(encodeStored(shareGroupTargetEpochKey, 12, ofGroup), value)
  }
  for (const [memberId, member] of after.members) {
    const known = before.members.get(memberId)
    if (known === member || (known !== undefined && assignmentOf(known).equals(assignmentOf(member))))
      continue
    put(encodeStored(shareGroupAssignmentKey, 14, { groupId, memberId }), assignmentOf(member))
  }
  return changes
}

/** The tombstones that delete an empty group. */
export function shareDeletionOf(groupId: string): Change[] {
  return [
    encodeStored(shareGroupTargetEpochKey, 12, { groupId }),
    encodeStored(shareGroupTopicsKey, 15, { groupId }),
    encodeStored(shareGroupKey, 11, { groupId }),
  ].map(key => ({ key, value: null }))
}

function metadataOf({ rackId, clientId, clientHost, topicNames }: ShareMember): Buffer {
  const names = { subscribedTopicNames: topicNames }
  return encodeStored(shareGroupMemberValue, 0, { rackId, clientId, clientHost, ...names })
}

function assignmentOf({ epoch, previousEpoch, assigned }: ShareMember): Buffer {
  return encodeStored(shareGroupAssignmentValue, 0, {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: 0,
    assignedPartitions: assignedTopics(assigned),
  })
}

function topicsIn({ initialized, unsettled }: ShareGroup): Buffer {
  const listOf = (topics: ReadonlyMap<string, SharedTopic>) =>
    Array.from(topics, ([topicId, { name, partitions }]) => ({
      topicId,
      topicName: name,
      partitions: [...partitions],
    }))
  return encodeStored(shareGroupTopicsValue, 0, {
    initializingTopics: listOf(unsettled),
    initializedTopics: listOf(initialized),
  })
}

// ---- reading ----------------------------------------------------------------------------------------------

const keySchemas = [
  shareGroupMemberKey,
  shareGroupKey,
  shareGroupTargetEpochKey,
  shareGroupTargetKey,
  shareGroupAssignmentKey,
  shareGroupTopicsKey,
]

/** The share group that a record is about; null if it is about something else. */
export function shareGroupIdIn(key: Buffer): string | null {
  const schema = keySchemas.find(({ versions }) => versions[0] === key.readInt16BE(0))
  return schema === undefined ? null : decodeStored(schema, key).value.groupId
}

/** Whether the record deletes its group. */
export function isShareDeletion(key: Buffer, value: Buffer | null): boolean {
  return value === null && key.readInt16BE(0) === shareGroupKey.versions[0]
}

/** Applies a record that `shareChangesBetween` or Apache's coordinator has created. */
export function replayedShare(group: ShareGroup, key: Buffer, value: Buffer | null): ShareGroup {
  switch (key.readInt16BE(0)) {
    case 10: {
      const { memberId } = decodeStored(shareGroupMemberKey, key).value
      if (value === null) return { ...withoutMember(group, memberId), epoch: group.epoch }
      const stored = decodeStored(shareGroupMemberValue, value).value
      const { rackId, clientId, clientHost, subscribedTopicNames: topicNames } = stored
      return withFields(group, memberId, { rackId, clientId, clientHost, topicNames })
    }
    case 11:
      return value === null
        ? emptyShareGroup
        : { ...group, epoch: decodeStored(shareGroupValue, value).value.epoch }
    case 12:
      return value === null
        ? group
        : { ...group, targetEpoch: decodeStored(shareGroupTargetEpochValue, value).value.assignmentEpoch }
    case 13: {
      const { memberId } = decodeStored(shareGroupTargetKey, key).value
      const targets = new Map(group.targets)
      if (value === null) targets.delete(memberId)
      else targets.set(memberId, setOf(decodeStored(shareGroupTargetValue, value).value.topicPartitions))
      return { ...group, targets }
    }
    case 14: {
      if (value === null) return group
      const { memberId } = decodeStored(shareGroupAssignmentKey, key).value
      const stored = decodeStored(shareGroupAssignmentValue, value).value
      return withFields(group, memberId, {
        epoch: stored.memberEpoch,
        previousEpoch: stored.previousMemberEpoch,
        assigned: setOf(stored.assignedPartitions),
      })
    }
    case 15: {
      if (value === null) return group
      const stored = decodeStored(shareGroupTopicsValue, value).value
      const mapOf = (topics: typeof stored.initializedTopics) =>
        new Map(
          topics.map(({ topicId, topicName: name, partitions }) => [
            topicId,
            { name, partitions: new Set(partitions) },
          ]),
        )
      return {
        ...group,
        initialized: mapOf(stored.initializedTopics),
        unsettled: mapOf(stored.initializingTopics),
      }
    }
    default:
      return group
  }
}

function withFields(group: ShareGroup, id: string, fields: Partial<ShareMember>): ShareGroup {
  return withMember(group, { ...(group.members.get(id) ?? newMember(id)), ...fields })
}
