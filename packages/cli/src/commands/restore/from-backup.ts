import { planRestore, restoreBackup, sizeOf } from '@vivarium/backup/internal'
import { splitList } from '@vivarium/platform/internal/base'
import { dryRunNotice, ensembleOptions, openConnections, placeOptions } from '../../backup/options.ts'
import type { CommandIo } from '../../io.ts'
import { keyValues } from '../../kafka-tools/client-properties.ts'
import { takesRate } from '../../tool/conventions.ts'
import { type Options, UsageError } from '../../tool/options.ts'
import type { Output } from '../../tool/output.ts'

export const backupOptions = {
  ...placeOptions,
  ...ensembleOptions,
  'backup-id': { argument: '<id>', about: 'The backup to restore.', default: 'the newest' },
  'skip-topic': { argument: '<topic>', about: 'Leave out this topic of the backup.', isRepeatable: true },
  'topic-config': {
    argument: '<key=value>',
    about: 'Override a configuration of the backup’s topics.',
    isRepeatable: true,
  },
  throttle: { ...takesRate, about: 'Maximum rate of restoring a backup.' },
} as const

export async function restoreFromBackup(options: Options, io: CommandIo, out: Output): Promise<number> {
  const listOf = (name: string) => options.values(name).flatMap(text => splitList(text))
  const sources = listOf('topic')
  const targets = options.has('to') ? listOf('to') : sources
  if (options.has('topic') && sources.length === 0) throw new UsageError('Option topic is empty')
  if (
    targets.length !== sources.length ||
    [sources, targets].some(names => new Set(names).size < names.length)
  )
    throw new UsageError('Name each --topic once, and give --to a different name for each')
  const wishes = {
    ...(sources.length > 0 && { topics: new Map(sources.map((name, at) => [name, targets[at]!])) }),
    backupId: options.filled('backup-id'),
    excludedTopics: listOf('skip-topic'),
    replicationFactor: options.integer('replication-factor', { min: 1, max: 32_767 }),
    configs: Object.fromEntries(options.values('topic-config').flatMap(keyValues)),
  }
  await using connections = await openConnections(options, io, Number.POSITIVE_INFINITY)
  const plan = await planRestore(connections, wishes)
  const { id, clusterId, znodes } = plan.backup
  out.text(`Backup ${id} of cluster ${clusterId} is intact. Plan:\n`)
  for (const { source, target, action, positions } of plan.topics) {
    const groups = [...new Set([...positions.commits, ...positions.shares].map(({ groupId }) => groupId))]
    const sizeBytes = sizeOf(source.partitions)
    out.result(
      {
        backupId: id,
        topic: target.name,
        sourceTopic: source.name,
        action,
        partitions: target.partitions,
        sizeBytes,
        groups,
      },
      `  ${action} topic ${target.name}: ${out.size(sizeBytes)}, partitions: ${target.partitions}, groups: ${groups.length}\n`,
    )
  }
  if (plan.isWhole)
    out.text(`  add missing users, quotas, ACLs, configurations and znodes, as of zxid ${znodes.zxid}\n`)
  if (!options.has('dry-run')) await restoreBackup(connections, plan)
  out.text(options.has('dry-run') ? dryRunNotice : 'The restore is complete.\n')
  return 0
}
