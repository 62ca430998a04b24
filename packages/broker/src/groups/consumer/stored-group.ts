import {
  consumerGroupAssignmentKey,
  consumerGroupAssignmentValue,
  consumerGroupKey,
  consumerGroupMemberKey,
  consumerGroupMemberValue,
  consumerGroupRegexKey,
  consumerGroupRegexValue,
  consumerGroupTargetEpochKey,
  consumerGroupTargetEpochValue,
  consumerGroupTargetKey,
  consumerGroupTargetValue,
  consumerGroupTopicsKey,
  consumerGroupTopicsValue,
  consumerGroupValue,
  decodeStored,
  encodeStored,
} from '@vivarium/kafka-protocol'
import { topicsOf } from '../../coordination/topic-partitions.ts'
import type { Change } from '../decisions.ts'
import type { Partitions } from './assignors.ts'
import { without } from './consumer-group.ts'
import { type ConsumerGroup, type ConsumerMember, emptyGroup, newMember } from './group-state.ts'

/** Indexed by their numeric code in records. */
const states: readonly ConsumerMember['state'][] = ['stable', 'unrevoked', 'unreleased']
const none: Partitions = new Set()

/** The records that turn one group state into the next. */
export function changesBetween(groupId: string, before: ConsumerGroup, after: ConsumerGroup): Change[] {
  const ofGroup = { groupId }
  const changes: Change[] = []
  const put = (key: Buffer, value: Buffer | null) => changes.push({ key, value })
  for (const memberId of before.members.keys()) {
    if (after.members.has(memberId)) continue
    const ofMember = { groupId, memberId }
    put(encodeStored(consumerGroupAssignmentKey, 8, ofMember), null)
    put(encodeStored(consumerGroupTargetKey, 7, ofMember), null)
    put(encodeStored(consumerGroupMemberKey, 5, ofMember), null)
  }
  for (const [memberId, member] of after.members) {
    const known = before.members.get(memberId)
    if (known === member || (known !== undefined && isSameMetadata(known, member))) continue
    put(encodeStored(consumerGroupMemberKey, 5, { groupId, memberId }), metadataOf(member))
  }
  for (const regularExpression of before.regexes.keys())
    if (!after.regexes.has(regularExpression))
      put(encodeStored(consumerGroupRegexKey, 16, { groupId, regularExpression }), null)
  for (const [regularExpression, topics] of after.regexes)
    if (before.regexes.get(regularExpression) !== topics)
      put(
        encodeStored(consumerGroupRegexKey, 16, { groupId, regularExpression }),
        encodeStored(consumerGroupRegexValue, 0, { topics }),
      )
  if (after.topics !== before.topics) put(encodeStored(consumerGroupTopicsKey, 4, ofGroup), topicsIn(after))
  if (after.epoch !== before.epoch)
    put(
      encodeStored(consumerGroupKey, 3, ofGroup),
      encodeStored(consumerGroupValue, 0, { epoch: after.epoch }),
    )
  for (const [memberId, target] of after.targets) {
    const known = before.targets.get(memberId)
    if (known === target || (known?.size === target.size && known.isSubsetOf(target))) continue
    const value = encodeStored(consumerGroupTargetValue, 0, { topicPartitions: assignedTopics(target) })
    put(encodeStored(consumerGroupTargetKey, 7, { groupId, memberId }), value)
  }
  if (after.targetEpoch !== before.targetEpoch) {
    const value = encodeStored(consumerGroupTargetEpochValue, 0, { assignmentEpoch: after.targetEpoch })
    put(encodeStored(consumerGroupTargetEpochKey, 6, ofGroup), value)
  }
  for (const [memberId, member] of after.members) {
    const known = before.members.get(memberId)
    if (known === member || (known !== undefined && isSameAssignment(known, member))) continue
    put(encodeStored(consumerGroupAssignmentKey, 8, { groupId, memberId }), assignmentOf(member))
  }
  return changes
}

/** The tombstones that delete an empty group. */
export function deletionOf(groupId: string, { regexes }: ConsumerGroup): Change[] {
  return [
    ...Array.from(regexes.keys(), regularExpression =>
      encodeStored(consumerGroupRegexKey, 16, { groupId, regularExpression }),
    ),
    encodeStored(consumerGroupTargetEpochKey, 6, { groupId }),
    encodeStored(consumerGroupTopicsKey, 4, { groupId }),
    encodeStored(consumerGroupKey, 3, { groupId }),
  ].map(key => ({ key, value: null }))
}

function isSameMetadata(a: ConsumerMember, b: ConsumerMember): boolean {
  return metadataOf(a).equals(metadataOf(b))
}

function isSameAssignment(a: ConsumerMember, b: ConsumerMember): boolean {
  return assignmentOf(a).equals(assignmentOf(b))
}

function metadataOf(member: ConsumerMember): Buffer {
  const { instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, topicNames, assignor, classic } =
    member
  return encodeStored(consumerGroupMemberValue, 0, {
    instanceId,
    rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    subscribedTopicNames: topicNames,
    subscribedTopicRegex: member.topicRegex,
    serverAssignor: assignor,
    classicMemberMetadata: classic && {
      sessionTimeoutMs: classic.sessionTimeoutMs,
      supportedProtocols: classic.protocols,
    },
  })
}

function assignmentOf({ epoch, previousEpoch, state, assigned, revoking }: ConsumerMember): Buffer {
  return encodeStored(consumerGroupAssignmentValue, 0, {
    memberEpoch: epoch,
    previousMemberEpoch: previousEpoch,
    state: states.indexOf(state),
    assignedPartitions: assignedTopics(assigned),
    partitionsPendingRevocation: assignedTopics(revoking),
  })
}

function topicsIn({ topics }: ConsumerGroup): Buffer {
  return encodeStored(consumerGroupTopicsValue, 0, {
    topics: Array.from(topics, ([topicName, { id, partitionCount }]) => ({
      topicId: id,
      topicName,
      numPartitions: partitionCount,
    })),
  })
}

export function assignedTopics(partitions: Partitions): { topicId: string; partitions: number[] }[] {
  return topicsOf(partitions).map(({ name, partitions }) => ({ topicId: name, partitions }))
}

const keySchemas = [
  consumerGroupKey,
  consumerGroupTopicsKey,
  consumerGroupMemberKey,
  consumerGroupTargetEpochKey,
  consumerGroupTargetKey,
  consumerGroupAssignmentKey,
  consumerGroupRegexKey,
]

/** The group that a record belongs to; null if it is not a consumer-protocol group record. */
export function groupIdIn(key: Buffer): string | null {
  const schema = keySchemas.find(({ versions }) => versions[0] === key.readInt16BE(0))
  return schema === undefined ? null : decodeStored(schema, key).value.groupId
}

/** Whether the record deletes its group. */
export function isDeletion(key: Buffer, value: Buffer | null): boolean {
  return value === null && key.readInt16BE(0) === consumerGroupKey.versions[0]
}

/** Applies a record that `changesBetween` or Apache's coordinator has created. */
export function replayed(group: ConsumerGroup, key: Buffer, value: Buffer | null): ConsumerGroup {
  switch (key.readInt16BE(0)) {
    case 3:
      return value === null
        ? emptyGroup
        : { ...group, epoch: decodeStored(consumerGroupValue, value).value.epoch }
    case 4: {
      const { topics = [] } = value === null ? {} : decodeStored(consumerGroupTopicsValue, value).value
      const known = topics.map(
        ({ topicId, topicName, numPartitions }) =>
          [topicName, { id: topicId, partitionCount: numPartitions }] as const,
      )
      return { ...group, topics: new Map(known) }
    }
    case 5: {
      const { memberId } = decodeStored(consumerGroupMemberKey, key).value
      if (value === null) return { ...without(group, memberId), epoch: group.epoch }
      return withMember(group, memberId, metadataIn(value))
    }
    case 6:
      if (value === null) return group
      return {
        ...group,
        targetEpoch: decodeStored(consumerGroupTargetEpochValue, value).value.assignmentEpoch,
      }
    case 7: {
      const { memberId } = decodeStored(consumerGroupTargetKey, key).value
      const targets = new Map(group.targets)
      if (value === null) targets.delete(memberId)
      else targets.set(memberId, setOf(decodeStored(consumerGroupTargetValue, value).value.topicPartitions))
      return { ...group, targets }
    }
    case 8: {
      if (value === null) return group
      const { memberId } = decodeStored(consumerGroupAssignmentKey, key).value
      const stored = decodeStored(consumerGroupAssignmentValue, value).value
      return withMember(group, memberId, {
        epoch: stored.memberEpoch,
        previousEpoch: stored.previousMemberEpoch,
        state: states[stored.state] ?? 'stable',
        assigned: setOf(stored.assignedPartitions),
        revoking: setOf(stored.partitionsPendingRevocation),
      })
    }
    case 16: {
      const { regularExpression } = decodeStored(consumerGroupRegexKey, key).value
      const regexes = new Map(group.regexes)
      if (value === null) regexes.delete(regularExpression)
      else regexes.set(regularExpression, decodeStored(consumerGroupRegexValue, value).value.topics)
      return { ...group, regexes }
    }
    default:
      return group
  }
}

function metadataIn(value: Buffer): Partial<ConsumerMember> {
  const stored = decodeStored(consumerGroupMemberValue, value).value
  const { instanceId, rackId, clientId, clientHost, rebalanceTimeoutMs, classicMemberMetadata } = stored
  return {
    instanceId,
    rackId,
    clientId,
    clientHost,
    rebalanceTimeoutMs,
    topicNames: stored.subscribedTopicNames,
    topicRegex: stored.subscribedTopicRegex,
    assignor: stored.serverAssignor,
    classic: classicMemberMetadata && {
      sessionTimeoutMs: classicMemberMetadata.sessionTimeoutMs,
      protocols: classicMemberMetadata.supportedProtocols,
    },
  }
}

function withMember(group: ConsumerGroup, id: string, fields: Partial<ConsumerMember>): ConsumerGroup {
  const member = { ...(group.members.get(id) ?? newMember(id)), ...fields }
  return { ...group, members: new Map(group.members).set(id, member) }
}

export function setOf(topics: readonly { topicId: string; partitions: readonly number[] }[]): Partitions {
  if (topics.length === 0) return none
  return new Set(topics.flatMap(({ topicId, partitions }) => partitions.map(index => `${topicId} ${index}`)))
}
