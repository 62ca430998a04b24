import { closeSync, fstatSync, openSync, readSync } from 'node:fs'

const readBytes = 16 * 1024

/**
 * Returns the last error in a log file; null if its newest lines contain no error, or the file does not
 * exist.
 */
export function lastError(logFile: string): string | null {
  const lines = endOf(logFile).trimEnd().split('\n').slice(-20)
  return lines.findLast(line => /ERROR|Error|Fix:/.test(line)) ?? null
}

function endOf(path: string): string {
  let file: number
  try {
    file = openSync(path, 'r')
  } catch {
    // The file may have been removed, for example to free space.
    return ''
  }
  try {
    const from = Math.max(0, fstatSync(file).size - readBytes)
    const bytes = Buffer.alloc(readBytes)
    return bytes.toString('utf8', 0, readSync(file, bytes, 0, readBytes, from))
  } finally {
    closeSync(file)
  }
}
