import type { Disk, DiskFile, Random } from '@vivarium/platform'
import type { DiskReserve } from '@vivarium/platform/internal'
import { encodeHeader, type FrameBuilder, sectorBytes } from './journal-format.ts'

/**
 * A file grows in steps of up to this size. Most syncs therefore overwrite blocks that it already has, and
 * need not wait for the file system to store a new size.
 */
const maxGrowthBytes = 1024 * 1024

interface FileWorld {
  disk: Disk
  random: Random
  reserve?: DiskReserve | undefined
}

/** One of the two files of a journal. Its methods must not run concurrently. */
export class JournalFile {
  readonly path: string
  readonly #world: FileWorld
  readonly #file: DiskFile
  #salt = 0
  #usedBytes = sectorBytes
  #allocatedBytes = sectorBytes

  private constructor(world: FileWorld, path: string, file: DiskFile) {
    this.path = path
    this.#world = world
    this.#file = file
  }

  /** Creates a file without frames. The caller must sync its directory. */
  static async create(world: FileWorld, path: string): Promise<JournalFile> {
    const created = new JournalFile(world, path, await world.disk.open(path, 'append-or-create'))
    try {
      await created.reset()
    } catch (error) {
      await created.close()
      throw error
    }
    return created
  }

  /** The size of the frames since the last `reset`. */
  get sizeBytes(): number {
    return this.#usedBytes - sectorBytes
  }

  /** Resolves when the frame survives a power loss. */
  async append(builder: FrameBuilder, sequence: number): Promise<void> {
    const position = this.#usedBytes
    const frame = builder.finish({ salt: this.#salt, position, sequence })
    const end = position + frame.length
    const buffers = [frame]
    if (end > this.#allocatedBytes) {
      // Spare blocks must not push a small disk into its reserve.
      const affordableBytes = (this.#world.reserve?.reserveBytes || Number.POSITIVE_INFINITY) / 8
      const spareSectors = Math.floor(Math.min(end, maxGrowthBytes, affordableBytes) / sectorBytes)
      const spare = Buffer.alloc(spareSectors * sectorBytes)
      buffers.push(spare)
      this.#world.reserve?.consume(end + spare.length - this.#allocatedBytes)
      this.#allocatedBytes = end + spare.length
    }
    await this.#file.writeDurably(buffers, position)
    this.#usedBytes = end
  }

  /** Durably invalidates all frames at once, so that the file can be reused. */
  async reset(): Promise<void> {
    this.#salt = this.#world.random.bytes(4).readUInt32BE()
    await this.#file.writeDurably([encodeHeader(this.#salt)], 0)
    this.#usedBytes = sectorBytes
  }

  /** Whether the file has the bytes of any frame, valid or not. */
  get hasContent(): boolean {
    return this.#allocatedBytes > sectorBytes
  }

  /** Removes the bytes of the frames that `reset` has invalidated. */
  async erase(): Promise<void> {
    await this.#file.truncate(sectorBytes)
    this.#allocatedBytes = sectorBytes
  }

  close(): Promise<void> {
    return this.#file.close()
  }
}
