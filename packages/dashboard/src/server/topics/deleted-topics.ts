import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { listKept, obstacleToUndelete, undelete } from '@vivarium/kafka-client/internal'
import type { DeletedTopics, TopicToUndelete } from '../../api/topics.ts'
import { RequestError } from '../http.ts'

const maxListed = 200
const advice = { byId: 'undelete the older one of the two', partial: 'allow lost partitions' }

/** Lists the deleted topics that the brokers still keep. `isOpen` tells which topics may be shown. */
export async function listDeletedTopics(
  cluster: Cluster,
  isOpen: (name: string) => boolean,
): Promise<DeletedTopics> {
  try {
    const kept = (await listKept(cluster, null)).filter(({ name }) => isOpen(name)).reverse()
    const topics = kept
      .slice(0, maxListed)
      .map(({ name, topicId, deletedMs, expiresMs, sizeBytes, partitions }) => ({
        name,
        topicId,
        deletedMs,
        expiresMs,
        sizeBytes,
        partitions: partitions.length,
      }))
    return { topics, total: kept.length, problem: null }
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return { topics: [], total: 0, problem: error.message }
  }
}

/**
 * Restores a topic, and returns notices about side effects. The user's permissions are checked for `name`, so
 * this function rejects a `topicId` that belongs to a topic with a different name.
 */
export async function undeleteTopic(
  cluster: Cluster,
  name: string,
  { topicId, isPartial }: TopicToUndelete,
): Promise<string[]> {
  const kept = (await listKept(cluster, name)).find(topic => topic.topicId === topicId)
  if (kept === undefined)
    throw new RequestError(404, `The brokers keep no deleted topic ${name} with the id ${topicId}`)
  const obstacle = await obstacleToUndelete(cluster, kept, { isPartial, advice })
  if (obstacle !== null) throw new RequestError(409, `Cannot undelete topic ${name}: ${obstacle}`)
  return (await undelete(cluster, kept, { isPartial, advice })).notices
}
