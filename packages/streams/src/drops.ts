import type { RecordInfo } from './record-info.ts'

export const dropReasons = ['late', 'future', 'no-key', 'no-value'] as const
export type DropReason = (typeof dropReasons)[number]

/** The note (offset metadata) in which a task commits its total of dropped records, across all its owners. */
export function droppedNote(reason: DropReason): string {
  return `dropped:${reason}`
}

type Position = Pick<RecordInfo, 'topic' | 'partition' | 'offset'>

/**
 * A record causes a warning if its timestamp is more than this far ahead of the wall clock. The limit is one
 * day, so that a wrong time zone alone causes no warning.
 */
export const suspiciousAheadMs = 86_400_000

/** The clock of a healthy producer is at most this far ahead of an instance's clock. */
export const maxClockSkewMs = 5_000

const limitFutureTimes = "set the option maxTimestampAhead, such as '1h', to drop such records"

/**
 * Returns a warning that explains why a record is dropped. `newest` is the position of the record that set
 * the stream time; null if the stream time was set before this task started.
 */
export function dropWarning(
  reason: DropReason,
  record: RecordInfo,
  time: { streamTimeMs: number; newest: Position | null; wallClockMs: number },
): string {
  if (reason === 'no-key' || reason === 'no-value')
    return `drops records that lack a ${reason.slice(3)} for a join or an aggregation, such as ${nameOf(record)}`
  const example = `such as ${nameOf(record)}, dated ${dateOf(record.timestampMs)}`
  if (reason === 'future')
    return `drops records dated later than maxTimestampAhead allows, ${example}. Check the clock of their producer`
  const { streamTimeMs, newest, wallClockMs } = time
  const since = newest === null ? '' : ` since ${nameOf(newest)}`
  const fix =
    streamTimeMs - wallClockMs > 60_000
      ? `That is in the future: ${limitFutureTimes}, and reset the application (kafka-streams-application-reset.sh)`
      : "To accept later records, raise the window's grace"
  return `drops records as late, ${example}: stream time is ${dateOf(streamTimeMs)}${since}. ${fix}`
}

/** Returns a warning about a record that is late because an earlier record has jumped ahead. */
export function jumpWarning(late: RecordInfo, jump: Position & { timestampMs: number }): string {
  return `drops records as late, such as ${nameOf(late)}, dated ${dateOf(late.timestampMs)}: time has jumped to ${dateOf(jump.timestampMs)} with ${nameOf(jump)}. Check the clock of its producer. To guard against such records, set the option maxTimestampAhead to less than the jump, or raise the window's grace`
}

export function reopenedWarning(step: string): string {
  return `has emitted windows of step ${step} that held only records from the future, and opens them again for ordinary records, so they may get a second result. Check the clocks of the producers, and ${limitFutureTimes}`
}

export function futureWarning(record: RecordInfo): string {
  return `has read ${nameOf(record)}, which is dated ${dateOf(record.timestampMs)}. If no ordinary record follows, it closes the open windows. Check the clock of its producer and the unit of timeOf, and ${limitFutureTimes}`
}

function nameOf({ topic, partition, offset }: Position): string {
  return `${topic}-${partition} offset ${offset}`
}

/** A timestamp given in nanoseconds by mistake is outside the range of `Date`. */
function dateOf(ms: number): string {
  return new Date(ms).toJSON() ?? `${ms} ms after 1970`
}
