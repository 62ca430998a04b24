import type { AlterReplicaLogDirsRequest } from '@vivarium/kafka-protocol'
import { alterReplicaLogDirs } from '@vivarium/kafka-protocol'
import { handler } from '../requests/handler.ts'
import { type Permission, refusedTopic } from '../requests/permissions.ts'

export const permission: Permission = {
  needs: ['Alter Cluster'],
  refuse: ({ dirs }: AlterReplicaLogDirsRequest, code) => ({
    results: dirs.flatMap(({ topics }) =>
      topics.map(topic => ({ topicName: topic.name, partitions: refusedTopic(topic, code).partitions })),
    ),
  }),
}

/**
 * Moves replicas to other log directories of this broker (KIP-113). Responds as soon as the moves have
 * started; DescribeLogDirs shows their progress.
 */
export default handler(alterReplicaLogDirs, [0, 2], (request, _context, { replicas }) => {
  const moves = request.dirs.flatMap(({ path, topics }) =>
    topics.map(({ name, partitions }) => ({
      name,
      answers: partitions.map(partitionIndex => ({
        partitionIndex,
        errorCode: replicas.moveReplica(name, partitionIndex, path),
      })),
    })),
  )
  const byTopic = Map.groupBy(moves, ({ name }) => name)
  return {
    results: Array.from(byTopic, ([topicName, list]) => ({
      topicName,
      partitions: list.flatMap(({ answers }) => answers),
    })),
  }
})
