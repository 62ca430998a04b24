import { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileLockRelease, tryFileLock } from '@harperfast/rocksdb-js'
import { retryWhileBusySync } from '@vivarium/platform/internal'
import { tryParseJson } from '@vivarium/platform/internal/base'
import type { Identity, IdentityRecord } from '../runtime/identity.ts'
import { writingTo } from './folder-error.ts'

/**
 * Acquires the first identity in a folder that no live instance holds. Instances and threads that share the folder get one each.
 */
export function takeIdentity(folder: string): Identity {
  for (let slot = 0; ; slot++) {
    const path = join(folder, `instance-${slot}`)
    const lock = tryFileLock(`${path}.lock`)
    if (lock !== 0) return identityAt(folder, path, lock)
  }
}

function identityAt(folder: string, path: string, lock: number): Identity {
  const file = `${path}.json`
  const { ino, birthtimeNs } = statSync(`${path}.lock`, { bigint: true })
  // Identifies the lock file. A copy of the state directory has a different id, so that an instance on the
  // copy does not take over the identity of an instance that still runs on the original.
  const lockId = `${ino} ${birthtimeNs}`
  const stored = read(file)
  let isHeld = true
  let saved = ''
  return {
    inherited: stored?.lockId === lockId ? stored.record : null,
    save(record) {
      const text = JSON.stringify({ lockId, record })
      if (!isHeld || text === saved) return
      // A temporary-file cleaner may have deleted the folder, and the lock with it.
      if (record === null || !existsSync(folder)) rmSync(file, { force: true })
      else
        writingTo(folder, () => {
          writeFileSync(`${file}.tmp`, text, { flush: true })
          retryWhileBusySync(() => renameSync(`${file}.tmp`, file))
        })
      saved = text
    },
    release() {
      if (isHeld) fileLockRelease(lock)
      isHeld = false
    },
  }
}

function read(file: string): { lockId: string; record: IdentityRecord } | null {
  // If the file is corrupt, it is safe to use a new identity: the session and the transaction of the old
  // identity time out.
  return existsSync(file) ? (tryParseJson(readFileSync(file, 'utf8')) ?? null) : null
}
