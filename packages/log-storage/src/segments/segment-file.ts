import type { Disk, DiskFile } from '@vivarium/platform'
import type { OpenFiles } from './open-files.ts'

export interface SegmentFileOptions {
  readonly disk: Disk
  readonly openFiles: OpenFiles
  /** Initial size of a new file. */
  readonly preallocatedBytes?: number
}

/**
 * The file with a segment's batches. It is opened on demand, and closed while idle if too many files are
 * open. Readers hold a reference while they read, and a permanent close waits until the last reader has
 * finished.
 */
export class SegmentFile {
  /** Changes when the file is renamed. */
  path: string
  readonly #options: SegmentFileOptions
  #file: DiskFile | null = null
  #opening: Promise<DiskFile> | null = null
  #holders = 0
  /** Keeps the file open while it is renamed. */
  #isPinned = false
  /** Pending while the file is being closed, because too many are open. */
  #resting: Promise<void> | null = null
  /** Whether the file has data that has not been synced. */
  #isUnsynced = false
  /** The error of the sync before the file was closed. */
  #failure: Error | null = null
  #whenFree: (() => void) | null = null
  #isCreated: boolean
  /** The file is longer than its batches. */
  #hasSpareBytes = false

  constructor(path: string, options: SegmentFileOptions, { isNew }: { isNew: boolean }) {
    this.path = path
    this.#options = options
    this.#isCreated = !isNew
  }

  /** The open file. Only for callers that hold a reference. */
  get held(): DiskFile {
    return this.#file!
  }

  // ---- using ----------------------------------------------------------------------------------------------

  /** Keeps the file open until `release`, even if the segment is removed. */
  async hold(): Promise<void> {
    this.#enter()
    try {
      await this.#open()
    } catch (error) {
      this.release()
      throw error
    }
  }

  #enter(): void {
    this.#holders++
    this.#options.openFiles.noteUse(this)
  }

  release(): void {
    this.#holders--
    if (this.#holders > 0) return
    if (this.#file !== null && !this.#isPinned) this.#options.openFiles.noteIdle(this)
    this.#whenFree?.()
  }

  async use<T>(task: (file: DiskFile) => Promise<T>): Promise<T> {
    await this.hold()
    try {
      return await task(this.#file!)
    } finally {
      this.release()
    }
  }

  async write(buffers: readonly Buffer[], position: number): Promise<void> {
    this.#enter()
    try {
      const file = this.#file ?? (await this.#open())
      await file.write(buffers, position)
      this.#isUnsynced = true
    } finally {
      this.release()
    }
  }

  /** Like `write`, but returns false instead of waiting. */
  writeNow(buffers: readonly Buffer[], position: number): boolean {
    if (this.#file?.writeNow?.(buffers, position) !== true) return false
    this.#isUnsynced = true
    this.#options.openFiles.noteBriefUse(this)
    return true
  }

  /** Call after changing the file without `write`. */
  noteChange(): void {
    this.#isUnsynced = true
  }

  /** Resolves when everything written before the call survives a power loss. */
  async sync(): Promise<void> {
    await this.use(async file => {
      if (this.#failure !== null) throw this.#failure
      this.#isUnsynced = false
      await file.sync()
    })
  }

  /** Truncates the preallocated space. Resolves to false if there is none. */
  async trim(sizeBytes: number): Promise<boolean> {
    if (!this.#hasSpareBytes) return false
    await this.use(file => file.truncate(sizeBytes))
    this.#hasSpareBytes = false
    return true
  }

  // ---- opening and closing --------------------------------------------------------------------------------

  /** Creates an empty file unless it has been used. Preallocation waits for that, because crash recovery reads all the zeros. */
  async create(): Promise<void> {
    if (!this.#isCreated) await (await this.#options.disk.open(this.path, 'append-or-create')).close()
  }

  #open(): Promise<DiskFile> {
    if (this.#file !== null) return Promise.resolve(this.#file)
    this.#opening ??= this.#openFile().finally(() => {
      this.#opening = null
    })
    return this.#opening
  }

  async #openFile(): Promise<DiskFile> {
    const { disk, openFiles, preallocatedBytes = 0 } = this.#options
    await this.#resting
    await openFiles.add()
    // Do not create an existing file again: it may have been renamed or removed in the meantime.
    const mode = this.#isCreated ? 'read-write' : 'append-or-create'
    const file = await disk.open(this.path, mode).catch(error => {
      openFiles.remove()
      throw error
    })
    if (!this.#isCreated && preallocatedBytes > 0) {
      await file.truncate(preallocatedBytes)
      this.#hasSpareBytes = true
    }
    this.#isCreated = true
    this.#file = file
    return file
  }

  /**
   * Closes the file until it is needed again. Syncs first, because a new file descriptor may not report the
   * failure of an earlier write.
   */
  rest(): Promise<void> {
    const file = this.#file
    this.#file = null
    const close = async () => {
      try {
        if (this.#isUnsynced) await file?.sync()
        this.#isUnsynced = false
      } catch (error) {
        this.#failure = error as Error
      }
      await file?.close()
      this.#options.openFiles.remove()
      this.#resting = null
    }
    this.#resting = close()
    return this.#resting
  }

  /** Keeps the file open while it is renamed, so that readers can continue. */
  async pin(): Promise<void> {
    this.#isPinned = true
    this.#options.openFiles.noteUse(this)
    await this.#open()
  }

  unpin(): void {
    this.#isPinned = false
    if (this.#holders === 0) this.#options.openFiles.noteIdle(this)
  }

  /** Resolves after the last reader. */
  async free(): Promise<void> {
    await this.#opening
    if (this.#holders === 0) return
    await new Promise<void>(resolve => {
      this.#whenFree = resolve
    })
  }

  /** Closes the file permanently. Waits for readers that have begun since `free`. */
  async close(): Promise<void> {
    await this.#resting
    while (this.#holders > 0) await this.free()
    const file = this.#file
    if (file === null) return
    this.#file = null
    const { openFiles } = this.#options
    openFiles.noteUse(this)
    await file.close()
    openFiles.remove()
  }
}
