import { backoff, type Clock, type Timer } from '@vivarium/platform'

/**
 * Number of attempts to follow a leader without backoff. After that, the backoff doubles with each attempt.
 */
const attemptsWithoutBackoff = 3
const initialMs = 20

/**
 * Backs off after several failed synchronisations, so that a server does not keep requesting full snapshots.
 */
export class SyncBackoff {
  readonly #clock: Clock
  readonly #maxMs: number
  #timer: Timer | null = null
  /** Number of consecutive attempts to follow a leader that ended before this server was synchronised. */
  #failures = 0

  constructor(clock: Clock, maxMs: number) {
    this.#clock = clock
    this.#maxMs = maxMs
  }

  /** Records a failed synchronisation, and resolves after the backoff for the next attempt. */
  async failed(): Promise<void> {
    const attempts = this.#failures++
    if (attempts < attemptsWithoutBackoff) return
    const pauseMs = backoff({ initialMs, maxMs: this.#maxMs }, attempts - attemptsWithoutBackoff)
    await new Promise<void>(resolve => {
      this.#timer = this.#clock.after(pauseMs, resolve)
    })
  }

  succeeded(): void {
    this.#failures = 0
  }

  stop(): void {
    this.#timer?.cancel()
  }
}
