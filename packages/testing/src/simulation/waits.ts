import { sleep } from '@vivarium/platform'
import type { Actor } from './actor.ts'
import { checkInteger } from './options.ts'

const defaultTimeoutMs = 5 * 60_000

/**
 * Implements the methods with which a test waits. These methods do not return until all faults are over,
 * because the test must not check a program's results while a fault is active, or before the program has
 * recovered.
 */
export class Waits {
  readonly #test: Actor

  constructor(test: Actor) {
    this.#test = test
  }

  get #nowMs(): number {
    return this.#test.run.world.nowMs
  }

  get #isCalm(): boolean {
    return this.#nowMs >= this.#test.run.faults.calmAtMs
  }

  async #sleep(ms: number): Promise<void> {
    const { run, clock } = this.#test
    run.waits++
    await sleep(clock, ms)
    run.waits--
  }

  async #untilCalm(): Promise<void> {
    while (!this.#isCalm) await this.#sleep(500)
  }

  /**
   * Runs a task after the current faults have ended, and holds back new faults until the task has finished.
   */
  async withoutFaults<T>(task: () => T | Promise<T>): Promise<T> {
    const { faults } = this.#test.run
    faults.holds++
    try {
      await this.#untilCalm()
      return await task()
    } finally {
      faults.holds--
    }
  }

  /** Checks a condition at growing intervals until it holds. Each fault restarts the timeout. */
  async poll(isSo: () => unknown, what: () => string, timeoutMs = defaultTimeoutMs): Promise<void> {
    checkInteger('timeoutMs', timeoutMs, 0)
    const startMs = this.#nowMs
    while (!(await isSo())) {
      if (this.#nowMs >= Math.max(startMs, this.#test.run.faults.calmAtMs) + timeoutMs)
        throw new Error(`timed out after ${timeoutMs / 1_000} simulated seconds waiting until ${what()}`)
      await this.#sleep(Math.min(50 + (this.#nowMs - startMs) / 2, 3_000))
    }
  }

  /**
   * Waits until a condition holds, and checks it again after the faults have ended and `settleMs` has passed.
   * If the second check fails, the wait continues.
   */
  until(isSo: () => unknown, what: () => string, timeoutMs?: number, settleMs = 0): Promise<void> {
    const check = async () => {
      await this.#untilCalm()
      if (!(await isSo())) return false
      if (this.#isCalm && settleMs === 0) return true
      return this.withoutFaults(() => this.#sleep(settleMs).then(isSo))
    }
    return this.poll(check, what, timeoutMs)
  }

  async elapse(ms: number): Promise<void> {
    await this.#sleep(ms)
    await this.withoutFaults(() => {})
  }
}
