import { Admin, type Cluster, KafkaError, type PartitionOffset } from '@vivarium/kafka-client'
import { groupProgress } from '@vivarium/kafka-client/internal'

/** Groups that are asked about at a time. */
const parallel = 16

export interface GroupOffsets {
  id: string
  committed: readonly PartitionOffset[]
}

/** The committed offsets of every group. */
export async function offsetsOfGroups(cluster: Cluster): Promise<GroupOffsets[]> {
  const waiting = (await new Admin(cluster).listGroups()).map(({ groupId }) => groupId)
  const groups: GroupOffsets[] = []
  const work = async () => {
    for (let id = waiting.pop(); id !== undefined; id = waiting.pop()) {
      try {
        groups.push({ id, committed: await groupProgress(cluster, id) })
      } catch (error) {
        // The group has just been deleted, or its coordinator changes: the next answer has it.
        if (!(error instanceof KafkaError)) throw error
      }
    }
  }
  await Promise.all(Array.from({ length: parallel }, work))
  return groups
}
