import type { LogFiles } from '@vivarium/log-feed'
import type { Clock } from '@vivarium/platform'
import { LineParser } from '../../parse/line-parser.ts'
import { distanceMs, type LogLine } from '../../parse/log-line.ts'
import type { DeadLetter, LogRecord } from '../../records.ts'
import { type Entry, EntryAssembler } from './entry-assembler.ts'
import { LogFollower, type Position } from './log-follower.ts'
import { type ReadEntry, recordOf } from './log-record.ts'
import type { LogRelay } from './log-relay.ts'
import { LogZone } from './log-zone.ts'

export interface LogSource {
  cluster: string
  /** Name of the server or broker. */
  name: string
  path: string
  timeZone?: string | undefined
  /** The conversion pattern with which the server writes the log. */
  logPattern?: string | undefined
  /** Hands parsed entries from the reader that feeds the alert rules to the publisher of the same log. */
  relay?: LogRelay
  /** For an audit log: the name of its server, and whether the file is that server's ordinary log. */
  audit?: { server: string; isShared: boolean }
}

/** A log that the monitor reads, with the topic for its entries. */
export interface PublishedLog extends LogSource {
  topic: string
  /** Whether the audit events in this log are published by another source. */
  skipsAudit?: boolean
}

/** The end of a file that is searched for its newest entry. */
const tailBytes = 64 * 1024
const shortTailBytes = 2 * 1024
/** A reader that has not been at the end of its file for this long is reading a backlog. */
const liveMs = 5_000

/**
 * Turns one log file into records, each with its position in the file.
 *
 * The reader computes the age of an entry without relying on a time zone or on the clock of the entry's
 * server. An entry that appears while the reader waits at the end of the file counts as new. In a backlog,
 * the last entry is assumed to have been written at the file's modification time. Each earlier entry is older
 * by the difference between its own timestamp and the last entry's timestamp.
 */
export class LogReader {
  /**
   * The position from which to resume after the last entry that was returned. A reader that resumes there
   * neither misses nor repeats an entry.
   */
  position: Position | null
  readonly #source: LogSource
  readonly #world: { files: LogFiles; clock: Clock }
  readonly #follower: LogFollower
  readonly #zone: LogZone
  readonly #parser: LineParser
  /** Set if this reader forwards its parsed entries to the log's publisher. */
  readonly #relay: LogRelay | undefined
  /**
   * Whether an entry of the server itself has been parsed, which shows that the file is not just a GC log.
   */
  #hasParsed = false
  /** The last entry of the backlog: its timestamp, and when it was written on the monotonic clock. */
  #anchor: { writtenMs: number; atMs: number } | null = null
  /** The file's modification time when `#anchor` was last updated. */
  #anchoredMs: number | undefined
  #caughtUpMs = Number.NEGATIVE_INFINITY

  /** Without a position, reads the last `maxBacklogBytes` of the file. */
  constructor(
    source: LogSource,
    world: { files: LogFiles; clock: Clock },
    options: {
      position: Position | null
      maxBacklogBytes?: number
      onGap: (problem: string) => void
      relay?: LogRelay | undefined
    },
  ) {
    this.#source = source
    this.#world = world
    this.position = options.position
    this.#relay = options.relay
    this.#zone = new LogZone(source.timeZone)
    this.#parser = new LineParser({ logPattern: source.logPattern, nowMs: () => world.clock.wallMs() })
    this.#follower = new LogFollower({
      ...options,
      path: source.path,
      files: world.files,
      parser: this.#parser,
    })
  }

  /** Whether there is no such file. */
  get isMissing(): boolean {
    return this.#follower.isMissing
  }

  /** Whether the last entry is held back, because more lines of it may follow. */
  get hasOpenEntry(): boolean {
    return this.#follower.hasOpenEntry
  }

  /** The next entries, and whether there is nothing more for now. */
  async poll(): Promise<{ entries: ReadEntry[]; isCaughtUp: boolean }> {
    const { clock, files } = this.#world
    const isLive = clock.monotonicMs() - this.#caughtUpMs < liveMs
    if (isLive) this.#anchor = null
    else await this.#moveAnchor()
    const { batch, isCaughtUp } = await this.#follower.poll()
    // The last entry of a backlog is complete only after some quiet polls.
    const isAtEnd = isCaughtUp && files.problem == null && (isLive || !this.#follower.hasOpenEntry)
    if (isAtEnd) this.#caughtUpMs = clock.monotonicMs()
    if (this.#relay !== undefined) {
      this.#relay.isAtEnd = isCaughtUp && files.problem == null
      this.#relay.hasMore = !isCaughtUp || this.#follower.hasOpenEntry
    }
    if (batch === null) return { entries: [], isCaughtUp }
    const last = this.position
    const fresh = batch.entries.filter(({ offset }) => last?.file !== batch.file || offset !== last.offset)
    const newest = fresh.at(-1)
    if (newest === undefined) return { entries: [], isCaughtUp }
    const { file } = batch
    this.position = { file, offset: newest.offset }
    const entries = this.#read(file, fresh, isLive)
    this.#relay?.listener?.({
      file,
      afterOffset: last?.file === file && last.offset < fresh[0]!.offset ? last.offset : null,
      lastOffset: newest.offset,
      end: newest.end,
      records: entries.map(({ record }) => record),
    })
    return { entries, isCaughtUp }
  }

  /**
   * Skips past an entry that another reader has already read. Returns false without any change if the entry
   * is in a different file. `isAtEnd` says whether that entry was the last in the log.
   */
  skipTo({ file, offset, end }: Position & { end: number }, isAtEnd: boolean): boolean {
    if (!this.#follower.skipTo({ file, offset: end }, isAtEnd)) return false
    this.position = { file, offset }
    this.#hasParsed = true
    return true
  }

  /**
   * If the file has been modified, reads the log's newest entry into `#anchor`. The reader needs that entry
   * to date a backlog: the age of an older entry follows from the difference between the two entries'
   * timestamps.
   */
  async #moveAnchor(): Promise<void> {
    const modifiedMs = this.#world.files.stat?.(this.#source.path)?.modifiedMs
    if (this.#anchor !== null && modifiedMs === this.#anchoredMs) return
    this.#anchor = (await this.#readAnchor()) ?? this.#anchor
    this.#anchoredMs = modifiedMs
  }

  async #readAnchor(): Promise<{ writtenMs: number; atMs: number } | null> {
    const { files, clock } = this.#world
    const file = await files.open(this.#source.path)
    if (file === null) return null
    try {
      const modifiedMs = files.stat?.(this.#source.path)?.modifiedMs ?? clock.wallMs()
      const tail = Buffer.alloc(tailBytes)
      const count = await file.read(tail, Math.max(0, (await file.size()) - tailBytes))
      const last = this.#lastEntryIn(tail.subarray(0, count))
      if (last === null) return null
      if (!last.isZoned) this.#zone.learn(last.writtenMs, modifiedMs)
      return {
        writtenMs: last.writtenMs,
        atMs: clock.monotonicMs() - Math.max(0, clock.wallMs() - modifiedMs),
      }
    } finally {
      await file.close()
    }
  }

  #lastEntryIn(tail: Buffer): LogLine | null {
    // During a burst of log lines this runs for every chunk, so try a short tail before parsing the whole
    // tail.
    for (const bytes of [tail.subarray(-shortTailBytes), tail]) {
      const assembler = new EntryAssembler(0, this.#parser)
      const entries = [...assembler.push(bytes), ...assembler.finish()]
      // Unless `bytes` is the whole file, it probably begins in the middle of a line, so ignore the entry at
      // offset 0.
      const isCut = bytes.length === shortTailBytes || bytes.length === tailBytes
      const last = entries.findLast(({ fields, offset }) => fields !== null && !(isCut && offset === 0))
      if (last !== undefined) return last.fields
    }
    return null
  }

  #read(id: string, entries: readonly Entry[], isLive: boolean): ReadEntry[] {
    const { name, path, cluster } = this.#source
    const { clock } = this.#world
    const [wallMs, nowMs] = [clock.wallMs(), clock.monotonicMs()]
    const [file, zone, anchor] = [`${path}#${id}`, this.#zone, this.#anchor]
    const read: ReadEntry[] = []
    for (const entry of entries) {
      const { fields, offset } = entry
      if (entry.isGc && this.#hasParsed) continue
      if (fields !== null) this.#hasParsed = true
      if (isLive && fields?.isZoned === false) zone.learn(fields.writtenMs, wallMs)
      const record = recordOf(entry, { name, cluster, source: { kind: 'file', file, offset }, zone, wallMs })
      const ageMs =
        anchor === null || fields === null ? 0 : Math.max(0, nowMs - anchor.atMs + distanceMs(fields, anchor))
      read.push({ record, ageMs })
    }
    return read
  }

  close(): Promise<void> {
    return this.#follower.close()
  }
}

export function isParsed(record: LogRecord | DeadLetter): record is LogRecord {
  return 'message' in record
}

/** Position of a record in its log file. */
export function positionOf({ source: { file, offset } }: LogRecord | DeadLetter): Position {
  return { file: file.slice(file.lastIndexOf('#') + 1), offset }
}
