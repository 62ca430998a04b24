import { getOrInsert } from '@vivarium/platform/internal/base'

/**
 * A map keyed by topic and partition. It is cheaper than a map with keys like `orders-3`, which each lookup
 * would have to build and hash.
 */
export class PartitionMap<T> {
  readonly #topics = new Map<string, Map<number, T>>()
  #size = 0

  get size(): number {
    return this.#size
  }

  get(topic: string, partition: number): T | undefined {
    return this.#topics.get(topic)?.get(partition)
  }

  hasTopic(topic: string): boolean {
    return this.#topics.has(topic)
  }

  set(topic: string, partition: number, value: T): void {
    const partitions = getOrInsert(this.#topics, topic, () => new Map())
    if (!partitions.has(partition)) this.#size++
    partitions.set(partition, value)
  }

  delete(topic: string, partition: number): void {
    const partitions = this.#topics.get(topic)
    if (partitions?.delete(partition) !== true) return
    this.#size--
    if (partitions.size === 0) this.#topics.delete(topic)
  }

  clear(): void {
    this.#topics.clear()
    this.#size = 0
  }

  *values(): Generator<T> {
    for (const partitions of this.#topics.values()) yield* partitions.values()
  }
}
