import type { ZooKeeper } from '@vivarium/zookeeper-client'

/**
 * Checks whether ZooKeeper has lost data, and returns advice if so. Its servers disconnect a client that has seen newer transactions
 * than they have, without a reason, but accept `fresh`, which has seen none.
 */
export async function dataLossOf(
  fresh: ZooKeeper,
  seenZxid: bigint,
  timeoutMs: number,
): Promise<string | null> {
  try {
    await fresh.connected(timeoutMs)
    await fresh.sync('/')
    if (fresh.lastZxid >= seenZxid) return null
    return (
      `ZooKeeper has lost data: this broker has seen transaction 0x${seenZxid.toString(16)}, which the ensemble no longer has. ` +
      'Fix: mount the volumes of the ZooKeeper servers again, or restore their dataDir from a backup and restart the brokers. ' +
      'Do not delete meta.properties'
    )
  } finally {
    await fresh.close()
  }
}
