/** Verdicts of a member about records that it has acquired, with Kafka's numbers (KIP-932). */
export const verdict = {
  /** There is no record at this offset: it was compacted, or marks the end of a transaction. */
  gap: 0,
  accept: 1,
  release: 2,
  reject: 3,
  /** The member keeps the record, and its lock starts again (KIP-1222). */
  renew: 4,
} as const

export type Verdict = (typeof verdict)[keyof typeof verdict]

/** A verdict about consecutive offsets. */
export interface Acknowledgement {
  first: number
  last: number
  verdict: Verdict
}

/**
 * Converts acknowledgements to the wire format, in which consecutive offsets with the same acknowledgement
 * type form one batch.
 */
export function batchesOf(
  list: readonly Acknowledgement[],
): { firstOffset: number; lastOffset: number; acknowledgeTypes: number[] }[] {
  const batches: ReturnType<typeof batchesOf> = []
  for (const { first, last, verdict: type } of [...list].sort((a, b) => a.first - b.first)) {
    const before = batches.at(-1)
    if (before?.lastOffset === first - 1 && before.acknowledgeTypes[0] === type) before.lastOffset = last
    else batches.push({ firstOffset: first, lastOffset: last, acknowledgeTypes: [type] })
  }
  return batches
}
