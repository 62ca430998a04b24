import type { ServerSettings } from '../settings.ts'

/**
 * Limits the memory for large requests. Together, those longer than `largeRequestThreshold` take no more than
 * `largeRequestMaxBytes`, from the moment their length is known until they are answered.
 */
export class LargeRequests {
  readonly #thresholdBytes: number
  readonly #maxBytes: number
  #bytes = 0

  constructor({ values }: ServerSettings) {
    this.#thresholdBytes =
      values.largeRequestThreshold < 0 ? Number.POSITIVE_INFINITY : values.largeRequestThreshold
    this.#maxBytes = values.largeRequestMaxBytes
  }

  isLarge(length: number): boolean {
    return length > this.#thresholdBytes
  }

  /** Reserves memory for a large request until `release`. Returns false if there is not enough. */
  take(length: number): boolean {
    if (this.#bytes + length > this.#maxBytes) return false
    this.#bytes += length
    return true
  }

  release(length: number): void {
    this.#bytes -= length
  }
}

/** The frame that a connection is receiving, if it is a large one. */
export class LargeFrame {
  readonly #all: LargeRequests
  #bytes = 0

  constructor(all: LargeRequests) {
    this.#all = all
  }

  /** Call when a frame of this length has begun to arrive. Returns false if there is no memory for it. */
  expect(length: number): boolean {
    if (this.#bytes !== 0 || !this.#all.isLarge(length)) return true
    if (!this.#all.take(length)) return false
    this.#bytes = length
    return true
  }

  /**
   * Call when a frame has arrived completely. Returns the number of bytes reserved for the request, or 0 if
   * the request is not large. Returns null if the memory limit for large requests is exhausted.
   */
  arrived(length: number): number | null {
    if (!this.#all.isLarge(length)) return 0
    const expected = this.#bytes
    this.#bytes = 0
    if (expected !== 0) return expected
    return this.#all.take(length) ? length : null
  }

  /** Releases the memory of a frame that will not be completed. */
  drop(): void {
    this.#all.release(this.#bytes)
    this.#bytes = 0
  }
}
