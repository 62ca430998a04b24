import type { WatcherKind } from '@vivarium/zookeeper-client'
import type { ShellCommand } from './command.ts'
import { UsageError } from './errors.ts'

const modes = { PERSISTENT: 'persistent', PERSISTENT_RECURSIVE: 'persistent-recursive' } as const

const addWatch: ShellCommand = {
  name: 'addWatch',
  usage:
    '[-m mode] path # optional mode is one of [PERSISTENT, PERSISTENT_RECURSIVE] - default is PERSISTENT_RECURSIVE',
  about: 'watch a path until the watch is removed',
  values: ['m'],
  async run({ values, words }, { zk, watcher }) {
    const mode = modes[(values.get('m') ?? 'PERSISTENT_RECURSIVE').toUpperCase() as keyof typeof modes]
    if (mode === undefined) throw new UsageError(`Unknown mode ${values.get('m')}`)
    await zk.addWatch(words[0]!, mode, watcher)
  },
}

const kinds: Readonly<Record<string, WatcherKind>> = {
  c: 'children',
  d: 'data',
  p: 'persistent',
  r: 'persistent-recursive',
  a: 'any',
}

const removeWatches: ShellCommand = {
  name: 'removewatches',
  usage: 'path [-c|-d|-a] [-l]',
  about:
    'remove watches (-c of children, -d of data, -p persistent, -r persistent recursive, -a all, -l even without a connection)',
  switches: [...Object.keys(kinds), 'l'],
  async run({ switches, words }, { zk }) {
    const kind = kinds[Object.keys(kinds).find(letter => switches.has(letter)) ?? 'a']!
    await zk.removeWatches(words[0]!, kind, null, { isLocal: switches.has('l') })
  },
}

export const watchCommands: readonly ShellCommand[] = [addWatch, removeWatches]
