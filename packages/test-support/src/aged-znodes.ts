import type { ZooKeeperServer } from '@vivarium/zookeeper-server'

/**
 * Sets the counters of a znode as if it had been used for years, and stores them in a snapshot. Restart the
 * server before the next write, because a leader has already computed the digest for that.
 */
export async function ageZnode(
  { tree, database }: ZooKeeperServer,
  path: string,
  counters: { cversion?: number; version?: number },
): Promise<void> {
  Object.assign(tree.nodes.get(path)!, counters)
  tree.recomputeDigest()
  await database.saveSnapshot()
}
