import type { Disk } from '@vivarium/platform'
import { listFiles, type NamedFile } from './file-names.ts'
import { type LogRecord, readLogFile } from './log-file-reader.ts'
import { beforeAt, follows, logHeaderBytes } from './log-format.ts'

/** The records from one read of a log file. */
export interface LogBatch {
  path: string
  records: LogRecord[]
  repeated: number
  newest: bigint
  end: number
  /** The transaction before the file, if this batch begins a file whose header names it; 0n if unknown. */
  behind: bigint
}

/**
 * Yields all transactions from `fromZxid` on, in batches, across all log files. Each transaction is yielded
 * only once, although an Apache follower logs transactions again when it resyncs (ZOOKEEPER-4541). `isStart`
 * is true at startup, when the log is not being written yet.
 *
 * Each batch also has these fields:
 * - `repeated` counts the skipped duplicates.
 * - `newest` is the newest zxid read so far, which may be lower than `fromZxid`.
 * - `end` is the position in the file at which the batch ends.
 */
export async function* readLog(
  disk: Disk,
  folder: string,
  fromZxid: bigint,
  isStart = false,
): AsyncGenerator<LogBatch> {
  const files = await filesFrom(disk, folder, fromZxid, isStart)
  let newest = -1n
  for (const [index, file] of files.entries()) {
    const { path } = file
    let behind = await namedBefore(disk, file)
    for await (const batch of readLogFile(disk, path, index === files.length - 1)) {
      let repeated = 0
      const records = batch.filter(({ zxid }) => {
        const isNew = zxid > newest
        if (isNew) newest = zxid
        if (zxid < fromZxid) return false
        if (!isNew) repeated++
        return isNew
      })
      yield { path, records, repeated, newest, end: batch.at(-1)!.end, behind }
      behind = 0n
    }
    // The file was created just before a crash.
    if (behind !== 0n) yield { path, records: [], repeated: 0, newest, end: logHeaderBytes, behind }
  }
}

/** A committed transaction as its bytes. */
export interface CommittedTxn {
  readonly zxid: bigint
  readonly entry: Buffer
}

/**
 * Returns the committed transactions from `fromZxid` on, to synchronise a learner. Returns null if the log
 * begins after `fromZxid` or has a gap, or if the transactions exceed `maxBytes`. Reads no further than the
 * zxid `end`, because the rest of the log is still being written.
 */
export async function readCommitted(
  disk: Disk,
  folder: string,
  fromZxid: bigint,
  { end, lastCommitted, maxBytes }: { end: bigint; lastCommitted: bigint; maxBytes: number },
): Promise<CommittedTxn[] | null> {
  const txns: CommittedTxn[] = []
  let bytes = 0
  for await (const { records, behind } of readLog(disk, folder, fromZxid)) {
    if (txns.length > 0 && behind > txns.at(-1)!.zxid) return null
    for (const { zxid, entry } of records) {
      if (zxid > lastCommitted) return txns
      const before = txns.at(-1)?.zxid
      if (before === undefined ? zxid > fromZxid : !follows(zxid, before)) return null
      bytes += entry.length
      if (bytes > maxBytes) return null
      txns.push({ zxid, entry: Buffer.from(entry) })
      if (zxid === end) return txns
    }
  }
  return txns
}

/** Returns the newest transaction of the log; null if it has none. */
export async function newestLogged(disk: Disk, folder: string): Promise<bigint | null> {
  const files = await listFiles(disk, folder, 'log')
  let newest: bigint | null = null
  // A file that was created just before a crash may be empty. In that case, the previous file has the newest
  // transaction.
  for (const [index, file] of [...files.entries()].reverse()) {
    for await (const batch of readLogFile(disk, file.path, index === files.length - 1))
      for (const { zxid } of batch) if (newest === null || zxid > newest) newest = zxid
    if (newest !== null) return newest
  }
  return null
}

/** Returns the transaction before a log file according to its header; 0n if it names none. */
export async function namedBefore(disk: Disk, { path, zxid }: NamedFile): Promise<bigint> {
  const file = await disk.open(path, 'read')
  try {
    const header = Buffer.alloc(logHeaderBytes)
    await file.read(header, 0)
    const named = header.readBigInt64BE(beforeAt)
    return named > 0n && named < zxid ? named : 0n
  } finally {
    await file.close()
  }
}

/**
 * Returns the log files that may contain `fromZxid` or later transactions. Omits the newest file if it is
 * empty. At startup, an empty file is left over from a crash, and is deleted, because it would later look
 * like an older file that has lost its header. At any other time, the file is just being created.
 */
async function filesFrom(
  disk: Disk,
  folder: string,
  fromZxid: bigint,
  isStart: boolean,
): Promise<NamedFile[]> {
  const files = await listFiles(disk, folder, 'log')
  const newest = files.at(-1)
  if (newest !== undefined && (await disk.stat(newest.path))?.sizeBytes === 0) {
    if (isStart) await disk.remove(newest.path)
    files.pop()
  }
  const first = files.findLastIndex(file => file.zxid <= fromZxid)
  return files.slice(Math.max(first, 0))
}
