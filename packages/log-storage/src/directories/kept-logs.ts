import { join } from 'node:path'
import { Semaphore } from '@vivarium/platform'
import { pushTo } from '@vivarium/platform/internal/base'
import type { LogWorld } from '../log-context.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { KnownState } from '../recovery/log-recovery.ts'

/** Why a log was set aside: its topic was deleted, or the controller no longer assigns the replica to this broker. */
export type KeepReason = 'deleted' | 'unassigned'

/** A closed log that was set aside, with the offsets that the checkpoints of its directory no longer have. */
export interface KeptLog extends KnownState {
  readonly reason: KeepReason
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly logEndOffset: number
  readonly sizeBytes: number
  readonly keptMs: number
  /** The leader epoch of the last committed record, or else of the first record. Missing in files of release 0.1. */
  readonly committedEpoch?: number
  /** The replica has since started with an empty log, so this log must never be opened again. */
  readonly isSuperseded?: boolean
  /** The partition's leader was found to lack committed records of this log. */
  readonly isOnlyCopy?: boolean
}

/** The names differ because release 0.1 erases every folder with a `kept.json` whose topic is not in ZooKeeper. */
const stateFiles = { deleted: 'kept.json', unassigned: 'unassigned.json' } as const
const reasons = Object.keys(stateFiles) as KeepReason[]

/**
 * The logs in one log directory that are set aside. They are closed, so they are not served, and retention does
 * not apply to them. Each log is a `-stray` folder, which Apache's brokers leave alone, with a state file.
 */
export class KeptLogs {
  readonly #world: LogWorld
  readonly #folders = new Map<KeptLog, string>()
  readonly #byPartition = new Map<string, KeptLog[]>()
  readonly #mutex = new Semaphore(1)

  constructor(world: LogWorld) {
    this.#world = world
  }

  get all(): KeptLog[] {
    return [...this.#folders.keys()]
  }

  /** The logs of a partition, for all topics that have had this name. */
  of(topic: string, partition: number): readonly KeptLog[] {
    return this.#byPartition.get(`${topic} ${partition}`) ?? []
  }

  folderOf(kept: KeptLog): string | undefined {
    return this.#folders.get(kept)
  }

  /** Whether a log is in this directory. Forgets the log if an operator has deleted its folder. */
  async exists(kept: KeptLog): Promise<boolean> {
    const folder = this.#folders.get(kept)
    if (folder === undefined) return false
    if ((await this.#world.disk.stat(folder)) !== null) return true
    this.#unregister(kept)
    return false
  }

  /** Registers a stray folder at startup. Returns false if it has no valid state file. */
  async load(folder: string): Promise<boolean> {
    for (const reason of reasons) {
      try {
        const state = JSON.parse(String(await this.#world.disk.readFile(join(folder, stateFiles[reason]))))
        if (typeof state?.topic !== 'string' || typeof state.topicId !== 'string') continue
        this.#register({ ...state, reason }, folder)
        return true
      } catch (error) {
        if (!(error instanceof SyntaxError) && (error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      }
    }
    return false
  }

  /** Closes a log gracefully. `setAside` then renames its folder. */
  async add(log: PartitionLog, reason: KeepReason, setAside: () => Promise<string | null>): Promise<void> {
    const { disk, clock } = this.#world
    await log.close()
    const { topic, partition, sizeBytes, logStartOffset, logEndOffset, highWatermark, cleanedTo } = log
    const kept: KeptLog = {
      reason,
      topic,
      topicId: log.topicId!,
      partition,
      sizeBytes,
      keptMs: clock.wallMs(),
      isClean: true,
      recoveryPoint: logEndOffset,
      logStartOffset,
      logEndOffset,
      highWatermark,
      cleanedTo,
      expiredTo: log.expiredTombstones.endOffset,
      committedEpoch: log.leaderEpochs.epochOf(Math.max(logStartOffset, highWatermark - 1)),
    }
    // A crash may have left a state file in the folder of an open log.
    for (const name of Object.values(stateFiles)) await disk.remove(join(log.folder, name))
    await this.#store(kept, log.folder)
    const folder = await setAside()
    if (folder !== null) this.#register(kept, folder)
  }

  /** Durably sets a flag of a log. Does nothing if the log is not in this directory. */
  mark(kept: KeptLog, flag: 'isSuperseded' | 'isOnlyCopy'): Promise<void> {
    return this.#mutex.run(async () => {
      const folder = this.#folders.get(kept)
      if (await this.exists(kept)) await this.#store(Object.assign(kept, { [flag]: true }), folder!)
    })
  }

  #store(kept: KeptLog, folder: string): Promise<void> {
    return this.#world.disk.replaceFile(
      join(folder, stateFiles[kept.reason]),
      JSON.stringify({ version: 1, ...kept }),
    )
  }

  #register(kept: KeptLog, folder: string): void {
    this.#folders.set(kept, folder)
    pushTo(this.#byPartition, `${kept.topic} ${kept.partition}`, kept)
  }

  #unregister(kept: KeptLog): void {
    const key = `${kept.topic} ${kept.partition}`
    const others = this.of(kept.topic, kept.partition).filter(other => other !== kept)
    if (others.length > 0) this.#byPartition.set(key, others)
    else this.#byPartition.delete(key)
    this.#folders.delete(kept)
  }

  /** Moves a kept log back to the folder of its partition. */
  moveBack(kept: KeptLog, home: string): Promise<void> {
    return this.#take(kept, async folder => {
      await this.#world.disk.rename(folder, home)
      await this.#world.disk.syncDirectory(join(home, '..'))
      await this.#world.disk.remove(join(home, stateFiles[kept.reason]))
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
      // The log stays listed until it is gone, so that a second removal waits for the first.
      if (await this.exists(kept)) await move(folder!).finally(() => this.#unregister(kept))
    })
  }
}
