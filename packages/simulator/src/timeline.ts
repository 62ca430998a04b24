interface Event {
  atMs: number
  /** Events at the same time happen in the order in which they were scheduled. */
  number: number
  /**
   * The event's callback. Set to null on cancellation, so that the closure can be garbage-collected while the
   * event is still in the heap.
   */
  task: (() => void) | null
}

/** Number of events per turn of the real event loop, which costs more than most events. */
const realTurnEvery = 64
/** A heap with fewer events is not worth a sweep. */
const minSweepLength = 1_024

/** Virtual time. It jumps from one scheduled event to the next. */
export class Timeline {
  nowMs = 0
  /** Number of past events. */
  steps = 0
  #number = 0
  /** A binary heap with the next event first. */
  #heap: Event[] = []
  #sweepLength = minSweepLength

  /** The number of events that are scheduled and not cancelled, which are mostly timers. */
  get pendingCount(): number {
    return this.#heap.filter(({ task }) => task !== null).length
  }

  /** Schedules a task, and returns a function that cancels it. */
  after(delayMs: number, task: () => void): () => void {
    const event: Event = {
      atMs: this.nowMs + Math.max(0, delayMs),
      number: this.#number++,
      task,
    }
    if (this.#heap.length >= this.#sweepLength) this.#sweep()
    this.#push(event)
    return () => {
      event.task = null
    }
  }

  /**
   * Runs the events up to `untilMs`, or until `isEnough` returns true. Lets the promise callbacks of each
   * event run before starting the next event.
   */
  async run(untilMs: number, isEnough: () => boolean = () => false): Promise<void> {
    await turn()
    while (!isEnough()) {
      const next = this.#heap[0]
      if (next === undefined || next.atMs > untilMs) {
        this.nowMs = Math.max(this.nowMs, untilMs)
        return
      }
      this.#pop()
      if (next.task === null) continue
      this.nowMs = next.atMs
      this.steps++
      next.task()
      await (this.steps % realTurnEvery === 0 ? turn() : settled())
    }
  }

  /** Drops the cancelled events, which would otherwise take memory until their time, even if that is days away. */
  #sweep(): void {
    // A sorted array is a valid heap.
    this.#heap = this.#heap.filter(({ task }) => task !== null).sort((a, b) => (isBefore(a, b) ? -1 : 1))
    this.#sweepLength = Math.max(minSweepLength, 2 * this.#heap.length)
  }

  #push(event: Event): void {
    const heap = this.#heap
    let at = heap.push(event) - 1
    while (at > 0) {
      const parent = (at - 1) >> 1
      if (isBefore(heap[parent]!, event)) break
      heap[at] = heap[parent]!
      at = parent
    }
    heap[at] = event
  }

  #pop(): void {
    const heap = this.#heap
    const last = heap.pop()!
    if (heap.length === 0) return
    let at = 0
    for (;;) {
      let child = 2 * at + 1
      if (child >= heap.length) break
      if (child + 1 < heap.length && isBefore(heap[child + 1]!, heap[child]!)) child++
      if (isBefore(last, heap[child]!)) break
      heap[at] = heap[child]!
      at = child
    }
    heap[at] = last
  }
}

function isBefore(a: Event, b: Event): boolean {
  return a.atMs < b.atMs || (a.atMs === b.atMs && a.number < b.number)
}

/** Resolves when all promises have settled that wait only for each other. */
function settled(): Promise<void> {
  return new Promise(resolve => process.nextTick(resolve))
}

/** Waits for one turn of the real event loop, for work on other threads such as compression. */
function turn(): Promise<void> {
  return new Promise(resolve => setImmediate(resolve))
}
