import type { Cluster, TopicPartition } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { BatchCursor, decodeRecords } from '@vivarium/kafka-protocol'
import { readAt } from './read-at.ts'

type Outcome = 'committed' | 'aborted'

/** The control record that ends a producer's transaction. */
export interface Marker {
  producerId: number
  offset: number
  outcome: Outcome
}

const lookAheadBytes = 1024 * 1024
/** By the type in the key of a control record. */
const outcomes: readonly Outcome[] = ['aborted', 'committed']

/**
 * Determines the outcome of a partition's transactions from their commit and abort markers. The list of
 * aborted transactions in a fetch response is not enough: it stops at the first open transaction, and users
 * often inspect a topic precisely because a transaction is open.
 */
export class Transactions {
  readonly #cluster: Cluster
  readonly #partition: TopicPartition
  /**
   * The transaction markers of each producer, in offset order. Of consecutive markers with the same outcome,
   * only the last is kept.
   */
  readonly #markers = new Map<number, Marker[]>()
  #readTo = 0
  #logEndOffset: number | null = null

  constructor(cluster: Cluster, partition: TopicPartition) {
    this.#cluster = cluster
    this.#partition = partition
  }

  /** Takes the next batches that the caller is going to read. Returns their markers. */
  advance(bytes: Buffer): Marker[] {
    const first = new BatchCursor(bytes)
    if (first.next() && first.baseOffset >= this.#readTo) this.#markers.clear()
    return this.#learn(bytes)
  }

  /** Undefined if the marker has not been read. The offsets of a producer must be asked for in order. */
  outcomeOf(producerId: number, offset: number): Outcome | undefined {
    const markers = this.#markers.get(producerId) ?? []
    while (markers.length > 0 && markers[0]!.offset < offset) markers.shift()
    return markers[0]?.outcome
  }

  /** Reads on to the marker. Resolves to `open` if the log ends before it. */
  async lookAhead(producerId: number, offset: number, signal: AbortSignal): Promise<Outcome | 'open'> {
    this.#logEndOffset ??= (await offsetsOf(this.#cluster, [this.#partition], 'latest'))[0]!.offset
    while (this.outcomeOf(producerId, offset) === undefined && this.#readTo < this.#logEndOffset) {
      signal.throwIfAborted()
      const from = this.#readTo
      const { batch } = await readAt(this.#cluster, { ...this.#partition, offset: from }, lookAheadBytes)
      this.#learn(batch.buffer)
      if (this.#readTo === from) break
    }
    return this.outcomeOf(producerId, offset) ?? 'open'
  }

  #learn(bytes: Buffer): Marker[] {
    const found: Marker[] = []
    for (const batch = new BatchCursor(bytes); batch.next(); ) {
      if (batch.lastOffset < this.#readTo) continue
      this.#readTo = batch.lastOffset + 1
      if (!batch.isControl) continue
      // Compaction may have left the batch empty.
      const [control] = decodeRecords(bytes.subarray(batch.start, batch.position))
      const outcome = control?.key ? outcomes[control.key.readInt16BE(2)] : undefined
      if (outcome === undefined) continue
      const marker = { producerId: batch.producerId, offset: batch.lastOffset, outcome }
      const markers = this.#markers.get(marker.producerId) ?? []
      if (markers.at(-1)?.outcome === outcome) markers.pop()
      markers.push(marker)
      this.#markers.set(marker.producerId, markers)
      found.push(marker)
    }
    return found
  }
}
