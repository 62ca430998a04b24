/** Finds the rotated files of a log in its directory, by the names that logrotate, log4j and logback give them. */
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
  /** `unreadable`: compressed in a format other than gzip. */
  format: 'plain' | 'gzip' | 'unreadable'
  /** Whether another log could have this name, too, as `server-2.log` could beside `server.log`. */
  isAmbiguous: boolean
}

/** A directory is read again if a rotation has changed it meanwhile, because that can hide a file from one pass. */
const maxScans = 5
const compression = /\.(gz|zip|zst|bz2|xz|lz4|lzma|Z|deflate)$/
/** The suffix behind the whole name: `.1`, `-20260302`, `.2026-03-02-14`, `.old`, or nothing before `.gz`. */
const suffix = /^(?:[._-]?\d.*|\.old|\.bak|)$/
/** The part between the name and its extension: `-1`, `.2026-03-02.0`, `_2026-03-02T14`. */
const infix = /^[._-]\d[\d._:T-]*$/
/** logback gives a file such an ending while it compresses it. */
const temporary = /\d+\.tmp$/

/**
 * If `name` is the name of a rotated file of the log `own`, returns where the name has its number or date.
 * Otherwise returns null.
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

/** null unless `path` is a symbolic link to a file that exists. */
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
 * The statistics use bigints, because inode numbers on Windows are too large for a number to represent
 * exactly.
 */
export function factsOf({ ino, size, mtimeNs, birthtimeNs }: BigIntStats): FileFacts {
  return {
    inode: String(ino),
    sizeBytes: Number(size),
    modifiedMs: Number(mtimeNs) / 1e6,
    bornMs: Number(birthtimeNs) / 1e6,
  }
}

/** The name that a compressed file had before. */
export function uncompressedPath(path: string): string {
  return path.replace(compression, '')
}

/**
 * Sorts the oldest file first. File times advance in steps of some milliseconds, so they can be equal. The names
 * decide then: `.2` is older than `.1`, and numbers or dates in other places count upwards.
 */
export function byAge(...[a, b]: Pick<RotatedFile, 'path' | 'modifiedMs' | 'bornMs'>[]): number {
  const byTime = a!.modifiedMs - b!.modifiedMs || a!.bornMs - b!.bornMs
  if (byTime !== 0) return byTime
  const byName = a!.path.localeCompare(b!.path, 'en', { numeric: true })
  return /[a-z]\.\d{1,4}$/i.test(uncompressedPath(a!.path)) ? -byName : byName
}
