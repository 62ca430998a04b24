import {
  closeSync,
  existsSync,
  mkdirSync,
  openSync,
  readdirSync,
  renameSync,
  rmSync,
  statSync,
  truncateSync,
  writeSync,
} from 'node:fs'
import { basename, dirname } from 'node:path'
import { countingDrops, lockFile, systemCalls } from '@vivarium/platform/internal'
import type { LogFiles } from '../log-files.ts'
import { nodeLogFiles } from './log-files.ts'

export interface SpoolLimits {
  maxFileBytes: number
  maxTotalBytes: number
  /** The maximum number of spool files. Every start of the process creates a new file. */
  maxFiles: number
}

const spoolLimits = { maxFileBytes: 16 * 2 ** 20, maxTotalBytes: 256 * 2 ** 20, maxFiles: 500 }
/**
 * Disk space that is preallocated for the spool file, so that log lines can still be written when the disk is
 * full.
 */
const reserveBytes = 2 ** 20

/** Gives access to spool files. A spool is a second copy of a server's log, written for monitors to read. */
export const spoolFiles: LogFiles = {
  ...nodeLogFiles,
  isSpool: true,
  // Spool files need no rotation tracking, because they are never compressed and are renamed only once.
  // Tracking would also hold deleted files open, which keeps their disk space in use.
  track: undefined,
  rotated: async path => numbersOf(path).map(number => `${path}.${number}`),
}

/**
 * Opens the spool, which is a second copy of the log for monitors to read. Returns a function that appends to
 * the spool. Rotated files get increasing numbers and are never renamed again. A process never appends to the
 * file of an earlier process: a power loss may have shortened that file, and new lines would then land at
 * positions that a monitor has already read.
 */
export async function openLogSpool(
  path: string,
  onDrop: (error: Error) => void,
  limits: SpoolLimits = spoolLimits,
): Promise<(line: string) => void> {
  mkdirSync(dirname(path), { recursive: true, mode: 0o750 })
  await lockFile(`${path}.lock`)
  let file: { descriptor: number; sizeBytes: number; reservedBytes: number } | null = null
  let isTorn = false
  const write = (text: string) => {
    if (file !== null && file.sizeBytes >= limits.maxFileBytes) {
      closeSync(file.descriptor)
      file = null
    }
    if (file === null) {
      rotate(path, limits)
      file = { descriptor: openSync(path, 'a', 0o640), sizeBytes: 0, reservedBytes: 0 }
    }
    if (file.reservedBytes - file.sizeBytes < reserveBytes / 2) {
      file.reservedBytes = file.sizeBytes + reserveBytes
      // Preallocate more disk space. A failure is ignored: on a full disk, lines still fit into the rest of
      // the space that was preallocated earlier.
      systemCalls()?.reserve(file.descriptor, file.sizeBytes, reserveBytes)
    }
    const bytes = Buffer.from(isTorn ? `\n${text}` : text)
    const written = writeSync(file.descriptor, bytes)
    file.sizeBytes += written
    isTorn = written < bytes.length
    if (isTorn) throw new Error('the disk is full')
  }
  return countingDrops(write, onDrop)
}

/**
 * Rotates the current spool file by renaming it, and then deletes the oldest files that exceed the limits.
 * Does nothing if the current file is empty.
 */
function rotate(path: string, { maxFileBytes, maxTotalBytes, maxFiles }: SpoolLimits): void {
  const sizeBytes = existsSync(path) ? statSync(path).size : 0
  if (sizeBytes === 0) return
  const numbers = numbersOf(path)
  numbers.push((numbers.at(-1) ?? 0) + 1)
  // Truncating the file to its own size frees its unused preallocated space for the next file.
  truncateSync(path, sizeBytes)
  renameSync(path, `${path}.${numbers.at(-1)}`)
  let totalBytes = maxFileBytes
  for (const [age, number] of numbers.toReversed().entries()) {
    totalBytes += statSync(`${path}.${number}`).size
    if (totalBytes > maxTotalBytes || age + 1 >= maxFiles) rmSync(`${path}.${number}`)
  }
}

function numbersOf(path: string): number[] {
  const prefix = `${basename(path)}.`
  return readdirSync(dirname(path))
    .flatMap(name => (name.startsWith(prefix) ? Number(name.slice(prefix.length)) : []))
    .filter(Number.isSafeInteger)
    .sort((a, b) => a - b)
}
