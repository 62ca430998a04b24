// The differences of Windows, for the code that uses real files and processes.
import { sleep } from '../retry.ts'
import { nodeClock } from './clock.ts'

/** Windows has no signals between processes, no `execve`, and stricter rules for open files. */
export const isWindows: boolean = process.platform === 'win32'

/** Backoff delays for the retries of an operation on a busy file, 5 s in all. */
const backoffsMs = [10, 20, 40, 80, 150, 200, 500, 1000, 1000, 1000, 1000]

/**
 * Whether an error may mean that a file is open elsewhere. Windows refuses to replace an open file, or to
 * rename a folder that contains an open file. Virus scanners, indexers and our own readers all open new files
 * briefly.
 */
function isBusy(error: unknown): boolean {
  return ['EPERM', 'EACCES', 'EBUSY'].includes((error as NodeJS.ErrnoException).code ?? '')
}

/** Renames or deletes, and retries while Windows reports the file as busy. */
export async function retryWhileBusy(
  operation: () => Promise<void>,
  pauses: readonly number[] = isWindows ? backoffsMs : [],
): Promise<void> {
  for (const pauseMs of pauses) {
    try {
      return await operation()
    } catch (error) {
      if (!isBusy(error)) throw error
    }
    await sleep(nodeClock, pauseMs)
  }
  return operation()
}

/** The same for a blocking operation. */
export function retryWhileBusySync(operation: () => void): void {
  for (const pauseMs of isWindows ? backoffsMs : []) {
    try {
      return operation()
    } catch (error) {
      if (!isBusy(error)) throw error
    }
    Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, pauseMs)
  }
  operation()
}
