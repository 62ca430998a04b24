import type { Disk } from '@vivarium/platform'
import { listFiles } from './file-names.ts'
import { looksWhole } from './snapshot-reader.ts'

interface Folders {
  snapshots: string
  logs: string
}

/** Removes the files that `needlessFiles` names. Returns their paths. */
export async function purge(disk: Disk, folders: Folders, keep: number): Promise<string[]> {
  const needless = await needlessFiles(disk, folders, keep)
  for (const path of needless) await disk.remove(path)
  return needless
}

/**
 * Finds the files that are not needed to recover from the newest `keep` complete snapshots: older snapshots,
 * and logs that end before the oldest kept snapshot.
 */
export async function needlessFiles(disk: Disk, folders: Folders, keep: number): Promise<string[]> {
  const whole = []
  for (const file of (await listFiles(disk, folders.snapshots, 'snapshot')).reverse()) {
    if (await looksWhole(disk, file)) whole.push(file)
    if (whole.length === keep) break
  }
  const oldestKept = whole.at(-1)
  if (oldestKept === undefined) return []
  const logs = await listFiles(disk, folders.logs, 'log')
  // A log may begin before a snapshot and end long after it. So keep the newest log that begins at or before
  // the snapshot.
  const firstNeeded = logs.findLast(file => file.zxid <= oldestKept.zxid)?.zxid ?? oldestKept.zxid
  return [
    ...(await listFiles(disk, folders.snapshots, 'snapshot')).filter(file => file.zxid < oldestKept.zxid),
    ...logs.filter(file => file.zxid < firstNeeded),
  ].map(file => file.path)
}
