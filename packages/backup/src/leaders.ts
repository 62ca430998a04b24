import { type Cluster, ServerError, type TopicPartition } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { BackupError } from './backup-error.ts'

const connectionsPerBroker = 8

export class DeletedTopicError extends BackupError {}

/**
 * Returns the name of the connection over which a worker transfers records. The workers share a small number
 * of connections to each broker.
 */
export const laneOf = (worker: number) => `fetch ${worker % connectionsPerBroker}` as const

/**
 * Calls `ask` with the leader of a partition. After a retriable error, it looks up the leader and calls
 * again.
 */
export function atLeader<T>(
  cluster: Cluster,
  { topic, partition }: TopicPartition,
  ask: (leader: number) => Promise<T>,
): Promise<T> {
  let attempts = 0
  return cluster.retry(async () => {
    if (attempts++ > 0 && (await cluster.topics([topic])).length === 0)
      throw new DeletedTopicError(`Topic ${topic} has been deleted`)
    const leader = cluster.leaderOf(topic, partition)
    if (leader === null) throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, `${topic}-${partition}`)
    return ask(leader)
  })
}
