/** The highest end offset of a partition is remembered for this many samples after it was last seen. */
const rememberedSamples = 100

/**
 * Finds how many records were written to each partition, from the growth of its end offset. Pure.
 *
 * A broker that has just started may omit partitions from its metadata, or report a high watermark that is too low.
 * The records that reappear afterwards are not new, and must not count again.
 */
export class OffsetGrowth {
  /** null: the partition exists, but its leader has not responded yet. */
  #ends: Map<string, number | null> | null = null
  /** The end offsets of partitions that have vanished or shrunk. */
  readonly #former = new Map<string, { end: number; sample: number }>()
  #sample = 0

  /** Returns the growth of the partitions since the last call. `ends` lacks those whose leaders do not respond. */
  add(partitions: Iterable<string>, ends: ReadonlyMap<string, number>): Map<string, number> {
    const known = new Map<string, number | null>()
    const growth = new Map<string, number>()
    this.#sample++
    for (const name of partitions) {
      // A partition that is new since the last sample began at offset 0. The first known end offset of an older
      // partition does not tell when its records were written.
      const before = this.#ends === null ? null : this.#ends.has(name) ? this.#ends.get(name)! : 0
      const end = ends.get(name) ?? before
      known.set(name, end)
      if (end === null || before === null || end <= before) continue
      const former = this.#former.get(name)?.end ?? 0
      growth.set(name, end - (end >= former ? Math.max(before, former) : before))
    }
    // A list without partitions means that no broker has provided metadata.
    if (known.size === 0) return growth
    this.#rememberLosses(known)
    this.#ends = known
    return growth
  }

  #rememberLosses(known: ReadonlyMap<string, number | null>): void {
    for (const [name, { sample }] of this.#former)
      if (this.#sample - sample > rememberedSamples) this.#former.delete(name)
    for (const [name, end] of this.#ends ?? [])
      if (end !== null && (known.get(name) ?? 0) < end) this.#former.set(name, { end, sample: this.#sample })
  }
}
