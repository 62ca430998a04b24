/** The parsed timestamp of a log line. */
export interface Written {
  /** The timestamp, parsed as if it were UTC unless it names its zone. */
  writtenMs: number
  /** Whether the timestamp names its zone, so that `writtenMs` is the true time. */
  isZoned: boolean
  /**
   * The part of the timestamp that had to be inferred from the current time: the `date` of `10:15:30`, the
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
  /**
   * A stack trace embedded in this line, either in a JSON field or after newlines that syslog has escaped.
   */
  stack: string | null
  /**
   * Whether the start of the message was guessed. If so, the message may begin with unrecognised header
   * fields.
   */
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
  /** Overrides the record's `class`, which defaults to the last segment of `logger`. */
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

/**
 * Maps a level name, including java.util.logging and syslog names, to the log4j level, ignoring case. Returns
 * null if the word is not a level.
 */
export function levelOf(word: string): string | null {
  return levels.get(word) ?? levels.get(word.toUpperCase()) ?? null
}

/**
 * Like `levelOf`, but also accepts abbreviations, such as the `W` that `%.-1level` prints. Use it only for a
 * word that is known to be a level.
 */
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

/** Returns the current time as the timestamp for a line that has none. */
export function writtenNow(nowMs: number): Written {
  return { writtenMs: nowMs, isZoned: true, assumed: 'time' }
}
