import { untilNextMultipleMs } from '@vivarium/platform/internal/base'
import { nodeClock } from '@vivarium/platform/node'

/**
 * Calls several polling tasks from one timer, so that an idle process wakes up once for all of them.
 *
 * The timer fires at multiples of the interval on the monotonic clock. The monitor wakes up at those moments
 * anyway to read its logs, so the timer rarely adds a wake-up. The timer does not keep the process alive.
 */
export class SharedPoll {
  readonly #intervalMs: number
  readonly #tasks = new Set<() => void>()
  #timer: NodeJS.Timeout | null = null

  constructor(intervalMs: number) {
    this.#intervalMs = intervalMs
  }

  /** Calls `task` once per interval, until the returned function is called. */
  add(task: () => void): () => void {
    this.#tasks.add(task)
    if (this.#timer === null) this.#plan()
    return () => this.#tasks.delete(task)
  }

  #plan(): void {
    const delayMs = untilNextMultipleMs(nodeClock.monotonicMs(), this.#intervalMs)
    this.#timer = setTimeout(() => this.#poll(), Math.ceil(delayMs)).unref()
  }

  #poll(): void {
    this.#timer = null
    if (this.#tasks.size === 0) return
    this.#plan()
    for (const task of this.#tasks) task()
  }
}
