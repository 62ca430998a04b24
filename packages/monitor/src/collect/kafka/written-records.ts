import { OffsetGrowth } from './offset-growth.ts'

/** Counts the records written to all partitions since the first sample that has any partition. */
export class WrittenRecords {
  readonly #growth = new OffsetGrowth()
  #total = 0
  readonly #byLeader = new Map<number, number>()

  /** Adds the records written since the last call to the total, and returns the total. */
  add(
    partitions: Iterable<string>,
    ends: ReadonlyMap<string, number>,
    leaders?: ReadonlyMap<string, number>,
  ): number {
    for (const [name, count] of this.#growth.add(partitions, ends)) {
      const leader = leaders?.get(name) ?? -1
      this.#total += count
      this.#byLeader.set(leader, this.ledBy(leader) + count)
    }
    return this.#total
  }

  ledBy(id: number): number {
    return this.#byLeader.get(id) ?? 0
  }
}
