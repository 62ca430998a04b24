import { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileLockRelease, tryFileLock } from '@harperfast/rocksdb-js'
import { retryWhileBusySync } from '@vivarium/platform/internal'
import type { Identity, IdentityRecord } from '../runtime/identity.ts'
import { writingTo } from './folder-error.ts'

/**
 * Acquires the first identity in a folder that no live instance holds. Instances and threads that share the folder get one each.
 */
export function takeIdentity(folder: string): Identity {
  for (let slot = 0; ; slot++) {
    const path = join(folder, `instance-${slot}`)
    const lock = tryFileLock(`${path}.lock`)
    if (lock !== 0) return new IdentityFile(folder, path, lock)
  }
}

class IdentityFile implements Identity {
  readonly inherited: IdentityRecord | null
  readonly #folder: string
  readonly #file: string
  /**
   * Identifies the lock file. A copy of the folder has a different one, and must not take over from the live holder of the original.
   */
  readonly #lockId: string
  #lock: number | null
  #saved = ''

  constructor(folder: string, path: string, lock: number) {
    this.#folder = folder
    this.#file = `${path}.json`
    this.#lock = lock
    const { ino, birthtimeNs } = statSync(`${path}.lock`, { bigint: true })
    this.#lockId = `${ino} ${birthtimeNs}`
    const stored = read(this.#file)
    this.inherited = stored?.lockId === this.#lockId ? stored.record : null
  }

  save(record: IdentityRecord | null): void {
    const text = JSON.stringify({ lockId: this.#lockId, record })
    if (this.#lock === null || text === this.#saved) return
    // A temporary-file cleaner may have deleted the folder, and the lock with it.
    if (record === null || !existsSync(this.#folder)) rmSync(this.#file, { force: true })
    else
      writingTo(this.#folder, () => {
        writeFileSync(`${this.#file}.tmp`, text, { flush: true })
        retryWhileBusySync(() => renameSync(`${this.#file}.tmp`, this.#file))
      })
    this.#saved = text
  }

  release(): void {
    if (this.#lock !== null) fileLockRelease(this.#lock)
    this.#lock = null
  }
}

function read(file: string): { lockId: string; record: IdentityRecord } | null {
  if (!existsSync(file)) return null
  try {
    return JSON.parse(readFileSync(file, 'utf8'))
  } catch (error) {
    // A new identity is always safe: the old one's session and transaction time out.
    if (error instanceof SyntaxError) return null
    throw error
  }
}
