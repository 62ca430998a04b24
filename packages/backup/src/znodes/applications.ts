/**
 * Restores the znodes of applications, which may lie anywhere in the ensemble.
 *
 * Other Kafka clusters may share the ensemble. Their znodes are in the backup too, but recreating them would
 * bring back topics and ACLs that those clusters have deleted since. A chroot is left alone if it held
 * another cluster at the time of the backup, or if it holds another cluster now.
 */
import { paths } from '@vivarium/broker/metadata'
import { parentOf } from '@vivarium/zookeeper-protocol'
import type { Connections } from '../connections.ts'
import { inParallel } from '../parallel.ts'
import type { Backup, SavedZnode } from '../repository/format.ts'
import { digestOf } from '../repository/object-names.ts'
import { kindOf } from './kafka-znodes.ts'
import { ifDenied, ifMissing, isWithin } from './paths.ts'
import { createZnodes } from './znode-creation.ts'

const concurrency = 64
/** Every broker creates these znodes when it starts. A chroot that has both belongs to a Kafka cluster. */
const kafkaSignature = [paths.brokerIds, paths.topics]

export interface ApplicationPlan {
  /** The znodes that the restore creates. */
  missing: SavedZnode[]
  /**
   * The znodes that already exist in the target ensemble, and either have the backed-up data or cannot be
   * read by this user.
   */
  existing: SavedZnode[]
  /** The chroots of other Kafka clusters. An empty string stands for the root. */
  skippedChroots: string[]
}

/** Selects the saved znodes that belong to applications, and not to this or another Kafka cluster. */
export async function selectApplicationZnodes(
  connections: Connections,
  backup: Backup,
  znodes: readonly SavedZnode[],
): Promise<{ selected: SavedZnode[]; neighbours: string[] }> {
  const { chroot, reporter } = connections
  const candidates = znodes.filter(
    ({ path }) => path !== '/' && kindOf(path, backup.chroot) === 'application',
  )
  const neighbours = await findNeighbours(connections, znodes)
  const belongsTo = (neighbour: string, path: string) => {
    // The other cluster does not own its whole subtree if it has no chroot, or if its chroot contains the
    // chroot that is being restored. In these cases, only Kafka's own znodes count as belonging to that
    // cluster.
    const isShared =
      neighbour === '' || (backup.chroot.length > neighbour.length && isWithin(path, backup.chroot))
    if (!isShared) return isWithin(path, neighbour)
    return kindOf(path, neighbour) !== 'application' || isWithin(path, `${neighbour}/consumers`)
  }
  const selected: SavedZnode[] = []
  const select = (znode: SavedZnode) => {
    const { path } = znode
    if (neighbours.some(neighbour => belongsTo(neighbour, path))) return
    if (kindOf(path, chroot) === 'application') selected.push(znode)
    else reporter.warn(`The znode ${path} is skipped, because the brokers of this cluster use that path`)
  }
  for (const znode of candidates) select(znode)
  return { selected, neighbours }
}

export async function planApplications(
  connections: Connections,
  backup: Backup,
  znodes: readonly SavedZnode[],
): Promise<ApplicationPlan> {
  const { zk, reporter } = connections
  const { selected, neighbours } = await selectApplicationZnodes(connections, backup, znodes)
  const plan: ApplicationPlan = { missing: [], existing: [], skippedChroots: neighbours }
  const compare = async (znode: SavedZnode) => {
    const { path } = znode
    const readData = async () => ({ found: await zk.getData(path).catch(ifMissing) })
    const readable = await zk.retry(readData).catch(ifDenied)
    if (readable === null) {
      reporter.warn(`The znode ${path} exists and keeps its data, which this user may not read`)
      plan.existing.push(znode)
    } else if (readable.found === null) plan.missing.push(znode)
    else if ((readable.found.data?.toString('base64') ?? '') === (znode.data ?? '')) plan.existing.push(znode)
    else reporter.warn(`The znode ${path} exists with other data, and is left as it is`)
  }
  await inParallel(selected, compare, concurrency)
  return plan
}

export function restoreApplications(
  { zk, reporter }: Connections,
  backup: Backup,
  { missing, existing }: ApplicationPlan,
): Promise<void> {
  // `createZnodes` adds a temporary identity to the ACLs, so that it can create children of protected znodes.
  // Derive that identity's secret from the manifest: a retried restore then gets the same secret, and nobody
  // can compute it without access to the backup.
  const secret = digestOf([Buffer.from(JSON.stringify(backup))])
  return createZnodes(zk, missing, existing, reporter, secret)
}

async function findNeighbours({ zk, chroot }: Connections, znodes: readonly SavedZnode[]): Promise<string[]> {
  const saved = new Set(znodes.map(({ path }) => path))
  const parents = new Set(Array.from(saved, path => (parentOf(path) ?? '/').replace(/^\/$/, '')))
  const neighbours: string[] = []
  const isLive = async (root: string) => {
    for (const path of kafkaSignature) {
      // Treat a permission error as proof that the znode exists, because ZooKeeper checks ACLs only on
      // existing znodes.
      const exists = await zk.retry(async () => (await zk.exists(root + path)) !== null).catch(ifDenied)
      if (exists === false) return false
    }
    return true
  }
  const check = async (root: string) => {
    // A backup omits its own cluster's `/brokers` subtree, so any `/brokers` znodes in the backup belong to
    // another Kafka cluster.
    const wasNeighbour = kafkaSignature.every(path => saved.has(root + path))
    if (wasNeighbour || (root !== chroot && (await isLive(root)))) neighbours.push(root)
  }
  await inParallel(parents, check, concurrency)
  return neighbours.sort()
}
