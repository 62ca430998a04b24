/** Access to time. Use `monotonicMs` for deadlines, and `wallMs` only for timestamps in data and logs. */
export interface Clock {
  /** Milliseconds since the Unix epoch. May jump when the machine's clock is set. */
  wallMs(): number
  /** Milliseconds since an arbitrary moment. Never goes back. */
  monotonicMs(): number
  /**
   * Calls `task` after all input that is ready now has been handled. Use this method to send the responses to
   * that input in one batch.
   */
  soon(task: () => void): void
  /** Calls `task` once after `delayMs`, however long that is. `Infinity` means never. */
  after(delayMs: number, task: () => void): Timer
  /** Calls `task` every `intervalMs`, for the first time after one interval. */
  every(intervalMs: number, task: () => void): Timer
}

export interface Timer {
  /** Prevents further calls of the task. Does nothing if the timer has already fired. */
  cancel(): void
}
