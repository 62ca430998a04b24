import { join } from 'node:path'
import type { Clock } from './clock.ts'
import type { Disk } from './disk.ts'
import type { Log } from './log.ts'
import { sleep } from './retry.ts'

export const defaultReserveBytes = 256 * 1024 * 1024
/** The largest part of a disk that the reserve takes. */
const maxShare = 0.1
const maxBallastBytes = 16 * 1024 * 1024
/** File systems refuse writes a little before they report no free space. */
const slackBytes = 64 * 1024
const retryMs = 100

/** The free space that copying a replica must leave, as a multiple of the reserve. */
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
  /** The fate of a write when the ballast is used up, too. */
  whenExhausted: 'wait' | 'fail'
}

/**
 * The free space that a server keeps on a disk for essential writes. Other programs may take it, so the server also holds a ballast
 * file, which it deletes when a write finds no space.
 */
export class DiskReserve {
  /** @internal The disk, with writes that are retried when they find no space. A failed sync is never retried. */
  readonly disk: Disk
  readonly path: string
  /** @internal An estimate between two checks. */
  freeBytes = Number.POSITIVE_INFINITY
  readonly #world: { disk: Disk; clock: Clock; log: Log }
  readonly #ballast: string
  readonly #maxReserveBytes: number
  #reserveBytes = 0
  #ballastBytes = 0
  #hasBallast = false
  /** The part of the reserve that may still be consumed; null while the disk is not full. */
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

  /** @internal Whether only the reserve is left. */
  get isFull(): boolean {
    return this.#allowanceBytes !== null
  }

  /** @internal Whether half of the reserve has been consumed, too. */
  get isCritical(): boolean {
    return this.#waiting > 0 || (this.#allowanceBytes ?? 1) <= 0
  }

  /** @internal Whether even the ballast is used up. */
  get isExhausted(): boolean {
    return this.#waiting > 0 || (this.freeBytes < slackBytes && !this.#hasBallast)
  }

  /** @internal Whether the disk is not about to fill. */
  get isAmple(): boolean {
    return !this.isFull && this.freeBytes > 2 * this.#reserveBytes
  }

  /** @internal The size of the reserve on this disk. */
  get reserveBytes(): number {
    return this.#reserveBytes
  }

  /** @internal Whether a copy of a replica may grow by this much. Copies stop well before producers are rejected. */
  hasSpaceForCopy(sizeBytes: number): boolean {
    return !this.isFull && this.freeBytes - sizeBytes > reservesLeftByCopies * this.#reserveBytes
  }

  /** @internal Accounts for bytes that will be written, because a fast writer could use up the reserve between two checks. */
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

  /** @internal Measures the free space without writing. Resolves to whether there is more than the reserve. */
  async measure(): Promise<boolean> {
    const { disk } = this.#world
    const { totalBytes, usableBytes } = await disk.space(this.path)
    // Some network and FUSE file systems report no size.
    this.freeBytes = totalBytes > 0 ? usableBytes : Number.POSITIVE_INFINITY
    this.#reserveBytes = effectiveReserveBytes(this.#maxReserveBytes, totalBytes)
    this.#ballastBytes = Math.min(maxBallastBytes, Math.floor(this.#reserveBytes / 2))
    this.#hasBallast ||= (await disk.stat(this.#ballast))?.sizeBytes === this.#ballastBytes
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
      // A quota does not show in the free space.
      if (!isOutOfSpace(error)) throw error
      return this.#releaseBallast()
    }
    this.#hasBallast = true
    if (this.isFull) log.info(`The disk of ${this.path} has free space again`)
    this.#allowanceBytes = null
  }

  /** @internal Makes writes fail that wait for space. */
  stop(): void {
    this.#mayWait = false
  }

  #becomeFull(): void {
    if (!this.isFull)
      this.#world.log.error(
        `The disk of ${this.path} has no space left but its reserve. Delete data, or enlarge the disk`,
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
        // The object stays the same, because sendfile needs the platform's own.
        for (const name of ['write', 'writeDurably'] as const) {
          const write = file[name].bind(file)
          file[name] = (buffers, position) => guarded(() => write(buffers, position))
        }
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
    // Not a copy, because the disk may be an instance of a class.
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

/** Replaces a file within the blocks that it has. That is not atomic, so it is the last resort. */
async function overwrite(disk: Disk, path: string, content: string | Uint8Array): Promise<void> {
  const bytes = Buffer.from(content)
  const file = await disk.open(path, 'read-write')
  try {
    // The new end comes first: if there is no space for it, the old content is still whole.
    const oldBytes = await file.size()
    if (bytes.length > oldBytes) await file.write([Buffer.alloc(bytes.length - oldBytes, '\n')], oldBytes)
    await file.write([bytes], 0)
    await file.truncate(bytes.length)
    await file.sync()
  } finally {
    await file.close()
  }
}
