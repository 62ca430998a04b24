import { paths, readBroker, ZnodeError } from './zookeeper-layout.ts'
import type { ZooKeeperSession } from './zookeeper-session.ts'

/** The pending read of each session, which all topics of a request share. */
const pendingReads = new WeakMap<ZooKeeperSession, Promise<readonly number[]>>()

/** Returns those of the live brokers whose registration says that all their disks are full. */
export function fullBrokers(
  zookeeper: ZooKeeperSession,
  live: readonly { id: number }[],
): Promise<readonly number[]> {
  const reading =
    pendingReads.get(zookeeper) ??
    Promise.all(live.map(({ id }) => isFull(zookeeper, id)))
      .then(areFull => live.filter((_, at) => areFull[at]).map(({ id }) => id))
      .finally(() => pendingReads.delete(zookeeper))
  pendingReads.set(zookeeper, reading)
  return reading
}

export function isReadingFullBrokers(zookeeper: ZooKeeperSession): boolean {
  return pendingReads.has(zookeeper)
}

async function isFull(zookeeper: ZooKeeperSession, id: number): Promise<boolean> {
  const znode = await zookeeper.read(paths.broker(id))
  try {
    return znode !== null && readBroker(id, znode.data).isFull === true
  } catch (error) {
    // The controller reports an invalid registration, which must not keep topics from being created.
    if (error instanceof ZnodeError) return false
    throw error
  }
}
