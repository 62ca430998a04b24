import type { ShareGroupInfo } from '@vivarium/kafka-client'
import type { CommandIo } from '../../io.ts'
import { clusterOptions, connect } from '../../kafka-tools/client-properties.ts'
import type { Cluster } from '../../kafka-tools/cluster.ts'
import { deleteGroup } from '../../kafka-tools/groups.ts'
import { resetOffsets } from '../../kafka-tools/offset-reset.ts'
import { resetOptions, resetTargetOf } from '../../kafka-tools/reset-target.ts'
import { ServerError } from '../../kafka-tools/server-error.ts'
import { columnWidth, row } from '../../kafka-tools/table.ts'
import { namedPartitions, splitList } from '../../kafka-tools/words.ts'
import { type CommonOption, type Options, UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'
import { ToolError, tool } from '../../tool/tool.ts'
import { printMembers, printProgress, printStates } from './share-group-tables.ts'

const spec = {
  name: 'kafka-share-groups',
  about: 'List, describe, delete and reset share groups (queues).',
  plainWords: {
    actions: ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets'],
    subject: 'group',
  },
  options: {
    ...clusterOptions,
    list: { about: 'List groups.' },
    describe: { about: 'Print the start offsets and lag of groups.' },
    delete: { about: 'Delete groups without members.' },
    'reset-offsets': { about: 'Reset the offsets of a group without members.' },
    'delete-offsets': { about: 'Delete the offsets of a group without members for some topics.' },
    group: { argument: '<id>', isRepeatable: true, about: 'The group.' },
    'all-groups': { about: 'All groups.' },
    topic: { argument: '<name[:0,1]>', isRepeatable: true, about: 'The topic, or some of its partitions.' },
    'all-topics': { about: 'All topics that the group has read.' },
    timeout: { argument: '<ms>', about: 'How long to retry.', default: '30000' },
    members: { about: 'Describe members instead of offsets.' },
    offsets: { about: 'Describe offsets, which is the default.' },
    state: {
      argument: '[states]',
      valueWhenBare: '',
      about: 'Describe the state. With --list: show states, or only groups in the given ones.',
    },
    verbose: { about: 'Show more details.' },
    'to-earliest': resetOptions['to-earliest'],
    'to-latest': resetOptions['to-latest'],
    'to-datetime': resetOptions['to-datetime'],
    'dry-run': { about: 'Only show what a reset would do.' },
    execute: { about: 'Execute the reset.' },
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

const actions = ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets'] as const
const scenarios = ['to-datetime', 'to-earliest', 'to-latest'] as const
const states = ['Empty', 'Stable', 'Dead']

/** Apache's kafka-share-groups. */
export const run = tool<Name>(
  spec,
  async (options, io, out) => {
    const action = checkedAction(options)
    const timeoutMs = options.integer('timeout', { min: 1 }) ?? 30_000
    const cluster = await connect(
      options.required('bootstrap-server'),
      options.value('command-config'),
      io,
      timeoutMs,
    )
    try {
      return await handlers[action](cluster, options, io, out)
    } finally {
      await cluster.close()
    }
  },
  (message, io) => io.stdout.write(`\nError: ${message}\n`),
)

function checkedAction(options: Given): Action {
  const [action, ...more] = options.among(actions)
  if (action === undefined || more.length > 0)
    throw new UsageError(
      'Command must include exactly one action: --list, --describe, --delete, --reset-offsets, --delete-offsets.',
    )
  const problem = problemOf(action, options)
  if (problem !== null) throw new UsageError(`Option [${action}] ${problem}`)
  return action
}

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
    const wanted = splitList(options.value('state')).map(stateName)
    const ids = await shareGroupIds(cluster)
    if (!options.has('state')) {
      for (const id of ids) out.result({ id }, `${id}\n`)
      return 0
    }
    const groups = await cluster.admin(admin => admin.describeShareGroups(ids))
    const widths = [columnWidth(15, ids), 0]
    out.text(row(widths, ['GROUP', 'STATE']))
    for (const { groupId: id, state } of groups)
      if (wanted.length === 0 || wanted.includes(state)) out.result({ id, state }, row(widths, [id, state]))
    return 0
  },

  async describe(cluster, options, io, out) {
    let exitCode = 0
    const isVerbose = options.has('verbose')
    for (const id of await groupIds(cluster, options)) {
      const [group] = await cluster.admin(admin => admin.describeShareGroups([id]))
      if (group.state === 'Dead') {
        out.result({ group: id, error: 'does not exist' }, `\nError: Share group '${id}' does not exist.\n`)
        exitCode = 1
        continue
      }
      if (group.state === 'Empty') io.stderr.write(`\nShare group '${id}' has no active members.\n`)
      if (options.has('members')) printMembers(group, isVerbose, out)
      else if (options.has('state')) printStates(group, await cluster.groupCoordinator(id), isVerbose, out)
      else printProgress(id, await cluster.admin(admin => admin.listShareGroupOffsets(id)), isVerbose, out)
    }
    return exitCode
  },

  async delete(cluster, options, _, out) {
    const deleted: string[] = []
    const failures: string[] = []
    for (const id of await groupIds(cluster, options)) {
      const [group] = await cluster.admin(admin => admin.describeShareGroups([id]))
      const problem = problemWithDeletion(group) ?? (await deleteGroup(cluster, id))?.message ?? null
      out.result(problem === null ? { deleted: id } : { group: id, error: problem }, '')
      if (problem === null) deleted.push(`'${id}'`)
      else failures.push(`* Group '${id}' could not be deleted due to: ${problem}`)
    }
    if (failures.length === 0) {
      out.text(`Deletion of requested share groups (${deleted.join(', ')}) was successful.\n`)
      return 0
    }
    out.text(`\nError: Deletion of some share groups failed:\n${failures.join('\n')}\n`)
    if (deleted.length > 0)
      out.text(`\nThese share groups were deleted successfully: ${deleted.join(', ')}\n`)
    return 1
  },

  async 'reset-offsets'(cluster, options, io, out) {
    const id = options.required('group')
    const [{ state }] = await cluster.admin(admin => admin.describeShareGroups([id]))
    if (state !== 'Empty' && state !== 'Dead') throw new ToolError(`Share group '${id}' is not empty.`)
    const partitions = options.has('topic')
      ? await namedPartitions(cluster, options.values('topic'))
      : await cluster.admin(admin => admin.listShareGroupOffsets(id))
    const topicPartitions = partitions.map(({ topic, partition }) => ({ topic, partition }))
    const offsets = await resetOffsets(cluster, topicPartitions, [], resetTargetOf(options), message =>
      io.stderr.write(`${message}\n`),
    )
    if (options.has('execute') && offsets.length > 0)
      await cluster.admin(admin => admin.alterShareGroupOffsets(id, offsets))
    const widths = [30, 30, 10, 15]
    out.text(`\n${row(widths, ['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET'])}`)
    for (const { topic, partition, offset } of offsets)
      out.result({ group: id, topic, partition, offset }, row(widths, [id, topic, partition, offset]))
    return 0
  },

  async 'delete-offsets'(cluster, options, _, out) {
    const id = options.required('group')
    const topics = [...new Set(options.values('topic'))].sort()
    const widths = [columnWidth(15, topics), 0]
    out.text(`\n${row(widths, ['TOPIC', 'STATUS'])}`)
    let exitCode = 0
    for (const topic of topics) {
      const problem = await problemOfServer(
        cluster.admin(admin => admin.deleteShareGroupOffsets(id, [topic])),
      )
      if (problem !== null) exitCode = 1
      out.result(
        { topic, error: problem },
        row(widths, [topic, problem === null ? 'Successful' : `Error: ${problem}`]),
      )
    }
    return exitCode
  },
}

async function groupIds(cluster: Cluster, options: Given): Promise<readonly string[]> {
  return options.has('all-groups') ? shareGroupIds(cluster) : options.values('group')
}

function problemWithDeletion({ groupId, state }: ShareGroupInfo): string | null {
  if (state === 'Dead') return `Group '${groupId}' is not a share group.`
  return state === 'Empty' ? null : `Share group '${groupId}' is not EMPTY.`
}

/** Returns the explanation if the brokers reject a request, or null. */
async function problemOfServer(request: Promise<void>): Promise<string | null> {
  try {
    await request
    return null
  } catch (error) {
    if (error instanceof ServerError) return error.message
    throw error
  }
}

function stateName(text: string): string {
  const known = states.find(state => state.toLowerCase() === text.toLowerCase())
  if (known === undefined)
    throw new UsageError(`Invalid state list '${text}'. Valid states are: ${states.join(', ')}`)
  return known
}

async function shareGroupIds(cluster: Cluster): Promise<string[]> {
  const groups = await cluster.admin(admin => admin.listGroups({ types: ['share'] }))
  return groups.map(({ groupId }) => groupId)
}
