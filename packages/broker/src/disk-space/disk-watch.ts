import type { LogDirectory, PartitionLog } from '@vivarium/log-storage'
import { type Clock, type Disk, type Log, sleep } from '@vivarium/platform'
import { DiskReserve } from '@vivarium/platform/internal'
import type { BackgroundTasks, NamedTask } from '../background-tasks.ts'
import type { BrokerSettings } from '../settings.ts'

const checkMs = 1_000
const checkWhileFullMs = 500

interface DiskWatchHost {
  readonly settings: BrokerSettings
  readonly disk: Disk
  readonly clock: Clock
  readonly log: Log
  readonly tasks: BackgroundTasks
}

/** Monitors the disks of the log directories, and reclaims space when a disk is full. */
export class DiskWatch {
  /** The reserved disk space of each log directory, by the directory's path. */
  readonly reserves: ReadonlyMap<string, DiskReserve>
  /**
   * The offset at which each log was recently read. If that offset stops advancing, a reader may be stuck at
   * a corrupt batch, so `extensions/repair/scrubber.ts` verifies the batches there.
   */
  readonly reads = new Map<PartitionLog, number>()
  /** The logs in which damage has been detected, and which are waiting to be repaired. */
  readonly damaged = new Set<PartitionLog>()
  readonly #clock: Clock
  readonly #tasks: BackgroundTasks
  readonly #reclaimers: ((directory: LogDirectory) => void | Promise<void>)[] = []
  readonly #checks: NamedTask[] = []
  readonly #stopping = new AbortController()
  #directories: readonly LogDirectory[] = []

  constructor({ settings, disk, clock, log, tasks }: DiskWatchHost) {
    this.#clock = clock
    this.#tasks = tasks
    const world = { disk, clock, log: log.named('kafka.log.LogManager') }
    const options = {
      reserveBytes: settings.values['vivarium.disk.reserve.bytes'],
      whenExhausted: 'wait',
    } as const
    this.reserves = new Map(
      settings.logDirs.map(path => [path, new DiskReserve(world, { path, ...options })]),
    )
  }

  /** The reserves of the log directories that have not failed. */
  get workingReserves(): DiskReserve[] {
    return this.#directories
      .filter(({ failure }) => failure === null)
      .map(({ path }) => this.reserves.get(path)!)
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal
  }

  /**
   * Registers a callback that frees disk space. While a directory's disk is full, the callback runs twice a
   * second, before retention is applied.
   */
  onFull(reclaim: (directory: LogDirectory) => void | Promise<void>): void {
    this.#reclaimers.push(reclaim)
  }

  start(directories: readonly LogDirectory[]): void {
    this.#directories = directories
    for (const directory of directories) {
      const reserve = this.reserves.get(directory.path)!
      this.everySecond(`Probing ${directory.path}`, () => directory.progress.probe())
      this.everySecond(`Checking the space of ${directory.path}`, async () => {
        while (directory.failure === null && !this.stopping.aborted) {
          await reserve.check()
          if (!reserve.isFull) return
          await this.#reclaim(directory)
          await sleep(this.#clock, checkWhileFullMs, this.stopping)
        }
      })
    }
  }

  /** Runs a check once a second until the broker stops, unless its previous run has not ended. */
  everySecond(name: string, run: () => Promise<void>): void {
    this.#checks.push({ name, run })
    if (this.#checks.length === 1) this.#tasks.everyTogether(checkMs, this.stopping, this.#checks)
  }

  /** Runs a task repeatedly, waiting `pauseMs` before each run, until the broker stops. */
  repeat(what: string, pauseMs: number, task: () => Promise<void>): void {
    this.#tasks.repeat(what, pauseMs, this.stopping, task)
  }

  stop(): void {
    this.#stopping.abort()
    for (const reserve of this.reserves.values()) reserve.stop()
  }

  async #reclaim(directory: LogDirectory): Promise<void> {
    void directory.progress.probe()
    // The release syncs logs, and some file systems fail a sync for good if they have no space at all.
    if (this.reserves.get(directory.path)!.freeBytes > 0) directory.releaseJournal()
    for (const reclaim of this.#reclaimers) await reclaim(directory)
    for (const log of directory.partitions()) {
      log.retain()
      await log.freeSpace()
    }
  }
}
