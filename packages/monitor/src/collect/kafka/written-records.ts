/** Counts the records written to all partitions, from the growth of their end offsets. */
export class WrittenRecords {
  /** null: the partition exists, but its leader has not responded yet. */
  #ends = new Map<string, number | null>()
  #total = 0
  readonly #byLeader = new Map<number, number>()

  /**
   * Adds the records written since the last call to the total. If a partition's leader does not respond, its
   * last known end offset is kept; otherwise the partition would seem to shrink and then grow again.
   */
  add(
    partitions: Iterable<string>,
    ends: ReadonlyMap<string, number>,
    leaders?: ReadonlyMap<string, number>,
  ): number {
    const known = new Map<string, number | null>()
    for (const name of partitions) {
      const before = this.#ends.get(name)
      const end = ends.get(name) ?? before ?? null
      known.set(name, end)
      // The first known end offset of an older partition does not tell when its records were written.
      const count = end === null || before === null ? 0 : Math.max(0, end - (before ?? 0))
      const leader = leaders?.get(name) ?? -1
      this.#total += count
      this.#byLeader.set(leader, this.ledBy(leader) + count)
    }
    this.#ends = known
    return this.#total
  }

  ledBy(id: number): number {
    return this.#byLeader.get(id) ?? 0
  }
}
