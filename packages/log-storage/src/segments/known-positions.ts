const capacity = 32

/**
 * The positions in a segment at which the latest writes and reads have ended, because most readers continue there.
 * Every write adds one, and few are looked up, so they are kept in a ring instead of a map.
 */
export class KnownPositions {
  /** Offsets and their positions, alternating. */
  readonly #pairs: number[] = []
  #next = 0

  add(offset: number, position: number): void {
    this.#pairs[this.#next] = offset
    this.#pairs[this.#next + 1] = position
    this.#next = (this.#next + 2) % (2 * capacity)
  }

  /** The position that was last added for this offset. */
  get(offset: number): number | undefined {
    const pairs = this.#pairs
    for (let age = 2; age <= pairs.length; age += 2) {
      const at = (this.#next - age + pairs.length) % pairs.length
      if (pairs[at] === offset) return pairs[at + 1]
    }
    return undefined
  }
}
