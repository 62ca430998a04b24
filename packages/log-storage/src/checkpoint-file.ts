import type { Disk, Log } from '@vivarium/platform'
import { nullIfMissing } from '@vivarium/platform/internal/base'

export function readIfPresent(disk: Disk, path: string): Promise<Buffer | null> {
  return disk.readFile(path).catch(nullIfMissing)
}

/**
 * Reads a checkpoint file, which consists of a version line (0), an entry count, and one line of `columns`
 * fields per entry. Returns null if the file is missing or damaged.
 */
export async function readCheckpoint(
  { disk, log }: { disk: Disk; log: Log },
  path: string,
  columns: number,
  isPlausible: (lines: string[][]) => boolean,
): Promise<string[][] | null> {
  const text = (await readIfPresent(disk, path))?.toString('utf8') ?? ''
  // Apache Kafka creates empty files.
  if (text === '') return null
  const [version, count, ...rest] = text.split(/\r?\n/)
  const lines = rest.filter(line => line !== '').map(line => line.split(' '))
  const areValid = lines.every(line => line.length === columns && /^-?\d+$/.test(line.at(-1)!))
  const isComplete = version === '0' && count === String(lines.length) && text.endsWith('\n')
  if (isComplete && areValid && isPlausible(lines)) return lines
  log.warn(`${path} is damaged and will be rebuilt. It is kept as ${path}.damaged`)
  await disk.rename(path, `${path}.damaged`)
  return null
}

/** Replaces a text checkpoint atomically. */
export function writeCheckpoint(
  disk: Disk,
  path: string,
  lines: readonly (readonly (string | number)[])[],
): Promise<void> {
  return disk.replaceFile(path, `0\n${lines.length}\n${lines.map(line => `${line.join(' ')}\n`).join('')}`)
}
