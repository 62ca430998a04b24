import type { Clock, Timer } from '@vivarium/platform'

/** Interval at which this clock reads the machine's time. */
const beatMs = 50
/**
 * The clock advances by at most this much between two readings. So a long suspension of the process, for
 * example at a breakpoint, counts as only this much time.
 */
const maxBeatMs = 200

interface Planned {
  dueMs: number
  task: () => void
  timeout: NodeJS.Timeout | null
}

/**
 * The clock of an embedded cluster. This clock follows the machine's time, and a test can move the clock
 * forward.
 *
 * The clock stands still while the process is suspended, for example at a breakpoint. Otherwise the servers
 * would miss their heartbeats, and would consider each other dead when the process continues.
 */
export class MovableClock implements Clock {
  /** Monotonic time at the last reading. */
  #passedMs = 0
  #readAtMs = performance.now()
  /** The difference between the wall-clock time and the monotonic time. */
  #wallOffsetMs = Date.now()
  readonly #planned = new Set<Planned>()
  readonly #beat: NodeJS.Timeout

  constructor() {
    this.#beat = setInterval(() => this.#look(), beatMs)
    this.#beat.unref()
  }

  monotonicMs(): number {
    return this.#passedMs + Math.min(performance.now() - this.#readAtMs, maxBeatMs)
  }

  wallMs(): number {
    return Math.floor(this.#wallOffsetMs + this.monotonicMs())
  }

  soon(task: () => void): void {
    setImmediate(task)
  }

  after(delayMs: number, task: () => void): Timer {
    const planned: Planned = { dueMs: this.monotonicMs() + delayMs, task, timeout: null }
    this.#planned.add(planned)
    this.#arm(planned)
    return { cancel: () => this.#forget(planned) }
  }

  every(intervalMs: number, task: () => void): Timer {
    const planned: Planned = { dueMs: this.monotonicMs() + intervalMs, task: () => {}, timeout: null }
    planned.task = () => {
      planned.dueMs = Math.max(planned.dueMs + intervalMs, this.monotonicMs())
      this.#planned.add(planned)
      this.#arm(planned)
      task()
    }
    this.#planned.add(planned)
    this.#arm(planned)
    return { cancel: () => this.#forget(planned) }
  }

  /** Moves time forward by one step and runs all timers that become due, in order. */
  step(ms: number): void {
    this.#look()
    this.#passedMs += ms
    const due = [...this.#planned].filter(({ dueMs }) => dueMs <= this.#passedMs)
    for (const planned of due.sort((a, b) => a.dueMs - b.dueMs)) if (this.#forget(planned)) planned.task()
  }

  /** Moves only the wall clock forward, as if the machine's clock had been set. */
  setForward(ms: number): void {
    this.#wallOffsetMs += ms
  }

  /** Reschedules the real timers after `step` has moved the time. */
  rearm(): void {
    for (const planned of this.#planned) this.#arm(planned)
  }

  stop(): void {
    clearInterval(this.#beat)
    for (const planned of this.#planned) this.#forget(planned)
  }

  #look(): void {
    this.#passedMs = this.monotonicMs()
    this.#readAtMs = performance.now()
  }

  #arm(planned: Planned): void {
    if (planned.timeout !== null) clearTimeout(planned.timeout)
    planned.timeout = setTimeout(() => this.#fire(planned), Math.max(0, planned.dueMs - this.monotonicMs()))
  }

  #fire(planned: Planned): void {
    // After a pause of the process, the machine's timer fires before this clock has reached the time.
    if (planned.dueMs - this.monotonicMs() >= 1) this.#arm(planned)
    else if (this.#forget(planned)) planned.task()
  }

  #forget(planned: Planned): boolean {
    if (planned.timeout !== null) clearTimeout(planned.timeout)
    return this.#planned.delete(planned)
  }
}
