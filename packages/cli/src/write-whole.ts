import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { dirname } from 'node:path'
import { retryWhileBusySync } from '@vivarium/platform/internal'
import { directoryMode } from '@vivarium/platform/internal/base'

/** Replaces a small file atomically: on a full disk or after a crash, the old one is still complete. */
export function writeWhole(path: string, text: string, options: { mode?: number } = {}): void {
  const temporary = `${path}.tmp`
  mkdirSync(dirname(path), { recursive: true, mode: directoryMode })
  try {
    writeFileSync(temporary, text, { flush: true, ...options })
    retryWhileBusySync(() => renameSync(temporary, path))
  } catch (error) {
    rmSync(temporary, { force: true })
    throw error
  }
}

/** Like `writeWhole`, unless the file already has this content. */
export function writeIfNew(path: string, text: string, options: { mode?: number } = {}): void {
  if (!existsSync(path) || readFileSync(path, 'utf8') !== text) writeWhole(path, text, options)
}
