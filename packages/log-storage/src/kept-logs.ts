import { join } from 'node:path'
import { Semaphore } from '@vivarium/platform'
import type { LogWorld } from './log-context.ts'
import type { KnownState } from './log-recovery.ts'
import type { PartitionLog } from './partition-log.ts'

/** The closed log of a deleted topic, with the offsets that the checkpoints of its directory no longer have. */
export interface KeptLog extends KnownState {
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly logEndOffset: number
  readonly sizeBytes: number
  readonly keptMs: number
}

const stateFile = 'kept.json'

/**
 * The logs of deleted topics in one log directory. Each is a `-stray` folder, which Apache's brokers leave alone, with a `kept.json`.
 */
export class KeptLogs {
  readonly #world: LogWorld
  readonly #folders = new Map<KeptLog, string>()
  readonly #mutex = new Semaphore(1)

  constructor(world: LogWorld) {
    this.#world = world
  }

  get all(): KeptLog[] {
    return [...this.#folders.keys()]
  }

  /** Registers a stray folder at startup. Returns false if it is not a kept log. */
  async load(folder: string): Promise<boolean> {
    try {
      this.#folders.set(JSON.parse(String(await this.#world.disk.readFile(join(folder, stateFile)))), folder)
      return true
    } catch (error) {
      if (error instanceof SyntaxError || (error as NodeJS.ErrnoException).code === 'ENOENT') return false
      throw error
    }
  }

  /** Closes a log gracefully. `setAside` then renames its folder. */
  async add(log: PartitionLog, setAside: () => Promise<string | null>): Promise<void> {
    const { disk, clock } = this.#world
    await log.close()
    const { topic, partition, sizeBytes, logStartOffset, logEndOffset, highWatermark, cleanedTo } = log
    const kept = {
      ...{ version: 1, topic, topicId: log.topicId!, partition, sizeBytes, keptMs: clock.wallMs() },
      ...{
        isClean: true,
        recoveryPoint: logEndOffset,
        logStartOffset,
        logEndOffset,
        highWatermark,
        cleanedTo,
        expiredTo: log.expiredTombstones.endOffset,
      },
    }
    await disk.replaceFile(join(log.folder, stateFile), JSON.stringify(kept))
    const folder = await setAside()
    if (folder !== null) this.#folders.set(kept, folder)
  }

  /** Moves a kept log back to the folder of its partition. */
  moveBack(kept: KeptLog, home: string): Promise<void> {
    return this.#take(kept, async folder => {
      await this.#world.disk.rename(folder, home)
      await this.#world.disk.syncDirectory(join(home, '..'))
      await this.#world.disk.remove(join(home, stateFile))
    })
  }

  remove(kept: KeptLog): Promise<void> {
    return this.#take(kept, async folder => {
      // After a crash, a part of the log must not count as the whole.
      const doomed = folder.replace(/[^/\\]*(-\d+\.\w+)-stray$/, 'kept$1-delete')
      await this.#world.disk.rename(folder, doomed)
      await this.#world.disk.syncDirectory(join(doomed, '..'))
      await this.#world.disk.removeTree(doomed)
    })
  }

  #take(kept: KeptLog, move: (folder: string) => Promise<void>): Promise<void> {
    return this.#mutex.run(async () => {
      const folder = this.#folders.get(kept)
      this.#folders.delete(kept)
      if (folder !== undefined) await move(folder)
    })
  }
}
