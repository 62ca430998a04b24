import { background, type Log } from '@vivarium/platform'
import type { ZooKeeperSession } from '../metadata/zookeeper-session.ts'

/** `vivarium backup` stores the time of its last complete backup here, in decimal milliseconds. */
export const lastBackupPath = '/admin/last_backup'

/**
 * Returns a getter for the time of the last backup, which is 0 if there is none. The getter returns a cached
 * value and refreshes it in the background, so that a metrics scrape never waits for ZooKeeper.
 */
export function followLastBackup(zookeeper: ZooKeeperSession, log: Log): () => number {
  let timeMs = 0
  const refresh = async () => {
    timeMs = Number((await zookeeper.read(lastBackupPath))?.data?.toString()) || 0
  }
  return () => {
    if (zookeeper.isConnected)
      background(refresh(), error => log.warn(`Could not read ${lastBackupPath}`, error))
    return timeMs
  }
}
