import { background, Fifo } from '@vivarium/platform'

/** Requests are rejected while this many events are queued. */
const maxWaiting = 1_000

interface Event {
  readonly name: string
  readonly run: () => Promise<void>
  readonly done: () => void
}

/**
 * Runs the controller's events one at a time, because each decision builds on the previous decision. The
 * queue's length is bounded for three reasons: a ZooKeeper watch fires only once until the znode is read
 * again, each broker responds to one controller request at a time, and all other sources of events must check
 * `isFull` first.
 */
export class EventQueue {
  readonly #waiting = new Fifo<Event>()
  readonly #handle: (name: string, run: () => Promise<void>) => Promise<void>
  readonly #onError: (name: string, error: Error) => void
  #isRunning = false

  /** `handle` runs an event. `onError` is called if it rejects. */
  constructor(
    handle: (name: string, run: () => Promise<void>) => Promise<void>,
    onError: (name: string, error: Error) => void,
  ) {
    this.#handle = handle
    this.#onError = onError
  }

  get length(): number {
    return this.#waiting.length
  }

  get isFull(): boolean {
    return this.#waiting.length >= maxWaiting
  }

  /** Adds an event. Resolves when it has been handled, even if that failed. */
  add(name: string, run: () => Promise<void>): Promise<void> {
    return new Promise(done => {
      this.#waiting.push({ name, run, done })
      if (!this.#isRunning) background(this.#runAll(), error => this.#onError(name, error))
    })
  }

  async #runAll(): Promise<void> {
    this.#isRunning = true
    for (let event = this.#waiting.shift(); event !== undefined; event = this.#waiting.shift()) {
      const { name, run, done } = event
      await this.#handle(name, () => run().finally(done)).catch(error => this.#onError(name, error))
    }
    this.#isRunning = false
  }
}
