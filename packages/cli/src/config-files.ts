import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { decodeText } from '@vivarium/platform'
import { readInstalled } from './installation.ts'
import { ToolError } from './tool/tool-error.ts'
import { writeWhole } from './write-whole.ts'

/** The files that configure single servers, and on which `vivarium up` bases its own. */
export const configFileNames = ['zoo.cfg', 'server.properties', 'alerts.json'] as const

/** Copies the installation's configuration files that a directory lacks, and returns their names. */
export function writeConfigFiles(directory: string): string[] {
  const missing = configFileNames.filter(name => !existsSync(join(directory, name)))
  try {
    // Receivers and listeners may have passwords.
    for (const name of missing)
      writeWhole(join(directory, name), decodeText(readInstalled(name)), { mode: 0o600 })
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === undefined) throw error
    throw new ToolError(
      `The configuration cannot be written to ${directory}: ${message}. Fix: choose another directory`,
    )
  }
  return missing
}
