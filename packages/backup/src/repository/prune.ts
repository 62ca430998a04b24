/**
 * Removes expired backups, and the objects that no remaining backup needs.
 *
 * A backup refers only to objects of its own generation and to objects that the previous backup refers to.
 * The backups that need an object are therefore consecutive, and an object of an expired backup is garbage
 * exactly if neither neighbour of that backup needs it. Pruning one backup reads at most three manifests,
 * however many backups there are.
 *
 * The manifest is removed before the objects, so an interruption leaves only unused objects behind. `sweep`
 * removes those objects later. It also removes the unused objects of format version 1, in which the backups
 * that need an object may not be consecutive.
 */
import { BackupError } from '../backup-error.ts'
import { matches } from '../name-patterns.ts'
import { chunksOf, inParallel, smallTransfers } from '../parallel.ts'
import { type Backup, partitionsOf, type SavedPartition, timeOfBackup } from './format.ts'
import { listLeases, type RepositoryAccess } from './leases.ts'
import {
  generationOf,
  isOwnObject,
  manifestName,
  markerName,
  pageName,
  segmentObjects,
  znodesName,
} from './object-names.ts'
import type { Repository } from './repository.ts'

export interface PruningRule {
  (backup: Pick<Backup, 'id' | 'timeMs'>, newerCount: number): boolean
  /** Whether even the last backup of a topic expires, if later backups leave that topic out. */
  readonly dropsExcluded?: boolean
}

export interface Pruning extends RepositoryAccess {
  /** Rejects if this run no longer holds the cluster's lock. */
  checkLock(): Promise<void>
}

const removalsPerLockCheck = 256

/**
 * Returns the ids of the backups that have expired, oldest first. The newest backup never expires, and neither does
 * the last backup of a topic that the newest one leaves out.
 */
export async function expiredBackups(
  access: Pick<RepositoryAccess, 'repository' | 'reporter'>,
  ids: readonly string[],
  isExpired: PruningRule,
): Promise<string[]> {
  const expired = expiredAmong(ids.slice(0, -1), isExpired)
  if (expired.length === 0 || isExpired.dropsExcluded) return expired
  const { skipped } = await access.repository.read(ids.at(-1)!)
  return withoutLastCopies(access, { ids, expired }, new Set(skipped.map(({ name }) => name)))
}

/** Returns the ids of the backups that would expire with the next backup, newest first. */
export async function expiringNext(
  access: Pick<RepositoryAccess, 'repository' | 'reporter'>,
  isExpired: PruningRule,
  excludedTopics: readonly string[],
): Promise<string[]> {
  const { repository } = access
  // The repository does not exist until the first backup creates it, so nothing can expire.
  if (!(await repository.has(markerName))) return []
  const ids = await repository.ids()
  const expired = expiredAmong(ids, isExpired)
  if (expired.length === 0 || excludedTopics.length === 0 || isExpired.dropsExcluded) return expired.reverse()
  const { topics, skipped } = await repository.read(ids.at(-1)!)
  const names = [...topics, ...skipped].map(({ name }) => name)
  const leftOut = names.filter(name => excludedTopics.some(pattern => matches(name, pattern)))
  return (await withoutLastCopies(access, { ids, expired }, new Set(leftOut))).reverse()
}

/** `earlierIds` lists all backups except the newest. */
function expiredAmong(earlierIds: readonly string[], isExpired: PruningRule): string[] {
  return earlierIds.filter((id, index) =>
    isExpired({ id, timeMs: timeOfBackup(id) }, earlierIds.length - index),
  )
}

/** Reads only the oldest of the backups that stay. If a later one has the topic, that frees the expired one in its turn. */
async function withoutLastCopies(
  access: Pick<RepositoryAccess, 'repository' | 'reporter'>,
  { ids, expired }: { ids: readonly string[]; expired: readonly string[] },
  leftOut: Set<string>,
): Promise<string[]> {
  const removable = new Set(expired)
  for (const id of ids.slice(0, ids.indexOf(expired.at(-1)!) + 2).reverse()) {
    if (leftOut.size === 0) break
    const backup = await unlessDamaged(access, () => access.repository.read(id))
    const names = (backup?.topics ?? []).map(({ name }) => name).filter(name => leftOut.delete(name))
    if (names.length > 0 && removable.delete(id))
      access.reporter.warn(
        `Backup ${id} is not pruned, because later backups leave out ${names.join(', ')}. Fix: back up without excluding that, or pass --drop-excluded`,
      )
  }
  return [...removable]
}

/** Removes the `expired` backups that nobody is reading. Returns their ids, newest first. */
export async function prune(
  pruning: Pruning,
  allIds: readonly string[],
  expired: readonly string[],
): Promise<string[]> {
  const { repository } = pruning
  const remaining = [...allIds]
  const pruned: string[] = []
  for (const id of expired) {
    if (await isLeased(pruning, id)) continue
    const backup = await unlessDamaged(pruning, () => repository.read(id))
    await removeObjects(pruning, [manifestName(id)])
    if (backup !== null && (await isLeased(pruning, id))) {
      await repository.commit(backup)
      continue
    }
    const index = remaining.indexOf(id)
    remaining.splice(index, 1)
    pruned.push(id)
    if (backup === null) continue
    const neighbours = remaining.slice(Math.max(0, index - 1), index + 1)
    await removeObjects(
      pruning,
      (await unlessDamaged(pruning, () => garbageOf(repository, backup, neighbours))) ?? [],
    )
  }
  return pruned.reverse()
}

/**
 * Removes expired leases, and the objects that pruned backups have left behind. An object is never removed
 * here if it was written after the oldest remaining backup that has format version 2.
 */
export async function sweep(pruning: Pruning, objects: ReadonlySet<string>): Promise<void> {
  const { repository, clock } = pruning
  const findUnused = async () => {
    let unused = new Set(objects)
    for (const id of await repository.ids()) {
      const backup = await repository.read(id)
      unused = unused.difference(await objectsOf(repository, backup, new Set()))
      // Newer backups need not be read. From format version 2 on, a backup reuses only the objects of its
      // predecessor, so no newer backup needs an old object that this backup does not need.
      if (backup.version > 1)
        return [...unused].filter(name => isOwnObject(name) && (generationOf(name) ?? '') < id)
    }
    return []
  }
  const unused = (await unlessDamaged(pruning, findUnused)) ?? []
  const expiredLeases = (await listLeases(repository)).filter(({ expiresMs }) => expiresMs <= clock.wallMs())
  await removeObjects(pruning, [...unused, ...expiredLeases.map(({ name }) => name)])
}

export async function removeObjects(
  { repository, checkLock }: Pruning,
  names: readonly string[],
): Promise<void> {
  for (const chunk of chunksOf(names, removalsPerLockCheck)) {
    await checkLock()
    await inParallel(chunk, name => repository.store.remove([name]), smallTransfers)
  }
}

async function isLeased({ repository, reporter, clock }: Pruning, id: string): Promise<boolean> {
  const leases = await listLeases(repository)
  const lease = leases.find(({ backupId, expiresMs }) => backupId === id && expiresMs > clock.wallMs())
  if (lease === undefined) return false
  reporter.warn(
    `Backup ${id} is not pruned yet, because a restore or a verification is reading it. If that reader has been stopped, its lease expires at ${new Date(lease.expiresMs).toISOString()}`,
  )
  return true
}

/**
 * Runs `read`. If `read` finds a damaged backup, this function warns and returns null instead of rejecting,
 * because damage to an old backup must not make every new backup fail.
 */
function unlessDamaged<T>(
  { reporter }: Pick<Pruning, 'reporter'>,
  read: () => Promise<T>,
): Promise<T | null> {
  return read().catch(error => {
    if (!(error instanceof BackupError)) throw error
    reporter.warn(`Some unused objects stay until a damaged backup has been pruned. ${error.message}`)
    return null
  })
}

async function garbageOf(
  repository: Repository,
  backup: Backup,
  neighbourIds: readonly string[],
): Promise<string[]> {
  const neighbours = await Promise.all(neighbourIds.map(id => repository.read(id)))
  // Skip the pages (stored lists of segments) that the expired backup shares with the previous or next
  // backup. That backup still needs every segment in such a page.
  const sharedPages = pagesOf([backup]).intersection(pagesOf(neighbours))
  let garbage = await objectsOf(repository, backup, sharedPages)
  for (const neighbour of neighbours)
    garbage = garbage.difference(await objectsOf(repository, neighbour, sharedPages))
  return [...garbage].filter(name => generationOf(name) !== null)
}

function pagesOf(backups: readonly Backup[]): Set<string> {
  return new Set(
    backups.flatMap(({ topics }) => partitionsOf(topics)).flatMap(({ pages }) => pages.map(pageName)),
  )
}

/**
 * Returns the names of all objects that a backup refers to, except for `ignoredPages` and the segments that
 * these pages list.
 */
async function objectsOf(
  repository: Repository,
  backup: Backup,
  ignoredPages: ReadonlySet<string>,
): Promise<Set<string>> {
  const names = new Set([znodesName(backup.znodes)])
  const addPartition = async (partition: SavedPartition) => {
    const pages = partition.pages.filter(page => !ignoredPages.has(pageName(page)))
    for (const page of pages) names.add(pageName(page))
    for (const segment of await repository.segmentsOf({ pages, segments: partition.segments }))
      for (const name of segmentObjects(partition, segment)) names.add(name)
  }
  await inParallel(partitionsOf(backup.topics), addPartition, smallTransfers)
  return names
}
