import type { Clock, Disk, DiskFile } from '@vivarium/platform'
import { formatZxid } from '@vivarium/zookeeper-protocol'
import type { ZooKeeperServer } from '../server.ts'
import type { ServerSettings } from '../settings.ts'
import type { Database } from '../storage/database.ts'
import { listFiles } from '../storage/file-names.ts'
import { type CommandAnswer, CommandGuard, type CommandRequest } from './owners-only.ts'

const chunkBytes = 256 * 1024

/**
 * The command `snapshot` of the AdminServer: writes a snapshot and sends it, as a backup. Source:
 * SnapshotCommand.
 */
export class SnapshotCommand {
  readonly #database: Database
  readonly #disk: Disk
  readonly #guard: CommandGuard

  constructor(server: ZooKeeperServer, settings: ServerSettings, world: { clock: Clock; disk: Disk }) {
    this.#database = server.database
    this.#disk = world.disk
    this.#guard = new CommandGuard('snapshot', server, settings, world.clock)
  }

  /** Returns null if the path is that of another page. */
  page(path: string, request: CommandRequest): Promise<CommandAnswer> | null {
    return this.#guard.isAt(path) ? this.#answer(request) : null
  }

  async #answer(request: CommandRequest): Promise<CommandAnswer> {
    const refusal = this.#guard.refusalOf(request)
    if (refusal !== null) return refusal
    this.#guard.used()
    return this.#take(request.query.get('streaming') !== 'false')
  }

  async #take(isStreaming: boolean): Promise<CommandAnswer> {
    await this.#database.saveSnapshot()
    const newest = (await listFiles(this.#disk, this.#database.folders.snapshots, 'snapshot')).at(-1)!
    // An open file can be read to its end, even if it is purged in the meantime.
    const file = await this.#disk.open(newest.path, 'read')
    const sizeBytes = await file.size()
    const headers = { last_zxid: `0x${formatZxid(newest.zxid)}`, snapshot_size: String(sizeBytes) }
    const answer = { ...this.#guard.done(), headers }
    if (isStreaming) return { ...answer, type: 'application/octet-stream', bytes: contentOf(file, sizeBytes) }
    await file.close()
    return answer
  }
}

async function* contentOf(file: DiskFile, sizeBytes: number): AsyncGenerator<Buffer> {
  try {
    for (let at = 0; at < sizeBytes; ) {
      const chunk = Buffer.allocUnsafe(Math.min(chunkBytes, sizeBytes - at))
      const count = await file.read(chunk, at)
      if (count === 0) throw new Error('the snapshot ended early')
      at += count
      yield chunk.subarray(0, count)
    }
  } finally {
    await file.close()
  }
}
