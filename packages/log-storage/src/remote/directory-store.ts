import { dirname, join } from 'node:path'
import { crc32c } from '@vivarium/bytes/crc32c'
import type { FileAccess } from '@vivarium/platform'
import { checkedPieces, MissingObjectError, type ObjectContent, type ObjectStore } from './object-store.ts'

/** Suffix of an object's file while it is being written. */
const incomplete = '.incomplete'
/** A large file is synced in steps, so that no single call takes long enough to time out. */
const syncEveryBytes = 32 * 1024 * 1024
const readBackBytes = 1024 * 1024

/**
 * Stores objects as files in a directory that all brokers share, for example over NFS. Empty directories are
 * not removed.
 */
export class DirectoryStore implements ObjectStore {
  readonly address: string
  readonly #disk: FileAccess
  readonly #mustExist: boolean

  /**
   * With `mustExist`, every operation fails while the directory is missing, because it may be on a file
   * system that is not mounted.
   */
  constructor(disk: FileAccess, path: string, { mustExist = false }: { mustExist?: boolean } = {}) {
    this.#disk = disk
    this.address = path
    this.#mustExist = mustExist
  }

  #pathOf(name: string): string {
    return join(this.address, name)
  }

  async #checkRoot(): Promise<void> {
    if (this.#mustExist && (await this.#disk.stat(this.address))?.isDirectory !== true)
      throw new Error(
        `the directory ${this.address} does not exist. Fix: mount the file system that the brokers share, or create the directory on it`,
      )
  }

  async put(name: string, content: ObjectContent): Promise<void> {
    const path = this.#pathOf(name)
    await this.#checkRoot()
    await this.#disk.makeDirectory(dirname(path))
    const checksum = await this.#write(`${path}${incomplete}`, content)
    if ((await this.#checksumOf(`${path}${incomplete}`)) !== checksum)
      throw new Error(`${path}${incomplete} is corrupt: it does not hold what was written`)
    await this.#disk.rename(`${path}${incomplete}`, path)
    // The parent directories may be new, too.
    for (let entry = name; entry !== dirname(entry); entry = dirname(entry))
      await this.#disk.syncDirectory(this.#pathOf(dirname(entry)))
  }

  /** Returns the checksum of the content. */
  async #write(path: string, content: ObjectContent): Promise<number> {
    const file = await this.#disk.open(path, 'append-or-create')
    try {
      await file.truncate(0)
      let [position, synced, checksum] = [0, 0, 0]
      for await (const piece of checkedPieces(content)) {
        checksum = crc32c(piece, checksum)
        await file.write([piece], position)
        position += piece.length
        if (position - synced < syncEveryBytes) continue
        await file.sync()
        synced = position
      }
      await file.sync()
      return checksum
    } finally {
      await file.close()
    }
  }

  async #checksumOf(path: string): Promise<number> {
    const file = await this.#disk.open(path, 'read')
    try {
      const sizeBytes = await file.size()
      const bytes = Buffer.allocUnsafe(Math.min(sizeBytes, readBackBytes))
      let checksum = 0
      for (let position = 0; position < sizeBytes; position += bytes.length)
        checksum = crc32c(bytes.subarray(0, await file.read(bytes, position)), checksum)
      return checksum
    } finally {
      await file.close()
    }
  }

  async get(name: string, position: number, length: number): Promise<Buffer> {
    const file = await this.#disk.open(this.#pathOf(name), 'read').catch(async error => {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error
      await this.#checkRoot()
      throw new MissingObjectError(this.address, name, { cause: error })
    })
    try {
      const available = (await file.size()) - position
      if (available <= 0) throw new MissingObjectError(this.address, name)
      const bytes = Buffer.allocUnsafe(Math.min(length, available))
      return bytes.subarray(0, await file.read(bytes, position))
    } finally {
      await file.close()
    }
  }

  async remove(names: readonly string[]): Promise<void> {
    await this.#checkRoot()
    for (const name of names) {
      await this.#disk.remove(this.#pathOf(name))
      await this.#disk.remove(`${this.#pathOf(name)}${incomplete}`)
    }
  }

  async list(prefix: string): Promise<string[]> {
    await this.#checkRoot()
    const found: string[] = []
    const visit = async (folder: string): Promise<void> => {
      for (const entry of (await this.#disk.list(this.#pathOf(folder))) ?? []) {
        const name = `${folder}${entry}`
        if (!name.startsWith(prefix)) continue
        // Another broker may remove the file in the meantime.
        if ((await this.#disk.stat(this.#pathOf(name)))?.isDirectory === true) await visit(`${name}/`)
        else found.push(name)
      }
    }
    await visit(prefix.slice(0, prefix.lastIndexOf('/') + 1))
    return found
  }
}
