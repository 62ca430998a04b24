import { Fifo } from '@vivarium/platform'
import type { Calls } from '../calls/calls.ts'

/** Keeps watermarks from overtaking the records that wait in an asynchronous step. */
export class CallBarrier {
  /** The watermark of the step's results. */
  outputMs = -1
  readonly #inputMs: () => number
  /** Watermarks, each with the number of calls that had begun when it arrived. */
  readonly #waiting = new Fifo<{ timeMs: number; begun: number }>()
  #last = { timeMs: -1, begun: 0 }

  constructor(inputMs: () => number) {
    this.#inputMs = inputMs
  }

  /** Passes on the watermarks whose earlier calls have all forwarded their results. */
  settle({ begun, count }: Calls): void {
    const waiting = this.#waiting
    const timeMs = this.#inputMs()
    if (waiting.length > 0 && this.#last.begun === begun) this.#last.timeMs = timeMs
    else if (timeMs > this.#last.timeMs) {
      this.#last = { timeMs, begun }
      waiting.push(this.#last)
    }
    while (waiting.length > 0 && waiting.peek()!.begun <= begun - count)
      this.outputMs = waiting.shift()!.timeMs
  }
}
