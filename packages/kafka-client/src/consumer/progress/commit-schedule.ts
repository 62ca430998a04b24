import type { Clock, Timer } from '@vivarium/platform'

const defaultIntervalMs = 5_000
/** A consumer that has finished no record for this long is idle. */
const idleMs = 50
/** Idle commits are rate limited: a burst of ten, then one a second. */
const idleCommitBurst = 10
const idleCommitIntervalMs = 1_000

/**
 * Decides when offsets are committed automatically. Offsets are committed at a regular interval. If the
 * application has not configured that interval, they are also committed whenever the consumer becomes idle. A
 * group that has caught up then shows no lag, and reprocesses no record after a crash.
 */
export class CommitSchedule {
  readonly #clock: Clock
  readonly #commit: () => void
  readonly #interval: Timer
  #commitsWhenIdle: boolean
  #idleTimer: Timer | null = null
  #progressMs = 0
  /** When the rate limit allows the next idle commit. */
  #allowedMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, intervalMs: number | undefined, commit: () => void) {
    this.#clock = clock
    this.#commit = commit
    this.#commitsWhenIdle = intervalMs === undefined
    this.#interval = clock.every(intervalMs ?? defaultIntervalMs, commit)
  }

  /** The program has finished the records that it had received. */
  progressed(): void {
    if (!this.#commitsWhenIdle) return
    this.#progressMs = this.#clock.monotonicMs()
    this.#idleTimer ??= this.#clock.after(idleMs, this.#commitIfIdle)
  }

  readonly #commitIfIdle = (): void => {
    const nowMs = this.#clock.monotonicMs()
    const waitMs = Math.max(this.#progressMs + idleMs, this.#allowedMs) - nowMs
    this.#idleTimer = waitMs >= 1 ? this.#clock.after(waitMs, this.#commitIfIdle) : null
    if (this.#idleTimer !== null) return
    const fullBurstMs = nowMs - (idleCommitBurst - 1) * idleCommitIntervalMs
    this.#allowedMs = Math.max(this.#allowedMs, fullBurstMs) + idleCommitIntervalMs
    this.#commit()
  }

  stop(): void {
    this.#commitsWhenIdle = false
    this.#interval.cancel()
    this.#idleTimer?.cancel()
  }
}
