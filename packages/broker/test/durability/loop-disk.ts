// A real file system in a loop device, whose power can be cut. It needs root and the programs of `xfsprogs`.
import { execFile } from 'node:child_process'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { promisify } from 'node:util'

const run = promisify(execFile)

export type FileSystem = 'ext4' | 'xfs'

export class LoopDisk implements AsyncDisposable {
  /** The mount point. */
  readonly path: string
  readonly #image: string

  private constructor(folder: string) {
    this.path = join(folder, 'disk')
    this.#image = join(folder, 'disk.img')
  }

  /** Creates a sparse image in `folder`, and mounts it. */
  static async create(folder: string, fileSystem: FileSystem): Promise<LoopDisk> {
    const disk = new LoopDisk(folder)
    await mkdir(disk.path)
    await writeFile(disk.#image, '')
    await run('truncate', ['--size=8G', disk.#image])
    await run(`mkfs.${fileSystem}`, ['-q', disk.#image])
    await disk.#mount()
    return disk
  }

  async #mount(): Promise<void> {
    await run('mount', ['-o', 'loop', this.#image, this.path])
  }

  /**
   * Stops all writes to the device, without flushing the page cache or the file system's log. A copy of the live device
   * would not do, because the kernel goes on writing meanwhile, which gives a state that no power loss can leave.
   */
  async cutPower(): Promise<void> {
    await run('xfs_io', ['-x', '-c', 'shutdown', this.path])
  }

  /** Mounts what the device had when its power was cut. No process may still use the disk. */
  async restorePower(): Promise<void> {
    await run('umount', [this.path])
    await this.#mount()
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await run('umount', ['--lazy', this.path])
  }
}
