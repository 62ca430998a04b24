// Returns znodes to an earlier state, for `vivarium zk restore` and the dashboard.
import { isDeepStrictEqual } from 'node:util'
import { paths } from '@vivarium/broker/metadata'
import { parentOf } from '@vivarium/zookeeper-protocol'
import { BackupError } from '../../backup-error.ts'
import { kindOf } from '../kafka-znodes.ts'
import { ifDenied, isWithin } from '../paths.ts'
import { createZnodes, dataOf } from '../znode-creation.ts'
import { isEphemeral, type LiveZnode, type SnapshotClient, savedOf } from '../znode-snapshot.ts'
import { type Difference, differences, type History, iso, type Query, type Tree } from './history.ts'
import { znodesOf } from './recursive-deletions.ts'

const kafkaFolder = /^(.*)\/(config|brokers)\/topics$/

export interface RestoreRequest {
  root: string
  untilMs: number
  /** Whether the znodes below `root` are restored too. */
  isRecursive: boolean
  /** Whether to leave out the znodes that a recursive deletion in progress had already removed. */
  isExact: boolean
  read(query: Query): Promise<History>
  warn(message: string): void
}

export interface ZnodeRestore extends Pick<History, 'tree' | 'fromMs' | 'toMs'> {
  changes: Difference[]
  live: ReadonlyMap<string, LiveZnode>
  /** The chroots of the Kafka clusters, whose znodes are left alone. */
  chroots: readonly string[]
}

/** Finds the changes that return znodes to their state at `untilMs`. Changes nothing. */
export async function planZnodeRestore(zk: SnapshotClient, request: RestoreRequest): Promise<ZnodeRestore> {
  const { root, untilMs, isRecursive, isExact, read, warn } = request
  await zk.sync()
  const parents = await missingAncestors(zk, root)
  const isWanted = (znodePath: string) =>
    ((isRecursive ? isWithin(znodePath, root) : znodePath === root) || parents.includes(znodePath)) &&
    !isWithin(znodePath, '/zookeeper')
  const query = { isWanted, untilMs, listsChanges: false, warn }
  const zxidBeforeReading = zk.lastZxid
  const history = await read(query)
  const { tree, fromMs, toMs, covers, lastZxid } = history
  if (untilMs < fromMs) throw new BackupError(`The history reaches back only to ${iso(fromMs)}`)
  // Logs that end before --at are not necessarily stale, because the ensemble may have been idle. Compare
  // their last zxid with the ensemble's last zxid to find out.
  await zk.sync()
  const areLogsStale = lastZxid !== null && (lastZxid < zxidBeforeReading || lastZxid > zk.lastZxid)
  if (areLogsStale && toMs < untilMs)
    throw new BackupError(
      `These logs end at ${iso(toMs)}, before --at, so a restore would also undo the changes in between. Fix: use the logs of a server that was running at ${iso(untilMs)}, or pass --at ${iso(toMs)}`,
    )
  if (!isExact) undoUnfinishedDeletions(history, warn)
  if (root !== '/' && !tree.has(root))
    throw new BackupError(`The history has no znode ${root} at ${iso(toMs)}`)
  for (const parent of parents)
    warn(
      tree.has(parent)
        ? `${parent} no longer exists, so it is restored too, without its other children`
        : `${parent} does not exist, so it is created without data`,
    )
  const live = await zk.walk(root, znodePath => isWanted(znodePath) && covers(znodePath))
  // Never restore Kafka's own znodes. Some hold epochs and producer ids, which must not decrease. Restoring
  // Kafka's other znodes would not work either, because running brokers would not notice the change.
  const chroots: string[] = []
  for (const chroot of new Set([...live.keys()].flatMap(znodePath => kafkaFolder.exec(znodePath)?.[1] ?? [])))
    if ((await zk.exists(chroot + paths.controllerEpoch)) !== null) chroots.push(chroot)
  for (const chroot of chroots) warn(`Kafka's own znodes in ${chroot || '/'} are left as they are`)
  let changes = plan(live, tree, chroots, warn)
  if (lastZxid === null && toMs < untilMs) {
    warn(
      `The last backup before --at is from ${iso(toMs)}. Changes and deletions between those two times are undone too`,
    )
    changes = changes.filter(change => {
      if (change.after !== undefined || Number(live.get(change.path)!.stat.ctime) >= untilMs) return true
      warn(
        `${change.path} is left as it is, because it was created after the backup but before --at. To undo that too, pass --at ${iso(toMs)}`,
      )
      return false
    })
  }
  return { changes, tree, live, chroots, fromMs, toMs }
}

export async function applyZnodeRestore(
  zk: SnapshotClient,
  { changes, tree, live, chroots }: ZnodeRestore,
  warn: (message: string) => void,
): Promise<void> {
  // Each write is conditional on the znode's version, so that a change made after the plan was computed is
  // not overwritten.
  for (const { path, before, after } of changes.filter(({ before }) => before !== undefined).reverse()) {
    const { version, aversion } = live.get(path)!.stat
    if (after === undefined) await zk.delete(path, version)
    if (after !== undefined && after.data !== before!.data) await zk.setData(path, dataOf(after), version)
    if (after !== undefined && !isDeepStrictEqual(after.acl, before!.acl))
      await zk.setAcl(path, after.acl, aversion)
  }
  const created = changes.flatMap(({ before, after }) => (before === undefined ? [after!] : []))
  // Each znode has a counter that numbers its sequential children. Recreating a znode, as an interrupted
  // restore or an application may have done, resets that counter. Find the existing znodes whose counter is
  // lower than at the target time, so that `createZnodes` can advance the counter.
  const withLowCounter = [...tree.values()].filter(({ path, sequence }) => {
    const znode = live.get(path)
    if (znode === undefined || isEphemeral(znode.stat) || !isRestorable(path, chroots)) return false
    return savedOf(path, znode).sequence < sequence
  })
  await createZnodes(zk, created, withLowCounter, { warn })
}

/**
 * Adds znodes back to `tree` if a recursive deletion was in progress at the target time and had already
 * removed them.
 */
function undoUnfinishedDeletions(
  { tree, unfinishedDeletions }: History,
  warn: (message: string) => void,
): void {
  for (const deletion of unfinishedDeletions) {
    const removed = znodesOf(deletion).filter(({ path }) => !tree.has(path))
    for (const znode of removed) tree.set(znode.path, znode)
    if (removed.length > 0)
      warn(
        `--at falls inside a recursive deletion of ${deletion.path}, which began at ${iso(deletion.startMs)}. The ${removed.length} znodes that it had already removed are restored too. To leave them out, pass --exact`,
      )
  }
}

/**
 * Whether a znode may be restored. The root znode may not, nor may the znodes that belong to the Kafka
 * clusters in `chroots`.
 */
function isRestorable(path: string, chroots: readonly string[]): boolean {
  return path !== '/' && chroots.every(chroot => kindOf(path, chroot) === 'application')
}

/** Returns the ancestors of a znode that do not exist, the highest first. */
async function missingAncestors(zk: SnapshotClient, path: string): Promise<string[]> {
  const missing: string[] = []
  for (const ancestor of pathAndAncestors(path).drop(1)) {
    // An ancestor that this client may not read exists.
    if ((await zk.exists(ancestor).catch(error => ifDenied(error) ?? true)) !== null) break
    missing.unshift(ancestor)
  }
  return missing
}

/** Yields a path and then its ancestors, without the root. */
function* pathAndAncestors(path: string): Generator<string> {
  for (let current = path; current !== '/'; current = parentOf(current)!) yield current
}

function plan(
  live: ReadonlyMap<string, LiveZnode>,
  past: Tree,
  chroots: readonly string[],
  warn: (message: string) => void,
): Difference[] {
  const ephemerals = new Set(live.keys().filter(path => isEphemeral(live.get(path)!.stat)))
  const ephemeralBySubtree = new Map<string, string>()
  for (const ephemeral of ephemerals)
    for (const path of pathAndAncestors(ephemeral)) ephemeralBySubtree.set(path, ephemeral)
  const now = new Map(Array.from(live, ([path, znode]) => [path, savedOf(path, znode)]))
  return differences(now, past).filter(({ path, after }) => {
    if (!isRestorable(path, chroots)) return false
    // An ephemeral znode prevents the deletion of its ancestors, and the creation of znodes below it.
    const blocker =
      after === undefined
        ? ephemeralBySubtree.get(path)
        : pathAndAncestors(path).find(ancestor => ephemerals.has(ancestor))
    if (blocker !== undefined && (blocker !== path || after !== undefined))
      warn(`${path} is left as it is, because ${blocker} is ephemeral`)
    return blocker === undefined
  })
}
