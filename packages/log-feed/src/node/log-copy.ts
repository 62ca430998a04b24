// A server that runs in a terminal writes its log only there, where no monitor can read it. The sample
// configurations therefore make the server keep a copy in a file. The file lies beside the data directory,
// which both servers tell their clients, so `vivarium watch` finds it on the same machine without any port or
// setting.
import { dirname, resolve } from 'node:path'
import type { Log } from '@vivarium/platform'
import { rotatingSink } from '@vivarium/platform/internal'

const olderFiles = 2

/**
 * The suffix is unusual on purpose. A watched server may name any directory, and must not be able to make
 * `vivarium watch` publish another program's file.
 */
export function logCopyBeside(dataDirectory: string): string {
  return `${resolve(dataDirectory)}.vivarium.log`
}

/** Returns a sink that writes to the copy. If the file cannot be opened, warns and returns null. */
export function openLogCopy(dataDirectory: string, key: string, log: Log): ((line: string) => void) | null {
  const path = logCopyBeside(dataDirectory)
  const warn = (error: Error) =>
    log.warn(
      `The log is not copied to ${path}: ${error.message}. Fix: make the file writable, or remove ${key}`,
    )
  try {
    process.getBuiltinModule('node:fs').mkdirSync(dirname(path), { recursive: true })
    return rotatingSink(path, olderFiles, error => process.nextTick(warn, error))
  } catch (error) {
    warn(error as Error)
    return null
  }
}
