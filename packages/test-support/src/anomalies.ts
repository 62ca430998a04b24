// Checks a history of transactions for the anomalies that Jepsen's analyses of Kafka-compatible systems
// define.

export interface RecordedTransaction {
  /**
   * `unknown` means that the client requested a commit but got no response, so the transaction may or may not
   * be committed.
   */
  outcome: 'committed' | 'aborted' | 'unknown'
  /**
   * The records that the transaction wrote. Each value is unique across the whole history. `offset` is
   * missing if the write was not acknowledged.
   */
  readonly writes: { partition: number; value: string; offset?: number }[]
}

export interface PolledRecord {
  readonly partition: number
  readonly offset: number
  readonly value: string
}

export interface TransactionHistory {
  /** For each producer, its transactions in the order in which it ran them. */
  readonly producers: readonly (readonly RecordedTransaction[])[]
  /**
   * For each `read_committed` consumer, the records in the order in which it received them. Every consumer
   * must start at the beginning, and at least one consumer must read to the end.
   */
  readonly consumers: readonly (readonly PolledRecord[])[]
}

/**
 * Returns a description of each anomaly in the history. Each description begins with the name of the anomaly.
 */
export function anomaliesOf({ producers, consumers }: TransactionHistory): string[] {
  const found = new Set<string>()
  const positions = new Map<string, PolledRecord>()
  const values = new Map<string, string>()
  const note = (record: PolledRecord) => {
    const { partition, offset, value } = record
    const other = values.get(`${partition} ${offset}`) ?? value
    if (other !== value) found.add(`inconsistent offset: ${other} and ${value} are both at ${at(record)}`)
    values.set(`${partition} ${offset}`, value)
  }
  for (const record of consumers.flat()) {
    note(record)
    const first = positions.get(record.value) ?? record
    if (at(first) !== at(record)) found.add(`duplicate: ${record.value} is at ${at(first)} and ${at(record)}`)
    positions.set(record.value, first)
  }
  const unwritten = new Set(positions.keys())
  for (const transactions of producers) {
    const lastOffsets = new Map<number, number>()
    for (const { outcome, writes } of transactions) {
      const visible = writes.filter(({ value }) => positions.has(value))
      if (visible.length > 0 && visible.length < writes.length)
        found.add(
          `torn transaction: only ${visible.map(({ value }) => value).join(', ')} of ${writes.length} writes`,
        )
      for (const { partition, value, offset } of writes) {
        unwritten.delete(value)
        const read = positions.get(value)
        if (read === undefined) {
          if (outcome === 'committed') found.add(`lost write: ${value}`)
          continue
        }
        if (outcome === 'aborted') found.add(`aborted read: ${value} at ${at(read)}`)
        if (offset !== undefined && at({ partition, offset }) !== at(read))
          found.add(`inconsistent offset: ${value} was acknowledged at ${offset}, and read at ${at(read)}`)
        if (read.offset <= (lastOffsets.get(partition) ?? -1))
          found.add(`reordered write: ${value} at ${at(read)}`)
        lastOffsets.set(partition, read.offset)
      }
    }
  }
  for (const value of unwritten) found.add(`unexpected value: ${value}`)
  return [...found, ...consumers.flatMap(polled => pollAnomalies(polled, [...positions.values()]))]
}

/**
 * Finds anomalies in the records that one consumer polled, by comparing them with the records seen by all
 * consumers.
 */
function pollAnomalies(polled: readonly PolledRecord[], visible: readonly PolledRecord[]): string[] {
  const found: string[] = []
  const lastOffsets = new Map<number, number>()
  for (const record of polled) {
    const last = lastOffsets.get(record.partition) ?? -1
    if (record.offset <= last) found.push(`reordered poll: ${at(record)} after offset ${last}`)
    lastOffsets.set(record.partition, Math.max(last, record.offset))
  }
  const seen = new Set(polled.map(at))
  for (const record of visible)
    if (record.offset < (lastOffsets.get(record.partition) ?? -1) && !seen.has(at(record)))
      found.push(`skipped offset: ${at(record)}`)
  return found
}

function at({ partition, offset }: Pick<PolledRecord, 'partition' | 'offset'>): string {
  return `offset ${offset} of partition ${partition}`
}
