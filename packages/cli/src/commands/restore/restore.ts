import { existsSync } from 'node:fs'
import { inParallel } from '@vivarium/backup/internal'
import { Admin, type Cluster } from '@vivarium/kafka-client'
import { splitList } from '@vivarium/platform/internal/base'
import { dryRunNotice, explain } from '../../backup/options.ts'
import type { CommandIo } from '../../io.ts'
import { clusterOptions, withCluster } from '../../kafka-tools/client-properties.ts'
import { failureText, isFailure } from '../../kafka-tools/server-error.ts'
import { changeOptions, isDryRun } from '../../tool/conventions.ts'
import { type Options, UsageError } from '../../tool/options.ts'
import { Progress, transferText } from '../../tool/progress.ts'
import { type Given, tool } from '../../tool/tool.ts'
import { backupOptions, restoreFromBackup } from './from-backup.ts'
import { type PartitionPlan, type Plan, planRestore, type Wishes } from './plan.ts'
import { restore } from './remote-logs.ts'
import { describePartition, headingOf } from './report.ts'

const spec = {
  name: 'vivarium restore',
  about: 'Restore a cluster or some topics from a backup, or a topic from remote storage.',
  words: '[<backup directory>] [<topic>]',
  defaultCluster: 'local',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    topic: {
      argument: '<topic>',
      about: 'The topic to restore, even if it was deleted. With --backup, a list of topics.',
    },
    to: {
      argument: '<topic>',
      about: 'Restore into this topic instead. It is created if it does not exist.',
    },
    ...changeOptions,
    partitions: { argument: '<0,1,…>', about: 'Restore only these partitions.' },
    'topic-id': { argument: '<id>', about: 'The topic id, if several topics have had the same name.' },
    'leader-epoch': {
      argument: '<epoch>',
      about: 'Which lineage, by its last leader epoch; default: the newest that the topic has lost.',
    },
    'replication-factor': {
      argument: '<count>',
      about: 'Replication factor of a new topic; default: that of the source, or the broker’s default.',
    },
    ...backupOptions,
  },
  examples: [
    'vivarium restore /mnt/backups --dry-run',
    'vivarium restore /mnt/backups orders --to orders-restored',
    'vivarium restore orders --dry-run',
  ],
  notes:
    'Only empty partitions are filled, so stop their producers first. Offsets are kept. No existing object is changed.',
} as const

const newTopicConfigs = {
  'remote.storage.enable': 'true',
  'cleanup.policy': 'delete',
  'retention.ms': '-1',
  'retention.bytes': '-1',
}

/** Plans a restore, and has the partition leaders execute it. */
export const run = tool<keyof typeof spec.options>(spec, async (given, io, out) => {
  const options = withWords(given)
  const replicationFactor = options.integer('replication-factor', { min: 1, max: 32_767 })
  const isPlanOnly = isDryRun(options)
  const isBackup = options.has('backup')
  const [misplaced] = (options as Options).among(
    isBackup ? ['partitions', 'topic-id', 'leader-epoch'] : Object.keys(backupOptions),
  )
  if (misplaced !== undefined)
    throw new UsageError(`--${misplaced} cannot be used ${isBackup ? 'with' : 'without'} --backup`)
  if (isBackup) return restoreFromBackup(options, io, out).catch(explain)
  const wishes = wishesIn(options)
  return withCluster(options, io, async cluster => {
    const plan = await planRestore(cluster, wishes)
    const nameOf = ({ partition }: PartitionPlan) => `${wishes.target}-${partition}`
    out.text(headingOf(wishes, plan))
    if (out.isJson) for (const warning of plan.warnings) io.stderr.write(`Warning: ${warning}\n`)
    for (const planned of plan.partitions) out.text(describePartition(nameOf(planned), planned, out.size))
    out.text(isPlanOnly ? `\n${dryRunNotice}` : '\n')
    const outcomes = isPlanOnly
      ? new Map<PartitionPlan, Outcome>()
      : await execute(cluster, wishes, plan, { replicationFactor, io })
    for (const planned of plan.partitions) {
      const outcome = outcomes.get(planned)
      const text =
        outcome === undefined
          ? ''
          : `${nameOf(planned)}: ${outcome.status === 'restored' ? `restored; its log end offset is ${outcome.logEndOffset}` : `failed: ${outcome.problem}`}\n`
      out.result({ topic: wishes.target, sourceTopicId: plan.topicId, ...planned, ...outcome }, text)
    }
    return plan.partitions.some(
      planned => planned.status === 'refused' || outcomes.get(planned)?.status === 'failed',
    )
      ? 1
      : 0
  })
})

/**
 * Turns the positional arguments into options. A topic name cannot contain a slash or a colon, so an argument
 * that contains either is the location of the backups.
 */
function withWords(options: Given<typeof spec>): Given<typeof spec> {
  const added = new Map<'backup' | 'topic', string[]>()
  for (const word of options.words) {
    const name = /[/\\:]|^\.\.?$/.test(word) ? 'backup' : 'topic'
    if (options.has(name) || added.has(name))
      throw new UsageError(
        `${word} is one ${name === 'topic' ? 'topic too many; separate topics with commas' : 'place too many'}`,
      )
    added.set(name, [word])
  }
  const [topic] = added.get('topic') ?? []
  if (topic !== undefined && !options.has('backup') && !added.has('backup') && existsSync(topic))
    throw new UsageError(
      `${topic} is ambiguous: write ./${topic} for the directory, or --topic ${topic} for a topic in remote storage`,
    )
  return options.with(added)
}

function wishesIn(options: Given<typeof spec>): Wishes {
  const topic = options.required('topic')
  const partitions = splitList(options.filled('partitions')).map(word => {
    if (!/^\d{1,9}$/.test(word)) throw new UsageError(`--partitions takes numbers such as 0,1, not ${word}`)
    return Number(word)
  })
  const leaderEpoch = options.integer('leader-epoch', { min: 0 })
  return {
    topic,
    target: options.filled('to') ?? topic,
    topicId: options.filled('topic-id'),
    partitions,
    leaderEpoch,
  }
}

type Outcome = { status: 'restored'; logEndOffset: number } | { status: 'failed'; problem: string }

async function execute(
  cluster: Cluster,
  { topic, target }: Wishes,
  { topicId, newTopic, partitions }: Plan,
  { replicationFactor, io }: { replicationFactor: number | null; io: CommandIo },
): Promise<Map<PartitionPlan, Outcome>> {
  const pending = partitions.filter(({ status }) => status === 'restorable')
  if (newTopic !== null && pending.length > 0) {
    const created = { ...newTopic, ...(replicationFactor !== null && { replicationFactor }) }
    await new Admin(cluster).createTopics([{ name: target, ...created, configs: newTopicConfigs }])
  }
  const outcomes = new Map<PartitionPlan, Outcome>()
  const progress = new Progress(io)
  const startedMs = performance.now()
  const totalBytes = pending.reduce((sum, { lineage }) => sum + lineage!.sizeBytes, 0)
  const copied = new Map<number, number>()
  let doneBytes = 0
  const restoreOne = async ({ partition, lineage }: PartitionPlan): Promise<Outcome> => {
    const onProgress = (copiedBytes: number) => {
      doneBytes += copiedBytes - (copied.get(partition) ?? 0)
      copied.set(partition, copiedBytes)
      progress.show(
        `${target}: in progress, ${transferText(doneBytes, totalBytes, performance.now() - startedMs)}`,
      )
    }
    try {
      const logEndOffset = await restore(
        cluster,
        { topic: target, partition },
        { topic, topicId, lineage: lineage! },
        onProgress,
      )
      return { status: 'restored', logEndOffset }
    } catch (error) {
      if (!isFailure(error)) throw error
      return { status: 'failed', problem: failureText(error) }
    }
  }
  await inParallel(pending, async planned => outcomes.set(planned, await restoreOne(planned)))
  return outcomes
}
