import { nullOnFailure } from '@vivarium/platform/internal/base'
import type { Findings } from './inspection.ts'

/**
 * Appends batches in their order of arrival, even if some of them must first wait for another thread to
 * decompress their records.
 */
export class InspectionQueue {
  /** Resolves when all batches received so far are appended or rejected. */
  #last: Promise<void> = Promise.resolve()
  #waiting = 0

  /**
   * Calls `append` once all earlier batches are done, which is immediately if there is nothing to wait for.
   * If `append` gets null instead of findings, it must inspect the records itself.
   */
  enter(found: Promise<Findings> | null, append: (findings: Findings | null) => void): void {
    if (found === null && this.#waiting === 0) return append(null)
    this.#waiting++
    const before = this.#last
    this.#last = (async () => {
      // A thread that has exited never responds.
      const findings = found === null ? null : await found.catch(nullOnFailure)
      await before
      this.#waiting--
      append(findings)
    })()
  }
}
