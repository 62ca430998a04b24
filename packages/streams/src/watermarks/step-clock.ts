/** Connects a clock to the watermarks of its task. */
export interface ClockSource {
  /**
   * Whether the clock stops at the step's own highest timestamp. If no result waits for the clock, going
   * further would only make more records late.
   */
  readonly stopsAtNewest?: boolean
  /** Returns the watermark of the step's inputs; null while the application runs without watermarks. */
  watermarkMs(): number | null
  /** Called when the current record reaches the step. */
  onRecord(): void
  /** Called when the clock has advanced, and needs a call of `settle`. */
  onAdvance(): void
}

/** The event time of one step, by which it closes windows and expires state. */
export class StepClock {
  /** The highest timestamp that has reached the step. It can be far ahead of `nowMs`. */
  newestMs: number
  /** @internal The clocks of later steps that look up this step's state. */
  readonly readers: StepClock[] = []
  readonly #time: { value: number }
  readonly #source: ClockSource
  readonly #listeners: (() => void)[] = []
  /** The step has emitted all results that are due at this time. */
  #settledMs: number
  #earliestResultAt = (nowMs: number) => nowMs

  /** @internal `time` is the note in which the task commits the clock. */
  constructor(time: { value: number }, source: ClockSource) {
    this.#time = time
    this.#source = source
    this.newestMs = time.value
    this.#settledMs = time.value
  }

  /** The step's watermark; −1 at first. */
  get nowMs(): number {
    return this.#time.value
  }

  /** The time by which the step's state may expire. */
  get expiryMs(): number {
    return Math.min(this.nowMs, ...this.readers.map(({ nowMs }) => nowMs))
  }

  /** @internal The watermark of the step's results. */
  get outputMs(): number {
    return this.#earliestResultAt(this.#settledMs)
  }

  /** Call it first for each record. Returns `nowMs`. */
  observe(timestampMs: number): number {
    this.#source.onRecord()
    if (timestampMs > this.newestMs) this.newestMs = timestampMs
    if (timestampMs > this.#time.value)
      this.advanceTo(Math.min(timestampMs, this.#source.watermarkMs() ?? timestampMs))
    return this.#time.value
  }

  /** Advances the clock, whatever the watermark of the inputs is. */
  advanceTo(timeMs: number): void {
    if (timeMs <= this.#time.value) return
    this.#time.value = timeMs
    this.#source.onAdvance()
  }

  /** Calls `listener` between records, whenever the clock has advanced. */
  onAdvance(listener: () => void): void {
    this.#listeners.push(listener)
  }

  /** Declares the lowest timestamp of the results that the step has not emitted yet at a given time. */
  holdOutput(earliestResultAt: (nowMs: number) => number): void {
    this.#earliestResultAt = earliestResultAt
  }

  /** @internal Catches up with the watermark of the inputs, and lets the step emit the results that are due. */
  settle(): void {
    const watermarkMs = this.#source.watermarkMs() ?? -1
    this.advanceTo(this.#source.stopsAtNewest ? Math.min(watermarkMs, this.newestMs) : watermarkMs)
    if (this.#time.value === this.#settledMs) return
    for (const listener of this.#listeners) listener()
    this.#settledMs = this.#time.value
  }
}
