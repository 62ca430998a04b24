// Finds out which broker a process runs, from its command line and from the files that the line names.
import { existsSync, readFileSync, readlinkSync } from 'node:fs'
import { isAbsolute, join } from 'node:path'
import { parseProperties } from '@vivarium/platform'
import { isProviderKey, resolveReferences } from '@vivarium/platform/internal'
import { splitList } from '@vivarium/platform/internal/base'
import { nodeDisk } from '@vivarium/platform/node'
import { assignments, commandLineOf, readProc } from '../../process-list.ts'

/** Returns the broker's id. Rejects if it cannot be determined. */
export async function nodeIdOf(pid: number): Promise<number> {
  const configured = Number((await settingOf(pid, 'node.id')) ?? (await settingOf(pid, 'broker.id')) ?? -1)
  if (configured >= 0) return configured
  // A generated id is stored in the log directories.
  const directories = (await settingOf(pid, 'log.dirs')) ?? (await settingOf(pid, 'log.dir'))
  for (const directory of splitList(directories ?? '/tmp/kafka-logs')) {
    const file = pathFor(pid, join(directory, 'meta.properties'))
    const stored = existsSync(file) ? parseProperties(readFileSync(file), file).get('broker.id') : undefined
    if (stored !== undefined) return Number(stored.value)
  }
  throw new Error('neither its settings nor its log directories name an id')
}

/** Returns one setting from the broker's file or overrides. Rejects if the file cannot be read. */
export async function settingOf(pid: number, key: string): Promise<string | undefined> {
  const exact = readProc(pid, 'cmdline').split('\0').slice(0, -1)
  const words = exact.length > 0 ? exact : (commandLineOf(pid) ?? '').split(' ')
  const overridesAt = words.includes('--override') ? words.indexOf('--override') : words.length
  const file = pathFor(pid, words[overridesAt - 1]!)
  const properties = parseProperties(readFileSync(file), file)
  for (const [name, value] of assignments(words.slice(overridesAt)))
    properties.set(name, { value, where: '--override' })
  const needed = new Map([...properties].filter(([name]) => name === key || isProviderKey(name)))
  const environment = Object.fromEntries(assignments(readProc(pid, 'environ').split('\0')))
  const disk = {
    stat: (path: string) => nodeDisk.stat(pathFor(pid, path)),
    readFile: (path: string) => nodeDisk.readFile(pathFor(pid, path)),
  }
  const resolved = await resolveReferences(needed, { disk, environment, jvmFlags: new Map() })
  return resolved.get(key)?.value.trim()
}

/** Resolves a path against the working directory of a process, which only Linux reveals. */
function pathFor(pid: number, path: string): string {
  if (isAbsolute(path)) return path
  if (process.platform !== 'linux') throw new Error(`${path} is relative to an unknown directory`)
  return join(readlinkSync(`/proc/${pid}/cwd`), path)
}
