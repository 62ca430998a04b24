import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { apiVersions } from '@vivarium/kafka-protocol'
import { reportIfBug } from '@vivarium/platform/internal/base'

/**
 * Busy brokers may need a few seconds to respond. A broker that takes longer than this is left out of the
 * results.
 */
const timeoutMs = 5_000
/** Name of this program in its requests. */
export const software = { clientSoftwareName: 'vivarium-dashboard', clientSoftwareVersion: '0.8.0' }

/** Finds out which brokers can be asked for data. */
export async function pingBrokers(
  cluster: Cluster,
  ids: readonly number[],
): Promise<ReadonlyMap<number, boolean>> {
  const answers = await Promise.all(
    ids.map(async id => {
      try {
        await cluster.broker(id, apiVersions, software, { timeoutMs })
        return [id, true] as const
      } catch (error) {
        reportIfBug(error)
        return [id, false] as const
      }
    }),
  )
  return new Map(answers)
}

/**
 * Returns the partitions whose leader responds. Metadata lists a killed broker as leader until the broker's
 * ZooKeeper session expires. Until then, a request that includes that broker's partitions would fail.
 */
export async function readable<T extends TopicPartition>(
  cluster: Cluster,
  partitions: readonly T[],
): Promise<T[]> {
  const unknown = partitions.filter(({ topic, partition }) => cluster.leaderOf(topic, partition) === null)
  if (unknown.length > 0) await cluster.refresh([...new Set(unknown.map(({ topic }) => topic))])
  const leaderOf = ({ topic, partition }: T) => cluster.leaderOf(topic, partition) ?? -1
  const isUp = await pingBrokers(cluster, [...new Set(partitions.map(leaderOf))])
  return partitions.filter(partition => isUp.get(leaderOf(partition)) === true)
}
