import type { Clock } from '@vivarium/platform'
import type { DiskReserve } from '@vivarium/platform/internal'
import type { ReadableLog } from '../readable-log.ts'

/**
 * How long a checkpoint write may take before it counts as a sign of a hung disk. The limit is generous,
 * because the checkpoint's fsync may queue behind the fsync of a whole segment, and because no client waits
 * for a checkpoint.
 */
const checkpointTimeoutMs = 30_000

/**
 * Detects a hung disk. A disk counts as hung if a log has pending writes and none of them completes. A disk
 * that is idle, or slow but making progress, does not count as hung.
 */
export class DiskProgress {
  /** Logs that may have unwritten records. */
  readonly appended = new Set<ReadableLog>()
  readonly #clock: Clock
  readonly #reserve: DiskReserve | undefined
  #probe: { sinceMs: number; done: Promise<unknown>; end: () => void } | null = null
  #checkpoint: { sinceMs: number; done: Promise<unknown> } | null = null

  constructor({ clock, reserve }: { clock: Clock; reserve?: DiskReserve | undefined }) {
    this.#reserve = reserve
    this.#clock = clock
  }

  /** How long the disk has kept the current health probe waiting; 0 if no probe is running. */
  get stalledMs(): number {
    return this.#probe === null ? 0 : this.#clock.monotonicMs() - this.#probe.sinceMs
  }

  /**
   * Tracks a periodic checkpoint write, so that a hung disk is detected even when no records are being
   * produced.
   */
  watch(checkpoint: Promise<void>): Promise<void> {
    const done = Promise.allSettled([checkpoint]).then(() => {
      this.#checkpoint = null
    })
    this.#checkpoint = { sinceMs: this.#clock.monotonicMs(), done }
    return checkpoint
  }

  /** Resolves when every log with pending writes has either made progress or failed. */
  async probe(): Promise<void> {
    // Let the probe succeed if the disk is completely full. Writes that wait for space do not indicate a hung
    // device, and the broker must stay in service so that data can be deleted.
    if (this.#reserve?.isExhausted) return this.#probe?.end()
    if (this.#probe === null) {
      const sinceMs = this.#clock.monotonicMs()
      for (const log of this.appended) if (!log.isWriting) this.appended.delete(log)
      const waits: Promise<unknown>[] = Array.from(this.appended, nextWrite)
      if (this.#checkpoint !== null && sinceMs - this.#checkpoint.sinceMs > checkpointTimeoutMs)
        waits.push(this.#checkpoint.done)
      const { promise, resolve: end } = Promise.withResolvers<void>()
      const done = Promise.race([promise, Promise.all(waits)]).then(() => {
        this.#probe = null
      })
      this.#probe = { sinceMs, done, end }
    }
    await this.#probe.done
  }
}

function nextWrite(log: ReadableLog): Promise<void> {
  const { writtenOffset } = log
  return new Promise(resolve => {
    const stop = log.onWritten(() => {
      if (log.isWriting && log.writtenOffset === writtenOffset) return
      stop()
      resolve()
    })
  })
}
