/**
 * Keeps fencing tokens from going back. They are zxids, whose upper half is the ensemble's epoch, and a new
 * ensemble starts at epoch 1. A store that has seen a token of the old ensemble would reject every new leader.
 */
import { sleep } from '@vivarium/platform'
import { epochOf } from '@vivarium/zookeeper-protocol'
import { epochRequestPath, maxRequestedEpoch } from '@vivarium/zookeeper-protocol/internal'
import type { Connections } from '../connections.ts'
import type { Backup } from '../repository/format.ts'
import { ifDenied, ifMissing } from '../znodes/paths.ts'

/** Covers the elections of the old ensemble after the backup. */
const epochMargin = 1_000n
const maxAttempts = 4
const retryMs = 250

/** Raises the ensemble's epoch above that of the backup, and warns if its servers do not follow. */
export async function raiseEpoch(connections: Connections, backup: Backup): Promise<void> {
  const { reporter } = connections
  const saved = epochOf(BigInt(backup.znodes.zxid))
  const wanted = saved + epochMargin
  const target = wanted < maxRequestedEpoch ? wanted : maxRequestedEpoch
  const reached = await request(connections, target).catch(ifDenied)
  if (reached !== null && reached >= wanted) return
  const cause =
    reached === null
      ? `this user may not create ${epochRequestPath}`
      : reached < target
        ? 'only Vivarium’s servers from 0.7 on can raise it'
        : 'brokers need it below 2²¹'
  reporter.warn(
    `ZooKeeper’s epoch is not raised to ${wanted}, because ${cause}. Fencing tokens of locks and elections may be lower than before. Fix: before you start the applications, reset the highest token that your data stores remember`,
  )
}

/** Resolves to the epoch that the ensemble has afterwards. */
async function request({ zk, cluster }: Connections, epoch: bigint): Promise<bigint> {
  const write = async () => {
    if ((await zk.exists(epochRequestPath)) === null)
      await zk.create(epochRequestPath, '', { mode: 'ephemeral' })
    // The znode of a killed restore disappears with its session. The next attempt then creates it again.
    const stat = await zk.setData(epochRequestPath, `${epoch}`).catch(ifMissing)
    return epochOf(stat?.mzxid ?? 0n)
  }
  let reached = await zk.retry(write)
  // The write that makes the request belongs to the old epoch. Only a later one shows the result.
  for (let attempt = 1; reached < epoch && attempt < maxAttempts; attempt++) {
    await sleep(cluster.clock, retryMs)
    reached = await zk.retry(write)
  }
  await zk.retry(() => zk.delete(epochRequestPath)).catch(ifMissing)
  return reached
}
