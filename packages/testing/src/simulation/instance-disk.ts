import fs from 'node:fs'
import { devNull, tmpdir } from 'node:os'
import { dirname, join, resolve } from 'node:path'

/**
 * The disk of one instance of a program: a copy-on-write layer over the real file system. When the instance
 * writes a file, the write goes to a copy in a temporary directory. Until then, the instance reads the real
 * file. The temporary directory survives the restarts of the instance, as a persistent volume does, and is
 * deleted at the end of the run.
 *
 * All methods must be called outside the simulation, because they use the real file functions.
 */
export class InstanceDisk {
  #root: string | null = null

  /** Returns the path of the instance's own version of a file or directory, or null if it has none. */
  copyOf(path: string): string | null {
    if (this.#root === null) return null
    const copy = this.#locate(path)
    return fs.existsSync(copy) ? copy : null
  }

  /**
   * Returns the path to read from: the instance's copy if it has written the file, and otherwise the real
   * path. For a directory that exists on the real disk, always returns the real path.
   */
  forReading(path: string): string {
    const copy = this.copyOf(path)
    return copy === null || statOf(path)?.isDirectory() ? path : copy
  }

  /**
   * Returns the path of the instance's writable copy of a file. If the copy does not exist yet, first copies
   * the real file to that path.
   */
  forWriting(path: string): string {
    const copy = this.#locate(path)
    if (fs.existsSync(copy)) return copy
    if (fs.existsSync(dirname(path))) fs.mkdirSync(dirname(copy), { recursive: true })
    const real = statOf(path)
    if (real === undefined) return copy
    if (real.isDirectory()) fs.mkdirSync(copy)
    else if (real.isFile()) fs.copyFileSync(path, copy)
    // A device such as /dev/stdout cannot be copied, so discard the writes to it.
    else return devNull
    return copy
  }

  /**
   * Whether a file exists on the real disk. A process may not delete such a file, because this class cannot
   * record deletions.
   */
  isReal(path: string): boolean {
    return this.#locate(path) !== resolve(path) && fs.existsSync(path)
  }

  /** Converts a path in the temporary directory to the path that the program knows. */
  visiblePath(path: string): string {
    if (this.#root === null || !path.startsWith(this.#root)) return path
    return path.slice(this.#root.length).replace(/^\\(\w)(?=\\)/, '$1:')
  }

  delete(): void {
    if (this.#root !== null) fs.rmSync(this.#root, { recursive: true, force: true })
  }

  #locate(path: string): string {
    this.#root ??= fs.realpathSync(fs.mkdtempSync(join(tmpdir(), 'vivarium-simulation-')))
    // The colon of a drive letter is not allowed in the middle of a path.
    return join(this.#root, resolve(this.visiblePath(path)).replace(/^(\w):/, '$1'))
  }
}

function statOf(path: string): fs.Stats | undefined {
  return fs.statSync(path, { throwIfNoEntry: false })
}
