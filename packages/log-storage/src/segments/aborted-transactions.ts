/** A transaction whose abort marker is in the log. `read_committed` consumers skip its records. */
export interface AbortedTransaction {
  producerId: number
  firstOffset: number
  /** Offset of the marker. */
  lastOffset: number
  lastStableOffset: number
}

/** An entry of a `.txnindex` file: version 0, then the four numbers. */
export function writeAborted(bytes: Buffer, at: number, transaction: AbortedTransaction): void {
  const { producerId, firstOffset, lastOffset, lastStableOffset } = transaction
  bytes.writeInt16BE(0, at)
  for (const [i, value] of [producerId, firstOffset, lastOffset, lastStableOffset].entries())
    bytes.writeBigInt64BE(BigInt(value), at + 2 + i * 8)
}

export function readAborted(entry: Buffer): AbortedTransaction {
  const number = (at: number) => Number(entry.readBigInt64BE(at))
  return {
    producerId: number(2),
    firstOffset: number(10),
    lastOffset: number(18),
    lastStableOffset: number(26),
  }
}
