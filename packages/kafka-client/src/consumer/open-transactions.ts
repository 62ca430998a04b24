// Explains why a reader of committed records stops before the end of a log.
import { KafkaError } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'

/** A partition whose records from `offset` on are invisible, because an open transaction begins there. */
export interface Blocked extends TopicPartition {
  readonly offset: number
  readonly highWatermark: number
}

/** Most transactions end much sooner than this, and are not worth a warning. */
const warnAfterMs = 10_000
const warnAgainMs = 60_000
const advice =
  'To find the transaction, run `vivarium transactions list`; to read without waiting for it, set isReadCommitted: false'

/** The time for which one open transaction has stopped the reading of a partition. */
export interface TransactionWait {
  readonly offset: number
  warnAtMs: number
}

/** Follows a partition through its fetch responses. Adds it to `due` if it is time for a warning. */
export function noteOpenTransaction(
  reading: TopicPartition & { position: number; transactionWait: TransactionWait | null },
  { lastStableOffset: offset, highWatermark }: { lastStableOffset: number; highWatermark: number },
  nowMs: number,
  due: Blocked[],
): void {
  const isBlocked = offset >= 0 && offset < highWatermark && reading.position >= offset
  if (!isBlocked) reading.transactionWait = null
  else if (reading.transactionWait?.offset !== offset)
    reading.transactionWait = { offset, warnAtMs: nowMs + warnAfterMs }
  const wait = reading.transactionWait
  if (wait === null || nowMs < wait.warnAtMs) return
  wait.warnAtMs = nowMs + warnAgainMs
  due.push({ topic: reading.topic, partition: reading.partition, offset, highWatermark })
}

export function waitsForTransaction(blocked: readonly Blocked[]): KafkaError {
  return new KafkaError(
    `reading waits for an open transaction ${placeOf(blocked)}, which holds back up to ${countOf(blocked)}. ${advice}`,
  )
}

export function endedAtTransaction(blocked: readonly Blocked[]): KafkaError {
  return new KafkaError(
    `reading until the end has stopped at an open transaction ${placeOf(blocked)}, and has left up to ${countOf(blocked)} unread. ${advice}`,
  )
}

function placeOf([first, ...others]: readonly Blocked[]): string {
  const more = others.length === 0 ? '' : ` and in ${others.length} more of the partitions`
  return `in ${first!.topic}-${first!.partition} at offset ${first!.offset}${more}`
}

/** The offsets include those of transaction markers, so the number of records may be lower. */
function countOf(blocked: readonly Blocked[]): string {
  const count = blocked.reduce((sum, { offset, highWatermark }) => sum + highWatermark - offset, 0)
  return count === 1 ? '1 record' : `${count} records`
}
