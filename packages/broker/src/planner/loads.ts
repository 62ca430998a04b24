import type { PartitionLoad, Target } from './model.ts'

/** Balancing begins when a broker differs from the mean by this fraction. It aims much closer, so that it does not begin again soon. */
export const tolerance = 0.08

/** Capacities that differ by less than this fraction count as equal, so that a few unrelated files move no replica. */
const capacityTolerance = 0.05

/** How much of one resource (bytes, replicas or leaders) each broker has, relative to the broker's size. */
export class Loads {
  readonly weightOf: (partition: PartitionLoad) => number
  readonly #minScale: number
  readonly #byBroker: Map<number, number>
  readonly #sizes = new Map<number, number>()
  #total = 0

  /**
   * Differences are relative to the mean, or to `minScale` in a cluster that is almost empty. With `capacities`, which
   * are in the order of `brokers`, each broker's fair load is proportional to its capacity.
   */
  constructor(
    brokers: readonly Target[],
    weightOf: Loads['weightOf'],
    minScale = 1,
    capacities: readonly number[] | null = null,
  ) {
    this.#byBroker = new Map(brokers.map(({ id }) => [id, 0]))
    this.weightOf = weightOf
    this.#minScale = minScale
    if (capacities === null) return
    const meanCapacity = capacities.reduce((sum, capacity) => sum + capacity, 0) / capacities.length
    this.#minScale = Math.min(minScale, meanCapacity / 2)
    if (Math.max(...capacities) - Math.min(...capacities) <= capacityTolerance * meanCapacity) return
    for (const [index, { id }] of brokers.entries()) this.#sizes.set(id, capacities[index]! / meanCapacity)
  }

  add(brokers: readonly number[], partition: PartitionLoad, sign: 1 | -1): void {
    const weight = sign * this.weightOf(partition)
    for (const id of brokers) {
      const load = this.#byBroker.get(id)
      if (load === undefined) continue
      this.#byBroker.set(id, load + weight)
      this.#total += weight
    }
  }

  /** The broker's capacity divided by the mean capacity. */
  sizeOf(id: number): number {
    return this.#sizes.get(id) ?? 1
  }

  /** The broker's load divided by its size. A broker that is not a target counts as the busiest. */
  of(id: number): number {
    return (this.#byBroker.get(id) ?? Number.MAX_VALUE) / this.sizeOf(id)
  }

  get ascending(): number[] {
    return [...this.#byBroker.keys()].sort((a, b) => this.of(a) - this.of(b) || a - b)
  }

  get mean(): number {
    return this.#total / this.#byBroker.size
  }

  get scale(): number {
    return Math.max(this.mean, this.#minScale)
  }

  /** The sum of the squared relative deviations from the mean; 0 if all are tolerated. */
  get imbalance(): number {
    const { mean, scale } = this
    const deviations = Array.from(this.#byBroker.keys(), id => Math.abs(this.of(id) - mean) / scale)
    if (Math.max(...deviations) <= tolerance) return 0
    return deviations.reduce((sum, deviation) => sum + deviation ** 2, 0)
  }
}
