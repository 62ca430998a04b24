/**
 * The znodes that record an unfinished restore in the target cluster.
 *
 *     /admin/restores/topic:NAME    the intent, written before the topic is created or closed
 *     /admin/restores/TOPIC_ID      the claim, which replaces the intent once the topic is closed and empty
 *
 * Both znodes hold the id of the backup and the id of the topic in that backup. A resumed restore reads the
 * znodes in order to continue with the same backup. A new backup reads the znodes in order to leave out
 * half-restored topics, and to avoid pruning the backup that is being restored.
 *
 * A claim ends with the word `filling` until the topic has all its records and positions. An open topic alone
 * does not prove that the topic is complete, because an operator or a configuration management tool can open
 * the topic too early. Claims of earlier releases never have this word.
 */
import { type Connections, createAdminZnode } from './connections.ts'
import { chunksOf, inParallel, smallTransfers } from './parallel.ts'
import { ifMissing } from './znodes/paths.ts'

/**
 * The topic configuration that closes a topic during a restore. While it is 0, brokers reject records from
 * producers but accept restored records.
 */
export const gateConfig = 'max.message.bytes'

/** The source of the records that a restore writes into a topic. */
export interface Origin {
  readonly backupId: string
  readonly topicId: string
}

interface Marker extends Origin {
  /** Whether the topic may still lack records or positions. */
  readonly isFilling: boolean
  readonly writtenMs: number
}

/** The markers of unfinished restores, by the names of their znodes. */
export type RestoreMarkers = ReadonlyMap<string, Marker>

/** Limit for one multi request, well below the 1 MB that servers accept. */
const maxRequestBytes = 512 * 1024
const intentLifetimeMs = 7 * 24 * 3_600_000
const fillingWord = 'filling'
const folderOf = (chroot: string) => `${chroot}/admin/restores`

export const intentOf = (topic: string): string => `topic:${topic}`

/**
 * Returns the markers of the restores that may still be resumed. A claim (`/admin/restores/TOPIC_ID`) counts
 * until an operator abandons the restore by deleting the topic. An intent (`/admin/restores/topic:NAME`)
 * counts only for `intentLifetimeMs`, because there may be no topic to delete.
 */
export function activeMarkers(
  markers: RestoreMarkers,
  topics: Iterable<{ topicId: string }>,
  nowMs: number,
): RestoreMarkers {
  const topicIds = new Set(Array.from(topics, ({ topicId }) => topicId))
  const isActive = ([name, { writtenMs }]: [string, Marker]) =>
    name.startsWith(intentOf('')) ? nowMs - writtenMs <= intentLifetimeMs : topicIds.has(name)
  return new Map(markers.entries().filter(isActive))
}

export function backupIdsOf(markers: RestoreMarkers): Set<string> {
  return new Set(markers.values().map(({ backupId }) => backupId))
}

export async function readRestoreMarkers({ zk, chroot }: Connections): Promise<RestoreMarkers> {
  const markers = new Map<string, Marker>()
  const read = async (name: string) => {
    const znode = await zk.getData(`${folderOf(chroot)}/${name}`).catch(ifMissing)
    if (znode === null) return
    const [backupId = '', topicId = '', state] = String(znode.data).split(' ')
    markers.set(name, {
      backupId,
      topicId,
      isFilling: state === fillingWord,
      writtenMs: Number(znode.stat.mtime),
    })
  }
  await zk.retry(async () => {
    await zk.sync()
    const listed = await zk.getChildren(folderOf(chroot)).catch(ifMissing)
    await inParallel(listed?.children ?? [], read, smallTransfers)
  })
  return markers
}

export async function writeRestoreMarker(
  connections: Connections,
  name: string,
  origin: Origin,
  { isFilling = false } = {},
): Promise<void> {
  const { zk, chroot } = connections
  const path = `${folderOf(chroot)}/${name}`
  const data = [origin.backupId, origin.topicId, ...(isFilling ? [fillingWord] : [])].join(' ')
  await createAdminZnode(connections, path, data)
  // Overwrite the data, because an abandoned restore of another backup may have left a marker znode with the
  // same name.
  await zk.retry(() => zk.setData(path, data))
}

/**
 * Removes restore markers in as few ZooKeeper transactions as possible, so that all topics of a restore count
 * as finished at the same time.
 */
export async function removeRestoreMarkers(
  { zk, chroot }: Connections,
  names: readonly string[],
): Promise<void> {
  const folder = folderOf(chroot)
  const longestName = names.reduce((longest, name) => Math.max(longest, name.length), 0)
  const operationBytes = 32 + Buffer.byteLength(folder) + longestName
  await zk.retry(async () => {
    await zk.sync()
    const present = new Set((await zk.getChildren(folder).catch(ifMissing))?.children)
    const remaining = names.filter(name => present.has(name))
    for (const chunk of chunksOf(remaining, Math.ceil(maxRequestBytes / operationBytes)))
      await zk.multi(chunk.map(name => ({ op: 'delete', path: `${folder}/${name}` })))
  })
}

export async function removeRestoreMarker({ zk, chroot }: Connections, name: string): Promise<void> {
  await zk.retry(() => zk.delete(`${folderOf(chroot)}/${name}`)).catch(ifMissing)
}
