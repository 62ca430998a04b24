import { dirname, join } from 'node:path'
import type { Disk, Log } from '@vivarium/platform'
import type { SessionSecret } from '@vivarium/zookeeper-client'

// Apache's broker has no such file, and ignores ours.
const fileName = '.zookeeper-session'
const bootIdFile = '/proc/sys/kernel/random/boot_id'

/**
 * Stores a broker's ZooKeeper session in its first log directory. After a broker is killed, its session and
 * its registration normally remain until the session expires. With this file, the restarted broker can close
 * the old session immediately.
 */
export class SessionFile {
  readonly #disk: Disk
  readonly #log: Log
  readonly #path: string

  constructor(logDirectory: string, { disk, log }: { disk: Disk; log: Log }) {
    this.#disk = disk
    this.#log = log
    this.#path = join(logDirectory, fileName)
  }

  /** Writes the file. If that fails, only the next restart after a crash takes longer. */
  async write({ id, password }: SessionSecret): Promise<void> {
    try {
      const text = JSON.stringify({
        id: id.toString(16),
        password: password.toString('hex'),
        lock: await this.#lockIdentity(),
      })
      await this.#disk.replaceFile(this.#path, text, { isSecret: true })
    } catch (error) {
      this.#log.warn(`Could not write ${this.#path}`, error)
    }
  }

  /**
   * Returns an identity for the log directory's lock: the kernel's boot id and the directory's file id. If
   * the session file records the same identity, the process that wrote the file must have exited, because
   * this process now holds the lock. With a different identity, the directory may be a copy of the directory
   * of a broker that is still running.
   */
  async #lockIdentity(): Promise<string> {
    const disk = this.#disk
    const bootId =
      (await disk.stat(bootIdFile)) === null ? '' : String(await disk.readFile(bootIdFile)).trim()
    return `${bootId} ${(await disk.fileId?.(dirname(this.#path))) ?? ''}`
  }

  /** Returns null if the file is missing or unreadable, or if its writer may still be running. */
  async read(): Promise<SessionSecret | null> {
    try {
      const { id, password, lock } = JSON.parse((await this.#disk.readFile(this.#path)).toString('utf8'))
      const secret = { id: BigInt(`0x${id}`), password: Buffer.from(password, 'hex') }
      if (secret.password.length === 16) return lock === (await this.#lockIdentity()) ? secret : null
      throw new Error('the password is not 16 bytes long')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#log.warn(`${this.#path} is unreadable (${(error as Error).message}) and will be replaced`)
      return null
    }
  }
}
