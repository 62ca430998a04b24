/**
 * Tells programming errors from failures of the outside world, and keeps them from passing unnoticed.
 *
 * Code that recovers from a broken connection or disk also recovers from a `TypeError`, and in production it
 * should. But such a bug would look like a network fault forever. So a handler that neither rethrows an error
 * nor hands it to a caller passes it to a logger, or to `reportIfBug`. In both cases, a bug is logged with its
 * stack, and counted in `vivarium_bugs_total`. It is also appended to the file that `VIVARIUM_BUG_FILE` names,
 * through which it fails a test run, in whichever process it has occurred.
 */
import { AssertionError } from '../assert.ts'

interface BugLog {
  error(message: string, error: Error): void
}

const bugMessage = 'Vivarium has hit a bug. Please report it'
const bugTypes = [AssertionError, TypeError, RangeError, ReferenceError]

/** One error may pass through several handlers. */
const counted = new WeakSet<Error>()
let count = 0
let logBug = (message: string, error: Error) =>
  process.emitWarning(message, { type: 'VivariumBug', detail: error.stack })

/**
 * Whether an error is a programming error, as opposed to a failure of a disk, the network or a peer. An error
 * that wraps another one was anticipated, and so is not a bug. `fetch`, for example, wraps each network error in
 * a `TypeError`.
 */
export function isBug(error: unknown): boolean {
  return bugTypes.some(type => error instanceof type && error.cause === undefined)
}

/**
 * Returns the error if it is a programming error, and undefined otherwise. Pass the result to a logger, so
 * that only bugs print a stack trace.
 */
export function onlyIfBug(error: unknown): unknown {
  return isBug(error) ? error : undefined
}

/** Counts and logs an error if it is a programming error. Call it where an error is not logged with its stack. */
export function reportIfBug(error: unknown): void {
  if (countIfNewBug(error)) logBug(bugMessage, error as Error)
}

/** Like `reportIfBug`, for a background task. Its own logger records the bug (`background-bugs.ts`). */
export function logIfBug(log: BugLog, error: unknown): void {
  if (isBug(error)) log.error(bugMessage, error as Error)
}

/** A handler for the failure of a request that may be done without. */
export function nullOnFailure(error: unknown): null {
  reportIfBug(error)
  return null
}

/** Sends the reports of this process to a server's log, instead of Node's warnings. */
export function logBugsTo(log: BugLog): void {
  logBug = (message, error) => log.error(message, error)
}

/** Returns whether the error is a programming error that has not been counted before. */
export function countIfNewBug(error: unknown): boolean {
  if (!isBug(error) || counted.has(error as Error)) return false
  counted.add(error as Error)
  count++
  appendToBugFile(error as Error)
  return true
}

export const bugsMetric = {
  name: 'vivarium_bugs_total',
  kind: 'counter',
  about: 'Programming errors that this process has hit. Its log has their stack traces.',
  read: () => count,
} as const

function appendToBugFile({ stack }: Error): void {
  const file = process.env.VIVARIUM_BUG_FILE
  if (!file) return
  try {
    const line = JSON.stringify({ program: process.argv[1], stack })
    process.getBuiltinModule('node:fs').appendFileSync(file, `${line}\n`)
  } catch (error) {
    process.emitWarning(`Cannot append to VIVARIUM_BUG_FILE: ${(error as Error).message}`)
  }
}
