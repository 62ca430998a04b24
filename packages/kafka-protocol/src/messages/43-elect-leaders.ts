import { api, array, type Infer, int8, int16, int32, string } from '../schema.ts'
import { partitionsByTopic } from './common-structs.ts'

/** Elects partition leaders. See ElectLeadersRequest.json in Apache Kafka. */
export const electLeaders = api(
  { key: 43, name: 'ElectLeaders', versions: [0, 2], flexibleFrom: 2 },
  {
    electionType: int8({ since: 1 }),
    topicPartitions: array(partitionsByTopic, { nullableSince: 0 }),
    timeoutMs: int32({ default: 60000 }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16({ since: 1 }),
    replicaElectionResults: array({
      topic: string(),
      partitionResult: array({
        partitionId: int32(),
        errorCode: int16(),
        errorMessage: string({ nullableSince: 0 }),
      }),
    }),
  },
)
export type ElectLeadersRequest = Infer<typeof electLeaders.request>
export type ElectLeadersResponse = Infer<typeof electLeaders.response>
