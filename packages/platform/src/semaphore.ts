import { Fifo } from './fifo.ts'

/** A FIFO semaphore: runs a limited number of tasks concurrently, and queues the others. */
export class Semaphore {
  #free: number
  readonly #waiting = new Fifo<() => void>()

  constructor(max: number) {
    this.#free = max
  }

  /** Whether another task would have to wait. */
  get isFull(): boolean {
    return this.#free === 0
  }

  /** @deprecated Use `isFull`. */
  get areTaken(): boolean {
    return this.isFull
  }

  async run<T>(task: () => Promise<T>): Promise<T> {
    if (this.#free > 0) this.#free--
    else await new Promise<void>(resolve => this.#waiting.push(resolve))
    try {
      return await task()
    } finally {
      const next = this.#waiting.shift()
      if (next === undefined) this.#free++
      else next()
    }
  }
}
