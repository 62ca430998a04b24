/** Receives the warnings and the progress of a backup, a verification or a restore. */
export interface Reporter {
  /** Tells the user about something that is skipped, changed or retried. */
  warn(message: string): void
  /** Starts a phase, and returns the function that counts its bytes. */
  progress(verb: string, totalBytes: number): (bytes: number) => void
}
