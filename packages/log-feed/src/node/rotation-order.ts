/**
 * Decides which rotated files belong to a log, in which order they were written, and where lines may be
 * missing between them. This module does no I/O.
 */
import { basename } from 'node:path'
import { byAge, type RotatedFile, uncompressedPath } from './rotated-files.ts'

export interface Candidate extends RotatedFile {
  /** The first bytes of the content, as Latin-1. Files with the same head are copies of each other. */
  head: string
  /**
   * False if the file has been deleted or moved to another directory, and is readable only through an open
   * file descriptor.
   */
  isNamed: boolean
  /** Whether this file was ever observed as the active log file, before it was rotated. */
  wasCurrent: boolean
  /**
   * The inode of the file that directly replaced this file as the active log file; null if that was not
   * observed.
   */
  successor: string | null
}

export interface Generation {
  file: Candidate
  gapAfter: string | undefined
}

/**
 * The tolerance for comparing file times. A logger finishes one file before it creates the next file, but
 * coarse file system timestamps can make the two appear to overlap.
 */
const timeToleranceMs = 2_000

/** Returns the readable rotated files of a log, oldest first. `current` is the active log file. */
export function generationsOf(candidates: readonly Candidate[], current: Candidate | null): Generation[] {
  const own = candidates.filter(file => !isOtherLog(file, candidates, current))
  const plain = own.filter(({ format, head }) => format === 'plain' && head !== '')
  const originals = current === null ? plain : [...plain, current]
  const compressed = own.filter(({ format, head }) => format === 'gzip' && head !== '')
  const readable = [
    // Skip a copy of the active file. With logrotate's copytruncate, both files have the same lines until the
    // active file is truncated.
    ...withoutCopies(plain).filter(file => file.wasCurrent || current === null || !isCopy(file, current)),
    ...compressed.filter(file => !originals.some(original => isCopy(file, original))),
  ].sort(byAge)
  const copies = [...compressed, ...plain.filter(file => !readable.includes(file))]
  const plainPaths = new Set(plain.filter(({ isNamed }) => isNamed).map(({ path }) => path))
  const unreadable = own
    .filter(({ format, path }) => format === 'unreadable' && !plainPaths.has(uncompressedPath(path)))
    .sort(byAge)

  return readable.map((file, index) => {
    const next = readable[index + 1]
    const between = unreadable.filter(
      ({ modifiedMs }) =>
        modifiedMs >= file.modifiedMs && (next === undefined || modifiedMs < next.modifiedMs),
    )
    // If `file` has been deleted, it was probably compressed, for example from `server.log.1` to
    // `server.log.1.xz`. Assume that the first unreadable file is the compressed copy of `file`, and do not
    // report the copy's lines as missing.
    const skipped = file.isNamed ? between : between.slice(1)
    if (skipped.length > 0) {
      const more = skipped.length > 1 ? ` and ${skipped.length - 1} more files` : ''
      return {
        file,
        gapAfter: `${basename(skipped[0]!.path)}${more} cannot be read. Fix: compress with gzip, and check the permissions`,
      }
    }
    // Rotation deletes the oldest file first. If `file` or a copy of it is still in the directory, no newer
    // file has been deleted, so there is no gap to report.
    const isKept = file.isNamed || between.length > 0 || copies.some(copy => isCopy(copy, file))
    const following = next ?? current
    const isContinued = isKept || following === null || file.successor === following.inode
    return {
      file,
      gapAfter: isContinued ? undefined : 'files may have been rotated away before they were seen',
    }
  })
}

/**
 * Filters out manual copies of log files, such as `zookeeper.log.bak`. If several files begin with the same
 * bytes, the longest file is kept, because it contains the lines of all the others.
 */
function withoutCopies(plain: readonly Candidate[]): Candidate[] {
  const kept = plain.filter(({ wasCurrent }) => wasCurrent)
  const others = plain.filter(({ wasCurrent }) => !wasCurrent)
  for (const file of others.sort((a, b) => b.sizeBytes - a.sizeBytes || a.bornMs - b.bornMs))
    if (!kept.some(original => file.sizeBytes <= original.sizeBytes && isCopy(file, original)))
      kept.push(file)
  return kept
}

/**
 * Whether one file is a copy of another, judged by their first bytes. A matching prefix is enough, because
 * the copy may still be incomplete. A file that begins with zero bytes never counts as a copy, because
 * truncation can leave such bytes in any file.
 */
function isCopy(copy: Candidate, original: Candidate): boolean {
  return !copy.head.startsWith('\0') && original.head.startsWith(copy.head)
}

/**
 * Whether a file such as `server-2.log` is a separate log rather than a rotated `server.log`. The files of
 * one log are written one after another, so a file that was written at the same time as `server.log` is a
 * separate log.
 */
function isOtherLog(file: Candidate, all: readonly Candidate[], current: Candidate | null): boolean {
  if (!file.isAmbiguous || file.wasCurrent || file.format !== 'plain' || file.bornMs === 0) return false
  const outlives = (other: Candidate) => file.bornMs < other.bornMs && file.modifiedMs > other.modifiedMs
  if (all.some(other => other.wasCurrent && outlives(other))) return true
  // logrotate's copytruncate creates files that are newer than the active file, but still belong to this log.
  // Such a copy can be recognised because it was last modified just after it was created.
  const isCopied = file.modifiedMs - file.bornMs < timeToleranceMs
  return current !== null && !isCopied && file.modifiedMs > current.bornMs + timeToleranceMs
}
