import { Admin, type Cluster, ServerError } from '@vivarium/kafka-client'
import { availableOffsets, groupProgress, type LaggingGroup } from '@vivarium/kafka-client/internal'
import { isReplayGroup } from '@vivarium/monitor/internal'
import { formatAddress } from '@vivarium/platform'
import type { Sample } from './activity.ts'

/** Fetches the log end offsets of all partitions and the committed offsets of all groups. */
export async function takeSample(cluster: Cluster): Promise<Sample> {
  const topics = await cluster.refresh(null)
  const { clusterId, controllerId, brokers } = cluster
  const partitions = topics.flatMap(({ name: topic, partitions: list }) =>
    list.map(({ leader, replicas, isr }, partition) => ({
      topic,
      partition,
      leader,
      replicas: replicas.length,
      inSync: isr.length,
    })),
  )
  const online = partitions.filter(({ leader }) => leader >= 0)
  const offsetsAt = async (at: 'earliest' | 'latest') => {
    const { offsets } = await availableOffsets(cluster, online, at)
    return new Map(offsets.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
  }
  const [startOf, endOf] = await Promise.all([offsetsAt('earliest'), offsetsAt('latest')])
  const atMs = performance.now()
  const groups = await Promise.all(
    (await new Admin(cluster).listGroups({ mayBePartial: true }))
      .filter(({ groupId }) => !isReplayGroup(groupId))
      .map(async ({ groupId: id }) => ({
        id,
        ...(await readGroup(cluster, id)),
      })),
  )
  return {
    atMs,
    clusterId: clusterId ?? '',
    controller: controllerId,
    brokers: [...brokers].map(([id, address]) => ({ id, address: formatAddress(address) })),
    partitions: partitions.map(tp => ({
      ...tp,
      start: startOf.get(`${tp.topic} ${tp.partition}`) ?? null,
      end: endOf.get(`${tp.topic} ${tp.partition}`) ?? null,
    })),
    groups,
  }
}

async function readGroup(cluster: Cluster, id: string): Promise<LaggingGroup> {
  try {
    const [group] = await new Admin(cluster).describeConsumerGroups([id])
    return { ...group, committed: await groupProgress(cluster, id) }
  } catch (error) {
    // The group has been deleted since it was listed.
    if (error instanceof ServerError) return { committed: [] }
    throw error
  }
}
