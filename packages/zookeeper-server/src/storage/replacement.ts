import { join } from 'node:path'
import type { Disk } from '@vivarium/platform'
import type { DataTree } from '../tree/data-tree.ts'
import { DataError } from './data-error.ts'
import { packers, packingOfContent } from './snapshot-packing.ts'
import { looksWhole, readSnapshot } from './snapshot-reader.ts'
import { writeSnapshot } from './snapshot-writer.ts'

/** An uploaded snapshot that cannot be restored. */
export class UnusableSnapshot extends Error {
  override name = 'UnusableSnapshot'
}

/**
 * Directory for unfinished restores. It is inside the snapshot directory, so that one rename can complete a
 * restore.
 */
export function restoringFolder(snapshots: string): string {
  return join(snapshots, 'restoring')
}

/** Stores a snapshot in `folder`, reads it into `tree`, and removes it. */
export async function receiveSnapshot(
  disk: Disk,
  folder: string,
  snapshot: AsyncIterable<Buffer>,
  tree: DataTree,
): Promise<void> {
  await disk.removeTree(folder)
  await disk.makeDirectory(folder)
  try {
    const path = join(folder, 'received')
    const head = await store(disk, folder, path, snapshot)
    const file = { path, name: `received${packers[packingOfContent(head)].suffix}`, zxid: 0n }
    if (!(await looksWhole(disk, file)))
      throw new UnusableSnapshot('This is not a ZooKeeper snapshot, or it is truncated')
    await readSnapshot(disk, file, tree).catch(error => {
      throw new UnusableSnapshot(error instanceof DataError ? error.problem : (error as Error).message)
    })
  } finally {
    await disk.removeTree(folder)
  }
}

/** Writes the snapshot to `path`. Returns its first bytes. */
async function store(
  disk: Disk,
  folder: string,
  path: string,
  snapshot: AsyncIterable<Buffer>,
): Promise<Buffer> {
  // The new snapshot of the restored tree needs the same space again, and the log also needs some.
  const maxBytes = Math.floor((await disk.space(folder)).usableBytes / 3)
  const file = await disk.open(path, 'create')
  let sizeBytes = 0
  try {
    for await (const chunk of snapshot) {
      if (sizeBytes + chunk.length > maxBytes)
        throw new UnusableSnapshot(
          `The snapshot is larger than ${maxBytes} bytes, a third of the free space in ${folder}`,
        )
      await file.write([chunk], sizeBytes)
      sizeBytes += chunk.length
    }
    const head = Buffer.alloc(Math.min(8, sizeBytes))
    await file.read(head, 0)
    return head
  } finally {
    await file.close()
  }
}

/**
 * Writes `tree` to `folder` as a snapshot that is newer than transaction `last`. Leaves out sessions and
 * their ephemeral znodes: clients must notice the restore, and old locks must not reappear.
 */
export async function prepareReplacement(
  disk: Disk,
  folder: string,
  tree: DataTree,
  last: bigint,
): Promise<string> {
  const zxid = newestIn(tree, last) + 1n
  tree.dropEphemeralsWithout(new Map(), zxid)
  tree.lastProcessedZxid = zxid
  await disk.makeDirectory(folder)
  return writeSnapshot(disk, folder, tree, new Map())
}

/** The snapshot may come from a server that has seen more transactions than this one. */
function newestIn(tree: DataTree, last: bigint): bigint {
  let newest = last
  for (const { czxid, mzxid, pzxid } of tree.nodes)
    for (const zxid of [czxid, mzxid, pzxid]) if (zxid > newest) newest = zxid
  return newest
}
