import { api, array, bool, type Infer, int16, int32, int64, string } from '../schema.ts'
import { partitionsByName } from './common-structs.ts'

const topicResult = {
  name: string(),
  resultsByPartition: array({ partitionIndex: int32(), partitionErrorCode: int16() }),
}

/** Adds partitions to a transaction. See AddPartitionsToTxnRequest.json in Apache Kafka. */
export const addPartitionsToTxn = api(
  { key: 24, name: 'AddPartitionsToTxn', versions: [0, 5], flexibleFrom: 3 },
  {
    transactions: array(
      {
        transactionalId: string({ since: 4 }),
        producerId: int64({ since: 4 }),
        producerEpoch: int16({ since: 4 }),
        verifyOnly: bool({ since: 4 }),
        topics: array(partitionsByName, { since: 4 }),
      },
      { since: 4 },
    ),
    v3AndBelowTransactionalId: string({ until: 3 }),
    v3AndBelowProducerId: int64({ until: 3 }),
    v3AndBelowProducerEpoch: int16({ until: 3 }),
    v3AndBelowTopics: array(partitionsByName, { until: 3 }),
  },
  {
    throttleTimeMs: int32(),
    errorCode: int16({ since: 4, ignorable: true }),
    resultsByTransaction: array(
      {
        transactionalId: string({ since: 4 }),
        topicResults: array(topicResult, { since: 4 }),
      },
      { since: 4 },
    ),
    resultsByTopicV3AndBelow: array(topicResult, { until: 3 }),
  },
)
export type AddPartitionsToTxnRequest = Infer<typeof addPartitionsToTxn.request>
export type AddPartitionsToTxnResponse = Infer<typeof addPartitionsToTxn.response>
