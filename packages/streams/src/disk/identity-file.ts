import { existsSync, readFileSync, renameSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { fileLockRelease, tryFileLock } from '@harperfast/rocksdb-js'
import { retryWhileBusySync } from '@vivarium/platform/internal'
import { tryParseJson } from '@vivarium/platform/internal/base'
import type { Identity, IdentityRecord } from '../runtime/identity.ts'
import { writingTo } from './folder-error.ts'

/**
 * Locks and returns the first instance identity in `folder` that no running instance holds. Each instance or
 * thread that shares the folder thus gets its own identity.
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
  // Tie the stored identity to this particular lock file. If the state directory is copied, the copy has a
  // different `lockId`, so an instance that starts there cannot take the identity of the original instance.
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
  // Treat a corrupt file as missing. Starting with a new identity is safe, because the old identity's group
  // session and transaction will time out.
  return existsSync(file) ? (tryParseJson(readFileSync(file, 'utf8')) ?? null) : null
}
