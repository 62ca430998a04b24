import { mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { getRawAsset } from 'node:sea'

/**
 * Loads a library with native code from the assets of the executable. The system loads libraries only from
 * files, so it is written to one, which is deleted as soon as it is loaded.
 */
export function loadAddon(asset: string): unknown {
  const folder = mkdtempSync(join(tmpdir(), 'vivarium-'))
  try {
    const file = join(folder, 'addon.node')
    writeFileSync(file, new Uint8Array(getRawAsset(asset)), { mode: 0o700 })
    const loaded = { exports: {} }
    process.dlopen(loaded, file)
    return loaded.exports
  } catch (error) {
    const { message } = error as Error
    throw new Error(`${message}; set TMPDIR to a folder that has free space and is not mounted noexec`)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
