import { api, array, type Infer, int16, int32, string, struct } from '../schema.ts'
import { consumerGroupDescribe } from './69-consumer-group-describe.ts'
import { describedAssignment } from './common-structs.ts'

/** Describes share groups (KIP-932). See ShareGroupDescribeRequest.json in Apache Kafka. */
export const shareGroupDescribe = api(
  { key: 77, name: 'ShareGroupDescribe', versions: [0, 1], flexibleFrom: 0 },
  consumerGroupDescribe.request,
  {
    throttleTimeMs: int32(),
    groups: array({
      errorCode: int16(),
      errorMessage: string({ nullableSince: 0, default: null }),
      groupId: string(),
      groupState: string(),
      groupEpoch: int32(),
      assignmentEpoch: int32(),
      assignorName: string(),
      members: array({
        memberId: string(),
        rackId: string({ nullableSince: 0, default: null }),
        memberEpoch: int32(),
        clientId: string(),
        clientHost: string(),
        subscribedTopicNames: array(string()),
        assignment: struct(describedAssignment),
      }),
      authorizedOperations: int32({ default: -2147483648 }),
    }),
  },
)
export type ShareGroupDescribeRequest = Infer<typeof shareGroupDescribe.request>
export type ShareGroupDescribeResponse = Infer<typeof shareGroupDescribe.response>
