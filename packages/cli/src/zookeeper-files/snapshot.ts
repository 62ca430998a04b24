import { decode, type StatPersisted, statPersisted } from '@vivarium/zookeeper-protocol'
import { ToolError } from '../tool/tool.ts'
import { ByteStream, EndOfFile } from './byte-stream.ts'

const statBytes = 68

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

/** Reads a snapshot file, and checks its checksum. */
export async function readSnapshot(path: string): Promise<Snapshot> {
  await using stream = ByteStream.open(path)
  try {
    const head = await stream.take(16)
    if (head.toString('latin1', 0, 4) !== 'ZKSN') throw new ToolError(`${path} is not a ZooKeeper snapshot`)
    const sessions = new Map<bigint, number>()
    for (let left = await stream.int(); left > 0; left--)
      sessions.set(await stream.long(), await stream.int())
    await skipAcls(stream)
    const nodes: SnapshotNode[] = []
    for (let node = await stream.string(); node !== '/'; node = await stream.string()) {
      const data = await stream.buffer()
      const rest = await stream.take(statBytes)
      // The first 8 bytes are the id of the ACL.
      nodes.push({
        path: node || '/',
        data: data && Buffer.from(data),
        stat: decode(statPersisted, rest.subarray(8)),
      })
    }
    const { checksum } = stream
    if ((await stream.long()) !== BigInt(checksum))
      throw new ToolError(`${path} is corrupt: its checksum does not match`)
    return { sessions, nodes }
  } catch (error) {
    if (error instanceof EndOfFile) throw new ToolError(`${path} is incomplete`)
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') throw new ToolError(`There is no file ${path}`)
    throw error
  }
}

async function skipAcls(stream: ByteStream): Promise<void> {
  for (let left = await stream.int(); left > 0; left--) {
    await stream.long()
    for (let entries = await stream.int(); entries > 0; entries--) {
      await stream.int()
      await stream.buffer()
      await stream.buffer()
    }
  }
}
