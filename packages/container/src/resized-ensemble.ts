// Decides how a ZooKeeper pod starts in an ensemble that the chart has resized.
import { basename, join } from 'node:path'
import { type EnsembleRecord, ensembleVariable, serverIdOf } from './ensemble-record.ts'
import { type Container, EnvironmentError } from './environment.ts'

export interface ResizedMember {
  /** Settings and `server.N` lines, as `key=value`. */
  readonly settings: readonly string[]
  readonly members: readonly string[]
  /** Whether the members that are stored on the volume are outdated, and must not be used. */
  readonly ignoresStoredMembers: boolean
  readonly moves: ReadonlyMap<string, string>
  readonly files: ReadonlyMap<string, string>
  readonly notes: readonly string[]
}

/** Returns null unless the ensemble has been resized. `dynamicFile` holds the members that were agreed on last. */
export function planResizedMember(
  container: Container,
  {
    id,
    dataDir,
    configFile,
    dynamicFile,
  }: { id: number; dataDir: string; configFile: string; dynamicFile: string | undefined },
): ResizedMember | null {
  const text = container.env[ensembleVariable]
  if (!text) return null
  const { password, members, joiner }: EnsembleRecord = JSON.parse(text)
  const asMember: ResizedMember = {
    settings: ['reconfigEnabled=true', 'standaloneEnabled=false', `vivarium.reconfig.password=${password}`],
    members,
    ignoresStoredMembers: false,
    moves: new Map(),
    files: new Map(),
    notes: [],
  }
  if (members.some(line => serverIdOf(line) === id)) return asMember
  if (joiner === undefined || serverIdOf(joiner.line) !== id)
    throw new EnvironmentError(
      `Server ${id} is not a member of the ensemble. Fix: change the number of servers only with the chart's value zookeeper.replicas`,
    )

  // As an observer, an empty server cannot help to elect a leader. It votes once the leader has added it.
  const asJoiner = { ...asMember, members: [...members, joiner.line.replace(':participant', ':observer')] }
  const marker = join(dataDir, 'join-attempt')
  if (joiner.attempt === null || container.read(marker) === joiner.attempt) {
    const stored = dynamicFile === undefined ? '' : (container.read(dynamicFile) ?? '')
    return { ...asJoiner, ignoresStoredMembers: !stored.split('\n').some(line => serverIdOf(line) === id) }
  }
  const folder = join(dataDir, `before-${joiner.attempt}`)
  const old = [join(dataDir, 'version-2'), `${configFile}.dynamic.next`].filter(container.exists)
  return {
    ...asJoiner,
    ignoresStoredMembers: true,
    moves: new Map(old.map(path => [path, join(folder, basename(path))])),
    files: new Map([[marker, joiner.attempt]]),
    notes:
      old.length === 0
        ? []
        : [`This server joins the ensemble again. Its old data is now in ${folder}, which you may delete`],
  }
}
