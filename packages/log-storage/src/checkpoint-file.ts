import type { Disk } from '@vivarium/platform'
import { nullIfMissing } from '@vivarium/platform/internal/base'
import { LogDirectoryError } from './log-error.ts'

/**
 * Reads a text checkpoint: version 0, a count, then that many lines of `columns` words. Returns an empty list if there is no file.
 */
export async function readCheckpoint(disk: Disk, path: string, columns: number): Promise<string[][]> {
  const text = (await disk.readFile(path).catch(nullIfMissing))?.toString('utf8')
  if (text === undefined) return []
  // Apache Kafka creates empty files.
  if (text === '') return []
  const [version, count, ...rest] = text.split('\n')
  const lines = rest.filter(line => line !== '').map(line => line.split(' '))
  if (version !== '0' || Number(count) !== lines.length || lines.some(line => line.length !== columns)) {
    throw new LogDirectoryError(
      path,
      'this is not a version 0 checkpoint file',
      'restore the file, or remove it to have everything it points to checked again',
    )
  }
  return lines
}

/** Replaces a text checkpoint atomically. */
export function writeCheckpoint(
  disk: Disk,
  path: string,
  lines: readonly (readonly (string | number)[])[],
): Promise<void> {
  return disk.replaceFile(path, `0\n${lines.length}\n${lines.map(line => `${line.join(' ')}\n`).join('')}`)
}
