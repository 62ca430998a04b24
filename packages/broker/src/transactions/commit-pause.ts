/**
 * Lets a backup pause the commits of a transaction coordinator.
 *
 * A coordinator writes a transaction's commit markers to its partitions at different moments. A backup that
 * read the partitions' end offsets in between would contain a partly committed transaction. The backup
 * therefore pauses all coordinators, waits for the commits in flight, reads the end offsets, and resumes the
 * coordinators.
 *
 * Invariants:
 * - `pause` succeeds only when no commit is in flight.
 * - A pause ends by itself after at most `maxPauseMs`, so a backup that crashes cannot block producers.
 * - `resume` succeeds only if the same pause is still in effect. Otherwise commits may have run, and the
 *   backup must discard the offsets that it has read.
 * - At most one pause is in effect at a time, so one backup cannot end the pause of another backup.
 */

import { assert, type Clock, sleep } from '@vivarium/platform'

/** The longest pause that a backup can request. It is well below the default timeouts of transactions. */
const maxPauseMs = 5_000
const pollMs = 2

/**
 * Pauses new transaction commits while a backup records its end offsets, so that the backup contains either
 * all or none of a transaction's commit markers.
 */
export class CommitPause {
  readonly #clock: Clock
  readonly #isCommitting: () => boolean
  #current: { id: number; ended: Promise<void>; end(): void } | null = null

  constructor(clock: Clock, isCommitting: () => boolean) {
    this.#clock = clock
    this.#isCommitting = isCommitting
  }

  /** Resolves when commits may continue; null while they are not paused. */
  get ended(): Promise<void> | null {
    return this.#current?.ended ?? null
  }

  /** Resolves to true once the commits in flight are complete, and to false if the pause times out first. */
  async pause(id: number, timeoutMs: number): Promise<boolean> {
    if (this.#current !== null) return false
    const { promise: ended, resolve } = Promise.withResolvers<void>()
    const end = () => {
      assert(this.#current?.ended === ended, 'only the pause that is in effect can end')
      timer.cancel()
      this.#current = null
      resolve()
    }
    const timer = this.#clock.after(Math.max(0, Math.min(timeoutMs, maxPauseMs)), end)
    this.#current = { id, ended, end }
    while (this.ended === ended && this.#isCommitting()) await sleep(this.#clock, pollMs)
    return this.ended === ended
  }

  /**
   * Ends the pause with this id. Returns false if that pause is no longer in effect, for example because it
   * has timed out.
   */
  resume(id: number): boolean {
    if (this.#current?.id !== id) return false
    this.#current.end()
    return true
  }
}
