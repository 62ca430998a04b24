/** Receives the warnings and the progress of a backup, a verification or a restore. */
export interface Reporter {
  /** Tells the user about something that is skipped, changed or retried. */
  warn(message: string): void
  /**
   * Starts reporting the progress of a phase. Call the returned function after each piece of work, with the
   * number of bytes in that piece.
   */
  progress(verb: string, totalBytes: number): (bytes: number) => void
}
