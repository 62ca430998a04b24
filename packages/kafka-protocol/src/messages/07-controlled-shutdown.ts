import { api, array, type Infer, int16, int32, int64, string } from '../schema.ts'

/**
 * A broker asks the controller to move leadership of its partitions before a graceful shutdown. See
 * ControlledShutdownRequest.json in Apache Kafka.
 */
export const controlledShutdown = api(
  { key: 7, name: 'ControlledShutdown', versions: [0, 3], flexibleFrom: 3 },
  {
    brokerId: int32(),
    brokerEpoch: int64({ since: 2, default: -1, ignorable: true }),
  },
  {
    errorCode: int16(),
    remainingPartitions: array({
      topicName: string(),
      partitionIndex: int32(),
    }),
  },
)
export type ControlledShutdownRequest = Infer<typeof controlledShutdown.request>
export type ControlledShutdownResponse = Infer<typeof controlledShutdown.response>
