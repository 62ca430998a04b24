/** Maximum number of absences that are remembered. */
const maxRemembered = 20
/** An absence may last longer than usual by this factor. */
const tolerance = 1.5

/** Learns how long a group is usually without members, such as a job that runs once an hour. */
export class Absences {
  /** Durations in milliseconds. */
  #past: number[] = []
  #sinceMs: number | null = null
  #wasPresent = false

  add(ts: number, isPresent: boolean): void {
    if (isPresent && this.#sinceMs !== null)
      this.#past = [...this.#past, ts - this.#sinceMs].slice(-maxRemembered)
    if (isPresent) this.#sinceMs = null
    // An absence that began before the first sample has an unknown length.
    else if (this.#wasPresent) this.#sinceMs = ts
    this.#wasPresent = isPresent
  }

  /**
   * Whether the group's current absence (a period without members) is normal. An absence is normal if it is
   * shorter than `tolerance` times the group's second longest earlier absence. The longest absence is
   * ignored, so that a single weekend without consumers does not count as normal.
   */
  isUsual(ts: number): boolean {
    const usualMs = this.#past.toSorted((a, b) => b - a)[1]
    return this.#sinceMs !== null && usualMs !== undefined && ts - this.#sinceMs < usualMs * tolerance
  }
}
