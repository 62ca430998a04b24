import type { Clock } from '@vivarium/platform'
import type { DiskReserve } from '@vivarium/platform/internal'
import type { ReadableLog } from '../readable-log.ts'

/**
 * How long a checkpoint write may take before it counts as a sign of a hung disk. The limit is generous,
 * because the checkpoint's fsync may queue behind the fsync of a whole segment, and because no client waits
 * for a checkpoint.
 */
const checkpointTimeoutMs = 30_000

/** A probe that has waited for this long is content with the progress of some of the logs. */
const leniencyMs = 100

/**
 * Detects a hung disk, or a single hung file on a busy disk.
 *
 * A round begins with the logs that have pending writes, and lasts until each of them has made progress. On a slow disk,
 * that can take many probes, and each of those ends when another log of the round makes progress. Later writes never
 * count, so a log that hangs is eventually the last one of its round, and then no probe ends.
 */
export class DiskProgress {
  /** Logs that may have unwritten records. */
  readonly appended = new Set<ReadableLog>()
  readonly #clock: Clock
  readonly #reserve: DiskReserve | undefined
  /** The number of writes of the current round that have not made progress yet. */
  #awaited = 0
  #probe: ({ sinceMs: number } & PromiseWithResolvers<void>) | null = null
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

  /** Resolves when the disk has shown that it works. */
  async probe(): Promise<void> {
    // Let the probe succeed if the disk is completely full. Writes that wait for space do not indicate a hung
    // device, and the broker must stay in service so that data can be deleted.
    if (this.#reserve?.isExhausted) return this.#endProbe()
    if (this.#awaited === 0) this.#beginRound()
    if (this.#awaited === 0) return
    this.#probe ??= { sinceMs: this.#clock.monotonicMs(), ...Promise.withResolvers<void>() }
    await this.#probe.promise
  }

  #beginRound(): void {
    for (const log of this.appended) if (!log.isWriting) this.appended.delete(log)
    const waits: Promise<unknown>[] = Array.from(this.appended, nextWrite)
    if (
      this.#checkpoint !== null &&
      this.#clock.monotonicMs() - this.#checkpoint.sinceMs > checkpointTimeoutMs
    )
      waits.push(this.#checkpoint.done)
    this.#awaited = waits.length
    for (const wait of waits)
      void wait.then(() => {
        if (--this.#awaited === 0 || this.stalledMs >= leniencyMs) this.#endProbe()
      })
  }

  #endProbe(): void {
    this.#probe?.resolve()
    this.#probe = null
  }
}

function nextWrite(log: ReadableLog): Promise<void> {
  const { safeOffset } = log
  return new Promise(resolve => {
    const stop = log.onWritten(() => {
      if (log.isWriting && log.safeOffset === safeOffset) return
      stop()
      resolve()
    })
  })
}
