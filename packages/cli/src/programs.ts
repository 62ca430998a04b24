import { existsSync } from 'node:fs'
import { join } from 'node:path'
import { isSea } from 'node:sea'
import { fileURLToPath } from 'node:url'

/**
 * Shrinks V8's semi-space from Node's default of 16 MB to 4 MB, to save memory. The servers are no slower,
 * because few of their new objects survive a garbage collection.
 */
const memoryFlag = '--max-semi-space-size=4'

/**
 * Returns the arguments for `process.execPath` that start the server in the package `name`. The caller
 * appends the path of the configuration file. With `isGuarded`, the server stops when this process dies.
 */
export function serverArguments(name: string, isGuarded = false): string[] {
  // The single executable contains the servers.
  if (isSea()) return ['serve', name, ...(isGuarded ? ['--guarded'] : [])]
  const flags = process.execArgv.includes(memoryFlag) ? process.execArgv : [...process.execArgv, memoryFlag]
  const guard = isGuarded ? ['--import', import.meta.resolve('@vivarium/cli/child-guard')] : []
  return [...flags, ...guard, mainOf(name)]
}

/**
 * Whether a command line runs a server of this installation. A program that merely has the server's file as
 * an argument, such as an editor, does not match.
 */
export function isServerCommand(line: string, name: string): boolean {
  if (isSea()) return line.startsWith(`${process.execPath} serve ${name} `)
  const end = line.indexOf(` ${mainOf(name)} `)
  return end > 0 && /(^|\/)node[^ /]*( -\S+( [^-\s]\S*)?)*$/.test(line.slice(0, end))
}

/** The file to run for a package: its bundle if bin/runtime.sh found a current one, otherwise its source. */
function mainOf(name: string): string {
  const bundles = process.env.VIVARIUM_SERVERS
  const bundle = bundles ? join(bundles, `${name}.mjs`) : ''
  return existsSync(bundle) ? bundle : fileURLToPath(import.meta.resolve(`@vivarium/${name}/main`))
}
