import type { Clock, Log } from '@vivarium/platform'
import { isBug, onlyIfBug } from '@vivarium/platform/internal/base'

const repeatMs = 60_000

/**
 * Logs the failures of a loop that retries: the first one, and then one a minute until the loop succeeds. The first
 * bug is always logged, because an earlier network error must not keep it from the logger, which records it.
 */
export class FailureStreak {
  readonly #clock: Clock
  readonly #log: Log
  #streak: { sinceMs: number; loggedMs: number; hasBug: boolean } | null = null

  constructor(clock: Clock, log: Log) {
    this.#clock = clock
    this.#log = log
  }

  get isFailing(): boolean {
    return this.#streak !== null
  }

  /** `what` says what has failed. The error's message is appended. */
  failed(what: string, error: unknown): void {
    const nowMs = this.#clock.monotonicMs()
    this.#streak ??= { sinceMs: nowMs, loggedMs: Number.NEGATIVE_INFINITY, hasBug: false }
    const streak = this.#streak
    const isFirstBug = isBug(error) && !streak.hasBug
    if (nowMs - streak.loggedMs < repeatMs && !isFirstBug) return
    streak.loggedMs = nowMs
    streak.hasBug ||= isFirstBug
    const minutes = Math.floor((nowMs - streak.sinceMs) / 60_000)
    const duration = minutes > 0 ? ` (failing for ${minutes} min)` : ''
    this.#log.warn(`${what}: ${(error as Error).message}${duration}`, onlyIfBug(error))
  }

  succeeded(): void {
    this.#streak = null
  }
}
