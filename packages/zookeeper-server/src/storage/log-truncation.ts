import type { Disk } from '@vivarium/platform'
import { formatZxid } from '@vivarium/zookeeper-protocol'
import { DataError } from './data-error.ts'
import { listFiles } from './file-names.ts'
import { readLogFile } from './log-file-reader.ts'
import { logHeaderBytes } from './log-format.ts'

/**
 * Removes all transactions after `zxid` from the log files in `folder`. The log must be closed. If the log
 * does not contain `zxid`, rejects and changes nothing, unless `mayLackIt` is set. Set that option if a
 * snapshot ends exactly at `zxid`.
 */
export async function truncateLog(
  disk: Disk,
  folder: string,
  zxid: bigint,
  mayLackIt: boolean,
): Promise<void> {
  const files = await listFiles(disk, folder, 'log')
  const last = files.findLast(file => file.zxid <= zxid)
  const cut = last === undefined ? null : await endOfZxid(disk, last.path, zxid)
  if (cut?.isFound !== true && !mayLackIt) {
    throw new DataError(
      last?.path ?? folder,
      `cannot truncate the log after transaction 0x${formatZxid(zxid)}, which it does not contain`,
      'no action needed: the leader sends a full snapshot instead',
    )
  }
  for (const file of files.toReversed()) if (file.zxid > zxid) await disk.remove(file.path)
  if (last !== undefined && cut !== null) {
    const open = await disk.open(last.path, 'read-write')
    try {
      await open.truncate(cut.end)
      await open.sync()
    } finally {
      await open.close()
    }
  }
  await disk.syncDirectory(folder)
}

/** Returns the end of the last record up to `zxid`, and whether its zxid is exactly that. */
async function endOfZxid(disk: Disk, path: string, zxid: bigint): Promise<{ end: number; isFound: boolean }> {
  let end = logHeaderBytes
  let isFound = false
  for await (const batch of readLogFile(disk, path, true)) {
    for (const record of batch) {
      if (record.zxid > zxid) return { end, isFound }
      end = record.end
      if (record.zxid === zxid) isFound = true
    }
  }
  return { end, isFound }
}
