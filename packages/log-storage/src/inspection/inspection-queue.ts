import type { Findings } from './inspection.ts'

/**
 * Appends batches in the order in which they arrived, although other threads decompress the records of some
 * first.
 */
export class InspectionQueue {
  /** Resolves when all batches received so far are appended or rejected. */
  #last: Promise<void> = Promise.resolve()
  #waiting = 0

  /**
   * Calls `append` when all earlier batches are done: immediately if there is nothing to wait for. Without
   * findings, `append` must inspect the records itself.
   */
  enter(found: Promise<Findings> | null, append: (findings: Findings | null) => void): void {
    if (found === null && this.#waiting === 0) return append(null)
    this.#waiting++
    const before = this.#last
    this.#last = (async () => {
      // A thread that has exited never responds.
      const findings = found === null ? null : await found.catch(() => null)
      await before
      this.#waiting--
      append(findings)
    })()
  }
}
