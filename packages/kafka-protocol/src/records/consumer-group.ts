import { array, bytes, int8, int32, int64, stored, string, struct, uuid } from '../schema.ts'

// The records that `__consumer_offsets` holds for a group that uses the consumer protocol (KIP-848). The
// records have the same names and versions as in Apache's JSON files.

const ofGroup = { groupId: string() }
const ofMember = { groupId: string(), memberId: string() }
const partitions = { topicId: uuid(), partitions: array(int32()) }

/** The version of a key identifies the type of its record. */
const key = <F extends typeof ofGroup>(name: string, version: number, fields: F) =>
  stored({ name, versions: [version, version], flexibleFrom: null }, fields)

export const consumerGroupKey = key('ConsumerGroupMetadataKey', 3, ofGroup)
export const consumerGroupTopicsKey = key('ConsumerGroupPartitionMetadataKey', 4, ofGroup)
export const consumerGroupMemberKey = key('ConsumerGroupMemberMetadataKey', 5, ofMember)
export const consumerGroupTargetEpochKey = key('ConsumerGroupTargetAssignmentMetadataKey', 6, ofGroup)
export const consumerGroupTargetKey = key('ConsumerGroupTargetAssignmentMemberKey', 7, ofMember)
export const consumerGroupAssignmentKey = key('ConsumerGroupCurrentMemberAssignmentKey', 8, ofMember)
export const consumerGroupRegexKey = key('ConsumerGroupRegularExpressionKey', 16, {
  groupId: string(),
  regularExpression: string(),
})

export const consumerGroupValue = stored(
  { name: 'ConsumerGroupMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  { epoch: int32() },
)

export const consumerGroupTopicsValue = stored(
  { name: 'ConsumerGroupPartitionMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  {
    topics: array({
      topicId: uuid(),
      topicName: string(),
      numPartitions: int32(),
      partitionMetadata: array({ partition: int32(), racks: array(string()) }),
    }),
  },
)

export const consumerGroupMemberValue = stored(
  { name: 'ConsumerGroupMemberMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  {
    instanceId: string({ nullableSince: 0, default: null }),
    rackId: string({ nullableSince: 0, default: null }),
    clientId: string(),
    clientHost: string(),
    subscribedTopicNames: array(string()),
    subscribedTopicRegex: string({ nullableSince: 0, default: null }),
    rebalanceTimeoutMs: int32({ default: -1 }),
    serverAssignor: string({ nullableSince: 0, default: null }),
    /** Set for members that still use the classic protocol. */
    classicMemberMetadata: struct(
      { sessionTimeoutMs: int32(), supportedProtocols: array({ name: string(), metadata: bytes() }) },
      { nullableSince: 0, default: null, tag: 0, taggedSince: 0 },
    ),
  },
)

export const consumerGroupTargetEpochValue = stored(
  { name: 'ConsumerGroupTargetAssignmentMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  { assignmentEpoch: int32() },
)

export const consumerGroupTargetValue = stored(
  { name: 'ConsumerGroupTargetAssignmentMemberValue', versions: [0, 0], flexibleFrom: 0 },
  { topicPartitions: array(partitions) },
)

export const consumerGroupAssignmentValue = stored(
  { name: 'ConsumerGroupCurrentMemberAssignmentValue', versions: [0, 0], flexibleFrom: 0 },
  {
    memberEpoch: int32(),
    previousMemberEpoch: int32(),
    state: int8(),
    assignedPartitions: array(partitions),
    partitionsPendingRevocation: array(partitions),
  },
)

export const consumerGroupRegexValue = stored(
  { name: 'ConsumerGroupRegularExpressionValue', versions: [0, 0], flexibleFrom: 0 },
  { topics: array(string()), version: int64(), timestamp: int64() },
)
