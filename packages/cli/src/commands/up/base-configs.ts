import { existsSync, readFileSync, statSync } from 'node:fs'
import { join } from 'node:path'
import { decodeText } from '@vivarium/platform'
import {
  defaultConfigDirectory,
  installedAlertsFile,
  quoted,
  readInstalled,
  typed,
} from '../../installation.ts'
import { ToolError } from '../../tool/tool-error.ts'
import { writeWhole } from '../../write-whole.ts'
import type { BaseConfigs } from './plan/cluster.ts'

const names = ['zoo.cfg', 'server.properties', 'alerts.json'] as const

/**
 * Reads the user's configuration files from the directory that `--config` names, or else from the default
 * directory. If a file is missing there, reads the installation's version of that file, including any edits.
 * If the `--config` directory does not exist, creates it and copies the installation's files into it.
 */
export function readBaseConfigs(chosen: string | null, say: (text: string) => void): BaseConfigs {
  const directory = chosen ?? defaultConfigDirectory
  try {
    if (chosen !== null && !existsSync(chosen)) {
      // Receivers and listeners may have passwords.
      for (const name of names)
        writeWhole(join(chosen, name), decodeText(readInstalled(name)), { mode: 0o600 })
      say(`Created ${chosen} with ${names.join(', ')}.`)
    }
    if (chosen !== null && !statSync(chosen).isDirectory())
      throw new ToolError(
        `--config ${chosen} is a file. Fix: pass the directory that contains ${names.join(', ')}`,
      )
    const read = (name: (typeof names)[number]) => {
      const own = join(directory, name)
      return decodeText(existsSync(own) ? readFileSync(own) : readInstalled(name))
    }
    return {
      zookeeper: read('zoo.cfg'),
      broker: read('server.properties'),
      alertsFile: alertsFileIn(directory, say),
    }
  } catch (error) {
    const { code, message } = error as NodeJS.ErrnoException
    if (code === undefined) throw error
    throw new ToolError(
      `The configuration in ${directory} cannot be used: ${message}. Fix: pass another directory with --config`,
    )
  }
}

/** The monitor watches this file, so it need not exist yet. */
function alertsFileIn(directory: string, say: (text: string) => void): string {
  const own = join(directory, 'alerts.json')
  const isEdited = !/^\{("rules":\{\},"receivers":\[\])?\}$/.test(
    decodeText(readInstalled('alerts.json')).replace(/\s/g, ''),
  )
  if (existsSync(own) || !isEdited) return own
  if (installedAlertsFile.includes('node_modules')) {
    const fix = existsSync(directory)
      ? `move it to ${own}`
      : `run once: ${typed.upWith} --config ${quoted(directory)}`
    say(`Using ${installedAlertsFile}, which the next npm install may overwrite. Fix: ${fix}`)
  }
  return installedAlertsFile
}
