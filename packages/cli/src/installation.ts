import { existsSync, readFileSync } from 'node:fs'
import { basename, delimiter, dirname, join, resolve } from 'node:path'
import { getRawAsset, isSea } from 'node:sea'
import { fileURLToPath } from 'node:url'
import { isWindows } from '@vivarium/platform/internal'

// The file extension distinguishes an installed package from a clone. A package holds compiled files (.js). A
// clone runs the sources (.ts), or bundles (.mjs) that are at the same directory depth as the sources.
const kind = isSea() ? 'executable' : import.meta.url.endsWith('.js') ? 'package' : 'clone'
const clone = kind === 'clone' ? fileURLToPath(new URL('../../../', import.meta.url)) : ''
// Users put secrets into a clone's config/, so builds ship the pristine copies in templates/ instead.
const configFolder =
  kind === 'clone' ? join(clone, 'config') : kind === 'package' ? join(import.meta.dirname, 'config') : ''

/** Reads the installation's own copy of a file on which `vivarium up` bases its configuration. */
export function readInstalled(name: 'zoo.cfg' | 'server.properties' | 'alerts.json'): Buffer {
  if (name === 'alerts.json')
    return existsSync(installedAlertsFile) ? readFileSync(installedAlertsFile) : Buffer.from('{}\n')
  return kind === 'executable'
    ? Buffer.from(getRawAsset(`/config/${name}`))
    : readFileSync(join(configFolder, name))
}

/** Default directory for a cluster's data. */
export const defaultDataDirectory: string = kind === 'clone' ? join(clone, 'data') : resolve('data')

/** The directory in which zkServer.sh expects `conf/` and creates `logs/`. */
export const zooKeeperHome: string = kind === 'clone' ? clone : resolve()

/** Whether `zooKeeperHome` is part of the installation. Otherwise it is merely the current directory. */
export const ownsZooKeeperHome: boolean = kind === 'clone'

/** Default directory for the user's configuration. */
export const defaultConfigDirectory: string = kind === 'clone' ? configFolder : resolve('vivarium-config')

/**
 * The path of the installation's own file with alert rules and receivers. If Vivarium runs as a single
 * executable, this file may not exist.
 */
export const installedAlertsFile: string =
  kind === 'executable' ? resolve('alerts.json') : join(configFolder, 'alerts.json')

/** The manual, whose pages messages name as `docs/…`. The single executable does not contain it. */
export const manualDirectory: string | null =
  kind === 'clone'
    ? join(clone, 'docs')
    : kind === 'package'
      ? join(import.meta.dirname, '..', '..', '..', 'docs')
      : null

/** The dashboard's built web app. Packages and the single executable always contain it. */
export const dashboardPage: string | null =
  kind === 'clone' ? join(clone, 'packages', 'dashboard', 'dist', 'web', 'index.html') : null

/** The commands as a user types them here. */
export const typed: { up: string; upWith: string; vivarium: string; setup: string } =
  kind === 'clone'
    ? { up: 'npm start', upWith: 'npm start --', vivarium: join('bin', 'vivarium'), setup: 'npm run setup' }
    : { up: `${own()} up`, upWith: `${own()} up`, vivarium: own(), setup: '' }

/** The name under which a package or an executable is called. */
function own(): string {
  const program = process.argv[1] ?? ''
  if (kind === 'executable') return quoted(/(^|\/)vivarium[^/]*$/.test(program) ? program : process.execPath)
  const directory = dirname(program)
  // npx and npm's scripts put a project's `.bin` on their own PATH, but the user's next terminal lacks it.
  const isFound =
    basename(directory) !== '.bin' && (process.env.PATH ?? '').split(delimiter).includes(directory)
  // Outside this project, a plain npx would download and run an unrelated package of the same name.
  return isFound ? 'vivarium' : 'npx --no-install vivarium'
}

/** The command line with which a script can run `vivarium` from any working directory. */
export const commandWords: readonly string[] =
  kind === 'clone'
    ? [join(clone, 'bin', 'vivarium')]
    : kind === 'package'
      ? [process.execPath, process.argv[1]!]
      : [process.execPath]

/** Quotes a path for the shell, if necessary. */
export function quoted(path: string): string {
  // Only double quotes work in both cmd and PowerShell, and no path there contains one.
  if (isWindows) return /^[\w.\\/:-]+$/.test(path) ? path : `"${path}"`
  return /^[\w./:@%+=-]+$/.test(path) ? path : `'${path.replaceAll("'", `'\\''`)}'`
}
