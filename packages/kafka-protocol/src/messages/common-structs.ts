// Structs that several messages have, with the same fields in all versions.
import { array, int8, int16, int32, int64, string, uuid } from '../schema.ts'

export const partitionsByName = { name: string(), partitions: array(int32()) }
export const partitionsByTopic = { topic: string(), partitions: array(int32()) }
export const partitionsByTopicId = { topicId: uuid(), partitions: array(int32()) }
export const partitionIndexesByName = { name: string(), partitionIndexes: array(int32()) }
export const partitionError = { partitionIndex: int32(), errorCode: int16() }
export const configEntry = { name: string(), value: string({ nullableSince: 0 }) }
export const principal = { principalType: string(), principalName: string() }
export const quotaEntity = { entityType: string(), entityName: string({ nullableSince: 0 }) }
export const leaderAndEpoch = { leaderId: int32(), leaderEpoch: int32() }

export const aclFilter = {
  resourceTypeFilter: int8(),
  resourceNameFilter: string({ nullableSince: 0 }),
  patternTypeFilter: int8({ since: 1, default: 3 }),
  principalFilter: string({ nullableSince: 0 }),
  hostFilter: string({ nullableSince: 0 }),
  operation: int8(),
  permissionType: int8(),
}

export const describedAssignment = {
  topicPartitions: array({ topicId: uuid(), topicName: string(), partitions: array(int32()) }),
}

export const acknowledgementBatch = {
  firstOffset: int64(),
  lastOffset: int64(),
  acknowledgeTypes: array(int8()),
}

export const nodeEndpoint = {
  nodeId: int32(),
  host: string(),
  port: int32(),
  rack: string({ nullableSince: 0, default: null }),
}

export const stateBatch = {
  firstOffset: int64(),
  lastOffset: int64(),
  deliveryState: int8(),
  deliveryCount: int16(),
}
