import assert from 'node:assert/strict'
import { type Actor, context } from './actor.ts'

/** The simulated time that a file operation or a job of Node's thread pool takes. */
const durationMs = 0.1

/**
 * Makes real asynchronous work, such as reading a file or deriving a key, repeatable. Simulated time stands
 * still until the work has finished, and the program gets the result in an event that was scheduled when the
 * work began. The speed of the real machine therefore affects neither when the results arrive nor in which
 * order.
 */
export class RealWork {
  #pending = 0
  #last: Promise<void> = Promise.resolve()

  get isPending(): boolean {
    return this.#pending > 0
  }

  /** Resolves when the work that has begun so far has finished. */
  get finished(): Promise<void> {
    return this.#last
  }

  /**
   * Runs work outside the simulation. `work` starts only after all earlier work has finished, so that file
   * operations cannot race.
   */
  perform<T>(actor: Actor, work: () => T | Promise<T>): Promise<T> {
    if (actor.isOver) return new Promise(() => {})
    const outcome = this.#last.then(() => context.run(undefined, work))
    let isFinished = false
    const finish = () => {
      isFinished = true
      this.#pending--
    }
    this.#pending++
    this.#last = outcome.then(finish, finish)
    return new Promise(resolve =>
      actor.clock.after(durationMs, () => {
        assert.ok(isFinished, 'simulated time has advanced while real work was pending')
        resolve(outcome)
      }),
    )
  }
}
