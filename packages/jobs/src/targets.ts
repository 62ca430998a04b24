import { disksOf, type Target } from '@vivarium/broker/internal/planner'
import { Admin, type Cluster, KafkaError, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { partitionName, rebalance } from '@vivarium/kafka-protocol/internal'

interface Survey {
  /** The brokers that may receive replicas: those that are up, and not drained. */
  readonly targets: readonly Target[]
  /** The brokers that are up, but drained. */
  readonly drained: readonly number[]
  /** The size of each partition's largest replica, by `topic-partition`. */
  readonly sizes: ReadonlyMap<string, number>
  readonly warnings: readonly string[]
}

/** Asks the brokers for their disks. A broker that does not report them is planned without a disk limit. */
export async function surveyBrokers(cluster: Cluster): Promise<Survey> {
  const drained = (await rebalanceState(cluster))?.drained ?? []
  const sizes = new Map<string, number>()
  const warnings: string[] = []
  const ask = async ([id, { rack, host }]: [number, { rack: string | null; host: string }]) => {
    const directories = await new Admin(cluster).describeLogDirs(id).catch((error: unknown) => {
      if (!(error instanceof KafkaError)) throw error
      warnings.push(`the sizes on broker-${id} are unknown: ${error.message}`)
      return []
    })
    for (const replica of directories.flatMap(({ replicas }) => replicas))
      sizes.set(partitionName(replica), Math.max(sizes.get(partitionName(replica)) ?? 0, replica.sizeBytes))
    // A broker without a rack counts as its host, so that replicas are placed on different machines.
    return { id, rack: rack ?? host, disks: disksOf(directories) }
  }
  const brokers = await Promise.all([...cluster.brokers].map(ask))
  return {
    targets: brokers.filter(({ id }) => !drained.includes(id)),
    drained: drained.filter(id => cluster.brokers.has(id)),
    sizes,
    warnings,
  }
}

/**
 * Returns the state of the controller's rebalancer. Returns null for Apache's controller, which has none, and
 * for a client without the ACL Alter on the cluster.
 */
export async function rebalanceState(cluster: Cluster) {
  await cluster.refresh([])
  const { controllerId } = cluster
  if (!(await cluster.connection(controllerId)).versions.has(rebalance.key)) return null
  const response = await cluster.broker(controllerId, rebalance, {})
  if (response.errorCode === errorCode.CLUSTER_AUTHORIZATION_FAILED) return null
  if (response.errorCode !== errorCode.NONE)
    throw new ServerError(response.errorCode, 'the state of the rebalance')
  return response
}
