import type { Clock } from '@vivarium/platform'
import type { DiskReserve } from '@vivarium/platform/internal'
import type { ReadableLog } from '../readable-log.ts'

/** No client waits for a checkpoint, and its sync may queue behind that of a whole segment. */
const checkpointTimeoutMs = 30_000

/** Tells a disk that hangs from one that is idle or merely behind: it completes none of the writes that a log is waiting for. */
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

  /** How long the current probe has been waiting. */
  get stalledMs(): number {
    return this.#probe === null ? 0 : this.#clock.monotonicMs() - this.#probe.sinceMs
  }

  /** Watches a periodic checkpoint, which reveals a hung disk even if no records arrive. */
  watch(checkpoint: Promise<void>): Promise<void> {
    const done = Promise.allSettled([checkpoint]).then(() => {
      this.#checkpoint = null
    })
    this.#checkpoint = { sinceMs: this.#clock.monotonicMs(), done }
    return checkpoint
  }

  /** Resolves when each log with unwritten records has written some, or has failed. */
  async probe(): Promise<void> {
    // Writes that wait for space say nothing about the device, and the broker must stay in service to delete data.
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
