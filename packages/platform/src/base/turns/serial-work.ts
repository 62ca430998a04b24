import { assert } from '../../assert.ts'
import { Fifo } from '../../fifo.ts'
import { type TurnClock, TurnTimer } from './turn-timer.ts'

/**
 * Work that pauses at each `yield`. A step should take at most a few milliseconds. If a step yields a
 * promise, the next step waits until that promise has resolved.
 */
export type Steps<T = void> = Generator<Promise<void> | undefined, T, undefined>

/** The time for which one queue may work in a turn. */
const budgetMs = 20
/** Reading the clock costs more than a few percent of a small task, so it is read only this often. */
const smallTasksPerCheck = 32

/**
 * Runs tasks strictly in order, and spreads them over several turns of the event loop if they take long. A
 * task runs immediately if nothing is waiting and the turn is young, so ordinary work gains no latency.
 */
export class SerialWork {
  readonly #clock: TurnClock
  readonly #timer: TurnTimer
  readonly #waiting = new Fifo<Steps>()
  #isBusy = false
  #uncheckedTasks = 0
  #onIdle: (() => void)[] = []

  constructor(clock: TurnClock) {
    this.#clock = clock
    this.#timer = new TurnTimer(clock)
  }

  /** The number of unfinished tasks. */
  get length(): number {
    return this.#waiting.length
  }

  /** Adds a task that cannot be divided. A task that is not small may take more than about 0.1 ms. */
  add(task: () => void, isSmall = true): void {
    this.addCall(task, undefined, isSmall)
  }

  /** Like `add`, for frequent tasks. A closure for each of them would keep the garbage collector busy. */
  addCall<T>(task: (argument: T) => void, argument: T, isSmall: boolean): void {
    if (this.#waiting.length > 0 || !this.#hasTimeFor(isSmall)) this.addSteps(asSteps(task, argument))
    else task(argument)
  }

  /** Call before long work in a task that was added as small, so that the next task checks the time. */
  markLong(): void {
    this.#timer.elapsedMs()
    this.#uncheckedTasks = smallTasksPerCheck
  }

  #hasTimeFor(isSmall: boolean): boolean {
    if (isSmall && ++this.#uncheckedTasks < smallTasksPerCheck) return true
    this.#uncheckedTasks = 0
    return this.#timer.elapsedMs() < budgetMs
  }

  addSteps(steps: Steps): void {
    this.#waiting.push(steps)
    if (!this.#isBusy) this.#work()
  }

  /** Resolves when no task is left. */
  idle(): Promise<void> {
    if (this.#waiting.length === 0) return Promise.resolve()
    return new Promise(resolve => this.#onIdle.push(resolve))
  }

  /** Drops all tasks, including the remaining steps of a task that has begun. */
  clear(): void {
    this.#waiting.clear()
  }

  /** Completes all tasks in this turn. None of them may wait for a promise. */
  finishNow(): void {
    while (this.#waiting.length > 0) assert(this.#step() === undefined, 'the task does not wait')
  }

  readonly #work = (): void => {
    this.#isBusy = true
    while (this.#waiting.length > 0) {
      if (this.#timer.elapsedMs() >= budgetMs) return this.#clock.soon(this.#work)
      const awaited = this.#step()
      if (awaited !== undefined) return void awaited.then(() => this.#clock.soon(this.#work))
    }
    this.#isBusy = false
    for (const resolve of this.#onIdle.splice(0)) resolve()
  }

  #step(): Promise<void> | undefined {
    const steps = this.#waiting.peek()!
    const step = steps.next()
    if (step.done !== true) return step.value
    // The step may have cleared the queue.
    if (this.#waiting.peek() === steps) this.#waiting.shift()
    return undefined
  }
}

// biome-ignore lint/correctness/useYield: the task is a single step.
function* asSteps<T>(task: (argument: T) => void, argument: T): Steps {
  task(argument)
}
