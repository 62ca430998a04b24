import { join } from 'node:path'
import type { Disk } from '@vivarium/platform'
import { LogDirectoryError } from '../log-error.ts'

/**
 * Keeps the topics `Orders` and `orders` from sharing a directory on a case-insensitive file system, as on
 * Windows and macOS.
 */
export class FolderSpellings {
  readonly #path: string
  /**
   * The names of the partition directories, keyed by their lower-case form. Null if the file system is
   * case-sensitive.
   */
  #names: Map<string, string> | null = null

  constructor(path: string) {
    this.#path = path
  }

  /** Call when the directory has its `meta.properties`. */
  async read(disk: Disk, partitions: readonly { topic: string; partition: number }[]): Promise<void> {
    if (!disk.mayIgnoreCase || (await disk.stat(join(this.#path, 'META.PROPERTIES'))) === null) return
    this.#names = new Map()
    for (const { topic, partition } of partitions) this.claim(topic, partition)
  }

  /** Throws a LogDirectoryError if the directory belongs to another topic. */
  claim(topic: string, partition: number): void {
    const name = `${topic}-${partition}`
    const owner = this.#names?.get(name.toLowerCase()) ?? name
    if (owner !== name)
      throw new LogDirectoryError(
        join(this.#path, name),
        `it is the directory of ${owner}, because this file system ignores case`,
        `delete the topic ${topic}, and choose a name that differs in more than case`,
      )
    this.#names?.set(name.toLowerCase(), name)
  }

  release(topic: string, partition: number): void {
    this.#names?.delete(`${topic}-${partition}`.toLowerCase())
  }
}
