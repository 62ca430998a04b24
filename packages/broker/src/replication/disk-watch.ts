import type { LogDirectory } from '@vivarium/log-storage'
import { background, type Clock, type Disk, type Log, sleep } from '@vivarium/platform'
import { DiskReserve } from '@vivarium/platform/internal'
import type { BrokerSettings } from '../settings.ts'

const checkMs = 1_000
const checkWhileFullMs = 500

/** Whether a topic may use the reserve: groups, transactions and tiered storage keep their state in such topics. */
export function isEssential(topic: string): boolean {
  return [
    '__consumer_offsets',
    '__transaction_state',
    '__share_group_state',
    '__remote_log_metadata',
  ].includes(topic)
}

/** Watches the disks of the log directories, and frees what it can on those that are full. */
export class DiskWatch {
  /** By the path of the log directory. */
  readonly reserves: ReadonlyMap<string, DiskReserve>
  readonly #clock: Clock
  readonly #log: Log
  readonly #reclaimers: ((directory: LogDirectory) => void | Promise<void>)[] = []
  readonly #stopping = new AbortController()

  constructor({
    settings,
    disk,
    clock,
    log,
  }: { settings: BrokerSettings; disk: Disk; clock: Clock; log: Log }) {
    this.#clock = clock
    this.#log = log.named('kafka.log.LogManager')
    const world = { disk, clock, log: this.#log }
    const options = {
      reserveBytes: settings.values['vivarium.disk.reserve.bytes'],
      whenExhausted: 'wait',
    } as const
    this.reserves = new Map(
      settings.logDirs.map(path => [path, new DiskReserve(world, { path, ...options })]),
    )
  }

  get stopping(): AbortSignal {
    return this.#stopping.signal
  }

  /** Adds a way to free space. It is called twice a second while the directory's disk is full, before retention is applied. */
  onFull(reclaim: (directory: LogDirectory) => void | Promise<void>): void {
    this.#reclaimers.push(reclaim)
  }

  start(directories: readonly LogDirectory[]): void {
    const timer = this.#clock.every(checkMs, () => {
      for (const { progress } of directories) if (progress.stalledMs === 0) void progress.probe()
    })
    this.#stopping.signal.addEventListener('abort', () => timer.cancel())
    for (const directory of directories)
      background(this.#watchSpace(directory), error =>
        this.#log.error(`Stopped watching ${directory.path}`, error),
      )
  }

  stop(): void {
    this.#stopping.abort()
    for (const reserve of this.reserves.values()) reserve.stop()
  }

  async #watchSpace(directory: LogDirectory): Promise<void> {
    const reserve = this.reserves.get(directory.path)!
    const { signal } = this.#stopping
    for (;;) {
      await sleep(this.#clock, reserve.isFull ? checkWhileFullMs : checkMs, signal)
      if (signal.aborted || directory.failure !== null) return
      try {
        await reserve.check()
        if (reserve.isFull && !signal.aborted) await this.#reclaim(directory)
      } catch (error) {
        this.#log.warn(`Cannot check or free the space of ${directory.path}`, error)
      }
    }
  }

  async #reclaim(directory: LogDirectory): Promise<void> {
    void directory.progress.probe()
    for (const reclaim of this.#reclaimers) await reclaim(directory)
    for (const log of directory.partitions()) {
      log.retain()
      await log.freeSpace()
    }
  }
}
