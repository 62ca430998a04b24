/** Receives the warnings and the progress of a backup, a verification or a restore. */
export interface Reporter {
  /** Tells the user about something that is skipped, changed or retried. */
  warn(message: string): void
  /**
   * Starts reporting the progress of a phase. Returns a callback to call with each number of bytes processed.
   */
  progress(verb: string, totalBytes: number): (bytes: number) => void
}
