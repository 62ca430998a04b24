import { background, type Clock, type Disk, type Log, type Timer } from '@vivarium/platform'
import type { PartitionLog } from '../partition-log.ts'
import type { Compact } from './compaction.ts'

/** Settings of the log cleaner. All but the first can change while it runs. */
export interface CleanerSettings {
  /** `log.cleaner.enable` */
  readonly isEnabled: boolean
  /** `log.cleaner.threads`: number of logs that are compacted concurrently. */
  readonly threads: number
  /** `log.cleaner.backoff.ms`: sleep after a check that found nothing to compact. */
  readonly backoffMs: number
  /** `log.cleaner.dedupe.buffer.size`, for all threads together */
  readonly mapBytes: number
  /** `log.cleaner.io.buffer.load.factor` */
  readonly mapLoadFactor: number
  /** `log.cleaner.io.buffer.size`, for all threads together */
  readonly bufferBytes: number
  /** `log.cleaner.io.max.bytes.per.second` */
  readonly bytesPerSecond: number
}

/** Interval between checks of whether the disk has room for a compaction. */
const roomCheckMs = 60_000
/** After startup, each check reads about this many bytes to find delete horizons. */
const horizonSearchBytes = 256 * 1024 * 1024

/** Compacts the logs of compacted topics, the dirtiest first. */
export class LogCleaner {
  readonly #disk: Disk
  readonly #clock: Clock
  readonly #log: Log
  readonly #settings: CleanerSettings
  readonly #logs: () => Iterable<PartitionLog>
  readonly #compact: Compact
  readonly #busy = new Set<PartitionLog>()
  /** Logs that wait for disk space, with the time of the next check. */
  readonly #postponed = new Map<PartitionLog, number>()
  readonly #timers = new Set<Timer>()
  readonly #running = new Set<Promise<void>>()
  readonly #stop = new AbortController()
  /** Number of running workers. Each compacts one log at a time. */
  #workers = 0

  constructor(
    world: { disk: Disk; clock: Clock; log: Log },
    settings: CleanerSettings,
    logs: () => Iterable<PartitionLog>,
    compact: Compact,
  ) {
    this.#disk = world.disk
    this.#clock = world.clock
    this.#log = world.log.named('kafka.log.LogCleaner')
    this.#settings = settings
    this.#logs = logs
    this.#compact = compact
  }

  start(): void {
    if (this.#settings.isEnabled) this.#adjustWorkers()
  }

  #adjustWorkers(): void {
    for (; this.#workers < this.#settings.threads; this.#workers++) this.#after(this.#settings.backoffMs)
  }

  #after(delayMs: number): void {
    if (this.#stop.signal.aborted) return
    const timer = this.#clock.after(delayMs, () => {
      this.#timers.delete(timer)
      const running = this.#cleanOne().finally(() => this.#running.delete(running))
      this.#running.add(running)
      background(running, error => this.#log.error('The log cleaner stopped', error))
    })
    this.#timers.add(timer)
  }

  async #cleanOne(): Promise<void> {
    const dirtiest = await this.#dirtiest()
    if (dirtiest !== null) await this.clean(dirtiest)
    if (this.#workers > this.#settings.threads) {
      this.#workers--
      return
    }
    this.#adjustWorkers()
    this.#after(dirtiest === null ? this.#settings.backoffMs : 0)
  }

  async #dirtiest(): Promise<PartitionLog | null> {
    let found: PartitionLog | null = null
    let max = -1
    const nowMs = this.#clock.monotonicMs()
    for (const [log, untilMs] of this.#postponed) if (untilMs <= nowMs) this.#postponed.delete(log)
    const isCandidate = (log: PartitionLog) =>
      log.config.cleanupPolicy.includes('compact') &&
      !this.#busy.has(log) &&
      !this.#postponed.has(log) &&
      !log.isUncleanable
    let searchBytes = Math.min(
      horizonSearchBytes,
      (this.#settings.bytesPerSecond * this.#settings.backoffMs) / 1000 + 1,
    )
    for (const log of [...this.#logs()].filter(isCandidate)) {
      if (this.#stop.signal.aborted) return null
      try {
        await log.prepareCompaction()
        searchBytes -= await log.learnDeleteHorizons(searchBytes)
      } catch (error) {
        this.#giveUp(log, error as Error)
      }
    }
    for (const log of this.#logs()) {
      if (!isCandidate(log)) continue
      const { isDue, ratio } = log.dirtiness()
      if (!isDue || ratio <= max) continue
      max = ratio
      found = log
    }
    return found
  }

  /** Compacts a log now. */
  async clean(log: PartitionLog): Promise<void> {
    const { threads, mapBytes, mapLoadFactor, bufferBytes, bytesPerSecond } = this.#settings
    this.#busy.add(log)
    const startedMs = this.#clock.monotonicMs()
    const before = log.sizeBytes
    try {
      if (!(await this.#hasRoomFor(log))) return
      const share = Math.max(1, threads)
      const budget = {
        mapBytes: mapBytes / share,
        mapLoadFactor,
        bufferBytes: Math.max(4096, Math.floor(bufferBytes / share / 2)),
        bytesPerSecond,
      }
      await log.compact(this.#compact, budget, this.#stop.signal)
      const ms = Math.round(this.#clock.monotonicMs() - startedMs)
      this.#log.info(`Compacted ${log.name} from ${before} to ${log.sizeBytes} bytes in ${ms}ms`)
    } catch (error) {
      this.#giveUp(log, error as Error)
    } finally {
      this.#busy.delete(log)
    }
  }

  /**
   * Whether the disk has room to compact this log. Compaction needs free space, because it writes the new
   * segments before it deletes the old segments. If the disk is already full, compaction runs anyway and uses
   * the disk space reserve, because compacting can free space.
   */
  async #hasRoomFor(log: PartitionLog): Promise<boolean> {
    const neededBytes = Math.min(log.sizeBytes, 2 * log.config.segmentBytes)
    const { usableBytes } = await this.#disk.space(log.folder)
    if (usableBytes > neededBytes || log.reserve?.isFull) return true
    this.#postponed.set(log, this.#clock.monotonicMs() + roomCheckMs)
    this.#log.warn(
      `${log.name} is not being compacted, because that needs up to ${neededBytes} bytes and its disk has ${usableBytes} free. Free some space`,
    )
    return false
  }

  #giveUp(log: PartitionLog, error: Error): void {
    if (this.#stop.signal.aborted || !log.isOpen) return
    // Match on the message, because an error from the compaction thread arrives without its error code.
    if (/ENOSPC|EDQUOT/.test(error.message)) {
      this.#postponed.set(log, this.#clock.monotonicMs() + roomCheckMs)
      return this.#log.warn(`${log.name} is not being compacted, because its disk is full. Free some space`)
    }
    log.isUncleanable = true
    this.#log.warn(
      `${log.name} could not be compacted and is marked uncleanable until the next restart`,
      error,
    )
  }

  /** Resolves when no compaction is running any more. */
  async stop(): Promise<void> {
    this.#stop.abort()
    for (const timer of this.#timers) timer.cancel()
    await Promise.all(this.#running)
  }
}
