/**
 * Lets the small writes of all logs in a directory share one sync.
 *
 * A record is acknowledged only when it survives a power loss. A request to a hundred partitions would then
 * need a hundred syncs, which takes long, and exceeds the operations per second of a cloud disk. So, as in
 * Apache BookKeeper, a small write goes to its segment without a sync, and a copy of it goes to the journal.
 * The copies that arrive during one sync form the next frame. After a crash, `replay.ts` writes the copies
 * into their segments again.
 *
 * The journal has two files. When the active file is full, they change roles, and the full one is released:
 * the logs with copies in it are synced, and then it is reset.
 *
 *     older    [ frame 7 ][ frame 8 ][ frame 9 ]      being released
 *     active   [ frame 10 ][ frame 11 ]               frame 12 is being filled in memory
 *
 * If the active file fills up before the older one is released, the disk is overloaded, and further syncs would make that
 * worse. So the file grows on, up to four times its size, in step with the release. That slows all writers down evenly.
 *
 * The journal is only a shortcut. Whenever it declines a write, the log syncs its segment instead.
 *
 * Invariants:
 * - A file is reset only after every log with a copy in it has synced that write. A failed sync never counts.
 * - Frames become durable in order, one at a time. So only the last frame can be torn.
 * - Before a segment is shortened, replaced or moved, and before its name is used again, its copies are
 *   durably voided. A replay therefore revives nothing, and overwrites nothing newer.
 * - The bytes of a deleted record do not stay for long. A busy journal overwrites them, and a quiet one erases them.
 * - The older file is released first, so a void outlasts the copies that it cancels.
 */
import { join } from 'node:path'
import { type Clock, type Disk, isDiskError, type Log, type Random } from '@vivarium/platform'
import type { DiskReserve } from '@vivarium/platform/internal'
import { eachInParallel } from '../each-in-parallel.ts'
import { isDeviceError } from '../log-error.ts'
import { JournalFile } from './journal-file.ts'
import { FrameBuilder, journalNames } from './journal-format.ts'

/** A larger write syncs its own segment, because writing it twice would cost more than that sync. */
const maxCopyBytes = 128 * 1024
const maxFrameBytes = 4 * 1024 * 1024
/** Limits the memory of the copies that wait for their write. Producers have rarely sent this much without a response. */
const maxPendingBytes = 256 * 1024 * 1024
/** The factor by which a file may outgrow its usual size while the other one is being released. */
const maxGrowth = 4
/** The journal stops growing when it has taken about this fraction of the disk's free space. */
const maxShareOfFreeSpace = 1 / 8

export interface JournalSettings {
  /** The usual size of both files together. */
  maxBytes: number
  random: Random
}

interface JournalWorld {
  disk: Disk
  clock: Clock
  log: Log
  journalSettings?: JournalSettings | undefined
  reserve?: DiskReserve | undefined
  onSync?: ((durationMs: number) => void) | undefined
}

/** The log directory, as its journal sees it. */
interface JournalOwner {
  /** Durably records whether a journal exists, so that a startup notices if it has been removed. */
  record(exists: boolean): Promise<void>
  /** Gets the journal's first disk error, after which no copy becomes durable. */
  onFailure(error: Error): void
}

/** A log, as its journal sees it. */
export interface JournaledLog {
  /** The name of the log's folder, such as `orders-0`. */
  readonly name: string
  /** Called when the copies of all records before `nextOffset` that the journal has accepted are durable. */
  copied(nextOffset: number): void
  /** Resolves when the segments no longer depend on any copy so far; rejects if the log has failed. */
  syncCopied(): Promise<void>
}

interface SegmentWrite {
  baseOffset: number
  position: number
  buffers: readonly Buffer[]
  sizeBytes: number
  nextOffset: number
}

/** The logs that have copies in a file or in a frame, by name. */
type Holders = Map<string, { log: JournaledLog; firstBaseOffset: number; nextOffset: number }>

interface Half {
  readonly file: JournalFile
  readonly holders: Holders
}

interface PendingFrame {
  readonly builder: FrameBuilder
  readonly holders: Holders
  /** The callers of `voidCopies` that wait for this frame. */
  readonly waiters: PromiseWithResolvers<void>[]
}

/** The journal of one log directory. */
export class Journal {
  readonly #world: JournalWorld
  readonly #path: string
  readonly #owner: JournalOwner
  #halves: { active: Half; older: Half } | null = null
  /** The frames that wait for their write. Only the last one takes further entries. */
  readonly #frames: PendingFrame[] = []
  readonly #spareBuilders: FrameBuilder[] = []
  #sequence = 0
  #writing: Promise<void> | null = null
  /** The running creation of the files, or release of the older one. */
  #preparing: Promise<void> | null = null
  /** The share of the older file's logs that the running release has synced; null if none is running. */
  #releasedShare: number | null = null
  /** Makes a frame that waits for the release check again whether it must. */
  #wakeWriter: () => void = () => {}
  /** Whether a creation or a release has failed. It is tried again at the next `rotate`. */
  #isStuck = false
  #isRotationDue = false
  /** Whether a file has filled up since the last `rotate`. */
  #isBusy = false
  #isClosed = false
  #failure: Error | null = null

  constructor(world: JournalWorld, path: string, owner: JournalOwner) {
    this.#world = world
    this.#path = path
    this.#owner = owner
  }

  /** Begins to create the files, unless they exist. A directory in which no log syncs needs none. */
  open(): void {
    const { journalSettings } = this.#world
    if (
      this.#halves === null &&
      journalSettings !== undefined &&
      journalSettings.maxBytes > 0 &&
      this.#mayGrow
    )
      this.#prepare(() => this.#create(journalSettings))
  }

  /** The journal rests while the disk is nearly full, so that no write waits for it to grow. */
  get #mayGrow(): boolean {
    return !this.#isClosed && this.#failure === null && this.#world.reserve?.isAmple !== false
  }

  // ---- adding entries -------------------------------------------------------------------------------------

  /** Copies a write, and later calls `log.copied`. Returns false if the log must sync the write itself. */
  copy(log: JournaledLog, write: SegmentWrite): boolean {
    if (!this.#accepts(write.sizeBytes)) return false
    const { baseOffset, position, buffers, nextOffset } = write
    const { builder, holders } = this.#nextFrame(write.sizeBytes)
    builder.addCopy(log.name, baseOffset, position, buffers)
    const holder = holders.get(log.name)
    if (holder === undefined) holders.set(log.name, { log, firstBaseOffset: baseOffset, nextOffset })
    else holder.nextOffset = nextOffset
    return true
  }

  #accepts(sizeBytes: number): boolean {
    this.open()
    if (!this.#mayGrow) this.#wakeWriter()
    if (this.#halves === null || sizeBytes > maxCopyBytes || !this.#mayGrow) return false
    if (this.#isFull(this.#halves.active)) this.#maintain()
    // The release of the older file has failed, so nothing would make room.
    if (this.#isStuck && this.#isFull(this.#halves.active)) return false
    const pendingBytes = this.#frames.reduce((sum, { builder }) => sum + builder.sizeBytes, 0)
    return pendingBytes + sizeBytes <= this.#maxPendingBytes
  }

  /**
   * A frame takes its space only when it is written. By then, copies of new replicas may have come within half a
   * reserve of a full disk.
   */
  get #maxPendingBytes(): number {
    return Math.min(maxPendingBytes, (this.#world.reserve?.reserveBytes || Number.POSITIVE_INFINITY) / 4)
  }

  /** The size of one file, if it may be `growth` times as large as usual. */
  #fileBytes(growth: number): number {
    const { journalSettings, reserve } = this.#world
    const spaceBytes = (reserve?.freeBytes ?? Number.POSITIVE_INFINITY) * maxShareOfFreeSpace
    return Math.min(journalSettings!.maxBytes * growth, spaceBytes) / 2
  }

  #isFull({ file }: Half): boolean {
    return file.sizeBytes >= this.#fileBytes(1)
  }

  /**
   * Whether the next frame must wait until more of the older file is released. On a full disk, the release may itself be
   * waiting for a deletion, so neither a resting journal nor a void waits.
   */
  get #isAheadOfRelease(): boolean {
    if (this.#releasedShare === null || !this.#mayGrow) return false
    if (this.#frames.some(({ waiters }) => waiters.length > 0)) return false
    const [usualBytes, largestBytes] = [this.#fileBytes(1), this.#fileBytes(maxGrowth)]
    return (
      this.#halves!.active.file.sizeBytes >= usualBytes + (largestBytes - usualBytes) * this.#releasedShare
    )
  }

  /**
   * Durably cancels the copies for the segments of a log whose base offset is below `endOffset`. Those
   * segments must have been synced or removed, and must get no write until this resolves.
   */
  async voidCopies(name: string, endOffset: number = Number.MAX_SAFE_INTEGER): Promise<void> {
    const hasCopies = (holders: Holders) => (holders.get(name)?.firstBaseOffset ?? endOffset) < endOffset
    if (!this.#allHolders().some(hasCopies)) return
    if (this.#failure !== null) throw this.#failure
    const { builder, waiters } = this.#nextFrame(0)
    builder.addVoid(name, endOffset)
    const written = Promise.withResolvers<void>()
    waiters.push(written)
    this.#wakeWriter()
    await written.promise
    if (endOffset === Number.MAX_SAFE_INTEGER) for (const holders of this.#allHolders()) holders.delete(name)
  }

  #allHolders(): Holders[] {
    const { older, active } = this.#halves ?? {}
    return [older, active, ...this.#frames].flatMap(part => part?.holders ?? [])
  }

  #nextFrame(sizeBytes: number): PendingFrame {
    const last = this.#frames.at(-1)
    // A frame is written in one piece, so a large one would overshoot the size of a small journal.
    const maxBytes = Math.min(maxFrameBytes, this.#fileBytes(1))
    if (last === undefined || last.builder.sizeBytes + sizeBytes > maxBytes)
      this.#frames.push({
        builder: this.#spareBuilders.pop() ?? new FrameBuilder(),
        holders: new Map(),
        waiters: [],
      })
    // All logs write in one task at the end of a turn, so the frame is complete when that task has ended.
    this.#writing ??= Promise.resolve().then(() => this.#writeFrames())
    return this.#frames.at(-1)!
  }

  // ---- writing frames -------------------------------------------------------------------------------------

  async #writeFrames(): Promise<void> {
    while (this.#frames.length > 0) {
      while (this.#isAheadOfRelease) await new Promise<void>(resolve => (this.#wakeWriter = resolve))
      this.#swapIfDue()
      const frame = this.#frames.shift()!
      try {
        await this.#write(frame)
        for (const { resolve } of frame.waiters) resolve()
      } catch (error) {
        this.#fail(error as Error)
        for (const { reject } of frame.waiters) reject(error)
      }
      this.#swapIfDue()
    }
    this.#writing = null
  }

  async #write({ builder, holders }: PendingFrame): Promise<void> {
    const { clock, onSync } = this.#world
    const { active } = this.#halves!
    for (const [name, holder] of holders) if (!active.holders.has(name)) active.holders.set(name, holder)
    if (this.#failure !== null) throw this.#failure
    const startMs = clock.monotonicMs()
    await active.file.append(builder, this.#sequence++)
    onSync?.(clock.monotonicMs() - startMs)
    builder.clear()
    if (this.#spareBuilders.length < 2) this.#spareBuilders.push(builder)
    for (const { log, nextOffset } of holders.values()) log.copied(nextOffset)
  }

  #fail(error: Error): void {
    if (this.#failure !== null) return
    this.#failure = error
    this.#owner.onFailure(error)
  }

  // ---- releasing files ------------------------------------------------------------------------------------

  /**
   * Begins to release and erase the active file, unless the journal is so busy that it reuses its files anyway.
   * Call this periodically.
   */
  rotate(): void {
    this.#isStuck = false
    const reusesFiles = this.#isBusy && this.#mayGrow
    this.#isRotationDue =
      !reusesFiles && Object.values(this.#halves ?? {}).some(({ file }) => file.hasContent)
    this.#isBusy = false
    if (this.#halves !== null && this.#halves.older.file.sizeBytes > 0)
      this.#prepare(() => this.#release({ erases: true }))
    this.#maintain()
  }

  /** The files change roles only between two frames. */
  #maintain(): void {
    if (this.#writing === null) this.#swapIfDue()
  }

  #swapIfDue(): void {
    if (this.#halves === null || this.#preparing !== null || this.#isClosed) return
    const { active, older } = this.#halves
    const isFull = active.file.sizeBytes > 0 && this.#isFull(active)
    if (!(isFull || this.#isRotationDue) || older.file.sizeBytes > 0) return
    // A journal that rests will not reuse its files, so it gives back the space of both.
    const isResting = !this.#mayGrow
    this.#isRotationDue = isResting && older.file.hasContent
    this.#isBusy ||= isFull
    this.#halves = { active: older, older: active }
    this.#prepare(() => this.#release({ erases: isResting || !isFull }))
  }

  /** Runs `task` in the background, unless another is running. Only a device error stops the directory. */
  #prepare(task: () => Promise<void>): void {
    if (this.#preparing !== null || this.#isStuck || this.#isClosed || this.#failure !== null) return
    const onError = (error: Error) => {
      if (isDeviceError(error)) return this.#fail(error)
      this.#isStuck = true
      const problem = `The journal of ${this.#path} cannot be prepared for more writes, so each log syncs by itself`
      this.#world.log.warn(`${problem}: ${error.message}`, isDiskError(error) ? undefined : error)
    }
    this.#preparing = task()
      .catch(onError)
      .then(() => {
        this.#preparing = null
        this.#noteRelease(null)
        this.#maintain()
      })
  }

  async #create({ random }: JournalSettings): Promise<void> {
    const { disk, reserve } = this.#world
    const halves: Half[] = []
    try {
      for (const name of journalNames) {
        const file = await JournalFile.create({ disk, random, reserve }, join(this.#path, name))
        halves.push({ file, holders: new Map() })
      }
      await disk.syncDirectory(this.#path)
      await this.#owner.record(true)
    } catch (error) {
      for (const { file } of halves) await file.close()
      throw error
    }
    this.#halves = { active: halves[0]!, older: halves[1]! }
  }

  async #release({ erases }: { erases: boolean }): Promise<void> {
    const { file, holders } = this.#halves!.older
    const count = holders.size
    let synced = 0
    this.#noteRelease(0)
    await eachInParallel(holders.values(), async ({ log }) => {
      await log.syncCopied()
      // After a failure, the other syncs still run, but the release has ended.
      if (this.#releasedShare !== null) this.#noteRelease(++synced / count)
    })
    await file.reset()
    holders.clear()
    if (erases) await file.erase()
  }

  #noteRelease(share: number | null): void {
    this.#releasedShare = share
    this.#wakeWriter()
  }

  /**
   * Closes the files. Call this after the logs have been closed. `isNeeded` keeps the files for the next
   * startup, because a log has failed and may not have synced its segments.
   */
  async close({ isNeeded }: { isNeeded: boolean }): Promise<void> {
    this.#isClosed = true
    await this.#writing
    await this.#preparing
    const halves = this.#halves === null ? [] : [this.#halves.older, this.#halves.active]
    this.#halves = null
    for (const { file } of halves) await file.close()
    if (isNeeded || this.#failure !== null || halves.length === 0) return
    await this.#owner.record(false)
    for (const { file } of halves) {
      await this.#world.disk.remove(file.path)
      await this.#world.disk.syncDirectory(this.#path)
    }
  }
}
