import { join } from 'node:path'
import { crc32 } from 'node:zlib'
import type { Disk, Log } from '@vivarium/platform'
import { readCheckpoint, writeCheckpoint } from '../checkpoint-file.ts'
import type { PartitionLog } from '../partition-log.ts'
import type { KnownState } from '../recovery/log-recovery.ts'
import type { WorkQueue } from '../work-queue.ts'
import { highWatermarksFile, journalLine, markLine, recoveryPointsFile } from './run-mark.ts'

/**
 * The checkpoint files, each of which holds one offset per log. For a log that failed to open, `kept` returns
 * the offset to write back, so that it is preserved for the next startup.
 */
const checkpoints = {
  recoveryPoints: {
    file: recoveryPointsFile,
    offsetOf: (log: PartitionLog) => log.recoveryPoint,
    // Always write an entry for a log that failed to open. Without an entry, the next startup would recover
    // the whole log and truncate it at the corruption. Only an operator may decide to discard those records.
    kept: (known: KnownState) => known.recoveryPoint ?? 0,
  },
  startOffsets: {
    file: 'log-start-offset-checkpoint',
    offsetOf: (log: PartitionLog) => log.logStartOffset,
    kept: (known: KnownState) => known.logStartOffset,
  },
  highWatermarks: {
    file: highWatermarksFile,
    offsetOf: (log: PartitionLog) => log.highWatermarkToCheckpoint,
    kept: (known: KnownState) => known.highWatermark,
  },
  cleanedOffsets: {
    file: 'cleaner-offset-checkpoint',
    offsetOf: (log: PartitionLog) => log.cleanedTo,
    kept: (known: KnownState) => known.cleanedTo,
  },
  // This checkpoint file is specific to Vivarium. Apache's brokers ignore it.
  expiredOffsets: {
    file: 'expired-tombstone-offset-checkpoint',
    offsetOf: (log: PartitionLog) => log.expiredTombstones.endOffset,
    kept: (known: KnownState) => known.expiredTo ?? known.cleanedTo,
  },
}

type CheckpointName = keyof typeof checkpoints
const names = Object.keys(checkpoints) as CheckpointName[]

/**
 * The log start offset checkpoint has a checksum, because one flipped bit in an offset could delete records.
 * The checksum is stored as an entry for this pseudo-topic, which other brokers treat as a deleted log and
 * ignore.
 */
const checksumTopic = '#crc32'

function checksumOf(lines: readonly (readonly unknown[])[]): number {
  return crc32(lines.flat().join(' '))
}

function hasRightChecksum(lines: readonly string[][]): boolean {
  const [topic, , checksum] = lines.at(-1) ?? []
  return topic !== checksumTopic || Number(checksum) === checksumOf(lines.slice(0, -1))
}

/** The logs of a directory, by topic and partition. */
export interface CheckpointedLogs {
  readonly open: ReadonlyMap<string, PartitionLog>
  /** Logs that are being moved into the directory. After a crash, they may already be there. */
  readonly arriving: ReadonlyMap<string, PartitionLog>
  /** Logs that did not open, with their state according to the checkpoints. */
  readonly damaged: ReadonlyMap<string, KnownState>
}

/** The checkpoint files of a log directory, which hold offsets of its logs. */
export class DirectoryCheckpoints {
  readonly #disk: Disk
  readonly #path: string
  readonly #logs: CheckpointedLogs
  readonly #queue: WorkQueue
  /** Requested writes that have not started. */
  readonly #next = new Map<CheckpointName, Promise<void>>()
  /** Removed logs that a file may still list. */
  readonly #outdated = new Map(names.map(name => [name, new Set<string>()]))
  /** Whether every log of this run has synced its records before acknowledging them (`run-mark.ts`). */
  #isSynced = true
  #hasJournal = false
  #hasBegunRun = false
  #marking: Promise<void> | null = null

  constructor(disk: Disk, path: string, logs: CheckpointedLogs, queue: WorkQueue) {
    this.#disk = disk
    this.#path = path
    this.#logs = logs
    this.#queue = queue
  }

  /** Resolves when the current offsets are stored. Calls made before a write starts are coalesced into it. */
  save(name: CheckpointName): Promise<void> {
    const waiting = this.#next.get(name)
    if (waiting !== undefined) return waiting
    const saved = this.#queue.run(() => {
      this.#next.delete(name)
      return this.#write(name)
    })
    this.#next.set(name, saved)
    return saved
  }

  /** Marks the directory as used by this run. Call this once all logs are open, and before any append. */
  async beginRun(): Promise<void> {
    this.#hasBegunRun = true
    await Promise.all([this.save('recoveryPoints'), this.save('highWatermarks')])
  }

  /** The write of the mark that `noteUnsyncedLog` has begun; null if none is running. */
  get marking(): Promise<void> | null {
    return this.#marking
  }

  /**
   * Records that a log acknowledges records without syncing them. The log must go on syncing until the returned
   * promise resolves. Returns null if it need not wait.
   */
  noteUnsyncedLog(): Promise<void> | null {
    if (!this.#isSynced) return this.#marking
    this.#isSynced = false
    if (this.#hasBegunRun)
      this.#marking = this.save('recoveryPoints').then(() => {
        this.#marking = null
      })
    return this.#marking
  }

  /** Durably records whether the segments may depend on a journal. */
  noteJournal(hasJournal: boolean): Promise<void> {
    this.#hasJournal = hasJournal
    return this.save('recoveryPoints')
  }

  async saveAll(): Promise<void> {
    await Promise.all(names.map(name => this.save(name)))
  }

  async #write(name: CheckpointName): Promise<void> {
    const { file, offsetOf, kept } = checkpoints[name]
    const { open, arriving, damaged } = this.#logs
    const lines = [...open, ...arriving].map(([key, log]) => [key, offsetOf(log)])
    for (const [key, known] of damaged) lines.push([key, kept(known)])
    if (name === 'startOffsets') lines.push([checksumTopic, 0, checksumOf(lines)])
    if (name === 'recoveryPoints' || name === 'highWatermarks')
      lines.push(markLine({ isSynced: this.#isSynced }))
    if (name === 'recoveryPoints' && this.#hasJournal) lines.push(journalLine)
    const outdated = this.#outdated.get(name)!
    const left = [...outdated]
    await writeCheckpoint(this.#disk, join(this.#path, file), lines)
    for (const key of left) outdated.delete(key)
  }

  /** Call when a log has been removed. */
  remove(key: string): void {
    for (const outdated of this.#outdated.values()) outdated.add(key)
  }

  /**
   * Removes a deleted log's entries from the checkpoint files, and resolves when no file lists the log any
   * more. If an entry remained, a startup after a crash would apply the old offsets to a new log with the
   * same name.
   */
  async forget(key: string): Promise<void> {
    const stale = names.filter(name => this.#outdated.get(name)!.has(key))
    await Promise.all(stale.map(name => this.save(name)))
  }

  /**
   * Reads the checkpoint files, and returns a function that looks up a log's checkpointed state by topic and
   * partition. `present` lists the logs that exist in the directory.
   */
  async read(isClean: boolean, present: ReadonlySet<string>, log: Log): Promise<(key: string) => KnownState> {
    // A log that the file does not list was created after it was written.
    let unlisted: number | null = null
    const read = async (name: CheckpointName) => {
      const path = join(this.#path, checkpoints[name].file)
      const lines = await readCheckpoint({ disk: this.#disk, log }, path, 3, hasRightChecksum)
      if (name === 'recoveryPoints' && lines !== null) unlisted = 0
      return new Map(lines?.map(([topic, partition, offset]) => [`${topic} ${partition}`, Number(offset)]))
    }
    const recoveryPoints = await read('recoveryPoints')
    const startOffsets = await read('startOffsets')
    const highWatermarks = await read('highWatermarks')
    const cleanedOffsets = await read('cleanedOffsets')
    const expiredOffsets = await read('expiredOffsets')
    for (const lines of [recoveryPoints, startOffsets, highWatermarks, cleanedOffsets, expiredOffsets])
      for (const key of lines.keys()) if (!present.has(key)) this.remove(key)
    return key => ({
      isClean,
      recoveryPoint: recoveryPoints.get(key) ?? unlisted,
      logStartOffset: startOffsets.get(key) ?? 0,
      highWatermark: highWatermarks.get(key) ?? 0,
      cleanedTo: cleanedOffsets.get(key) ?? 0,
      expiredTo: expiredOffsets.get(key),
    })
  }
}
