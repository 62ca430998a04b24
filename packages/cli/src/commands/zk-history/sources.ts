import { join } from 'node:path'
import type { Repository } from '@vivarium/backup/internal'
import { isSaved, timeOfBackup } from '@vivarium/backup/internal'
import {
  differences,
  type History,
  historyInServers,
  type Query,
} from '@vivarium/backup/internal/znode-history'
import { nodeDisk } from '@vivarium/platform/node'
import { pathProblem } from '@vivarium/zookeeper-protocol'
import { openRepository, placeOptions } from '../../backup/options.ts'
import { defaultDataDirectory } from '../../installation.ts'
import { type Options, UsageError } from '../../tool/options.ts'

export const sourceOptions = {
  path: { argument: '<path>', about: 'The znode.' },
  'data-dir': {
    argument: '<directory>',
    about: 'The dataDir of a ZooKeeper server, which may be running.',
    default: 'the dataDir of a server in the local cluster',
  },
  'data-log-dir': { argument: '<directory>', about: 'The server’s dataLogDir, if it has one.' },
  ...placeOptions,
} as const

export function pathIn(options: Options<'path'>): string {
  const path = options.required('path')
  if (pathProblem(path) !== null) throw new UsageError(`${path} is not a valid path: ${pathProblem(path)}`)
  return path
}

export async function readHistory(options: Options, query: Query): Promise<History> {
  const sources = options.among(['backup', 'data-dir'])
  const isRemote = options.has('zookeeper') || options.has('cluster') || Boolean(process.env.VIVARIUM_CLUSTER)
  if (sources.length > 1 || (sources.length === 0 && isRemote))
    throw new UsageError('Pass either --data-dir or --backup')
  if (options.has('backup')) return historyInBackups(await openRepository(options, query.warn), query)
  const dataDir = options.filled('data-dir')
  const dataLogDir = options.filled('data-log-dir') ?? undefined
  if (dataDir === null && dataLogDir === undefined)
    return historyInServers(nodeDisk, await localServers(), query)
  return historyInServers(
    nodeDisk,
    [{ dataDir: dataDir ?? join(defaultDataDirectory, 'server-1'), dataLogDir }],
    query,
  )
}

/** Always includes the first server, so that an error can name a directory. */
async function localServers(): Promise<{ dataDir: string }[]> {
  const found = ((await nodeDisk.list(defaultDataDirectory)) ?? []).filter(name => /^server-\d+$/.test(name))
  return Array.from(new Set(['server-1', ...found.sort()]), name => ({
    dataDir: join(defaultDataDirectory, name),
  }))
}

async function historyInBackups(
  repository: Repository,
  { isWanted, untilMs, listsChanges }: Query,
): Promise<History> {
  const ids = await repository.ids()
  const fromMs = timeOfBackup(await repository.resolveId(ids[0] ?? null))
  const earlier = ids.filter(id => timeOfBackup(id) <= untilMs)
  let history: History = {
    tree: new Map(),
    changes: [],
    lastZxid: null,
    unfinishedDeletions: [],
    fromMs,
    toMs: fromMs,
    covers: () => true,
  }
  for (const id of listsChanges ? earlier : earlier.slice(-1)) {
    const backup = await repository.read(id)
    const { timeMs, chroot, znodes } = backup
    const wanted = (await repository.znodesOf(backup)).filter(({ path }) => isWanted(path))
    const tree = new Map(wanted.map(znode => [znode.path, znode]))
    const covers = (path: string) => isSaved(path, chroot, znodes.excluded)
    for (const difference of differences(history.tree, tree).filter(
      ({ path }) => listsChanges && covers(path),
    )) {
      const isWritten = difference.after !== undefined && difference.after.data !== difference.before?.data
      history.changes.push({
        ...difference,
        timeMs: isWritten ? difference.after!.modifiedMs : timeMs,
        zxid: znodes.zxid,
        session: null,
      })
    }
    history = { ...history, tree, toMs: timeMs, covers }
  }
  return history
}
