/**
 * Keeps a server operable when its disk fills up.
 *
 * Freeing space needs space: to delete old data, a server must still write checkpoints and create files. The
 * disk therefore counts as full while some space, called the reserve, is still free, so that the server can
 * reject ordinary writes in time. Other programs may use up the reserve, so the server also keeps a ballast
 * file, whose only purpose is to occupy space.
 *
 * When a write fails for lack of space, the ballast file is deleted and the write is retried. If the retry
 * also finds no space, `whenExhausted` decides whether the write waits for space or fails.
 *
 * Invariants:
 * - A failed fsync is never retried, because the kernel may already have dropped the unwritten pages (Rebello
 *   et al., "Can Applications Recover from fsync Failures?", 2020).
 * - A full disk returns to normal only when it has room for both the reserve and the ballast file. This
 *   margin keeps the state from flapping.
 * - Writers must report their bytes with `consume`. The free space is measured only periodically, and a fast
 *   writer could use up the reserve between two measurements.
 */
import { join } from 'node:path'
import type { Clock } from './clock.ts'
import type { Disk, DiskFile } from './disk.ts'
import type { Log } from './log.ts'
import { sleep } from './retry.ts'

export const defaultReserveBytes = 256 * 1024 * 1024
/**
 * The reserve, which is the free space kept for essential writes, is at most this fraction of the disk size.
 */
const maxShare = 0.1
const maxBallastBytes = 16 * 1024 * 1024
/**
 * Less free space than this counts as none, because file systems start rejecting writes shortly before they
 * report zero free bytes.
 */
const slackBytes = 64 * 1024
const retryMs = 100

/**
 * A replica may be copied to a disk only while the free space stays above this multiple of the reserve size.
 */
export const reservesLeftByCopies = 1.5

/** The size of the reserve on a disk of `totalBytes`. */
export function effectiveReserveBytes(configuredBytes: number, totalBytes: number): number {
  return Math.min(configuredBytes, Math.floor(totalBytes * maxShare))
}

export function isOutOfSpace(error: unknown): boolean {
  const { code } = error as NodeJS.ErrnoException
  return code === 'ENOSPC' || code === 'EDQUOT'
}

interface ReserveOptions {
  path: string
  reserveBytes: number
  /**
   * When a write finds the disk full, the server deletes a placeholder file (the ballast) to free space, and
   * retries. If the disk is still full, this option decides whether the write waits for space or fails.
   */
  whenExhausted: 'wait' | 'fail'
}

/** Tracks the free space of one disk, and keeps a reserve for essential writes. */
export class DiskReserve {
  /**
   * A wrapper around the disk that retries writes which fail for lack of space. A failed fsync is never
   * retried.
   * @internal
   */
  readonly disk: Disk
  readonly path: string
  /**
   * The estimated free space: the last measurement, minus the bytes written since.
   * @internal
   */
  freeBytes = Number.POSITIVE_INFINITY
  /**
   * The size of the disk; 0 if it is unknown.
   * @internal
   */
  totalBytes = 0
  readonly #world: { disk: Disk; clock: Clock; log: Log }
  readonly #ballast: string
  readonly #maxReserveBytes: number
  #reserveBytes = 0
  #ballastBytes = 0
  #hasBallast = false
  /**
   * How many more bytes may be written into the reserved space before `isCritical` becomes true; null while
   * the disk is not full.
   */
  #allowanceBytes: number | null = null
  #mayWait: boolean
  #waiting = 0
  #checking: Promise<void> | null = null

  /** @internal */
  constructor(
    world: { disk: Disk; clock: Clock; log: Log },
    { path, reserveBytes, whenExhausted }: ReserveOptions,
  ) {
    this.path = path
    this.#world = world
    this.#ballast = join(path, '.disk-reserve')
    this.#maxReserveBytes = reserveBytes
    this.#mayWait = whenExhausted === 'wait'
    this.disk = this.#guard(world.disk)
  }

  /**
   * Whether the disk counts as full, because its free space has fallen to the size of the reserve.
   * @internal
   */
  get isFull(): boolean {
    return this.#allowanceBytes !== null
  }

  /**
   * Whether the lack of space is critical. That is so in two cases: writes are already waiting for space, or
   * the disk is full and half of the reserve has been used up.
   * @internal
   */
  get isCritical(): boolean {
    return this.#waiting > 0 || (this.#allowanceBytes ?? 1) <= 0
  }

  /**
   * Whether the disk has no space left at all, even after the ballast file has been deleted.
   * @internal
   */
  get isExhausted(): boolean {
    return this.#waiting > 0 || (this.freeBytes < slackBytes && !this.#hasBallast)
  }

  /** @internal Whether any write is waiting for space. */
  get hasWaitingWrites(): boolean {
    return this.#waiting > 0
  }

  /**
   * Whether the free space is more than twice the size of the reserve.
   * @internal
   */
  get isAmple(): boolean {
    return !this.isFull && this.freeBytes > 2 * this.#reserveBytes
  }

  /** @internal The size of the reserve on this disk. */
  get reserveBytes(): number {
    return this.#reserveBytes
  }

  /**
   * Whether there is room on this disk for the next `sizeBytes` of a replica that is being copied. Copying
   * stops well before the disk is so full that produce requests are rejected.
   * @internal
   */
  hasSpaceForCopy(sizeBytes: number): boolean {
    return !this.isFull && this.freeBytes - sizeBytes > reservesLeftByCopies * this.#reserveBytes
  }

  /**
   * Subtracts an upcoming write from the estimated free space. Without this estimate, a fast writer could use
   * up the reserve between two measurements.
   * @internal
   */
  consume(sizeBytes: number): void {
    this.freeBytes -= sizeBytes
    if (this.#allowanceBytes !== null) this.#allowanceBytes -= sizeBytes
    else if (this.freeBytes < this.#reserveBytes) this.#becomeFull()
  }

  /** @internal Measures the free space, and restores the ballast if there is room. Call it periodically. */
  check(): Promise<void> {
    this.#checking ??= this.#check().finally(() => {
      this.#checking = null
    })
    return this.#checking
  }

  /**
   * Measures the free space without writing to the disk. Resolves to true if the free space exceeds the
   * reserve.
   * @internal
   */
  async measure(): Promise<boolean> {
    const { disk } = this.#world
    const { totalBytes, usableBytes } = await disk.space(this.path)
    this.totalBytes = totalBytes
    // Some network and FUSE file systems report a size of 0. Treat their free space as unlimited.
    this.freeBytes = totalBytes > 0 ? usableBytes : Number.POSITIVE_INFINITY
    this.#reserveBytes = effectiveReserveBytes(this.#maxReserveBytes, totalBytes)
    this.#ballastBytes = Math.min(maxBallastBytes, Math.floor(this.#reserveBytes / 2))
    if (!this.#hasBallast)
      this.#hasBallast = (await disk.stat(this.#ballast))?.sizeBytes === this.#ballastBytes
    const neededBytes = this.#reserveBytes + (this.isFull || !this.#hasBallast ? this.#ballastBytes : 0)
    const hasRoom = this.freeBytes >= neededBytes && this.#waiting === 0
    if (!hasRoom) this.#becomeFull()
    return hasRoom
  }

  async #check(): Promise<void> {
    const { disk, log } = this.#world
    if (!(await this.measure())) return
    try {
      if (!this.#hasBallast) await disk.allocate?.(this.#ballast, this.#ballastBytes)
    } catch (error) {
      // The allocation can fail despite the measured free space, because that measurement does not reflect
      // disk quotas.
      if (!isOutOfSpace(error)) throw error
      return this.#releaseBallast()
    }
    this.#hasBallast = true
    if (this.isFull) log.info(`The disk of ${this.path} has free space again`)
    this.#allowanceBytes = null
  }

  /**
   * Stops waiting for disk space: writes that are blocked on a full disk now fail.
   * @internal
   */
  stop(): void {
    this.#mayWait = false
  }

  #becomeFull(): void {
    if (!this.isFull)
      this.#world.log.error(
        `The disk of ${this.path} has no space left except for the emergency reserve. Delete data, or enlarge the disk`,
      )
    const leftBytes = this.freeBytes + (this.#hasBallast ? this.#ballastBytes : 0)
    this.#allowanceBytes = Math.min(this.#allowanceBytes ?? leftBytes, leftBytes / 2)
  }

  async #releaseBallast(): Promise<void> {
    if (this.#hasBallast) this.freeBytes = this.#ballastBytes
    this.#hasBallast = false
    this.#becomeFull()
    await this.#world.disk.remove(this.#ballast)
  }

  #guard(disk: Disk): Disk {
    const guarded = <T>(write: () => Promise<T>, fallback = write) =>
      write().catch(error => this.#retry(error, write, fallback))
    const writes: Partial<Disk> = {
      open: async (path, mode) => {
        const file = await guarded(() => disk.open(path, mode))
        // Patch the file object in place instead of wrapping it, because sendfile works only with the
        // platform's original file object.
        for (const name of ['write', 'writeDurably'] as const) {
          const write = file[name].bind(file)
          file[name] = (buffers, position) => guarded(() => write(buffers, position))
        }
        if (file.writeNow !== undefined) file.writeNow = decliningWithoutSpace(file.writeNow.bind(file))
        return file
      },
      replaceFile: (path, content, options) => {
        const replace = () => disk.replaceFile(path, content, options)
        return guarded(replace, async () =>
          (await disk.stat(path)) === null ? replace() : overwrite(disk, path, content),
        )
      },
      rename: (from, to) => guarded(() => disk.rename(from, to)),
      makeDirectory: path => guarded(() => disk.makeDirectory(path)),
    }
    // Use a proxy, because `disk` may be a class instance, whose methods an object spread would not copy.
    const bound = (member: unknown) => (typeof member === 'function' ? member.bind(disk) : member)
    return new Proxy(disk, { get: (_, name: keyof Disk) => writes[name] ?? bound(disk[name]) })
  }

  async #retry<T>(firstError: unknown, write: () => Promise<T>, fallback: () => Promise<T>): Promise<T> {
    if (!isOutOfSpace(firstError)) throw firstError
    await this.#releaseBallast()
    return write().catch(error => this.#waitForSpace(error, fallback))
  }

  async #waitForSpace<T>(firstError: unknown, write: () => Promise<T>): Promise<T> {
    let error = firstError
    this.#waiting++
    try {
      while (isOutOfSpace(error) && this.#mayWait) {
        try {
          return await write()
        } catch (next) {
          error = next
        }
        await sleep(this.#world.clock, retryMs)
      }
      throw error
    } finally {
      this.#waiting--
    }
  }
}

/** Leaves a write that finds no space to the file's `write`, which can wait. */
function decliningWithoutSpace(writeNow: Required<DiskFile>['writeNow']): typeof writeNow {
  return (buffers, position) => {
    try {
      return writeNow(buffers, position)
    } catch (error) {
      if (isOutOfSpace(error)) return false
      throw error
    }
  }
}

/**
 * Overwrites a file in place, reusing its disk blocks. This is not atomic, so it is used only when the disk
 * has no space for a temporary file.
 */
async function overwrite(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  const bytes = Buffer.from(content)
  const file = await disk.open(path, 'read-write')
  try {
    // Extend the file before overwriting it. If the extension fails for lack of space, the old content is
    // still intact.
    const oldBytes = await file.size()
    if (bytes.length > oldBytes) await file.write([Buffer.alloc(bytes.length - oldBytes, '\n')], oldBytes)
    await file.write([bytes], 0)
    await file.truncate(bytes.length)
    await file.sync()
  } finally {
    await file.close()
  }
}
