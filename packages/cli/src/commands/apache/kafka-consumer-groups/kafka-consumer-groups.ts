import { applyReset, planReset, type ResetTarget } from '@vivarium/jobs/internal'
import {
  Admin,
  type Cluster,
  type PartitionOffset,
  ServerError,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { counted, readAhead, splitList } from '@vivarium/platform/internal/base'
import { decodeInput } from '../../../input-encoding.ts'
import type { CommandIo } from '../../../io.ts'
import { withCluster } from '../../../kafka-tools/client-properties.ts'
import { groupGrammar } from '../../../kafka-tools/group-grammar.ts'
import {
  actions,
  groupOptions,
  printDeletions,
  printDryRun,
  printNewOffsets,
  refuseIdleFilters,
  statesIn,
} from '../../../kafka-tools/group-tools.ts'
import {
  committedOffsets,
  deleteGroup,
  deleteOffsets,
  describeGroup,
  type GroupDescription,
  groupsOf,
} from '../../../kafka-tools/groups.ts'
import { parseCsv } from '../../../kafka-tools/offset-reset.ts'
import { byTopicAndPartition, noteUnavailable } from '../../../kafka-tools/offsets.ts'
import { wholeOrPartial } from '../../../kafka-tools/partial-lists.ts'
import { announcedTarget, resetOptions, resetScenarios } from '../../../kafka-tools/reset-target.ts'
import { errorText } from '../../../kafka-tools/server-error.ts'
import { paddedTable } from '../../../kafka-tools/table.ts'
import { namedPartitions } from '../../../kafka-tools/words.ts'
import { type CommonOption, type Options, UsageError } from '../../../tool/options.ts'
import type { Output } from '../../../tool/output.ts'
import { tool } from '../../../tool/tool.ts'
import { readNamedFile } from '../../../tool/tool-error.ts'
import { printLagSummary, printMembers, printOffsets, printStates, readersAmong } from './group-tables.ts'

const spec = {
  name: 'kafka-consumer-groups',
  about: 'List, describe, delete and reset consumer groups.',
  plainWords: { actions, subject: 'group' },
  options: {
    ...groupOptions,
    timeout: { argument: '<ms>', about: 'How long to retry.', default: '5000' },
    type: {
      argument: '[types]',
      valueWhenBare: '',
      about: 'With --list: show types, or only groups of the given ones (classic, consumer).',
    },
    ...resetOptions,
    'from-file': { argument: '<csv>', about: 'Reset to the offsets in a file (topic,partition,offset).' },
    export: { about: 'Print a reset as CSV.' },
  },
  short: {
    ...groupGrammar,
    options: {
      ...groupGrammar.options,
      'by-duration': {
        argument: '<duration>',
        about: 'Reset to the first record that is not older than this, such as 2h.',
      },
      wide: { synonyms: ['lag'], about: 'List states, members and lag, also outside a terminal.' },
    },
    notes:
      'Without --execute, a reset only shows the new offsets. Without --topic, it covers all topics of the group.',
    name: 'vivarium groups',
    everydayOptions: [
      'bootstrap-server',
      'command-config',
      'all-groups',
      'members',
      'state',
      'to-offset',
      'shift-by',
      'dry-run',
      'execute',
    ],
    examples: [
      'vivarium groups list --wide          # with the lag of each group',
      'vivarium groups describe billing',
      'vivarium groups reset-offsets billing --topic orders --to start --execute',
      'vivarium groups reset-offsets billing --to 2h --execute',
      'vivarium groups delete billing --dry-run',
    ],
  },
  examples: [
    'kafka-consumer-groups.sh --bootstrap-server 127.0.0.1:9092 --describe --group billing',
    'kafka-consumer-groups.sh --bootstrap-server 127.0.0.1:9092 --list --state',
    'kafka-consumer-groups.sh --bootstrap-server 127.0.0.1:9092 --group billing --topic orders --reset-offsets --to-earliest --execute',
  ],
} as const

type Name = keyof typeof spec.options
type Given = Options<Name | CommonOption | 'wide'>

const scenarios = [...resetScenarios, 'from-file'] as const

/** Apache's kafka-consumer-groups. */
export const run = tool<Name>(
  spec,
  async (options, io, out) => {
    const action = checkedAction(options)
    const retryForMs = options.integer('timeout', { min: 1 }) ?? 5_000
    return withCluster(options, io, cluster => handlers[action](cluster, options, io, out), { retryForMs })
  },
  (message, io) => io.stdout.write(`\nError: ${message}\n`),
)

async function noteShareGroups(cluster: Cluster, out: Output): Promise<void> {
  const groups = await new Admin(cluster).listGroups({ mayBePartial: true })
  const count = groups.filter(({ type }) => type === 'share').length
  if (count > 0) out.notice(`Not shown: ${counted(count, 'share group')}. See: vivarium queues list`)
}

function checkedAction(options: Given): (typeof actions)[number] {
  const action = options.action(actions)
  refuseIdleFilters(options)
  const hasGroup = options.has('group') || options.has('all-groups')
  if (options.has('group') && options.has('all-groups'))
    throw new UsageError(`Option [${action}] takes only one of these options: [all-groups], [group]`)
  if (action !== 'list' && !(action === 'delete-offsets' ? options.has('group') : hasGroup))
    throw new UsageError(`Option [${action}] takes one of these options: [all-groups], [group]`)
  if (action === 'delete-offsets' && !options.has('topic'))
    throw new UsageError('Option [delete-offsets] takes the following options: [topic]')
  if (action === 'describe' && options.among(['members', 'offsets', 'state']).length > 1)
    throw new UsageError(
      `Option [describe] takes at most one of these options: [members], [offsets], [state]`,
    )
  if (action === 'describe' && (options.value('state') ?? '') !== '')
    throw new UsageError('Option [describe] does not take a value for [state]')
  if (action === 'reset-offsets') {
    const chosen = options.among(scenarios)
    if (chosen.length !== 1)
      throw new UsageError(
        `Option [reset-offsets] takes one of these options: ${scenarios.map(name => `[${name}]`).join(', ')}`,
      )
    if (options.has('execute') && options.has('dry-run'))
      throw new UsageError('Option [reset-offsets] only accepts one of [execute], [dry-run]')
    if (!options.has('topic') && !options.has('all-topics') && !options.has('from-file'))
      throw new UsageError('One of the reset scopes should be defined: --all-topics, --topic.')
  }
  return action
}

const handlers: Record<
  (typeof actions)[number],
  (cluster: Cluster, options: Given, io: CommandIo, out: Output) => Promise<number>
> = {
  async list(cluster, options, io, out) {
    const showsState = options.has('state')
    const showsType = options.has('type')
    const wanted = statesIn(options.value('state'), states)
    const all = await wholeOrPartial(out, partial =>
      groupsOf(cluster, wanted, splitList(options.value('type')), partial),
    )
    const isWanted = await partitionFilter(cluster, options, io)
    const groups = isWanted === null ? all : await readersAmong(cluster, all, isWanted, out)
    if (options.has('wide') || out.isForTerminal) {
      await printLagSummary(cluster, groups, showsType, out)
      await noteShareGroups(cluster, out)
      return 0
    }
    if (!showsState && !showsType) {
      for (const group of groups) out.result(group, `${group.id}\n`)
      return 0
    }
    const widths = [Math.max(25, ...groups.map(({ id }) => id.length)), 20, 20]
    const cells = (id: string, type: string, state: string) => [
      id,
      ...(showsType ? [type] : []),
      ...(showsState ? [state] : []),
    ]
    const rows = groups.map(data => ({ data, cells: cells(data.id, data.type, data.state) }))
    paddedTable(out, widths, cells('GROUP', 'TYPE', 'STATE'), rows)
    return 0
  },

  async describe(cluster, options, io, out) {
    let exitCode = 0
    const found: GroupDescription[] = []
    const ids = await wholeOrPartial(out, partial => groupIds(cluster, options, partial))
    for await (const [id, group] of readAhead(ids, id => describeGroup(cluster, id))) {
      if (group === null) {
        out.result(
          { group: id, error: 'does not exist' },
          `\nError: Consumer group '${id}' does not exist.\n`,
        )
        exitCode = 1
        continue
      }
      found.push(group)
      if (group.state === 'Empty') io.stderr.write(`\nConsumer group '${id}' has no active members.\n`)
      else if (group.state !== 'Stable')
        io.stderr.write(`\nWarning: Consumer group '${id}' is rebalancing.\n`)
    }
    if (options.has('members')) printMembers(found, options.has('verbose'), out)
    else if (options.has('state')) await printStates(cluster, found, out)
    else {
      const isWanted = await partitionFilter(cluster, options, io)
      noteUnavailable(out, await printOffsets(cluster, found, isWanted, out))
    }
    return exitCode
  },

  async delete(cluster, options, _, out) {
    if (options.has('dry-run')) {
      const planned = []
      const ids = await groupIds(cluster, options)
      for await (const [group, found] of readAhead(ids, id => describeGroup(cluster, id)))
        planned.push({ group, problem: (await shareGroupRefusal(cluster, group)) ?? obstacleOf(found) })
      return printDryRun(planned, out)
    }
    const failures: string[] = []
    const deleted: string[] = []
    for (const id of await groupIds(cluster, options)) {
      const problem = (await shareGroupRefusal(cluster, id)) ?? (await deleteGroup(cluster, id))
      if (problem === null) deleted.push(id)
      else failures.push(`* Group '${id}' could not be deleted due to: ${problem}`)
    }
    for (const id of deleted) out.result({ deleted: id }, '')
    for (const failure of failures) out.result({ error: failure }, '')
    return printDeletions('consumer', deleted, failures, out)
  },

  async 'reset-offsets'(cluster, options, io, out) {
    if (!options.has('execute') && !options.has('dry-run') && !options.has('export'))
      io.stderr.write('WARN: No action will be performed as the --execute option is missing.\n')
    const groups = await groupIds(cluster, options)
    const file = options.value('from-file')
    const fromFile = file === null ? null : parseCsv(decodeInput(await readNamedFile(file)), groups)
    // Fails for a topic or partition that does not exist, before any group is changed.
    const byTopic = Map.groupBy([...(fromFile?.values() ?? [])].flat(), ({ topic }) => topic)
    await namedPartitions(
      cluster,
      [...byTopic].map(([topic, all]) => `${topic}:${all.map(({ partition }) => partition)}`),
    )
    await checkCovered(cluster, options, [...byTopic.values()].flat())
    let exitCode = 0
    const commonTarget = fromFile === null ? announcedTarget(options, io, out) : null
    const results: (PartitionOffset & { group: string })[] = []
    const plan = async (group: string) => {
      const state = (await describeGroup(cluster, group))?.state ?? 'Dead'
      if (state !== 'Empty' && state !== 'Dead') return { activeState: state }
      const committed = await committedOffsets(cluster, group)
      const given = fromFile?.get(group) ?? []
      const partitions = fromFile === null ? await scopeOf(cluster, options, committed) : given
      const target: ResetTarget = commonTarget ?? { to: 'given', offsets: given }
      const warnings: string[] = []
      const changes = await planReset(cluster, partitions, committed, target, text => warnings.push(text))
      return { partitions, changes, warnings }
    }
    // A group that is really reset is examined immediately before that.
    for await (const [group, planned] of readAhead(groups, plan, options.has('execute') ? 1 : undefined)) {
      if (planned.activeState !== undefined) {
        out.result(
          { group, error: `is ${planned.activeState}` },
          `\nError: Assignments can only be reset if the group '${group}' is inactive, but the current state is ${planned.activeState}.\n`,
        )
        exitCode = 1
        continue
      }
      const { partitions, changes, warnings } = planned
      if (io.isShortName && options.has('all-topics') && partitions.length === 0) {
        out.notice(
          `Group ${group} has no committed offsets. Fix: check its name, or name a topic with --topic`,
        )
        // With an explicit --all-topics, Apache's tool succeeds.
        if (!options.order.includes('all-topics')) exitCode = 1
      }
      for (const warning of warnings) io.stderr.write(`${warning}\n`)
      if (options.has('execute')) await applyReset(cluster, { id: group }, changes)
      results.push(...changes.map(({ topic, partition, offset }) => ({ group, topic, partition, offset })))
    }
    if (options.has('export')) {
      for (const { group, topic, partition, offset } of results)
        out.result(
          { group, topic, partition, offset },
          `${groups.length > 1 ? `"${group}",` : ''}${topic},${partition},${offset}\n`,
        )
      return exitCode
    }
    printNewOffsets(results, out)
    return exitCode
  },

  async 'delete-offsets'(cluster, options, _, out) {
    const group = options.required('group')
    const partitions = await namedPartitions(cluster, options.values('topic'))
    if (options.has('dry-run')) {
      // Check only that the group exists, not that it is empty. A group with active members still allows
      // deleting the offsets of topics to which it does not subscribe.
      const problem = (await describeGroup(cluster, group)) === null ? obstacleOf(null) : null
      return printDryRun([{ group, topics: options.values('topic'), problem }], out)
    }
    const results = await deleteOffsets(cluster, group, partitions)
    const hasFailed = results.some(({ code }) => code !== 0)
    const topics = [...new Set(partitions.map(({ topic }) => topic))].join(',')
    out.text(
      hasFailed
        ? `Encountered some partition level error, see the follow-up details:\n`
        : `Request succeed for deleting offsets with topic ${topics} group ${group}\n`,
    )
    const rows = results.map(({ topic, partition, code }) => ({
      data: { topic, partition, error: code === 0 ? null : errorText(code) },
      cells: [topic, partition, code === 0 ? 'Successful' : `Error: ${errorText(code)}`],
    }))
    paddedTable(out, [30, 15, 15], ['TOPIC', 'PARTITION', 'STATUS'], rows, '\n')
    return hasFailed ? 1 : 0
  },
}

/** Under the short name, `--topic` narrows a list or a description. Apache's tool ignores it there. */
async function partitionFilter(cluster: Cluster, options: Given, { isShortName }: CommandIo) {
  if (!isShortName || !options.has('topic')) return null
  const names = new Set((await namedPartitions(cluster, options.values('topic'))).map(partitionName))
  return (partition: TopicPartition) => names.has(partitionName(partition))
}

/** The reason why a group cannot be deleted now; null if it can. */
function obstacleOf(group: GroupDescription | null): string | null {
  if (group === null) return 'it does not exist'
  return group.members.length > 0 ? 'it has active members' : null
}

/** Brokers delete a group of any type, and the workers of a deleted share group would get all records again. */
async function shareGroupRefusal(cluster: Cluster, id: string): Promise<string | null> {
  try {
    const [group] = await new Admin(cluster).describeConsumerGroups([id])
    return group.type === 'share' ? 'it is a share group, which only kafka-share-groups.sh deletes' : null
  } catch (error) {
    // The deletion gets the same error, and reports it in Apache's words.
    if (error instanceof ServerError) return null
    throw error
  }
}

async function groupIds(cluster: Cluster, options: Given, { mayBePartial = false } = {}): Promise<string[]> {
  if (!options.has('all-groups')) return [...options.values('group')]
  return (await groupsOf(cluster, [], [], { mayBePartial })).map(({ id }) => id)
}

/** The partitions to reset. */
async function scopeOf(
  cluster: Cluster,
  options: Given,
  committed: readonly PartitionOffset[],
): Promise<TopicPartition[]> {
  if (options.has('topic')) return namedPartitions(cluster, options.values('topic'))
  return committed.toSorted(byTopicAndPartition)
}

/** A reset from a file changes every partition in the file, so `--topic` must cover them all. */
async function checkCovered(
  cluster: Cluster,
  options: Given,
  inFile: readonly TopicPartition[],
): Promise<void> {
  if (!options.has('topic') || inFile.length === 0) return
  const named = new Set((await namedPartitions(cluster, options.values('topic'))).map(partitionName))
  const other = inFile.map(partitionName).find(name => !named.has(name))
  if (other !== undefined)
    throw new UsageError(
      `The file also resets ${other}, which --topic does not name. Fix: remove that line, or --topic`,
    )
}

const states = [
  'PreparingRebalance',
  'CompletingRebalance',
  'Stable',
  'Dead',
  'Empty',
  'Assigning',
  'Reconciling',
]
