import type { Disk } from '@vivarium/platform'

/** A file that can be closed while idle, and is reopened on demand. */
export interface ReopenableFile {
  rest(): Promise<void>
}

/**
 * Limits the number of files that logs keep open, because a broker may have more partitions than file
 * descriptors. The most recently used files stay open.
 */
export class OpenFiles {
  readonly #max: number
  #count = 0
  /** Idle files, least recently used first. */
  readonly #idle = new Set<ReopenableFile>()

  constructor(max: number = Number.POSITIVE_INFINITY) {
    this.#max = max
  }

  /** Allows half of the process's limit, and leaves the rest for connections and other files. */
  static of({ maxOpenFiles }: Disk): OpenFiles {
    return new OpenFiles(maxOpenFiles && Math.ceil(maxOpenFiles / 2))
  }

  /**
   * Counts a file that is about to be opened, and closes idle files if necessary. Files in use stay open,
   * even above the limit.
   */
  async add(): Promise<void> {
    this.#count++
    while (this.#count > this.#max) {
      const [longestIdle] = this.#idle
      if (longestIdle === undefined) return
      this.#idle.delete(longestIdle)
      await longestIdle.rest()
    }
  }

  /** Call when a file was closed. */
  remove(): void {
    this.#count--
  }

  noteUse(file: ReopenableFile): void {
    this.#idle.delete(file)
  }

  noteIdle(file: ReopenableFile): void {
    this.#idle.add(file)
  }

  /** Call for a use that has already ended. The order matters only while files must be closed for others. */
  noteBriefUse(file: ReopenableFile): void {
    if (this.#count >= this.#max && this.#idle.delete(file)) this.#idle.add(file)
  }
}
