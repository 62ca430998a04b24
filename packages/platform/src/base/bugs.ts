import { AssertionError } from '../assert.ts'

const bugTypes = [AssertionError, TypeError, RangeError, ReferenceError]

/**
 * Whether an error is a programming error, as opposed to a failure of a disk, the network or a peer.
 * `error.cause` is not examined: an error that some code has caught and wrapped was anticipated, and so is
 * not a bug.
 */
export function isBug(error: unknown): boolean {
  return bugTypes.some(type => error instanceof type)
}

/**
 * Returns the error if it is a programming error, and undefined otherwise. Pass the result to a logger, so
 * that only bugs print a stack trace.
 */
export function onlyIfBug(error: unknown): unknown {
  return isBug(error) ? error : undefined
}
