import type { PartitionOffset } from '@vivarium/kafka-client'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import type { AllOffsets } from '../groups/group-offsets.ts'

/** Consumers commit every five seconds by default, so a rate over a shorter time would be unreliable. */
const minSpanMs = 8_000
/** Rates are means of one to two windows. */
const windowMs = 20_000
/** Older offsets say nothing about the present. */
const maxSpanMs = 120_000

interface Snapshot {
  ms: number
  offsets: AllOffsets
}

/** Derives how fast groups read from the advance of their committed offsets. Keeps three snapshots. */
export class ReadRates {
  #latest: Snapshot | null = null
  #anchors: Snapshot[] = []

  /**
   * Returns a function that gives a group's records per second in some partitions; null if that is not known
   * yet.
   */
  add(
    offsets: AllOffsets,
    nowMs: number,
  ): (group: string, positions: readonly PartitionOffset[]) => number | null {
    if (this.#latest?.offsets !== offsets) this.#latest = { ms: nowMs, offsets }
    const latest = this.#latest
    this.#anchors = this.#anchors.filter(({ ms }) => latest.ms - ms <= maxSpanMs)
    if (latest.ms - (this.#anchors.at(-1)?.ms ?? Number.NEGATIVE_INFINITY) >= windowMs)
      this.#anchors = [...this.#anchors.slice(-1), latest]
    const earlier = this.#anchors[0]!
    const spanMs = latest.ms - earlier.ms
    if (spanMs < minSpanMs) return () => null
    const before = new Map(
      earlier.offsets.groups.flatMap(({ id, committed }) =>
        committed.map(position => [`${partitionKey(position)} ${id}`, position.offset] as const),
      ),
    )
    return (group, positions) => {
      const advances = positions.flatMap(position => {
        const then = before.get(`${partitionKey(position)} ${group}`)
        return then === undefined ? [] : [Math.max(0, position.offset - then)]
      })
      return advances.length === 0 ? null : (advances.reduce((a, b) => a + b) * 1000) / spanMs
    }
  }
}
