import { isDiskError } from '@vivarium/platform'

/** The reason why one record of a batch is rejected. */
export interface RecordError {
  /** Index of the record in its batch. */
  batchIndex: number
  batchIndexErrorMessage: string
}

/** A batch that may not be appended, with Kafka's error code for its sender. */
export class LogError extends Error {
  override name = 'LogError'
  readonly code: number
  /** The rejected records; empty if the batch as a whole is invalid. */
  readonly recordErrors: readonly RecordError[]

  constructor(code: number, message: string, recordErrors: readonly RecordError[] = []) {
    super(message)
    this.code = code
    this.recordErrors = recordErrors
  }
}

/** A log directory or file that cannot be used. The message names the path, the problem and the fix. */
export class LogDirectoryError extends Error {
  override name = 'LogDirectoryError'

  constructor(path: string, problem: string, fix: string, options?: ErrorOptions) {
    super(`${path}: ${problem}. Fix: ${fix}`, options)
  }
}

/**
 * File system error codes that may affect only one partition's directory, for example because somebody has
 * removed that directory or changed its owner.
 */
const pathErrors: ReadonlySet<unknown> = new Set(
  'ENOENT EACCES EPERM EEXIST EISDIR ENOTDIR ENOTEMPTY ENAMETOOLONG ELOOP EFBIG'.split(' '),
)

/**
 * Whether an error says that a whole log directory cannot be used. All other errors concern one partition.
 */
export function isDeviceError(error: unknown): boolean {
  const { code, cause } = error as NodeJS.ErrnoException
  if (code === undefined) return cause instanceof Error && isDeviceError(cause)
  return isDiskError(error) && !pathErrors.has(code)
}
