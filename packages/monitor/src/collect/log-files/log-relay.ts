import type { DeadLetter, LogRecord } from '../../records.ts'

/** Consecutive entries of one file. */
export interface Run {
  /** The file's id, in the same format as `Position.file`. */
  file: string
  /** The offset of the entry that precedes these entries; null if the reader has not seen that entry. */
  afterOffset: number | null
  /** The file offset of the last entry, even if that entry was skipped and produced no record. */
  lastOffset: number
  /** The first byte after the last entry. */
  end: number
  records: readonly (LogRecord | DeadLetter)[]
}

/**
 * Forwards the entries that were parsed for the alert rules to the log's publisher, so that each line is read
 * and parsed only once. The rules never wait for the publisher.
 */
export class LogRelay {
  /** Set while the log is being published. */
  listener: ((run: Run) => void) | null = null
  /** Whether the reader that feeds the alert rules has more lines, which it will forward shortly. */
  hasMore = false
  /** Whether the reader that feeds the alert rules reached the end of the log in its latest poll. */
  isAtEnd = false
}
