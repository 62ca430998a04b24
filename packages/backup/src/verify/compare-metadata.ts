/**
 * Compares the groups' offsets and the znodes of a backup with a running cluster.
 *
 * Unlike a record, an offset or a znode may be overwritten at any time, so a difference does not prove a
 * fault. It shows what has changed since the backup, or what a restored cluster lacks. Only the saved items
 * are looked up.
 */
import { isDeepStrictEqual } from 'node:util'
import { Admin, type PartitionOffset, ServerError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { type Connections, clusterIdOf, repositoryAccess } from '../connections.ts'
import { inParallel, smallTransfers } from '../parallel.ts'
import type { Backup, SavedZnode } from '../repository/format.ts'
import { withLeasedBackup } from '../repository/leases.ts'
import { readPositions } from '../repository/saved-positions.ts'
import { selectApplicationZnodes } from '../znodes/applications.ts'
import { contentOfEntity, entitiesAmong } from '../znodes/entities.ts'
import { ifDenied, ifMissing } from '../znodes/paths.ts'
import { dataOf } from '../znodes/znode-creation.ts'
import { hasHiddenHashes, savedOf } from '../znodes/znode-snapshot.ts'

export interface ItemComparison {
  equalCount: number
  /**
   * One line for each saved item that the cluster does not have in the same state. No line shows a znode's
   * data.
   */
  differences: string[]
}

export interface MetadataComparison {
  /** The committed offsets of consumer groups, and the start offsets of share groups. */
  offsets: ItemComparison
  /** Users, quotas, ACLs, configurations other than those of topics, and the znodes of applications. */
  znodes: ItemComparison
}

/** Describes how an item differs; null if it is equal. */
type Difference = string | null
type GroupOffset = PartitionOffset & { groupId: string }

const missing = 'missing in the cluster'
const unreadable = 'not compared, because this user may not read it'

export async function compareMetadata(connections: Connections, backup: Backup): Promise<MetadataComparison> {
  await clusterIdOf(connections)
  return withLeasedBackup(repositoryAccess(connections), backup.id, async () => ({
    offsets: summarize(await compareOffsets(connections, backup)),
    znodes: summarize(await compareZnodes(connections, backup)),
  }))
}

function summarize(items: ReadonlyMap<string, Difference>): ItemComparison {
  const differences: string[] = []
  for (const [name, difference] of items) if (difference !== null) differences.push(`${name}: ${difference}`)
  return { equalCount: items.size - differences.length, differences: differences.sort() }
}

async function compareOffsets(
  { cluster, repository }: Connections,
  backup: Backup,
): Promise<Map<string, Difference>> {
  const admin = new Admin(cluster)
  const positionsOf = await readPositions(repository, backup)
  const commits: GroupOffset[] = []
  const shares: GroupOffset[] = []
  for (const topic of backup.topics) {
    const positions = positionsOf(topic)
    for (const commit of positions.commits) commits.push(commit)
    for (const share of positions.shares)
      shares.push({ ...share, topic: topic.name, offset: share.startOffset })
  }

  const items = new Map<string, Difference>()
  const nameOf = ({ topic, partition }: PartitionOffset) => `${topic}-${partition}`
  const compareGroups = (saved: GroupOffset[], read: (groupId: string) => Promise<PartitionOffset[]>) =>
    inParallel(
      Map.groupBy(saved, ({ groupId }) => groupId),
      async ([groupId, positions]) => {
        const live = await read(groupId).catch(ifGroupUnavailable)
        const liveOffsets = new Map(live?.map(position => [nameOf(position), position.offset]))
        for (const position of positions)
          items.set(
            `group ${JSON.stringify(groupId)} in ${nameOf(position)}`,
            live === null
              ? unreadable
              : offsetDifference(position.offset, liveOffsets.get(nameOf(position)) ?? -1),
          )
      },
      smallTransfers,
    )
  await compareGroups(commits, groupId => admin.listConsumerGroupOffsets(groupId))
  await compareGroups(shares, groupId => admin.listShareGroupOffsets(groupId))
  return items
}

/** A handler for `catch` that returns no offsets for an unknown group, and null for a missing permission. */
function ifGroupUnavailable(error: unknown): PartitionOffset[] | null {
  if (error instanceof ServerError && error.code === errorCode.GROUP_ID_NOT_FOUND) return []
  if (error instanceof ServerError && error.code === errorCode.GROUP_AUTHORIZATION_FAILED) return null
  throw error
}

function offsetDifference(saved: number, live: number): Difference {
  if (live === saved) return null
  return live < 0 ? missing : `offset ${saved} in the backup, and ${live} in the cluster`
}

async function compareZnodes(connections: Connections, backup: Backup): Promise<Map<string, Difference>> {
  const { zk, chroot, repository } = connections
  const znodes = await repository.znodesOf(backup)
  const items = new Map<string, Difference>()
  const compare = async (path: string, differenceTo: (live: SavedZnode) => Difference) => {
    const read = async () => {
      const found = await Promise.all([zk.getData(path), zk.getAcl(path)]).catch(ifMissing)
      if (found === null) return { difference: missing }
      const [content, { acl }] = found
      return { difference: differenceTo(savedOf(path, { ...content, acl })) }
    }
    const result = await zk.retry(read).catch(ifDenied)
    items.set(path, result === null ? unreadable : result.difference)
  }
  await zk.retry(() => zk.sync())
  for (const kind of ['config', 'acl'] as const)
    await inParallel(
      entitiesAmong(znodes, backup.chroot, kind),
      saved => compare(chroot + saved.path, live => entityDifference(saved, live)),
      smallTransfers,
    )
  const { selected } = await selectApplicationZnodes(connections, backup, znodes)
  await inParallel(
    selected,
    saved => compare(saved.path, live => znodeDifference(saved, live)),
    smallTransfers,
  )
  return items
}

/**
 * Compares the znode of a user, quota, configuration or Kafka ACL by its parsed content only. The raw bytes
 * and the znode's own ACL may differ, because a restore encodes the content again and uses the ACL of the new
 * brokers.
 */
function entityDifference(saved: SavedZnode, live: SavedZnode): Difference {
  const contentOf = (znode: SavedZnode) => contentOfEntity(saved.path, dataOf(znode))
  return isDeepStrictEqual(contentOf(saved), contentOf(live)) ? null : 'the data differs'
}

function znodeDifference(saved: SavedZnode, live: SavedZnode): Difference {
  if ((saved.data ?? '') !== (live.data ?? '')) return 'the data differs'
  if (hasHiddenHashes(live.acl))
    return 'the ACL is not compared, because this user may not read its password hashes'
  if (!isDeepStrictEqual(new Set(saved.acl), new Set(live.acl))) return 'the ACL differs'
  if (live.sequence < saved.sequence)
    return `the sequence counter is ${live.sequence} instead of ${saved.sequence}`
  return null
}
