import { array, int8, int32, stored, string, uuid } from '../schema.ts'

// The records of a share group in `__consumer_offsets` (KIP-932). The records have the same names and
// versions as in Apache's JSON files.

const ofGroup = { groupId: string() }
const ofMember = { groupId: string(), memberId: string() }
const partitions = { topicId: uuid(), partitions: array(int32()) }
const namedPartitions = { topicId: uuid(), topicName: string(), partitions: array(int32()) }

/** The version of a key identifies the type of its record. */
const key = <F extends typeof ofGroup>(name: string, version: number, fields: F) =>
  stored({ name, versions: [version, version], flexibleFrom: null }, fields)

export const shareGroupMemberKey = key('ShareGroupMemberMetadataKey', 10, ofMember)
export const shareGroupKey = key('ShareGroupMetadataKey', 11, ofGroup)
export const shareGroupTargetEpochKey = key('ShareGroupTargetAssignmentMetadataKey', 12, ofGroup)
export const shareGroupTargetKey = key('ShareGroupTargetAssignmentMemberKey', 13, ofMember)
export const shareGroupAssignmentKey = key('ShareGroupCurrentMemberAssignmentKey', 14, ofMember)
export const shareGroupTopicsKey = key('ShareGroupStatePartitionMetadataKey', 15, ofGroup)

export const shareGroupMemberValue = stored(
  { name: 'ShareGroupMemberMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  {
    rackId: string({ nullableSince: 0, default: null }),
    clientId: string(),
    clientHost: string(),
    subscribedTopicNames: array(string()),
  },
)

export const shareGroupValue = stored(
  { name: 'ShareGroupMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  {
    epoch: int32(),
    /** Apache's MetadataHash is a 64-bit integer, which does not fit into a JavaScript number. */
    metadataHashHigh: int32(),
    metadataHashLow: int32(),
  },
)

export const shareGroupTargetEpochValue = stored(
  { name: 'ShareGroupTargetAssignmentMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  { assignmentEpoch: int32() },
)

export const shareGroupTargetValue = stored(
  { name: 'ShareGroupTargetAssignmentMemberValue', versions: [0, 0], flexibleFrom: 0 },
  { topicPartitions: array(partitions) },
)

export const shareGroupAssignmentValue = stored(
  { name: 'ShareGroupCurrentMemberAssignmentValue', versions: [0, 0], flexibleFrom: 0 },
  {
    memberEpoch: int32(),
    previousMemberEpoch: int32(),
    state: int8(),
    assignedPartitions: array(partitions),
  },
)

/** The partitions for which `__share_group_state` has state, or is initializing or deleting it. */
export const shareGroupTopicsValue = stored(
  { name: 'ShareGroupStatePartitionMetadataValue', versions: [0, 0], flexibleFrom: 0 },
  {
    initializingTopics: array(namedPartitions),
    initializedTopics: array(namedPartitions),
    deletingTopics: array({ topicId: uuid(), topicName: string() }),
  },
)
