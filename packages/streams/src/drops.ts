import { roughDuration } from '@vivarium/platform/internal/base'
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

/** Returns a warning that explains why a record is dropped. */
export function dropWarning(reason: Exclude<DropReason, 'late'>, record: RecordInfo): string {
  return reason === 'future'
    ? `drops records dated later than maxTimestampAhead allows, such as ${nameOf(record)}, dated ${dateOf(record.timestampMs)}. Check the clock of their producer`
    : `drops records that lack a ${reason.slice(3)} for a join or an aggregation, such as ${nameOf(record)}`
}

/** A record that a step has dropped as late. */
export interface LateRecord extends Position {
  readonly step: string
  readonly timestampMs: number
  /** The time of the step. */
  readonly nowMs: number
}

const lateCures =
  'To count such records, give the step a longer grace; without one, a task keeps at most 100,000 rows of old windows. To load old data in any order, reset the application, and start it with untilEnd: true'

/** `newest` is the position of the record that has set the step's time, if that is known. */
export function lateWarning(late: LateRecord, newest: Position | null, wallClockMs: number): string {
  const since = newest === null ? '' : ` since ${nameOf(newest)}`
  const fix =
    late.nowMs - wallClockMs > 60_000
      ? `That is in the future: ${limitFutureTimes}, and reset the application (kafka-streams-application-reset.sh)`
      : lateCures
  return `${lateText(late)}: stream time is ${dateOf(late.nowMs)}${since}. ${fix}`
}

/** Returns a warning about a record that is late because an earlier record has jumped ahead. */
export function jumpWarning(
  late: LateRecord,
  jump: Position & { timestampMs: number },
  wallClockMs: number,
): string {
  // A jump within the past may be right, as when the records after it come from a shipper that was down.
  const doubt =
    jump.timestampMs > wallClockMs
      ? 'That is in the future, so check the clock of its producer, and'
      : `${lateCures}. If the timestamp of that record is wrong,`
  return `${lateText(late)}: time has jumped to ${dateOf(jump.timestampMs)} with ${nameOf(jump)}. ${doubt} set the option maxTimestampAhead to less than the jump`
}

function lateText(late: LateRecord): string {
  const behind = roughDuration(Math.max(0, late.nowMs - late.timestampMs))
  return `drops records as late, such as ${nameOf(late)}, dated ${dateOf(late.timestampMs)}, which is ${behind} behind step ${late.step}`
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
