import type { Partition } from './partition.ts'

/** Maximum wait of a fetch whose follower is expected. */
const shortWaitMs = 20
/** A follower that takes longer than this to ask for a partition is down or busy. */
const expectedForMs = 2_000

const noListener = () => {}

/**
 * Tracks the followers that have not fetched a partition since this broker became its leader. Until such a
 * follower fetches the partition, no write with acks=all is acknowledged. The follower can add the partition
 * only when it sends its next fetch request. Its pending fetch is therefore answered early, instead of after
 * `replica.fetch.wait.max.ms`.
 */
export class ExpectedFollowers {
  readonly #expected = new Map<number, { partitions: Set<Partition>; untilMs: number }>()
  readonly #listeners = new Map<() => void, number>()

  /** Call when this broker has become the leader of a partition, or leads it in a new epoch. */
  add(partition: Partition, nowMs: number): void {
    for (const id of partition.followers.keys()) {
      if (!partition.isr.includes(id)) continue
      const wasExpected = this.#isExpected(id, nowMs)
      const partitions = this.#expected.get(id)?.partitions ?? new Set()
      this.#expected.set(id, { partitions: partitions.add(partition), untilMs: nowMs + expectedForMs })
      if (wasExpected) continue
      for (const [listener, follower] of [...this.#listeners]) if (follower === id) listener()
    }
  }

  arrived(partition: Partition, follower: number): void {
    const partitions = this.#expected.get(follower)?.partitions
    if (partitions?.delete(partition) && partitions.size === 0) this.#expected.delete(follower)
  }

  /** How long a fetch may wait that asks for `wantedMs`. Consumers have a negative id. */
  maxWaitMs(replicaId: number, wantedMs: number, nowMs: number): number {
    return this.#isExpected(replicaId, nowMs) ? Math.min(wantedMs, shortWaitMs) : wantedMs
  }

  /** Calls `listener` when a follower becomes expected. Returns a function that removes the listener. */
  onAdded(replicaId: number, listener: () => void): () => void {
    if (replicaId < 0) return noListener
    this.#listeners.set(listener, replicaId)
    return () => this.#listeners.delete(listener)
  }

  #isExpected(follower: number, nowMs: number): boolean {
    const expected = this.#expected.get(follower)
    if (expected !== undefined && nowMs > expected.untilMs) this.#expected.delete(follower)
    return this.#expected.has(follower)
  }
}
