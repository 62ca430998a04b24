import { join } from 'node:path'
import { type Disk, parseProperties } from '@vivarium/platform'
import { LogDirectoryError } from '../log-error.ts'

/** Returns the broker id and cluster id that a log directory belongs to, or null if the directory is new. */
export async function readOwner(
  disk: Disk,
  path: string,
): Promise<{ brokerId: number; clusterId: string | null } | null> {
  try {
    const properties = parseProperties(await disk.readFile(join(path, 'meta.properties')), 'meta.properties')
    const id = Number(properties.get('broker.id')?.value)
    if (!Number.isInteger(id))
      throw new LogDirectoryError(join(path, 'meta.properties'), 'it has no broker.id', 'restore the file')
    return { brokerId: id, clusterId: properties.get('cluster.id')?.value ?? null }
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

/**
 * Writes `meta.properties` if the log directory is new. Throws if the directory belongs to another broker or
 * cluster.
 */
export async function checkOwner(
  disk: Disk,
  { path, brokerId, clusterId }: { path: string; brokerId: number; clusterId: string },
): Promise<void> {
  const owner = await readOwner(disk, path)
  if (owner === null) {
    await disk.replaceFile(
      join(path, 'meta.properties'),
      `#\nversion=0\nbroker.id=${brokerId}\ncluster.id=${clusterId}\n`,
    )
    return
  }
  if (owner.brokerId !== brokerId) {
    throw new LogDirectoryError(
      path,
      `it belongs to broker ${owner.brokerId}, and this is broker ${brokerId}`,
      `give this broker its own log.dirs, or correct its broker.id. If this machine is a clone of broker ${owner.brokerId}, keep the new id and use empty log.dirs`,
    )
  }
  if (owner.clusterId !== null && owner.clusterId !== clusterId) {
    throw new LogDirectoryError(
      path,
      `it belongs to cluster ${owner.clusterId}, but the ensemble in zookeeper.connect holds cluster ${clusterId}`,
      'check zookeeper.connect. If ZooKeeper has lost its data, mount its volumes again, or start it from a server that has survived. If none has, restore a whole backup into a new cluster with vivarium restore. An older copy of ZooKeeper beside these logs is the last resort, because it brings back old leader epochs and retention settings. Do not delete meta.properties: the topics are defined only in ZooKeeper',
    )
  }
}
