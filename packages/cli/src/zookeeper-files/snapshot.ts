import { basename } from 'node:path'
import { nodeDisk } from '@vivarium/platform/node'
import type { StatPersisted } from '@vivarium/zookeeper-protocol'
import { DataTree, readSnapshot as readInto } from '@vivarium/zookeeper-server/internal'
import { ToolError } from '../tool/tool.ts'

export interface SnapshotNode {
  path: string
  data: Buffer | null
  stat: StatPersisted
}

/** The database in a snapshot file. The root has the path `/`. */
export interface Snapshot {
  sessions: Map<bigint, number>
  nodes: SnapshotNode[]
}

/** Loads a snapshot file as a server does. */
async function loadTree(path: string): Promise<{ tree: DataTree; sessions: Map<bigint, number> }> {
  const tree = new DataTree({ hashSeed: 0, extendedTypes: true, digests: false })
  const sessions = await readInto(nodeDisk, { path, name: basename(path), zxid: 0n }, tree).catch(error => {
    throw new ToolError(error.code === 'ENOENT' ? `There is no file ${path}` : error.message)
  })
  return { tree, sessions }
}

export async function readSnapshot(file: string): Promise<Snapshot> {
  const { tree, sessions } = await loadTree(file)
  const nodes = Array.from(tree.nodes, ({ path, data, stat, cversion, ephemeralOwner }) => ({
    path,
    data,
    stat: { ...stat, cversion, ephemeralOwner },
  }))
  return { sessions, nodes }
}
