import { applyReset, planReset, queueEffect } from '@vivarium/jobs/internal'
import { Admin, type Cluster, type ShareGroupInfo } from '@vivarium/kafka-client'
import { queueProgress } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { readAhead } from '@vivarium/platform/internal/base'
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
import { deleteGroup } from '../../../kafka-tools/groups.ts'
import { wholeOrPartial } from '../../../kafka-tools/partial-lists.ts'
import { announcedTarget, resetOptions } from '../../../kafka-tools/reset-target.ts'
import { rejectionOf } from '../../../kafka-tools/server-error.ts'
import { columnWidth, paddedTable } from '../../../kafka-tools/table.ts'
import { namedPartitions } from '../../../kafka-tools/words.ts'
import { type CommonOption, type Options, UsageError } from '../../../tool/options.ts'
import type { Output } from '../../../tool/output.ts'
import { ToolError, tool } from '../../../tool/tool.ts'
import { jobAction, jobActions, jobOptions, noteFailingJobs, resetInWords } from './queue-actions.ts'
import { printMembers, printProgress, printStates } from './share-group-tables.ts'

const spec = {
  name: 'kafka-share-groups',
  about: 'List, describe, delete and reset share groups (queues).',
  plainWords: { actions, subject: 'group' },
  options: {
    ...groupOptions,
    describe: { about: 'Print the start offsets and lag of groups.' },
    'delete-offsets': { about: 'Delete the offsets of a group without members for some topics.' },
    timeout: { argument: '<ms>', about: 'How long to retry.', default: '30000' },
    'to-earliest': resetOptions['to-earliest'],
    'to-latest': resetOptions['to-latest'],
    'to-datetime': resetOptions['to-datetime'],
  },
  short: {
    ...groupGrammar,
    about: 'List, describe, delete and reset share groups (queues), and get past a job that keeps failing.',
    plainWords: { ...groupGrammar.plainWords, actions: [...actions, ...jobActions] },
    options: { ...groupGrammar.options, ...jobOptions },
    translate: (given: Options) =>
      given.among(jobActions).length > 0 ? given : groupGrammar.translate(given),
    notes:
      'A reset needs --execute or --dry-run. Without --topic, it covers all topics of the group.\nIt drops the unfinished jobs before the new offset, and repeats the finished ones after it.\nTo get past one job, use: vivarium queues move-job GROUP --job TOPIC-PARTITION@OFFSET',
    name: 'vivarium queues',
    examples: [
      'vivarium queues list --state',
      'vivarium queues describe thumbnails',
      'vivarium queues failing thumbnails',
      'vivarium queues reset-offsets thumbnails --topic uploads --to-earliest --execute',
    ],
  },
  examples: [
    'kafka-share-groups.sh --bootstrap-server 127.0.0.1:9092 --describe --group thumbnails',
    'kafka-share-groups.sh --bootstrap-server 127.0.0.1:9092 --describe --group thumbnails --members',
    'kafka-share-groups.sh --bootstrap-server 127.0.0.1:9092 --group thumbnails --topic uploads --reset-offsets --to-earliest --execute',
  ],
} as const

type Name = keyof typeof spec.options
type Given = Options<Name | CommonOption>
type Action = (typeof actions)[number]

const scenarios = ['to-datetime', 'to-earliest', 'to-latest'] as const
const states = ['Empty', 'Stable', 'Dead']

/** Apache's kafka-share-groups. */
export const run = tool<Name>(
  spec,
  async (options, io, out) => {
    const retryForMs = options.integer('timeout', { min: 1 }) ?? 30_000
    const action = io.isShortName
      ? (options as Options).action([...actions, ...jobActions])
      : options.action(actions, '--list, --describe, --delete, --reset-offsets, --delete-offsets.')
    if (action === 'failing' || action === 'move-job' || action === 'drop-job')
      return withCluster(options, io, jobAction(action, options as Options, out), { retryForMs })
    const all: Options = options
    all.refuseWith(action, ['job', 'dead-letter-topic'])
    const problem = problemOf(action, options)
    if (problem !== null) throw new UsageError(`Option [${action}] ${problem}`)
    refuseIdleFilters(options)
    return withCluster(options, io, cluster => handlers[action](cluster, options, io, out), { retryForMs })
  },
  (message, io) => io.stdout.write(`\nError: ${message}\n`),
)

/** Says which options an action lacks, or has too many of. */
function problemOf(action: Action, options: Given): string | null {
  const isOne = action === 'reset-offsets' || action === 'delete-offsets'
  if (options.has('group') && options.has('all-groups'))
    return 'takes either [group] or [all-groups], not both.'
  if (isOne && options.values('group').length !== 1) return 'takes one [group].'
  if (action !== 'list' && !options.has('group') && !options.has('all-groups'))
    return 'takes one of these options: [all-groups], [group]'
  if (action === 'describe' && options.among(['members', 'offsets', 'state']).length > 1)
    return 'takes at most one of these options: [members], [offsets], [state]'
  if (action === 'describe' && (options.value('state') ?? '') !== '')
    return 'does not take a value for [state]'
  if (action === 'delete-offsets' && !options.has('topic'))
    return 'takes the following options: [group], [topic]'
  if (action !== 'reset-offsets') return null
  if (options.among(['execute', 'dry-run']).length !== 1) return 'takes the option: [execute] or [dry-run]'
  if (!options.has('topic') && !options.has('all-topics'))
    return 'takes one of these options: [all-topics], [topic]'
  if (options.among(scenarios).length !== 1)
    return 'takes one of these options: [to-datetime], [to-earliest], [to-latest]'
  return null
}

const handlers: Record<
  Action,
  (cluster: Cluster, options: Given, io: CommandIo, out: Output) => Promise<number>
> = {
  async list(cluster, options, _, out) {
    const wanted = statesIn(options.value('state'), states)
    const ids = await wholeOrPartial(out, partial => shareGroupIds(cluster, partial))
    if (!options.has('state')) {
      for (const id of ids) out.result({ id }, `${id}\n`)
      return 0
    }
    const groups = await new Admin(cluster).describeShareGroups(ids)
    const rows = groups
      .filter(({ state }) => wanted.length === 0 || wanted.includes(state))
      .map(({ groupId: id, state }) => ({ data: { id, state }, cells: [id, state] }))
    paddedTable(out, [columnWidth(15, ids), 0], ['GROUP', 'STATE'], rows)
    return 0
  },

  async describe(cluster, options, io, out) {
    let exitCode = 0
    const isVerbose = options.has('verbose')
    const admin = new Admin(cluster)
    /** Reads a group, and returns a function that prints it. */
    const read = async (id: string) => {
      const [group] = await admin.describeShareGroups([id])
      const { state } = group
      if (state === 'Dead' || options.has('members'))
        return { state, print: () => printMembers(group, isVerbose, out) }
      if (options.has('state')) {
        const coordinator = await cluster.coordinatorOf('group', id)
        return { state, print: () => printStates(group, coordinator, isVerbose, out) }
      }
      const offsets = await admin.listShareGroupOffsets(id)
      const notice = io.isShortName ? await noteFailingJobs(cluster, id, options as Options) : null
      const print = () => {
        printProgress(id, offsets, isVerbose, out)
        if (notice !== null) out.notice(notice)
      }
      return { state, print }
    }
    for await (const [id, { state, print }] of readAhead(await groupIds(cluster, options), read)) {
      if (state === 'Dead') {
        out.result({ group: id, error: 'does not exist' }, `\nError: Share group '${id}' does not exist.\n`)
        exitCode = 1
        continue
      }
      if (state === 'Empty') io.stderr.write(`\nShare group '${id}' has no active members.\n`)
      print()
    }
    return exitCode
  },

  async delete(cluster, options, _, out) {
    if (options.has('dry-run')) {
      const groups = await new Admin(cluster).describeShareGroups(await groupIds(cluster, options))
      return printDryRun(
        groups.map(group => ({ group: group.groupId, problem: obstacleOf(group) })),
        out,
      )
    }
    const deleted: string[] = []
    const failures: string[] = []
    for (const id of await groupIds(cluster, options)) {
      const [group] = await new Admin(cluster).describeShareGroups([id])
      const problem = problemWithDeletion(group) ?? (await deleteGroup(cluster, id))
      out.result(problem === null ? { deleted: id } : { group: id, error: problem }, '')
      if (problem === null) deleted.push(id)
      else failures.push(`* Group '${id}' could not be deleted due to: ${problem}`)
    }
    return printDeletions('share', deleted, failures, out)
  },

  async 'reset-offsets'(cluster, options, io, out) {
    const id = options.required('group')
    const [{ state }] = await new Admin(cluster).describeShareGroups([id])
    if (state !== 'Empty' && state !== 'Dead') throw new ToolError(`Share group '${id}' is not empty.`)
    const before = io.isShortName && state !== 'Dead' ? await queueProgress(cluster, id) : []
    const partitions = options.has('topic')
      ? await namedPartitions(cluster, options.values('topic'))
      : await new Admin(cluster).listShareGroupOffsets(id)
    const target = announcedTarget(options, io, out)
    const changes = await planReset(cluster, partitions, [], target, message =>
      io.stderr.write(`${message}\n`),
    )
    if (options.has('execute')) await applyReset(cluster, { id, isShare: true }, changes)
    const positions = new Map(before.map(position => [partitionKey(position), position]))
    const effects = changes.map(change => queueEffect(positions.get(partitionKey(change)), change))
    const results = changes.map(({ topic, partition, offset }, at) => ({
      group: id,
      topic,
      partition,
      offset,
      ...(io.isShortName && effects[at]),
    }))
    printNewOffsets(results, out)
    if (io.isShortName) out.notice(resetInWords(effects, options.has('execute')))
    return 0
  },

  async 'delete-offsets'(cluster, options, _, out) {
    const id = options.required('group')
    const topics = [...new Set(options.values('topic'))].sort()
    if (options.has('dry-run')) {
      const [group] = await new Admin(cluster).describeShareGroups([id])
      return printDryRun([{ group: id, topics, problem: obstacleOf(group) }], out)
    }
    const rows = []
    for (const topic of topics) {
      const error = await rejectionOf(new Admin(cluster).deleteShareGroupOffsets(id, [topic]))
      rows.push({ data: { topic, error }, cells: [topic, error === null ? 'Successful' : `Error: ${error}`] })
    }
    paddedTable(out, [columnWidth(15, topics), 0], ['TOPIC', 'STATUS'], rows, '\n')
    return rows.some(({ data }) => data.error !== null) ? 1 : 0
  },
}

async function groupIds(cluster: Cluster, options: Given): Promise<readonly string[]> {
  return options.has('all-groups') ? shareGroupIds(cluster) : options.values('group')
}

function obstacleOf({ state }: ShareGroupInfo): string | null {
  if (state === 'Dead') return 'there is no such share group'
  return state === 'Empty' ? null : 'it has active members'
}

function problemWithDeletion({ groupId, state }: ShareGroupInfo): string | null {
  if (state === 'Dead') return `Group '${groupId}' is not a share group.`
  return state === 'Empty' ? null : `Share group '${groupId}' is not EMPTY.`
}

async function shareGroupIds(cluster: Cluster, { mayBePartial = false } = {}): Promise<string[]> {
  const groups = await new Admin(cluster).listGroups({ types: ['share'], mayBePartial })
  return groups.map(({ groupId }) => groupId)
}
