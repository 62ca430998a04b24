import { Admin, type Cluster, type ConfigResource, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'

/**
 * Alters configs; a null value deletes one. It does not wait for the brokers: partitions are often reassigned because a broker is
 * slow.
 */
export function changeConfigs(
  cluster: Cluster,
  owner: ConfigResource,
  changes: Readonly<Record<string, string | null>>,
): Promise<void> {
  return new Admin(cluster).alterConfigs(owner, changes, { awaitsBrokers: false })
}

/** Returns the config overrides of a topic or broker; null if it does not exist. */
export async function ownConfigs(
  cluster: Cluster,
  owner: ConfigResource,
  keys: readonly string[],
): Promise<Map<string, string> | null> {
  try {
    const configs = await new Admin(cluster).describeConfigs(owner, keys)
    return new Map(configs.filter(({ isOwn }) => isOwn).map(({ name, value }) => [name, value ?? '']))
  } catch (error) {
    if (error instanceof ServerError && error.code === errorCode.UNKNOWN_TOPIC_OR_PARTITION) return null
    throw error
  }
}
