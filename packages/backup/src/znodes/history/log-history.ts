import { basename } from 'node:path'
import type { Disk } from '@vivarium/platform'
import { versionFolder } from '@vivarium/zookeeper-server/files'
import {
  DataError,
  DataTree,
  decodeEntry,
  type Entry,
  listFiles,
  type NamedFile,
  readLog,
  readSnapshot,
} from '@vivarium/zookeeper-server/internal'
import { BackupError } from '../../backup-error.ts'
import { savedOf } from '../znode-snapshot.ts'
import type { Change, History, Query } from './history.ts'
import { type Deletion, DeletionRuns } from './recursive-deletions.ts'

const hex = (value: bigint) => `0x${BigInt.asUintN(64, value).toString(16)}`
const folderOf = (path: string) => (basename(path) === 'version-2' ? path : versionFolder(path))
const missingAfter = (zxid: bigint) => new BackupError(`the logs lack the transactions after ${hex(zxid)}`)

/**
 * Reconstructs the history by replaying a server's transaction logs, starting from the oldest snapshot after
 * which the logs have no gap. This is safe while the server is running.
 */
export async function historyInLogs(
  disk: Disk,
  dataDir: string,
  logDir: string,
  query: Query,
): Promise<History> {
  const snapshots = await listFiles(disk, folderOf(dataDir), 'snapshot')
  const [first] = await listFiles(disk, folderOf(logDir), 'log')
  if (first === undefined)
    throw new BackupError(
      `${logDir} has no transaction logs. Fix: pass the dataDir and dataLogDir of zoo.cfg`,
    )
  // ZooKeeper before 3.5 writes no initial snapshot, so a log that starts with the very first transaction is
  // replayed on an empty tree.
  const isFromStart = (first.zxid === 1n || first.zxid === 0x1_0000_0001n) && snapshots[0]?.zxid !== 0n
  for (const base of isFromStart ? [null, ...snapshots] : snapshots) {
    try {
      return await replay(disk, base, snapshots, folderOf(logDir), query)
    } catch (error) {
      if (!(error instanceof BackupError || error instanceof DataError)) throw error
      query.warn(`The history cannot begin at ${(base ?? first).name}: ${error.message}`)
    }
  }
  throw new BackupError(`${dataDir} has no snapshot with complete logs after it. Fix: try another server`)
}

/** Returns the zxid of the last transaction in a server's logs, or 0 if it has none. */
export async function lastZxidIn(disk: Disk, logDir: string): Promise<bigint> {
  const folder = folderOf(logDir)
  const newest = (await listFiles(disk, folder, 'log')).at(-1)
  let lastZxid = 0n
  if (newest !== undefined)
    for await (const { header } of entriesFrom(disk, folder, newest.zxid)) lastZxid = header.zxid
  return lastZxid
}

/**
 * Loads a snapshot. Snapshots are fuzzy, so the tree may already include any transaction up to the returned
 * `newestZxid`.
 */
async function load(disk: Disk, file: NamedFile | null) {
  const tree = new DataTree({ hashSeed: 0, extendedTypes: true, digests: false })
  if (file !== null)
    await readSnapshot(disk, { ...file, zxid: 0n }, tree).catch(error => {
      throw new BackupError(error.message)
    })
  let [newestZxid, newestMs] = [0n, 0]
  for (const { mzxid, pzxid, mtimeMs } of tree.nodes) {
    for (const zxid of [mzxid, pzxid]) if (zxid > newestZxid) newestZxid = zxid
    newestMs = Math.max(newestMs, mtimeMs)
  }
  return { tree, newestZxid, newestMs }
}

async function replay(
  disk: Disk,
  base: NamedFile | null,
  snapshots: NamedFile[],
  folder: string,
  query: Query,
): Promise<History> {
  const { tree, newestZxid, newestMs } = await load(disk, base)
  const changes: Change[] = []
  const runs = new DeletionRuns()
  const unfinished = new Set<Deletion>()
  let isPastTarget = false
  let [lastZxid, fromMs, toMs] = [base?.zxid ?? 0n, newestMs, newestMs]
  // Throws if the logs lack transactions between `lastZxid` and `nextZxid`. Such a gap arises when a follower
  // receives a snapshot from its leader, because the transactions in that snapshot never appear in the
  // follower's log.
  const checkNoneBefore = async (nextZxid: bigint) => {
    const isBetween = (zxid: bigint) => zxid > lastZxid && zxid < nextZxid
    for (const file of snapshots)
      if (isBetween(file.zxid) && isBetween((await load(disk, file)).newestZxid)) throw missingAfter(lastZxid)
  }
  for await (const entry of entriesFrom(disk, folder, lastZxid)) {
    const { zxid, time } = entry.header
    if (!isPastTarget && zxid > lastZxid + 1n) {
      if (BigInt.asUintN(32, zxid) > 1n) throw missingAfter(lastZxid)
      await checkNoneBefore(zxid)
    }
    toMs = Math.max(toMs, Number(time))
    if (zxid <= newestZxid || fromMs === 0) fromMs = toMs
    else if (query.untilZxid === undefined ? toMs > query.untilMs : zxid > query.untilZxid)
      isPastTarget = true
    if (isPastTarget) {
      // After the target time, transactions are no longer applied. They are read only to find out whether a
      // recursive deletion was in progress at that time.
      if (!runs.hasOpenRun(query.untilMs, toMs)) break
      for (const deletion of noteDeletions(runs, entry, () => undefined).values()) {
        for (const child of deletion.children) unfinished.delete(child)
        if (deletion.startMs <= query.untilMs) unfinished.add(deletion)
      }
      continue
    }
    if (zxid === lastZxid) continue
    lastZxid = zxid
    const deletions = noteDeletions(runs, entry, path => {
      const node = query.isWanted(path) ? tree.nodes.get(path) : undefined
      return node === undefined || node.kind === 'session' ? undefined : savedOf(path, node)
    })
    for (const change of apply(
      tree,
      entry,
      path => query.listsChanges && zxid > newestZxid && query.isWanted(path),
    )) {
      const deletion = deletions.get(change.path)
      if (deletion !== undefined && deletion.count > 1)
        change.recursiveDeletion = { count: deletion.count, startMs: deletion.startMs }
      changes.push(change)
    }
  }
  if (toMs <= query.untilMs && !isPastTarget) await checkNoneBefore(2n ** 63n)
  const wanted = Iterator.from(tree.nodes).filter(
    ({ path, kind }) => kind !== 'session' && query.isWanted(path),
  )
  const znodes = new Map(wanted.map(node => [node.path, savedOf(node.path, node)]))
  return {
    tree: znodes,
    changes,
    lastZxid,
    unfinishedDeletions: [...unfinished],
    fromMs,
    toMs: Math.min(toMs, query.untilMs),
    covers: () => true,
  }
}

async function* entriesFrom(disk: Disk, folder: string, fromZxid: bigint): AsyncGenerator<Entry> {
  let nextZxid = fromZxid
  try {
    for await (const { records } of readLog(disk, folder, fromZxid))
      for (const { zxid, entry } of records) {
        nextZxid = zxid + 1n
        yield decodeEntry(entry)
      }
  } catch (error) {
    // The end of the newest log can look corrupt while the server is writing to it. If a second read finds
    // the next transaction, the log is intact and the error is ignored.
    for await (const { records } of readLog(disk, folder, nextZxid))
      if (
        records.length > 0 &&
        (error as { path?: string }).path === (await listFiles(disk, folder, 'log')).at(-1)?.path
      )
        return
    throw error
  }
}

const partsOf = (txn: Entry['txn']) => (txn.type === 'multi' ? txn.txns.map(part => part.txn) : [txn])

/**
 * Tracks consecutive deletions by a session, in order to detect recursive deletions. A write that is not a
 * deletion ends the session's sequence of deletions. Returns the deletions that this transaction makes, keyed
 * by path.
 */
function noteDeletions(
  runs: DeletionRuns,
  { header, txn }: Entry,
  znodeAt: (path: string) => Deletion['znode'],
): Map<string, Deletion> {
  const deletions = new Map<string, Deletion>()
  const parts = partsOf(txn)
  // A failed transaction does not end the sequence of deletions, because some clients first try to delete the
  // parent and delete its children only when that fails.
  if (parts.some(({ type }) => type === 'error')) return deletions
  for (const part of parts) {
    if (part.type !== 'delete') runs.end(header.clientId)
    else
      deletions.set(part.path, runs.add(header.clientId, Number(header.time), part.path, znodeAt(part.path)))
  }
  return deletions
}

/**
 * Applies a transaction to the tree, and returns the changes that it makes to the znodes that match
 * `isWanted`.
 */
function apply(tree: DataTree, { header, txn }: Entry, isWanted: Query['isWanted']): Change[] {
  const parts = partsOf(txn)
  if (parts.some(({ type }) => type === 'error')) return []
  const written = parts.flatMap(part => ('path' in part && part.type !== 'check' ? [part.path] : []))
  const paths = txn.type === 'closeSession' ? tree.ephemeralsOf(header.clientId) : new Set(written)
  const read = (path: string) => (tree.nodes.has(path) ? savedOf(path, tree.nodes.get(path)!) : undefined)
  const isEphemeral = (path: string) => tree.nodes.get(path)?.kind === 'session'
  const touched = [...paths]
    .filter(isWanted)
    .map(path => ({ path, before: read(path), isEphemeral: isEphemeral(path) }))
  tree.apply(header, txn, null)
  const origin = { timeMs: Number(header.time), zxid: hex(header.zxid), session: hex(header.clientId) }
  return touched
    .map(change => ({
      ...change,
      ...origin,
      after: read(change.path),
      isEphemeral: change.isEphemeral || isEphemeral(change.path),
    }))
    .filter(change => change.before ?? change.after)
}
