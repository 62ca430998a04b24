import type { withDefaults } from './fetch-options.ts'

type Limits = Pick<ReturnType<typeof withDefaults>, 'minBytes' | 'maxBytes' | 'maxPartitionBytes'>

/** A partition's records may take this many times `maxPartitionBytes` after a custom codec has decompressed them. */
const maxPartitionGrowth = 4

/**
 * Sizes the fetches of a reader, so that the responses in flight and those that wait for the caller together take
 * about `maxBytes`, however many brokers there are.
 *
 * The built-in codecs decompress one batch at a time, when the caller reaches it. Custom codecs are asynchronous and
 * must work ahead, so their output counts here too.
 */
export class FetchBudget {
  /** The size of the records that wait for the caller. */
  bufferedBytes = 0
  readonly #limits: Limits
  /** The memory that one fetched byte took in the latest response. */
  #growth = 1

  constructor(limits: Limits) {
    this.#limits = limits
  }

  /** Whether fetching must wait for the caller. The rest of the budget would only allow ever smaller fetches. */
  get isFull(): boolean {
    return this.bufferedBytes >= this.#limits.maxBytes / 2
  }

  /** The size limits of the next fetch from one of `leaders` brokers. */
  limitsFor(leaders: number): Omit<Limits, 'minBytes'> {
    const { minBytes, maxBytes, maxPartitionBytes } = this.#limits
    const partitionBytes = Math.ceil(maxPartitionBytes * Math.min(1, maxPartitionGrowth / this.#growth))
    const share = Math.ceil((maxBytes - this.bufferedBytes) / leaders / this.#growth)
    return {
      maxBytes: Math.min(maxBytes, Math.max(share, partitionBytes, minBytes)),
      maxPartitionBytes: partitionBytes,
    }
  }

  /** The output at which custom codecs stop with a partition. Its other batches are then fetched again. */
  get maxDecompressedBytes(): number {
    const { maxBytes, maxPartitionBytes } = this.#limits
    return Math.min(maxBytes - this.bufferedBytes, maxPartitionGrowth * maxPartitionBytes)
  }

  /** Notes how much memory the fetched bytes of a partition take. */
  measured(fetchedBytes: number, heldBytes: number): void {
    this.#growth = heldBytes / fetchedBytes
  }
}
