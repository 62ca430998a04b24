import type { DeadLetter, LogRecord } from '../../records.ts'

/** Consecutive entries of one file. */
export interface Run {
  /** Identifies the file as a `Position` does. */
  file: string
  /** The offset of the entry that precedes these entries; null if the reader has not seen that entry. */
  afterOffset: number | null
  /** The offset of the last entry, which may be one that has no record. */
  lastOffset: number
  /** The first byte after the last entry. */
  end: number
  records: readonly (LogRecord | DeadLetter)[]
}

/**
 * Passes the entries that the rules have read on to the publisher of the same log, so that each line is read and parsed once. The
 * rules never wait for the publisher.
 */
export class LogRelay {
  /** Set while the log is being published. */
  listener: ((run: Run) => void) | null = null
  /** Whether the reader of the rules has seen further lines, which it will pass on shortly. */
  hasMore = false
  /** Whether the reader of the rules found the end of the log at its latest poll. */
  isAtEnd = false
}
