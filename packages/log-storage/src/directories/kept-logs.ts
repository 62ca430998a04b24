import { join } from 'node:path'
import { Semaphore } from '@vivarium/platform'
import { pushTo } from '@vivarium/platform/internal/base'
import type { LogWorld } from '../log-context.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { KnownState } from '../recovery/log-recovery.ts'

/**
 * Why a log was set aside: its topic was deleted, or the controller no longer assigns the replica to this
 * broker.
 */
type KeepReason = 'deleted' | 'unassigned'

/**
 * Describes a closed log that is kept on disk after its replica was removed. It includes the log's
 * checkpointed offsets, because the directory's checkpoint files no longer list the log.
 */
export interface KeptLog extends KnownState {
  readonly reason: KeepReason
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly logEndOffset: number
  readonly sizeBytes: number
  readonly keptMs: number
  /**
   * The leader epoch of the last committed record, or of the first record if no record is committed. Release
   * 0.1 did not store this field.
   */
  readonly committedEpoch?: number
  /**
   * True if the replica has since been recreated with an empty log. The kept log must then never be reopened.
   */
  readonly isSuperseded?: boolean
  /**
   * True if this log has committed records that the partition's leader lacks, so it may be their only copy.
   */
  readonly isOnlyCopy?: boolean
  /**
   * True if the replica had had no role since its broker restarted, or had neither led nor caught up since a crash. It
   * may then have lost records, and no controller has removed it from the ISR for that.
   */
  readonly isUnconfirmed?: boolean
}

export type KeepCircumstances = Pick<KeptLog, 'reason' | 'isUnconfirmed'>

/**
 * The name of the state file for each kind of kept log. Unassigned replicas need a different name, because
 * `kept.json` says that the topic was deleted.
 */
const stateFiles = { deleted: 'kept.json', unassigned: 'unassigned.json' } as const
const reasons = Object.keys(stateFiles) as KeepReason[]

/**
 * The logs in one log directory that are kept on disk after their replicas were removed. Kept logs are
 * closed: clients cannot read them, and retention does not apply. Each kept log is a directory with a state
 * file and the suffix `-stray`, which Apache's brokers ignore.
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

  /**
   * Returns the kept logs of a partition. There can be several, for example if the topic name has been
   * reused.
   */
  of(topic: string, partition: number): readonly KeptLog[] {
    return this.#byPartition.get(`${topic} ${partition}`) ?? []
  }

  folderOf(kept: KeptLog): string | undefined {
    return this.#folders.get(kept)
  }

  /**
   * Whether a kept log still exists in this log directory. If an operator has deleted the log's folder, the
   * log is also unregistered.
   */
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

  /**
   * Closes a log, writes its state file, and registers it as kept. The `setAside` callback renames the log's
   * directory.
   */
  async add(
    log: PartitionLog,
    circumstances: KeepCircumstances,
    setAside: () => Promise<string | null>,
  ): Promise<void> {
    const { disk, clock } = this.#world
    await log.close()
    const { topic, partition, sizeBytes, logStartOffset, logEndOffset, highWatermark, cleanedTo } = log
    const kept: KeptLog = {
      ...circumstances,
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
    // Remove any stale state file that an earlier crash has left in the log's directory.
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
      // Rename the directory to `-delete` first. Otherwise a crash during the removal would leave a partial
      // log that looks complete.
      const deletionPath = folder.replace(/[^/\\]*(-\d+\.\w+)-stray$/, 'kept$1-delete')
      await this.#world.disk.rename(folder, deletionPath)
      await this.#world.disk.syncDirectory(join(deletionPath, '..'))
      await this.#world.disk.removeTree(deletionPath)
    })
  }

  #take(kept: KeptLog, move: (folder: string) => Promise<void>): Promise<void> {
    return this.#mutex.run(async () => {
      const folder = this.#folders.get(kept)
      // Unregister the log only after the operation has finished, so that a concurrent removal still finds
      // the log and waits.
      if (await this.exists(kept)) await move(folder!).finally(() => this.#unregister(kept))
    })
  }
}
