/**
 * Keeps the files of a log readable through rotations that another program makes.
 *
 * A rotated file can get any name, move to another directory, be compressed at once, or be deleted, all
 * before a reader has reached its end. Names are therefore not enough. The tracker combines two sources:
 *
 * - It opens each file as soon as it appears under the log's name, and holds the descriptor for some minutes
 *   after the rotation. The file stays readable whatever happens to its name.
 * - It searches the directory for files that were rotated unobserved, for example while the tracker's process
 *   was down. It reads plain and gzipped files, and recognises a compressed copy by its first bytes.
 *
 * Invariants:
 * - `rotated` lists each part of the log once, oldest first, even if several copies of that part exist.
 * - If lines may be missing between two listed files, the older file has a `gapAfter`.
 * - A descriptor is closed only when no reader uses it. The tracker limits how many files it holds open and
 *   for how long, because a deleted file occupies its disk space until it is closed.
 *
 * The tracker looks up and opens files synchronously, to leave as little time as possible for a rotation
 * between the two steps.
 */
import {
  accessSync,
  closeSync,
  constants,
  type FSWatcher,
  fstatSync,
  openSync,
  read,
  readSync,
  statSync,
  watch,
} from 'node:fs'
import { basename, dirname } from 'node:path'
import { promisify } from 'node:util'
import { type LogFile, nameByInode, type TrackedLog } from '../log-files.ts'
import { GzipContent, gunzipHead } from './gzip-content.ts'
import { byAge, factsOf, type RotatedFile, scanRotated } from './rotated-files.ts'
import { type Candidate, type Generation, generationsOf } from './rotation-order.ts'
import { SharedPoll } from './shared-poll.ts'

/** A rotated file is kept open for this long after its rotation or its last read. */
const holdMs = 5 * 60_000
/**
 * Maximum number of rotated files to keep open. On Windows the limit is 0, because an open file cannot be
 * replaced there, which would block the next rotation.
 */
const maxHeld = process.platform === 'win32' ? 0 : 128
/**
 * Polls the paths of all tracked logs four times a second, which is needed because network file systems send
 * no change notifications.
 */
const pathPoll = new SharedPoll(250)
/**
 * If the log's path was not checked for longer than this, a file may have been created and rotated away
 * unnoticed.
 */
const maxCheckGapMs = 2_000
const maxListed = 1_000
/**
 * Maximum number of attempts to search the directory. A search is retried if a rotation happens while it
 * runs.
 */
const maxSearches = 10
const headBytes = 1_024
/**
 * Reading this many bytes of a gzip file is enough to decompress its first `headBytes`, even if the gzip
 * header contains a file name.
 */
const compressedHeadBytes = 2_048

const readAt = promisify(read)

interface OpenFile {
  descriptor: number
  inode: string
  /**
   * The number of readers that share this file descriptor. The descriptor is not closed while it has readers.
   */
  readers: number
  usedMs: number
  wasCurrent: boolean
  successor: string | null
  gzip: GzipContent | null
}

export class RotationTracker implements TrackedLog {
  readonly #path: string
  readonly #stopPolling: () => void
  #watcher: FSWatcher | null = null
  /** The open files, by inode. The file system cannot reuse an inode while its file is open. */
  readonly #open = new Map<string, OpenFile>()
  /**
   * `#latest` is the file that was most recently seen at the log's path. `#checkedMs` is the time of the last
   * check that confirmed that this file had not been replaced.
   */
  #latest: OpenFile | null = null
  #checkedMs = 0
  /** The files that the most recent directory search found, by inode. */
  #candidates = new Map<string, Candidate>()
  #generations = new Map<string, Generation>()
  #isClosed = false

  constructor(path: string) {
    this.#path = path
    this.#stopPolling = pathPoll.add(() => this.#observe())
    this.#observe()
  }

  async open(name: string): Promise<LogFile | null> {
    const file = name === this.#path ? this.#current() : this.#byInode(name.slice(name.lastIndexOf('#') + 1))
    return file === null ? null : this.#readerOf(file)
  }

  async rotated(): Promise<string[]> {
    this.#search()
    return [...this.#generations.keys()].map(inode => nameByInode(this.#path, inode))
  }

  close(): void {
    this.#isClosed = true
    this.#stopPolling()
    this.#watcher?.close()
    this.#release()
  }

  #observe(): void {
    try {
      this.#watcher ??= this.#watchDirectory()
    } catch {
      // Watching fails if the directory does not exist yet, or if the system's limit on watches is reached.
      // The polling timer detects rotations in both cases.
    }
    try {
      this.#current()
      this.#release()
    } catch {
      // The error can be ignored here, because readers get the same error from `open` and report it.
    }
  }

  #watchDirectory(): FSWatcher {
    const own = basename(this.#path)
    const watcher = watch(dirname(this.#path), { persistent: false }, (event, name) => {
      if (event === 'rename' && name === own) this.#observe()
    })
    return watcher.on('error', () => {
      this.#watcher = null
    })
  }

  /** Returns the active log file, or null if no file exists at the log's path. */
  #current(): OpenFile | null {
    const stats = statSync(this.#path, { throwIfNoEntry: false, bigint: true })
    const file = stats === undefined ? null : (this.#open.get(String(stats.ino)) ?? this.#hold(this.#path))
    const nowMs = performance.now()
    const isCheckOnTime = nowMs - this.#checkedMs < maxCheckGapMs
    // If this check is late and finds no file, a file may have been created and rotated away unnoticed. Leave
    // `#checkedMs` unchanged in that case, so that the next file is not treated as the direct successor of
    // the previous file.
    if (file !== null || isCheckOnTime) this.#checkedMs = nowMs
    if (file === null || file === this.#latest) return file
    if (this.#latest !== null) {
      this.#latest.successor = isCheckOnTime ? file.inode : null
      this.#latest.usedMs = nowMs
    }
    file.wasCurrent = true
    this.#latest = file
    return file
  }

  #hold(path: string): OpenFile | null {
    const descriptor = openIfPresent(path)
    if (descriptor === null) return null
    const { inode } = factsOf(fstatSync(descriptor, { bigint: true }))
    const known = this.#open.get(inode)
    if (known !== undefined) {
      closeSync(descriptor)
      return known
    }
    const usedMs = performance.now()
    const file: OpenFile = {
      descriptor,
      inode,
      readers: 0,
      usedMs,
      wasCurrent: false,
      successor: null,
      gzip: null,
    }
    if (path !== this.#path && path.endsWith('.gz'))
      file.gzip = new GzipContent((into, position) => readFrom(descriptor, into, position))
    this.#open.set(inode, file)
    return file
  }

  #byInode(inode: string): OpenFile | null {
    const lookUp = () => {
      const path = this.#generations.get(inode)?.file.path
      if (!this.#open.has(inode) && path !== undefined) this.#hold(path)
      return this.#open.get(inode) ?? null
    }
    const file = lookUp()
    if (file !== null) return file
    this.#search()
    return lookUp()
  }

  /**
   * Closes the rotated files that have not been used for `holdMs`. Also closes idle files if more than
   * `maxHeld` of them are open.
   */
  #release(): void {
    const nowMs = performance.now()
    const idle = [...this.#open.values()].filter(
      file => file.readers === 0 && (this.#isClosed || file !== this.#latest),
    )
    // If too many files are open, first close the files that were already rotated when the tracker found
    // them. They were found by name in the directory, so they can be opened again.
    idle.sort((a, b) => Number(b.wasCurrent) - Number(a.wasCurrent) || b.usedMs - a.usedMs)
    for (const [index, file] of idle.entries()) {
      if (!this.#isClosed && index < maxHeld && nowMs - file.usedMs < holdMs) continue
      this.#open.delete(file.inode)
      file.gzip?.release()
      closeSync(file.descriptor)
    }
  }

  #readerOf(file: OpenFile): LogFile {
    const { inode, descriptor, gzip } = file
    const generation = this.#generations.get(inode)
    const head = Buffer.from(gzip === null ? '' : (generation?.file.head ?? ''), 'latin1')
    const damage = gzip?.damage == null ? undefined : `a compressed file is damaged: ${gzip.damage}`
    let isOpen = true
    file.readers++
    return {
      inode,
      gapAfter: damage ?? generation?.gapAfter,
      size: async () =>
        gzip === null ? fstatSync(descriptor).size : (gzip.sizeBytes ?? Number.MAX_SAFE_INTEGER),
      read: async (into, position) => {
        // Readers check the first bytes of every file. Such a small read is done synchronously, and does not
        // extend the time for which the file is held open.
        if (position + into.length <= head.length) return head.copy(into, 0, position)
        if (gzip === null && position + into.length <= headBytes)
          return readSync(descriptor, into, 0, into.length, position)
        file.usedMs = performance.now()
        return gzip === null ? readFrom(descriptor, into, position) : gzip.read(into, position)
      },
      close: async () => {
        if (isOpen) file.readers--
        isOpen = false
        if (this.#isClosed || this.#open.size > 2 * maxHeld) this.#release()
      },
    }
  }

  #search(attempt = 1): void {
    // Scan the directory before examining the active file. In this order, a file that is rotated between the
    // two steps is still listed, because the tracker holds it open.
    const named = scanRotated(this.#path).sort(byAge).slice(-maxListed)
    const current = this.#current()
    const candidates = new Map<string, Candidate>()
    for (const file of named) {
      const candidate = this.#examineNamed(file)
      if (candidate !== null) candidates.set(file.inode, candidate)
      else if (attempt < maxSearches) return this.#search(attempt + 1)
      else throw new Error(`${this.#path} is rotated faster than its files can be listed`)
    }
    for (const file of this.#open.values())
      if (file.wasCurrent && !candidates.has(file.inode)) candidates.set(file.inode, this.#examineHeld(file))
    const now = current === null ? null : this.#examineHeld(current)
    if (current !== null) candidates.delete(current.inode)
    this.#candidates = candidates
    const generations = generationsOf([...candidates.values()], now)
    this.#generations = new Map(generations.map(generation => [generation.file.inode, generation]))
  }

  #examineHeld({ descriptor, successor }: OpenFile): Candidate {
    return {
      ...factsOf(fstatSync(descriptor, { bigint: true })),
      path: this.#path,
      format: 'plain',
      isAmbiguous: false,
      head: firstBytes(descriptor, headBytes).toString('latin1'),
      isNamed: false,
      wasCurrent: true,
      successor,
    }
  }

  /**
   * Examines a file that the directory scan found. Returns null if the file has been renamed or deleted since
   * the scan.
   */
  #examineNamed(file: RotatedFile): Candidate | null {
    const held = this.#open.get(file.inode)
    if (held?.wasCurrent) return { ...this.#examineHeld(held), path: file.path, isNamed: true }
    const about = { isNamed: true, wasCurrent: false, successor: null }
    const known = this.#candidates.get(file.inode)
    const isUnchanged =
      known?.sizeBytes === file.sizeBytes && known.bornMs === file.bornMs && file.bornMs !== 0
    if (isUnchanged && known.format === 'gzip') return { ...known, path: file.path }
    if (isUnchanged && known.format === 'plain' && known.modifiedMs === file.modifiedMs)
      return { ...file, ...about, head: known.head }
    const head = headOf(file)
    if (head === null) return null
    if (file.format === 'plain' && head.isReadable) return { ...file, ...about, head: head.text }
    // A compressed file's modification time says when the compression ran, not when the last line was logged.
    // Sort by the modification time of the uncompressed original instead, if that is known.
    const original = this.#candidates.values().find(other => head.text !== '' && other.head === head.text)
    const modifiedMs = original?.modifiedMs ?? Math.min(file.modifiedMs, file.bornMs || file.modifiedMs)
    return { ...file, ...about, head: head.text, modifiedMs, format: head.isReadable ? 'gzip' : 'unreadable' }
  }
}

/** Reads the first bytes of a rotated file. Returns null if the path no longer refers to the same inode. */
function headOf({ path, inode, format }: RotatedFile): { text: string; isReadable: boolean } | null {
  if (format === 'unreadable') return { text: '', isReadable: false }
  if (!isPermitted(path)) return { text: '', isReadable: false }
  const descriptor = openIfPresent(path)
  if (descriptor === null) return null
  try {
    if (factsOf(fstatSync(descriptor, { bigint: true })).inode !== inode) return null
    const bytes =
      format === 'gzip'
        ? gunzipHead(firstBytes(descriptor, compressedHeadBytes))
        : firstBytes(descriptor, headBytes)
    return { text: bytes?.toString('latin1', 0, headBytes) ?? '', isReadable: bytes !== null }
  } finally {
    closeSync(descriptor)
  }
}

/**
 * Whether this process has permission to read the file. logrotate may change the owner of a rotated file, and
 * one unreadable file must not keep the other files from being read.
 */
function isPermitted(path: string): boolean {
  try {
    accessSync(path, constants.R_OK)
    return true
  } catch (error) {
    return (error as NodeJS.ErrnoException).code !== 'EACCES'
  }
}

function firstBytes(descriptor: number, length: number): Buffer {
  const bytes = Buffer.allocUnsafe(length)
  return bytes.subarray(0, readSync(descriptor, bytes, 0, length, 0))
}

async function readFrom(descriptor: number, into: Buffer, position: number): Promise<number> {
  return (await readAt(descriptor, into, 0, into.length, position)).bytesRead
}

function openIfPresent(path: string): number | null {
  try {
    return openSync(path, 'r')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === 'ENOENT') return null
    throw error
  }
}
