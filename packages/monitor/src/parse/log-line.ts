/** The time that a line names. */
export interface Written {
  /** The timestamp, parsed as if it were UTC unless it names its zone. */
  writtenMs: number
  /** Whether the timestamp names its zone, so that `writtenMs` is the true time. */
  isZoned: boolean
  /**
   * The part of the time that the line leaves open, and that was completed from the current time: the `date` of `10:15:30`, the
   * `year` of `Mar 02`, the `order` of day and month in `02/03/2026`, or the whole `time`.
   */
  assumed: 'date' | 'year' | 'order' | 'time' | null
}

/** The first line of a log entry, split into its fields. A field that the layout lacks is empty, or 0. */
export interface LogLine extends Written {
  myid: number | null
  /** TRACE, DEBUG, INFO, WARN, ERROR or FATAL, unless a JSON layout names another level. */
  level: string
  thread: string
  class: string
  line: number
  message: string
  /** Continuation lines that were part of this line: JSON has the stack trace in a field, and syslog escapes newlines. */
  stack: string | null
  /** Whether nothing marked the start of the message, so that it may begin with fields that were not recognised. */
  isGuessed: boolean
}

/** The fields that a parser has found, as they are written. */
export interface Fields {
  written: Written
  level: string
  message: string
  myid?: string | undefined
  thread?: string | undefined
  logger?: string | undefined
  /** The record's `class`, if that is not the last part of `logger`. */
  className?: string | undefined
  line?: string | undefined
  stack?: string | undefined
  isGuessed?: boolean
}

export function lineOf(fields: Fields): LogLine {
  const { written, myid = '', logger = '', line = '' } = fields
  return {
    writtenMs: written.writtenMs,
    isZoned: written.isZoned,
    assumed: written.assumed,
    myid: /^\d{1,15}$/.test(myid) ? Number(myid) : null,
    level: fields.level,
    thread: fields.thread ?? '',
    class: fields.className ?? logger.slice(logger.lastIndexOf('.') + 1),
    line: /^\d{1,9}$/.test(line) ? Number(line) : 0,
    message: fields.message,
    stack: fields.stack ?? null,
    isGuessed: fields.isGuessed ?? false,
  }
}

const levelNames = {
  TRACE: ['FINEST', 'FINER'],
  DEBUG: ['FINE'],
  INFO: ['NOTICE'],
  WARN: ['WARNING'],
  ERROR: ['SEVERE'],
  FATAL: ['CRITICAL'],
}

const levels: ReadonlyMap<string, string> = new Map(
  Object.entries(levelNames).flatMap(([level, aliases]) => [level, ...aliases].map(name => [name, level])),
)

/** Returns log4j's name for a level in any case, including those of java.util.logging and syslog; null for another word. */
export function levelOf(word: string): string | null {
  return levels.get(word) ?? levels.get(word.toUpperCase()) ?? null
}

/** Like `levelOf`, for a word that is known to be a level. It may be cut off, as `%.-1level` prints `W`. */
export function abbreviatedLevelOf(word: string): string | null {
  const start = word.toUpperCase()
  return levelOf(word) ?? Object.keys(levelNames).find(level => level.startsWith(start)) ?? null
}

/** How much earlier `line` was written than `newest`, a later line of the same log. */
export function distanceMs(line: Written, newest: Pick<Written, 'writtenMs'>): number {
  if (line.assumed === 'time') return 0
  const ms = newest.writtenMs - line.writtenMs
  // If timestamps have no date, a line that seems newer than the newest line is from the previous day. A
  // small difference is tolerated, because threads can write their lines slightly out of order.
  return line.assumed === 'date' && ms < -60_000 ? ms + 86_400_000 : ms
}

/** The time of a line that has no timestamp. */
export function writtenNow(nowMs: number): Written {
  return { writtenMs: nowMs, isZoned: true, assumed: 'time' }
}
