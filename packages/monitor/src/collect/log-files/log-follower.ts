/**
 * Follows one log through growth, rotation, compression, truncation and rewriting in place.
 *
 * The follower reads one file to its end through a file descriptor. Only after reaching the end, or after
 * finding that the file was rewritten, does the follower search the log's files for where to continue
 * (`log-search.ts`). In this table of outcomes, "its file" is the file that the follower was reading.
 *
 *     its file or a copy has unread bytes     continue there, at the same offset
 *     a later file has a line                 report a gap if the source knows of one, and begin that file
 *     no later file has a line                stay, because the writer may still have the renamed file open
 *     its file is gone                        report the loss, and begin the current file
 *
 * Invariants:
 * - After each read, the follower checks that the file still begins with the same line, and discards the
 *   bytes otherwise. So a truncation never mixes old and new content.
 * - If the follower continues in a copy of its file, the file id stays the same. So an entry has the same
 *   position in the original and in the copy.
 * - The follower never skips lines silently. It calls `onGap` if lines were lost, and `onNote` if it cannot
 *   know whether lines were lost.
 *
 * The follower's work grows with the number of chunks, not lines, and a log that does not change costs one
 * `stat` per poll.
 */
import type { LogFile, LogFiles, TrackedLog } from '@vivarium/log-feed'
import type { LineParser } from '../../parse/line-parser.ts'
import { type Entry, EntryAssembler } from './entry-assembler.ts'
import { fingerprintIn, inodeIn, isCopyOf } from './file-identity.ts'
import { findPlace, look, type Opener, type Place, type Seen } from './log-search.ts'

/**
 * The position at which reading resumes. `file` is a file id, made of the inode and the length and hash of
 * the file's first bytes. The id stays the same when the file is renamed, but changes when the file is
 * rewritten.
 */
export interface Position {
  file: string
  offset: number
}

/** Entries of one file, in order. */
export interface Batch {
  /** Identifies the file as `Position` does. */
  file: string
  entries: Entry[]
}

interface Polled {
  batch: Batch | null
  /** Whether there is nothing more to read for now. */
  isCaughtUp: boolean
}

interface FollowerOptions {
  path: string
  files: LogFiles
  parser: LineParser
  /**
   * The position at which to resume. If null, the follower reads the last `maxBacklogBytes` of the file, or
   * the whole file if the file is shorter.
   */
  position: Position | null
  maxBacklogBytes?: number
  /** Called when log lines have certainly or probably been lost. */
  onGap: (problem: string) => void
  /** Called for routine events, such as a truncation, that can lose lines undetectably. */
  onNote?: (note: string) => void
}

/** The last entry counts as complete after this many polls have found no new bytes. */
const quietPollsToFinish = 2
/**
 * Chunks are small, so that parsed entries are freed quickly and a busy log does not delay other logs or the
 * health probes.
 */
const chunkBytes = 64 * 1024
const pollAgain: Polled = { batch: null, isCaughtUp: false }
const pollLater: Polled = { batch: null, isCaughtUp: true }

/**
 * `poll` is called repeatedly; each call reads at most one chunk, so that a large backlog is read
 * incrementally.
 */
export class LogFollower {
  readonly #options: FollowerOptions
  readonly #buffer = Buffer.alloc(chunkBytes)
  #tracked: TrackedLog | null = null
  #file: LogFile | null = null
  /**
   * The id and inode of the file that is being read or was read last; null until the first file is opened.
   */
  #own: { id: string; inode: string } | null
  #assembler: EntryAssembler
  #quietPolls = 0
  /** Whether the latest poll found the end of the log, while its source was reachable. */
  #wasAtEnd = false
  /**
   * Whether the last byte read was zero. Zero bytes in a log mean that lines were lost. A run of zeros can
   * span several chunks, and this flag ensures that the run is reported only once. The flag is initially
   * true, so that zeros at the start of a file are not reported.
   */
  #isInHole = true
  /**
   * True while the follower reads the rotated copies of a truncated log. Cleared when the follower returns to
   * the current file.
   */
  #isAmongCopies = false
  /** The state of the current log file during the most recent search through the log's files. */
  #seenCurrent: Seen | null = null
  /**
   * Content fingerprints of the rotated files that already existed before the follower saw the log's first
   * line. The follower skips these files.
   */
  #history: ReadonlySet<string> | null = null
  /**
   * The inode, size and modification time of the current file when the follower last caught up. Polls skip
   * reading until these values change.
   */
  #caughtUpVersion: string | null = null
  /**
   * The inode, size and modification time of the file at the log's path, as of the last search that found no
   * successor to the open file. While these values stay the same, the search is not repeated.
   */
  #searchedVersion: string | null = null
  /**
   * Whether the cached state of a remote log is at least as new as the saved position. A position that another
   * monitor has saved can lie beyond the files that this monitor has seen so far.
   */
  readonly #isCacheFresh: () => boolean
  /** Whether the last attempt to open the log found no file. */
  isMissing = false

  constructor(options: FollowerOptions) {
    const { position, files, path } = options
    const mayBeOutdated = position !== null && files.refresh !== undefined && files.stat?.(path) != null
    this.#isCacheFresh = mayBeOutdated ? files.refresh!() : () => true
    this.#options = options
    this.#own = position && { id: position.file, inode: inodeIn(position.file) }
    this.#assembler = this.#assemblerAt(position?.offset ?? 0)
  }

  get hasOpenEntry(): boolean {
    return this.#assembler.hasOpenEntry
  }

  /** Reads the next chunk. */
  async poll(): Promise<Polled> {
    const { files, path } = this.#options
    this.#tracked ??= files.track?.(path) ?? null
    const stat = files.stat?.(path)
    const version = stat == null ? null : `${stat.inode} ${stat.sizeBytes} ${stat.modifiedMs}`
    if (version !== null && version === this.#caughtUpVersion) {
      this.#wasAtEnd = files.problem == null
      return pollLater
    }
    this.#caughtUpVersion = null
    const file = this.#file
    if (file === null) return this.#own === null ? this.#start(version) : this.#moveOn(version)
    const { position } = this.#assembler
    const count = await file.read(this.#buffer, position)
    const sizeBytes = count > 0 ? position + count : await file.size()
    if (sizeBytes < position || !(await isCopyOf(file, this.#own!.id))) {
      await this.#closeFile()
      return this.#moveOn(version)
    }
    if (count > 0) return { batch: this.#take(this.#buffer.subarray(0, count)), isCaughtUp: false }
    // The read returned nothing although the file has more bytes, so try again later. Either the file has
    // just grown, or the file is remote and was replaced, and the source has not reported the replacement
    // yet.
    if (sizeBytes > position) return pollLater
    const currentInode = stat === undefined ? (await look(this.#files, path, null))?.inode : stat?.inode
    this.isMissing = currentInode === undefined
    if (currentInode === file.inode) return this.#wait(version)
    // A rotation has renamed the open file, so search for its successor. Skip the search if the file at
    // `path` is unchanged since the last search. In that case, pass null to `#wait`, so that later polls keep
    // reading the renamed file, which can still grow.
    return version !== null && version === this.#searchedVersion ? this.#wait(null) : this.#moveOn(version)
  }

  /**
   * Skips ahead to a position that another follower has reached. Returns false without any change if the
   * position is not in the open file. `isAtEnd` says whether that position was the end of the log.
   */
  skipTo({ file, offset }: Position, isAtEnd: boolean): boolean {
    if (this.#file === null || this.#own?.id !== file) return false
    this.#assembler = this.#assemblerAt(offset)
    this.#wasAtEnd = isAtEnd
    this.#quietPolls = 0
    this.#caughtUpVersion = null
    return true
  }

  async close(): Promise<void> {
    await this.#closeFile()
    this.#tracked?.close()
    this.#tracked = null
  }

  get #files(): Opener {
    return this.#tracked ?? this.#options.files
  }

  #assemblerAt(offset: number): EntryAssembler {
    return new EntryAssembler(offset, this.#options.parser)
  }

  #batch(entries: Entry[]): Batch | null {
    return entries.length === 0 ? null : { file: this.#own!.id, entries }
  }

  #take(chunk: Buffer): Batch | null {
    // Report zero bytes as lost lines. If a log is truncated and its writer does not use O_APPEND, the writer
    // continues at its old offset, and everything before that offset reads as zeros.
    if (chunk[0] === 0 && !this.#isInHole)
      this.#options.onGap(
        `${this.#options.path} has zeros in place of lines at byte ${this.#assembler.position}`,
      )
    this.#isInHole = chunk.at(-1) === 0
    this.#quietPolls = 0
    this.#wasAtEnd = false
    return this.#batch(this.#assembler.push(chunk))
  }

  /**
   * Counts a poll that found no new bytes. After enough such polls, assumes that the log's last entry will
   * get no more lines, and returns that entry. `version` encodes the current file's inode, size and
   * modification time. Later polls skip reading until one of these values changes.
   */
  #wait(version: string | null): Polled {
    this.#wasAtEnd = this.#options.files.problem == null
    if (++this.#quietPolls < quietPollsToFinish) return pollLater
    this.#caughtUpVersion = version
    return { batch: this.#batch(this.#assembler.finish()), isCaughtUp: true }
  }

  /** Chooses and opens the first file to read, if there is no saved position from which to resume. */
  async #start(version: string | null): Promise<Polled> {
    const { files, path, maxBacklogBytes = Number.POSITIVE_INFINITY } = this.#options
    // A spool (the files in which a server buffers its log for monitors) is read from its oldest file. For
    // ordinary logs, older files are skipped.
    if (files.isSpool && maxBacklogBytes === Number.POSITIVE_INFINITY) this.#history ??= new Set()
    const history = this.#history
    if (history === null) {
      const current = await look(this.#files, path, null)
      this.isMissing = current === null
      if (current?.id != null) return this.#begin(current, maxBacklogBytes)
      // A remote source lists no files until it has responded, so try again later.
      if (current === null && this.#tracked === null) return pollLater
    }
    const place = await findPlace(this.#files, path, null, { acceptsCopy: false })
    if (place === null) return pollLater
    this.isMissing = place.current === null
    const rotated = place.later.filter(seen => seen !== place.current)
    const old = history ?? new Set(rotated.map(({ id }) => fingerprintIn(id!)))
    this.#history = old
    const first = place.later.find(seen => seen === place.current || !old.has(fingerprintIn(seen.id!)))
    const hasKeptInode = place.current !== null && place.current.inode === this.#seenCurrent?.inode
    this.#isAmongCopies = !files.isSpool && hasKeptInode && first !== undefined && first !== place.current
    this.#seenCurrent = place.current
    return first === undefined ? this.#wait(version) : this.#begin(first)
  }

  /**
   * Finds the file in which to continue, after the open file has ended or vanished, or when resuming from a
   * saved position.
   */
  async #moveOn(version: string | null): Promise<Polled> {
    const { files, path, onGap } = this.#options
    const wanted = { ...this.#own!, offset: this.#assembler.position }
    const isCacheFresh = this.#isCacheFresh()
    const place = await findPlace(this.#files, path, wanted, { acceptsCopy: !files.isSpool })
    if (place === null) return pollLater
    const { current, own, later } = place
    this.isMissing = current === null
    // An outdated cache can make a new file look missing, or a growing file look truncated, so wait for the
    // cache to refresh. The exception is a rotated spool file: it never grows, so if its cached size is too
    // small, the file really was truncated.
    const isSizeFinal = files.isSpool && own?.inode !== current?.inode
    if (!isCacheFresh && (own === null || (own.sizeBytes < wanted.offset && !isSizeFinal))) return pollLater
    if (!this.#isAmongCopies && !files.isSpool && this.#showsTruncation(place)) this.#isAmongCopies = true
    this.#seenCurrent = current
    if (own === null) return this.#skipVanishedFile(place, version)
    const isOpen = own.inode === this.#file?.inode
    // Resume only if the file is at least as long as the offset that we have reached. The file can be shorter
    // after a power loss, or if it is an older copy.
    if (!isOpen && own.sizeBytes >= wanted.offset) return this.#resume(own)
    const [next] = later
    if (next === undefined) {
      this.#searchedVersion = version
      return this.#wait(isOpen ? null : version)
    }
    // A newer file exists, but the writer may have appended to the open file since our last read. Read those
    // bytes before switching files.
    if (isOpen && (await this.#file!.size()) > wanted.offset) return pollAgain
    return this.#begin(next, Number.POSITIVE_INFINITY, () => {
      // Include the inode to make the message unique, because the publisher deduplicates identical gap
      // reports.
      if (own.gapAfter !== undefined)
        onGap(`Lines of ${path} may be missing after its file with inode ${own.inode}: ${own.gapAfter}`)
    })
  }

  /**
   * Whether the current file was truncated, that is, whether it has the same inode as before but no longer
   * has its earlier content.
   */
  #showsTruncation({ current, own }: Place): boolean {
    if (current === null) return false
    if (current.inode === this.#own!.inode) return own?.inode !== current.inode
    const before = this.#seenCurrent
    return before?.inode === current.inode && before.id !== null && before.id !== current.id
  }

  /** Continues with another file after the file that was being read has vanished. */
  async #skipVanishedFile({ current, later }: Place, version: string | null): Promise<Polled> {
    const { files, path, onGap } = this.#options
    // A spool deletes its oldest file first, so all remaining files are newer than the vanished file. In an
    // ordinary log they may be older, so continue with the current file.
    const next = files.isSpool ? later[0] : later.find(seen => seen === current)
    // If there is no file at all, the source may just be unreachable, so keep waiting.
    if (next === undefined) {
      this.#caughtUpVersion = version
      return { batch: this.#batch(this.#assembler.finish()), isCaughtUp: true }
    }
    const isMerelyTruncated = this.#isAmongCopies && this.#wasAtEnd
    const offset = this.#assembler.lineStart
    return this.#begin(next, Number.POSITIVE_INFINITY, () => {
      if (!isMerelyTruncated)
        onGap(`${path} was rotated away before it was fully read: lines after byte ${offset} are lost`)
    })
  }

  /**
   * Opens the file `seen`, and continues at the current offset, so that a partly read line or entry is not
   * split.
   */
  async #resume(seen: Seen): Promise<Polled> {
    const file = await this.#open(seen)
    if (file === null) return pollLater
    await this.#closeFile()
    this.#file = file
    this.#own = { id: this.#own!.id, inode: seen.inode }
    return pollAgain
  }

  /**
   * Starts to read another file, and returns the last entry of the previous file. `onLeft` is called only if
   * the new file could be opened.
   */
  async #begin(seen: Seen, maxBacklogBytes = Number.POSITIVE_INFINITY, onLeft?: () => void): Promise<Polled> {
    const { path, onNote } = this.#options
    const file = await this.#open(seen)
    if (file === null) return pollLater
    const offset = await this.#firstOffsetIn(file, maxBacklogBytes).catch(async (error: Error) => {
      await file.close()
      throw error
    })
    onLeft?.()
    if (this.#isAmongCopies && this.#own !== null)
      onNote?.(`${path} was truncated, as by copytruncate. Lines that were written just before may be lost`)
    const { position, lineStart } = this.#assembler
    if (position > lineStart)
      onNote?.(
        `A rotated file of ${path} ends in ${position - lineStart} bytes without a line end; skipping them`,
      )
    const batch = this.#batch(this.#assembler.finish())
    await this.#closeFile()
    this.#file = file
    this.#own = { id: seen.id!, inode: seen.inode }
    this.#assembler = this.#assemblerAt(offset)
    if (seen.path === path) this.#isAmongCopies = false
    this.#isInHole = true
    this.#wasAtEnd = false
    this.#quietPolls = 0
    return { batch, isCaughtUp: false }
  }

  /** Opens a file that a search has found. Returns null if the file has been rotated since the search. */
  async #open({ path, inode, id }: Seen): Promise<LogFile | null> {
    const file = await this.#files.open(path)
    let isSameFile = false
    try {
      // Compare the content too, because `copytruncate` keeps the inode.
      isSameFile = file?.inode === inode && (id === null || (await isCopyOf(file, id)))
      return isSameFile ? file : null
    } finally {
      if (!isSameFile) await file?.close()
    }
  }

  /** The start of the first line within the backlog. */
  async #firstOffsetIn(file: LogFile, maxBacklogBytes: number): Promise<number> {
    if (maxBacklogBytes === Number.POSITIVE_INFINITY) return 0
    const from = (await file.size()) - maxBacklogBytes
    if (from <= 0) return 0
    const count = await file.read(this.#buffer, from)
    return from + this.#buffer.subarray(0, count).indexOf(0x0a) + 1
  }

  async #closeFile(): Promise<void> {
    const file = this.#file
    this.#file = null
    this.#searchedVersion = null
    await file?.close()
  }
}
