import { isDeepStrictEqual } from 'node:util'
import {
  createZnodes,
  dataOf,
  isEphemeral,
  isWithin,
  kindOf,
  type LiveZnode,
  savedOf,
} from '@vivarium/backup/internal'
import { paths } from '@vivarium/broker/metadata'
import { parentOf } from '@vivarium/zookeeper-protocol'
import { dryRunNotice, ensembleOptions, explain, openEnsemble, reporterOn } from '../../backup/options.ts'
import type { CommandIo } from '../../io.ts'
import { changeOptions, isDryRun, takesTime } from '../../tool/conventions.ts'
import type { Output } from '../../tool/output.ts'
import { type Given, ToolError, tool } from '../../tool/tool.ts'
import { type Difference, describe, differences, type History, iso, type Tree } from './history.ts'
import { znodesOf } from './recursive-deletions.ts'
import { pathIn, readHistory, sourceOptions } from './sources.ts'

const spec = {
  name: 'vivarium zk restore',
  about: 'Restore a subtree of znodes to its state at a given time.',
  misuseExitCode: 2,
  plainWords: { subject: 'path' },
  options: {
    ...sourceOptions,
    ...ensembleOptions,
    at: { ...takesTime, about: 'The time to return to.' },
    exact: {
      about: 'Restore the exact state at --at, even if a recursive deletion was in progress then.',
      yieldsAbbreviations: true,
    },
    ...changeOptions,
  },
  examples: [
    'vivarium zk restore /app --at 10m --dry-run',
    'vivarium zk restore /app --at 2026-01-31T08:00:00Z --data-dir /var/lib/zookeeper --zookeeper zk1:2181',
    'vivarium zk restore /app --at 1d --backup /mnt/backups',
  ],
  notes:
    'Znodes that were created after that time are deleted. Ephemeral znodes are neither restored nor deleted.',
} as const

const kafkaFolder = /^(.*)\/(config|brokers)\/topics$/

export const run = tool<keyof typeof spec.options>(spec, (...given) => restore(...given).catch(explain))

async function restore(options: Given<typeof spec>, io: CommandIo, out: Output): Promise<number> {
  const path = pathIn(options)
  const untilMs = Number(options.required('at'))
  const isPlanOnly = isDryRun(options)
  const ensemble = await openEnsemble(options)
  await using zk = ensemble.zk
  const root = (ensemble.chroot + path).replace(/(?<=.)\/$/, '')
  const isWanted = (znodePath: string) => isWithin(znodePath, root) && !isWithin(znodePath, '/zookeeper')
  const reporter = reporterOn(io)
  const query = { isWanted, untilMs, listsChanges: false, warn: reporter.warn }
  await zk.sync()
  const zxidBeforeReading = zk.lastZxid
  const history = await readHistory(options, query)
  const { tree, fromMs, toMs, covers, lastZxid } = history
  if (untilMs < fromMs) throw new ToolError(`The history reaches back only to ${iso(fromMs)}`)
  // Logs that end before --at are not necessarily stale, because the ensemble may have been idle. Compare
  // their last zxid with the ensemble's last zxid to find out.
  await zk.sync()
  const areLogsStale = lastZxid !== null && (lastZxid < zxidBeforeReading || lastZxid > zk.lastZxid)
  if (areLogsStale && toMs < untilMs)
    throw new ToolError(
      `These logs end at ${iso(toMs)}, before --at, so a restore would also undo the changes in between. Fix: use the logs of a server that was running at ${iso(untilMs)}, or pass --at ${iso(toMs)}`,
    )
  if (!options.has('exact')) undoUnfinishedDeletions(history, reporter.warn)
  if (root !== '/' && !tree.has(root)) throw new ToolError(`The history has no znode ${root} at ${iso(toMs)}`)
  const live = await zk.walk(root, znodePath => isWanted(znodePath) && covers(znodePath))
  // Never restore Kafka's own znodes. Some hold epochs and producer ids, which must not decrease. Restoring
  // Kafka's other znodes would not work either, because running brokers would not notice the change.
  const chroots: string[] = []
  for (const chroot of new Set([...live.keys()].flatMap(znodePath => kafkaFolder.exec(znodePath)?.[1] ?? [])))
    if ((await zk.exists(chroot + paths.controllerEpoch)) !== null) chroots.push(chroot)
  for (const chroot of chroots) reporter.warn(`Kafka's own znodes in ${chroot || '/'} are left as they are`)
  let changes = plan(live, tree, chroots, reporter.warn)
  if (lastZxid === null && toMs < untilMs) {
    reporter.warn(
      `The last backup before --at is from ${iso(toMs)}. Changes and deletions between those two times are undone too`,
    )
    changes = changes.filter(change => {
      if (change.after !== undefined || Number(live.get(change.path)!.stat.ctime) >= untilMs) return true
      reporter.warn(
        `${change.path} is left as it is, because it was created after the backup but before --at. To undo that too, pass --at ${iso(toMs)}`,
      )
      return false
    })
  }
  out.text(
    `The history reaches back to ${iso(fromMs)}. Changes needed to restore ${root} to its state at ${iso(toMs)}: ${changes.length}.\n`,
  )
  for (const { data, text } of changes.map(describe)) out.result(data, text)
  if (!isPlanOnly) {
    // Each write is conditional on the znode's version, so that a change made after the plan was computed is
    // not overwritten.
    for (const { path, before, after } of changes.filter(({ before }) => before !== undefined).reverse()) {
      const { version, aversion } = live.get(path)!.stat
      if (after === undefined) await zk.delete(path, version)
      if (after !== undefined && after.data !== before!.data) await zk.setData(path, dataOf(after), version)
      if (after !== undefined && !isDeepStrictEqual(after.acl, before!.acl))
        await zk.setAcl(path, after.acl, aversion)
    }
    const created = changes.flatMap(({ before, after }) => (before === undefined ? [after!] : []))
    // Each znode has a counter that numbers its sequential children. Recreating a znode, as an interrupted
    // restore or an application may have done, resets that counter. Find the existing znodes whose counter is
    // lower than at the target time, so that `createZnodes` can advance the counter.
    const withLowCounter = [...tree.values()].filter(({ path, sequence }) => {
      const znode = live.get(path)
      if (znode === undefined || isEphemeral(znode.stat) || !isRestorable(path, chroots)) return false
      return savedOf(path, znode).sequence < sequence
    })
    await createZnodes(zk, created, withLowCounter, reporter)
  }
  out.text(isPlanOnly ? dryRunNotice : 'The restore is complete.\n')
  return 0
}

/**
 * Adds znodes back to `tree` if a recursive deletion was in progress at the target time and had already
 * removed them.
 */
function undoUnfinishedDeletions(
  { tree, unfinishedDeletions }: History,
  warn: (message: string) => void,
): void {
  for (const deletion of unfinishedDeletions) {
    const removed = znodesOf(deletion).filter(({ path }) => !tree.has(path))
    for (const znode of removed) tree.set(znode.path, znode)
    if (removed.length > 0)
      warn(
        `--at falls inside a recursive deletion of ${deletion.path}, which began at ${iso(deletion.startMs)}. The ${removed.length} znodes that it had already removed are restored too. To leave them out, pass --exact`,
      )
  }
}

/**
 * Whether a znode may be restored. The root znode may not, nor may the znodes that belong to the Kafka
 * clusters in `chroots`.
 */
function isRestorable(path: string, chroots: readonly string[]): boolean {
  return path !== '/' && chroots.every(chroot => kindOf(path, chroot) === 'application')
}

/** Yields a path and then its ancestors, without the root. */
function* pathAndAncestors(path: string): Generator<string> {
  for (let current = path; current !== '/'; current = parentOf(current)!) yield current
}

function plan(
  live: ReadonlyMap<string, LiveZnode>,
  past: Tree,
  chroots: readonly string[],
  warn: (message: string) => void,
): Difference[] {
  const ephemerals = new Set(live.keys().filter(path => isEphemeral(live.get(path)!.stat)))
  const ephemeralBySubtree = new Map<string, string>()
  for (const ephemeral of ephemerals)
    for (const path of pathAndAncestors(ephemeral)) ephemeralBySubtree.set(path, ephemeral)
  const now = new Map(Array.from(live, ([path, znode]) => [path, savedOf(path, znode)]))
  return differences(now, past).filter(({ path, after }) => {
    if (!isRestorable(path, chroots)) return false
    // An ephemeral znode prevents the deletion of its ancestors, and the creation of znodes below it.
    const blocker =
      after === undefined
        ? ephemeralBySubtree.get(path)
        : pathAndAncestors(path).find(ancestor => ephemerals.has(ancestor))
    if (blocker !== undefined && (blocker !== path || after !== undefined))
      warn(`${path} is left as it is, because ${blocker} is ephemeral`)
    return blocker === undefined
  })
}
