import { assert, type Clock, type Disk, type Log } from '@vivarium/platform'
import { formatZxid } from '@vivarium/zookeeper-protocol'
import type { DataTree } from '../tree/data-tree.ts'
import { decodeEntry } from '../tree/txn.ts'
import { DataError, restoreFromBackup } from './data-error.ts'
import { listFiles, zxidIn } from './file-names.ts'
import { DamagedLog } from './log-file-reader.ts'
import { follows, logHeaderBytes, recordOverheadBytes } from './log-format.ts'
import { looksWhole, readSnapshot } from './snapshot-reader.ts'
import { type CommittedTxn, type LogBatch, newestLogged, readLog } from './txn-log-reader.ts'

/** Apache tries this many snapshots, newest first. */
const maxSnapshotsTried = 100
const rewrittenBytes = 4 * 1024 * 1024

export interface Recovered {
  sessions: Map<bigint, number>
  /** Newest transaction found; 0 in an empty directory. */
  lastZxid: bigint
  /** The newest `keepCommitted` transactions. */
  committed: CommittedTxn[]
  isEmpty: boolean
  /**
   * Whether the log ends before the snapshot. If so, the snapshot came from a leader or a backup, and the log
   * belongs to an older history.
   */
  isLogStale: boolean
  /** The newest log file that was replayed, and the end of its last record; null if there was none. */
  newestLog: { path: string; end: number } | null
  /** The part of the log after the snapshot. */
  replayed: { txns: number; bytes: number }
  /** Durations of loading the snapshot and replaying the log after it. */
  snapshotMs: number
  replayMs: number
}

/**
 * Loads the newest complete snapshot into `tree` and replays the log after it. Throws a DataError if the
 * files cannot be trusted. `log-file-reader.ts` lists the states of a single log file; these are the states
 * of a data directory:
 *
 * | found                                         | left by                                       | result                     |
 * |-----------------------------------------------|-----------------------------------------------|----------------------------|
 * | nothing                                       | first start                                   | the tree begins empty      |
 * | snapshot, and a log that continues after it   | any shutdown                                  | loaded and replayed        |
 * | snapshot that is incomplete or corrupt        | disk that lost synced data                    | the previous one is used   |
 * | … and the log lacks its last transaction      | the same, and a lost log                      | DataError                  |
 * | log without a snapshot                        | upgrade from ZooKeeper 3.4, or an operator    | see `snapshot.trust.empty` |
 * | log that lacks transactions                   | disk that lost a file or the end of one       | DamagedLog, DataError      |
 * | log that has transactions twice               | an Apache follower that resynced              | each is applied once       |
 * | log that ends before the snapshot             | crash after another database was saved        | `isLogStale`: removed      |
 */
export async function recover(
  world: { disk: Disk; clock: Clock; log: Log },
  folders: { snapshots: string; logs: string },
  tree: DataTree,
  options: RecoveryOptions,
): Promise<Recovered> {
  const { disk, clock } = world
  const log = world.log.named('FileTxnSnapLog')
  const startedMs = clock.monotonicMs()
  const { sessions, unusable } = await loadSnapshot(disk, log, folders.snapshots, tree)
  const snapshotZxid = tree.lastProcessedZxid
  const snapshotMs = clock.monotonicMs() - startedMs
  const replay = new Replay(tree, sessions, unusable, options)
  for await (const batch of readLog(disk, folders.logs, snapshotZxid + 1n, true)) replay.add(batch)
  for (const [path, count] of replay.repeatedIn)
    log.warn(`${path} contains ${count} transactions twice; each was applied once`)
  await expectNewestState(disk, folders.snapshots, replay.lastZxid)
  for (const [zxid, path] of unusable) throw unconnected(path, zxid)
  const { txns } = replay.replayed
  const tookMs = clock.monotonicMs() - startedMs
  log.info(`${txns} txns loaded in ${Math.round(tookMs)} ms`)
  const newest = replay.read?.newest ?? (await newestLogged(disk, folders.logs))
  const isLogStale = newest !== null && newest < snapshotZxid
  return { ...replay.result(), isLogStale, snapshotMs, replayMs: tookMs - snapshotMs }
}

interface RecoveryOptions {
  keepCommitted: number
  /** `snapshot.trust.empty` */
  trustEmpty: boolean
}

/** Applies the log to the tree of a snapshot. */
class Replay {
  readonly #tree: DataTree
  readonly #sessions: Map<bigint, number>
  readonly #hasSnapshot: boolean
  readonly #unusable: Map<bigint, string>
  readonly #options: RecoveryOptions
  #newest: CommittedTxn[] = []
  #newestLog: Recovered['newestLog'] = null
  lastZxid: bigint
  readonly replayed = { txns: 0, bytes: 0 }
  readonly repeatedIn = new Map<string, number>()
  /** The last batch with records. */
  read: LogBatch | null = null

  constructor(
    tree: DataTree,
    sessions: Map<bigint, number> | null,
    unusable: Map<bigint, string>,
    options: RecoveryOptions,
  ) {
    this.#tree = tree
    this.#sessions = sessions ?? new Map()
    this.#hasSnapshot = sessions !== null
    this.#unusable = unusable
    this.#options = options
    this.lastZxid = tree.lastProcessedZxid
  }

  get #hasPast(): boolean {
    return this.#hasSnapshot || this.replayed.txns > 0
  }

  add(batch: LogBatch): void {
    const { path, records, repeated, behind } = batch
    if (behind > this.lastZxid) this.#expect(path, zxidIn(path)!, !this.#hasPast)
    if (repeated > 0) this.repeatedIn.set(path, (this.repeatedIn.get(path) ?? 0) + repeated)
    for (const { zxid, entry, end } of records) {
      this.#newestLog = { path, end }
      this.#unusable.delete(zxid)
      if (!this.#hasPast && !this.#options.trustEmpty)
        throw new DataError(
          path,
          'there is a log, but no snapshot that it continues',
          'restore the snapshot, or set snapshot.trust.empty=true if there never was one',
        )
      this.#expect(path, zxid, follows(zxid, this.lastZxid) || !this.#hasPast)
      this.#apply(entry)
      this.lastZxid = zxid
      this.#newest.push({ zxid, entry })
    }
    if (batch.end > logHeaderBytes) this.read = batch
    const { keepCommitted } = this.#options
    if (this.#newest.length > keepCommitted * 2) this.#newest = this.#newest.slice(-keepCommitted)
  }

  #expect(path: string, zxid: bigint, isNext: boolean): void {
    if (!isNext) throw missing(this.read, path, this.lastZxid, zxid, this.#unusable)
  }

  #apply(entry: Buffer): void {
    const { header, txn } = decodeEntry(entry)
    if (txn.type === 'createSession') this.#sessions.set(header.clientId, txn.timeOut)
    if (txn.type === 'closeSession') this.#sessions.delete(header.clientId)
    this.#tree.apply(header, txn, null)
    this.replayed.txns++
    this.replayed.bytes += entry.length + recordOverheadBytes
  }

  result(): Omit<Recovered, 'isLogStale' | 'snapshotMs' | 'replayMs'> {
    // The entries share memory with the log's buffers, so copy those that are kept.
    const committed = this.#newest
      .slice(-this.#options.keepCommitted)
      .map(({ zxid, entry }) => ({ zxid, entry: Buffer.from(entry) }))
    return {
      sessions: this.#sessions,
      lastZxid: this.lastZxid,
      committed,
      isEmpty: !this.#hasPast,
      newestLog: this.#newestLog,
      replayed: this.replayed,
    }
  }
}

/** `read`: the last batch before the gap. If it is from another file, the end of that file is lost. */
function missing(
  read: LogBatch | null,
  path: string,
  before: bigint,
  zxid: bigint,
  unusable: ReadonlyMap<bigint, string>,
): DataError {
  for (const [made, snapshot] of unusable)
    if (made > before && made < zxid) return unconnected(snapshot, made)
  const what = `the transactions between 0x${formatZxid(before)} and 0x${formatZxid(zxid)} are missing`
  if (read === null || read.path === path) return new DataError(path, what, restoreFromBackup)
  return new DamagedLog(read.path, read.end, read.newest, what, restoreFromBackup)
}

/**
 * Returns the error for an unreadable snapshot whose last transaction is missing from the logs. Falling back
 * to an older snapshot could hide the gap, because the first transaction of an epoch may follow any zxid.
 */
function unconnected(path: string, zxid: bigint): DataError {
  const what = `this snapshot cannot be read, and the logs lack its last transaction, 0x${formatZxid(zxid)}`
  return new DataError(path, what, restoreFromBackup)
}

/**
 * Throws if the recovered state is older than the newest snapshot. The zxid of that snapshot is known from
 * its file name, even if the file cannot be read.
 */
async function expectNewestState(disk: Disk, folder: string, lastZxid: bigint): Promise<void> {
  const newest = (await listFiles(disk, folder, 'snapshot')).at(-1)
  if (newest !== undefined && newest.zxid > lastZxid)
    throw new DataError(
      newest.path,
      `this snapshot cannot be read, and the older snapshots and logs end at transaction 0x${formatZxid(lastZxid)}`,
      restoreFromBackup,
    )
}

/**
 * Loads the newest readable snapshot. In the result, the sessions are null if there is no snapshot, and
 * `unusable` lists the newer snapshots that could not be read.
 */
async function loadSnapshot(
  disk: Disk,
  log: Log,
  folder: string,
  tree: DataTree,
): Promise<{ sessions: Map<bigint, number> | null; unusable: Map<bigint, string> }> {
  const unusable = new Map<bigint, string>()
  const files = (await listFiles(disk, folder, 'snapshot')).reverse()
  let lastError: Error | null = null
  let tried = 0
  for (const file of files) {
    if (tried >= maxSnapshotsTried) break
    if (!(await looksWhole(disk, file))) {
      log.warn(`Invalid snapshot ${file.name}: it is incomplete`)
      unusable.set(file.zxid, file.path)
      continue
    }
    tried++
    try {
      log.info(`Reading snapshot ${file.path}`)
      const sessions = await readSnapshot(disk, file, tree)
      tree.lastProcessedZxid = file.zxid
      // The same snapshot may exist both compressed and uncompressed.
      unusable.delete(file.zxid)
      return { sessions, unusable }
    } catch (error) {
      lastError = error as Error
      unusable.set(file.zxid, file.path)
      log.warn(`problem reading snap file ${file.path}`, error)
    }
  }
  if (files.length > 0) {
    throw (
      lastError ?? new DataError(folder, 'every snapshot in this directory is incomplete', restoreFromBackup)
    )
  }
  return { sessions: null, unusable }
}

/**
 * Rewrites a log file up to the end of its last record. After an interrupted or failed write, records may
 * exist only in the page cache, and this server is about to rely on them. An fsync alone is not enough,
 * because the kernel marks those pages as clean after a failed fsync.
 */
export async function rewriteLog(
  disk: Disk,
  folder: string,
  { path, end }: { path: string; end: number },
): Promise<void> {
  const file = await disk.open(path, 'read-write')
  try {
    for (let at = 0; at < end; ) {
      const chunk = Buffer.allocUnsafe(Math.min(rewrittenBytes, end - at))
      const count = await file.read(chunk, at)
      assert(count > 0, 'what was read can be read again')
      await file.writeDurably([chunk.subarray(0, count)], at)
      at += count
    }
  } finally {
    await file.close()
  }
  await disk.syncDirectory(folder)
}
