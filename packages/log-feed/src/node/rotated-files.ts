/**
 * Finds the rotated files of a log in its directory, by the names that logrotate, log4j and logback give
 * them.
 */
import { type BigIntStats, lstatSync, readdirSync, realpathSync, statSync } from 'node:fs'
import { basename, dirname, extname, join } from 'node:path'

export interface FileFacts {
  inode: string
  sizeBytes: number
  modifiedMs: number
  /** When the file was created; 0 if the file system does not say. */
  bornMs: number
}

export interface RotatedFile extends FileFacts {
  path: string
  /** The file's compression format. `unreadable` means any compression other than gzip. */
  format: 'plain' | 'gzip' | 'unreadable'
  /**
   * Whether the file could also be a separate log. For example, `server-2.log` may be a rotated `server.log`
   * or the log of a second server.
   */
  isAmbiguous: boolean
}

/**
 * Maximum number of directory scans. A scan can miss a file that is renamed during the scan, so the directory
 * is scanned until two results agree.
 */
const maxScans = 5
const compression = /\.(gz|zip|zst|bz2|xz|lz4|lzma|Z|deflate)$/
/**
 * Matches what rotation appends to a file name, such as `.1`, `-20260302`, `.2026-03-02-14` or `.old`. The
 * suffix may be empty, as in `server.log.gz`.
 */
const suffix = /^(?:[._-]?\d.*|\.old|\.bak|)$/
/**
 * Matches what rotation inserts before the file extension, such as `-1`, `.2026-03-02.0` or `_2026-03-02T14`.
 */
const infix = /^[._-]\d[\d._:T-]*$/
/** Matches the temporary name that logback gives a file while compressing it. */
const temporary = /\d+\.tmp$/

/**
 * Checks whether `name` is a rotated version of the log file name `own`. Returns 'suffix' for names like
 * `server.log.1`, 'infix' for names like `server-1.log`, and null for unrelated names.
 */
export function rotationIn(own: string, name: string): 'suffix' | 'infix' | null {
  if (name === own) return null
  const bare = name.replace(compression, '')
  if (bare.startsWith(own) && suffix.test(bare.slice(own.length))) return 'suffix'
  const extension = extname(own)
  const stem = basename(own, extension)
  if (!bare.startsWith(stem)) return null
  const rest = bare.slice(stem.length).replace(temporary, '')
  const middle = rest.endsWith(extension) ? rest.slice(0, rest.length - extension.length) : rest
  return infix.test(middle) ? 'infix' : null
}

/**
 * Returns the rotated files in the directory of `path`, in no particular order. If `path` is a symbolic link,
 * the directory of its target is searched as well.
 */
export function scanRotated(path: string): RotatedFile[] {
  const summaryOf = (files: RotatedFile[]) => files.map(file => `${file.inode} ${file.path}`).join()
  let files = scanOnce(path)
  for (let scans = 1; scans < maxScans; scans++) {
    const before = files
    files = scanOnce(path)
    if (summaryOf(files) === summaryOf(before)) break
  }
  return files
}

function scanOnce(path: string): RotatedFile[] {
  const target = targetOf(path)
  const files = target === null ? filesBeside(path) : [...filesBeside(path), ...filesBeside(target)]
  return [...new Map(files.map(file => [file.inode, file])).values()]
}

/** Returns the target of a symbolic link, or null if `path` is not a link or the target does not exist. */
function targetOf(path: string): string | null {
  if (!lstatSync(path, { throwIfNoEntry: false })?.isSymbolicLink()) return null
  try {
    return realpathSync(path)
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}

function filesBeside(path: string): RotatedFile[] {
  const [directory, own] = [dirname(path), basename(path)]
  if (statSync(directory, { throwIfNoEntry: false }) === undefined) return []
  return readdirSync(directory).flatMap((name): RotatedFile[] => {
    const rotation = rotationIn(own, name)
    if (rotation === null) return []
    const stats = statSync(join(directory, name), { throwIfNoEntry: false, bigint: true })
    if (!stats?.isFile()) return []
    const format = name.endsWith('.gz') ? 'gzip' : compression.test(name) ? 'unreadable' : 'plain'
    return [{ ...factsOf(stats), path: join(directory, name), format, isAmbiguous: rotation === 'infix' }]
  })
}

/**
 * Extracts the inode, size and times from a `stat` result. The result must use bigints, because inode numbers
 * on Windows are too large for a JavaScript number.
 */
export function factsOf({ ino, size, mtimeNs, birthtimeNs }: BigIntStats): FileFacts {
  return {
    inode: String(ino),
    sizeBytes: Number(size),
    modifiedMs: Number(mtimeNs) / 1e6,
    bornMs: Number(birthtimeNs) / 1e6,
  }
}

/** Returns the path without its compression extension, such as `.gz`. */
export function uncompressedPath(path: string): string {
  return path.replace(compression, '')
}

/**
 * Sorts files from oldest to newest. File timestamps are coarse, so ties are broken by name: `log.2` is older
 * than `log.1`, but in all other naming schemes a higher number or date is newer.
 */
export function byAge(...[a, b]: Pick<RotatedFile, 'path' | 'modifiedMs' | 'bornMs'>[]): number {
  const byTime = a!.modifiedMs - b!.modifiedMs || a!.bornMs - b!.bornMs
  if (byTime !== 0) return byTime
  const byName = a!.path.localeCompare(b!.path, 'en', { numeric: true })
  return /[a-z]\.\d{1,4}$/i.test(uncompressedPath(a!.path)) ? -byName : byName
}
