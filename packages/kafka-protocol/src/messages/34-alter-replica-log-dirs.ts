import { api, array, type Infer, int32, string } from '../schema.ts'
import { partitionError, partitionsByName } from './common-structs.ts'

/**
 * Moves replicas between the log directories of a broker. See AlterReplicaLogDirsRequest.json in Apache
 * Kafka.
 */
export const alterReplicaLogDirs = api(
  { key: 34, name: 'AlterReplicaLogDirs', versions: [0, 2], flexibleFrom: 2 },
  {
    dirs: array({
      path: string(),
      topics: array(partitionsByName),
    }),
  },
  {
    throttleTimeMs: int32(),
    results: array({
      topicName: string(),
      partitions: array(partitionError),
    }),
  },
)
export type AlterReplicaLogDirsRequest = Infer<typeof alterReplicaLogDirs.request>
export type AlterReplicaLogDirsResponse = Infer<typeof alterReplicaLogDirs.response>
