import { applyReset, planReset } from '@vivarium/jobs/internal'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import { clusterOptions, withCluster } from '../../kafka-tools/client-properties.ts'
import { committedOffsets, describeGroup } from '../../kafka-tools/groups.ts'
import { partitionsOf } from '../../kafka-tools/offsets.ts'
import { resetOptions, resetScenarios, resetTargetOf } from '../../kafka-tools/reset-target.ts'
import { listTopics } from '../../kafka-tools/topics-by-broker.ts'
import { UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'
import { type Given, ToolError, tool } from '../../tool/tool.ts'

const { 'to-current': _, ...targets } = resetOptions

const spec = {
  name: 'kafka-streams-application-reset',
  about: 'Reset a stopped stream application: reset its input offsets, and delete its internal topics.',
  options: {
    'application-id': { argument: '<id>', about: 'The application.' },
    'bootstrap-server': { ...clusterOptions['bootstrap-server'], deprecatedNames: ['bootstrap-servers'] },
    'config-file': clusterOptions['command-config'],
    'input-topics': { argument: '<topic,topic>', about: 'Input topics to reprocess.' },
    'internal-topics': {
      argument: '<topic,topic>',
      about: 'Internal topics to delete. Default: all of the application’s.',
    },
    ...targets,
    force: { about: 'Remove members that are still active, for example after a crash.' },
    'dry-run': { about: 'Only show what would be done.' },
    execute: { about: 'Accepted for compatibility.' },
  },
  unsupported: {
    'from-file':
      'reset the offsets with kafka-consumer-groups.sh --reset-offsets --from-file, and then run this tool without --input-topics',
    'intermediate-topics': 'skip to their end with kafka-consumer-groups.sh --reset-offsets --to-latest',
  },
  examples: [
    'kafka-streams-application-reset.sh --bootstrap-server 127.0.0.1:9092 --application-id shop --input-topics orders --dry-run',
    'kafka-streams-application-reset.sh --bootstrap-server 127.0.0.1:9092 --application-id shop --input-topics orders',
    'kafka-streams-application-reset.sh --bootstrap-server 127.0.0.1:9092 --application-id shop --input-topics orders,uploads --dry-run',
  ],
  notes:
    'A reset deletes all state, whatever its target: to replay only the last day, use vivarium rewind. Also delete the local state of each instance, which this tool cannot reach.',
} as const

type Options = Given<typeof spec>

/** Apache's kafka-streams-application-reset. */
export const run = tool<keyof typeof spec.options>(
  spec,
  async (options, io, out) => {
    const application = options.required('application-id')
    if (options.among(resetScenarios.filter(name => name !== 'to-current')).length > 1)
      throw new UsageError('Only one reset target can be given')
    return withCluster(options, io, async cluster => {
      await checkInactive(cluster, application, options.has('force'))
      if (options.has('dry-run'))
        out.text(
          '----Dry run displays the actions which will be performed when running Streams Reset Tool----\n',
        )
      const { internal, lookalikes } = await internalTopicsOf(cluster, application, options)
      if (lookalikes.length > 0)
        out.notice(
          `Keeping ${lookalikes.join(', ')}, which ${application} has not created. To delete such a topic, name it with --internal-topics.`,
        )
      warnOfLostState(internal, options, out)
      const areAllFound = await resetInput(cluster, application, options, out)
      await deleteInternalTopics(cluster, internal, options, out)
      if (lookalikes.length > 0 && !options.has('dry-run')) await markAsOurs(cluster, application, out)
      return areAllFound ? 0 : 1
    })
  },
  (message, io) => io.stderr.write(`ERROR: ${message}\n`),
)

/** A target such as `--by-duration P1D` looks like a replay of one day, but the older state is deleted too. */
function warnOfLostState(internal: readonly string[], options: Options, out: Output): void {
  const [target] = options.among(
    resetScenarios.filter(name => name !== 'to-current' && name !== 'to-earliest'),
  )
  if (target !== undefined && internal.some(name => name.endsWith('-changelog')))
    out.notice(
      `Warning: the reset deletes all state, and with --${target} the records before that target will not rebuild it. To keep the older state, use vivarium rewind.`,
    )
}

async function checkInactive(cluster: Cluster, application: string, isForced: boolean): Promise<void> {
  const members = (await describeGroup(cluster, application))?.members ?? []
  if (members.length === 0) return
  if (!isForced)
    throw new ToolError(
      `Consumer group '${application}' is still active and has following members: ${members.map(({ memberId }) => memberId).join(', ')}. Make sure to stop all running application instances before running the reset tool. You can use option '--force' to remove active members from the group.`,
    )
  await new Admin(cluster).removeMembersFromConsumerGroup(application, members)
}

/** Resets the offsets of the input topics. Returns whether all of them exist. */
async function resetInput(
  cluster: Cluster,
  application: string,
  options: Options,
  out: Output,
): Promise<boolean> {
  const wanted = listOf(options.value('input-topics'))
  if (wanted.length === 0) {
    out.text('No input or intermediate topics specified. Skipping seek.\n')
    return true
  }
  out.text(`Reset-offsets for input topics [${wanted.join(', ')}]\n`)
  const existing = new Set(
    (await listTopics(cluster, name => wanted.includes(name))).map(({ name }) => name!),
  )
  const missing = wanted.filter(name => !existing.has(name))
  if (missing.length > 0)
    out.text(
      `Following input topics are not found, skipping them\n${missing.map(name => `Topic: ${name}\n`).join('')}`,
    )
  const topicPartitions = await partitionsOf(cluster, [...existing])
  const committed = await committedOffsets(cluster, application)
  const offsets = await planReset(cluster, topicPartitions, committed, resetTargetOf(options), message =>
    out.text(`${message}\n`),
  )
  out.text(`Following input topics offsets will be reset to (for consumer group ${application})\n`)
  for (const { committed: _, ...tp } of offsets)
    out.result(tp, `Topic: ${tp.topic} Partition: ${tp.partition} Offset: ${tp.offset}\n`)
  if (!options.has('dry-run')) await applyReset(cluster, { id: application }, offsets)
  out.text('Done.\n')
  return missing.length === 0
}

/** Returns the topics to delete, and those that only have such a name. Throws a ToolError if one of them may belong to another application. */
async function internalTopicsOf(cluster: Cluster, application: string, options: Options) {
  const named = listOf(options.value('internal-topics'))
  const isInternal = (name: string) =>
    name.startsWith(`${application}-`) &&
    /-(changelog|repartition|subscription-registration-topic|subscription-response-topic)$/.test(name)
  const internal = (await listTopics(cluster, isInternal)).map(({ name }) => name!)
  const foreign = named.filter(name => !internal.includes(name))
  if (foreign.length > 0)
    throw new ToolError(
      `Invalid topic specified for option '--internal-topics': ${foreign.join(', ')}. Internal topics of this application: ${internal.join(', ') || 'none'}`,
    )
  if (named.length > 0) return { internal: named, lookalikes: [] }
  const { lookalikesAmong } = await import('@vivarium/backup/internal')
  const lookalikes = await lookalikesAmong(cluster, application, { names: internal })
  const own = internal.filter(name => !lookalikes.includes(name))
  // The topics of the application `shop-v2` also begin with `shop-`.
  for (const { groupId } of await new Admin(cluster).listGroups()) {
    const isOfGroup = (name: string) =>
      name.startsWith(`${groupId}-`) && name.includes('-', groupId.length + 1)
    const ambiguous = groupId.startsWith(`${application}-`) ? own.filter(isOfGroup) : []
    if (ambiguous.length > 0)
      throw new ToolError(
        `Nothing was reset, because ${ambiguous.join(', ')} may belong to the application ${groupId}. Fix: name the topics to delete with --internal-topics`,
      )
  }
  return { internal: own, lookalikes }
}

/** Without a topic of descriptions, a second reset would take the application for one of Apache's, and go by names. */
async function markAsOurs(cluster: Cluster, application: string, out: Output): Promise<void> {
  const { descriptionsTopicOf } = await import('@vivarium/streams/internal')
  const configs = { 'cleanup.policy': 'compact' }
  await new Admin(cluster).createTopics([{ name: descriptionsTopicOf(application), partitions: 1, configs }])
  out.notice(
    `Created ${descriptionsTopicOf(application)} again, empty, so that a later reset also spares the other topics.`,
  )
}

async function deleteInternalTopics(
  cluster: Cluster,
  toDelete: readonly string[],
  options: Options,
  out: Output,
): Promise<void> {
  out.text(
    `Deleting ${listOf(options.value('internal-topics')).length > 0 ? 'specified' : 'inferred'} internal topics [${toDelete.join(', ')}]\n`,
  )
  if (!options.has('dry-run') && toDelete.length > 0) await new Admin(cluster).deleteTopics(toDelete)
  for (const topic of toDelete) out.result({ deleted: topic }, '')
  out.text('Done.\n')
}

function listOf(text: string | null): string[] {
  return (text ?? '').split(',').filter(word => word !== '')
}
