/** The fields of `statfs` that give the size of a file system. Older versions of Node have no `frsize`. */
interface BlockCounts {
  readonly bsize: number
  readonly frsize?: number
  readonly blocks: number
  readonly bavail: number
}

/**
 * Converts the result of `statfs` to bytes. Block counts are in units of `frsize`. `bsize` is the preferred
 * I/O size, and is only a fallback: on virtiofs it is 256 times larger than `frsize`.
 */
export function fileSystemSpace({ bsize, frsize, blocks, bavail }: BlockCounts): {
  totalBytes: number
  freeBytes: number
} {
  const blockBytes = frsize || bsize
  return { totalBytes: blocks * blockBytes, freeBytes: bavail * blockBytes }
}

/** Formats a size with a unit that fits it: `0 B`, `312 kB`, `1.5 GB`. */
export function formatSize(sizeBytes: number): string {
  const units = ['B', 'kB', 'MB', 'GB', 'TB']
  let value = sizeBytes
  let index = 0
  for (; value >= 999.5 && index < units.length - 1; index++) value /= 1000
  return `${index === 0 || value >= 99.95 ? Math.round(value) : value.toFixed(1)} ${units[index]}`
}
