import type { Disk } from '@vivarium/platform'
import { nullOnFailure, reportIfBug } from '@vivarium/platform/internal/base'
import type { History, Query } from './history.ts'
import { historyInLogs, lastZxidIn } from './log-history.ts'

/** The directories of one ZooKeeper server. */
export interface ServerDirectories {
  dataDir: string
  dataLogDir?: string | undefined
}

/**
 * Reads the history from the best of an ensemble's servers. The logs of a server that is down lack the newest
 * changes, and those of a server that has caught up by a snapshot lack earlier ones.
 */
export async function historyInServers(
  disk: Disk,
  servers: readonly ServerDirectories[],
  query: Query,
): Promise<History> {
  const endOf = async ({ dataDir, dataLogDir = dataDir }: ServerDirectories) =>
    servers.length === 1 ? 0n : lastZxidIn(disk, dataLogDir).catch(nullOnFailure)
  let newestZxid = 0n
  for (const end of await Promise.all(servers.map(endOf)))
    if (end !== null && end > newestZxid) newestZxid = end
  const found: { history: History; warnings: string[]; isCurrent: boolean }[] = []
  const errors: unknown[] = []
  for (const server of servers) {
    // A running server has caught up by now with what the others had when they were read.
    const isCurrent = ((await endOf(server)) ?? -1n) >= newestZxid
    const warnings: string[] = []
    const { dataDir, dataLogDir = dataDir } = server
    try {
      const history = await historyInLogs(disk, dataDir, dataLogDir, {
        ...query,
        warn: text => warnings.push(text),
      })
      if (isCurrent && warnings.length === 0) return history
      found.push({ history, warnings, isCurrent })
    } catch (error) {
      reportIfBug(error)
      errors.push(error)
      if (servers.length === 1) for (const warning of warnings) query.warn(warning)
    }
  }
  const [best] = found.sort(
    (a, b) => Number(b.isCurrent) - Number(a.isCurrent) || a.history.fromMs - b.history.fromMs,
  )
  if (best === undefined) throw errors[0]
  for (const warning of best.warnings) query.warn(warning)
  return best.history
}
