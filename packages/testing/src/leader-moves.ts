import { Admin, type Cluster, ServerError, type TopicPartition } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'

/** Makes another in-sync replica the leader of a partition. Returns the id of its broker. */
export async function moveLeader(cluster: Cluster, topicPartition: TopicPartition): Promise<number> {
  const { topic, partition } = topicPartition
  const what = `moving the leader of ${topic}-${partition}`
  const { leader, replicas } = await partitionOf(cluster, topicPartition)
  if (replicas.length < 2)
    throw new Error(
      `${topic}-${partition} has no other replica: create the topic with a replicationFactor of 2 or more`,
    )
  return cluster.retry(async () => {
    const { leader: now, isr } = await partitionOf(cluster, topicPartition)
    if (now >= 0 && now !== leader) return now
    const next = isr.find(id => id !== leader)
    if (next === undefined) throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, what)
    // The first replica is the preferred leader.
    const order = [next, ...replicas.filter(id => id !== next)]
    await new Admin(cluster).alterPartitionReassignments([{ topic, partition, replicas: order }])
    for (const { error } of await new Admin(cluster).electLeaders([topicPartition]))
      if (error !== null && error.code !== errorCode.ELECTION_NOT_NEEDED) throw error
    throw new ServerError(errorCode.LEADER_NOT_AVAILABLE, what)
  })
}

async function partitionOf(cluster: Cluster, { topic, partition }: TopicPartition) {
  const [found] = await cluster.refresh([topic])
  const topicPartition = found?.partitions[partition]
  if (topicPartition === undefined) throw new Error(`there is no partition ${topic}-${partition}`)
  return topicPartition
}
