/**
 * Thrown if a data directory cannot be used. The message names the file, the position, the problem and the
 * fix.
 */
export class DataError extends Error {
  override name = 'DataError'
  readonly problem: string

  constructor(file: string, problem: string, fix: string, options?: ErrorOptions) {
    super(`${file}: ${problem}. Fix: ${fix}`, options)
    this.problem = problem
  }
}

/**
 * The fix for lost files. Members of an ensemble can copy them from the leader, but a standalone server needs
 * a backup.
 */
export const restoreFromBackup = 'restore the file from a backup'
