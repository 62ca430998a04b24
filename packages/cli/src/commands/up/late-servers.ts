import { existsSync, readdirSync } from 'node:fs'
import { join } from 'node:path'
import type { Plan } from './plan/planned.ts'
import { lastServerCount } from './size.ts'

/**
 * Returns the ZooKeeper servers that must wait until the others are ready. After `--servers` has grown, the added
 * servers may be a majority, which would elect a leader without the cluster's data. So only a bare quorum starts
 * at first, and it includes every server that has the data.
 *
 * Call this before the configuration files are rewritten, because they tell the size of the previous run.
 */
export function lateServers({ processes }: Plan, dataDirectory: string): string[] {
  const servers = processes.filter(({ role }) => role === 'server')
  const previousSize = lastServerCount(dataDirectory) ?? Number.POSITIVE_INFINITY
  // A server that the previous run has left out has outdated data.
  const added = servers.filter(({ name }, at) => at >= previousSize || !hasData(join(dataDirectory, name)))
  const quorum = Math.floor(servers.length / 2) + 1
  if (added.length < quorum || added.length === servers.length) return []
  return added.slice(quorum - (servers.length - added.length)).map(({ name }) => name)
}

/** A server writes `snapshot.0` at its first start, before it has received anything. */
function hasData(dataDir: string): boolean {
  const folder = join(dataDir, 'version-2')
  return existsSync(folder) && readdirSync(folder).some(name => /^(log|snapshot)\.[1-9a-f]/.test(name))
}
