import { join } from 'node:path'
import type { Disk, Log } from '@vivarium/platform'
import type { SessionSecret } from '@vivarium/zookeeper-client'

// Apache's broker has no such file, and ignores ours.
const fileName = '.zookeeper-session'

/**
 * Stores a broker's ZooKeeper session in its first log directory. The session and registration of a killed broker last until they
 * expire. With this file, the restarted broker can close them immediately.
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
    const text = JSON.stringify({ id: id.toString(16), password: password.toString('hex') })
    try {
      await this.#disk.replaceFile(this.#path, text, { isSecret: true })
    } catch (error) {
      this.#log.warn(`Could not write ${this.#path}`, error)
    }
  }

  /** Returns null if the file is missing or unreadable. */
  async read(): Promise<SessionSecret | null> {
    try {
      const { id, password } = JSON.parse((await this.#disk.readFile(this.#path)).toString('utf8'))
      const secret = { id: BigInt(`0x${id}`), password: Buffer.from(password, 'hex') }
      if (secret.password.length === 16) return secret
      throw new Error('the password is not 16 bytes long')
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== 'ENOENT')
        this.#log.warn(`${this.#path} is unreadable (${(error as Error).message}) and will be replaced`)
      return null
    }
  }
}
