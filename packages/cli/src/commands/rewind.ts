import { type RewindPlan, rewindApplication, sizeOf, withRewindPlan } from '@vivarium/backup/internal'
import { ensembleOptions, explain, openConnections, placeOptions } from '../backup/options.ts'
import { clusterOptions } from '../kafka-tools/client-properties.ts'
import { changeOptions, dryRunNotice, isDryRun, takesRate, takesTime } from '../tool/conventions.ts'
import { UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { formatZonedTime } from '../tool/quantities.ts'
import { tool } from '../tool/tool.ts'

const spec = {
  name: 'vivarium rewind',
  about:
    'Take a stopped stream application back to a backup, so that it processes the records since then again.',
  words: '<application>',
  defaultCluster: 'local',
  misuseExitCode: 2,
  options: {
    ...clusterOptions,
    ...placeOptions,
    before: { ...takesTime, about: 'Take the newest backup from before this time.' },
    'backup-id': { argument: '<id>', about: 'Take this backup.', default: 'the newest' },
    ...changeOptions,
    ...ensembleOptions,
    throttle: { ...takesRate, about: 'Maximum rate of restoring the state.' },
  },
  examples: [
    'vivarium rewind shop --backup /mnt/backups --before 1d --dry-run',
    'vivarium rewind shop --backup /mnt/backups --before 2h',
  ],
  notes:
    'Only the application’s internal topics and offsets change. Its outputs keep their records. After an interruption, run the command again.',
} as const

/** Restores the state and the offsets of one stream application. */
export const run = tool<keyof typeof spec.options>(spec, async (options, io, out) => {
  const [applicationId, ...more] = options.words
  if (applicationId === undefined || more.length > 0)
    throw new UsageError('Name one application, and give its backups with --backup')
  if (options.has('before') && options.has('backup-id'))
    throw new UsageError('Pass either --before or --backup-id, not both')
  const isPlanOnly = isDryRun(options)
  const wishes = { applicationId, backupId: options.filled('backup-id'), beforeMs: options.number('before') }
  await using connections = await openConnections(options, io, Number.POSITIVE_INFINITY).catch(explain)
  await withRewindPlan(connections, wishes, async plan => {
    printPlan(plan, out)
    if (!isPlanOnly) await rewindApplication(connections, plan)
  }).catch(explain)
  out.text(isPlanOnly ? `${dryRunNotice}\n` : `The rewind is complete. Start ${applicationId} again.\n`)
})

function printPlan({ applicationId, backup, restored, deleted, replays }: RewindPlan, out: Output): void {
  const names = restored.map(({ source }) => source.name)
  const dropped = deleted.filter(name => !names.includes(name))
  const lines = [
    ...restored.map(({ source }) => `replace topic ${source.name}: ${out.size(sizeOf(source.partitions))}`),
    ...dropped.map(name => `delete topic ${name}`),
    ...replays.map(
      ({ topic, partition, from, to }) => `process ${topic}-${partition} again: offsets ${from} to ${to - 1}`,
    ),
    ...(replays.length === 0 ? ['process no record again'] : []),
  ]
  out.result(
    { application: applicationId, backupId: backup.id, restored: names, deleted: dropped, replays },
    [
      `Plan to rewind ${applicationId} to backup ${backup.id}, of ${formatZonedTime(backup.timeMs)}:`,
      ...lines.map(line => `  ${line}`),
      'The output topics keep their old results, and get the new ones too. Calls to services are repeated.\n',
    ].join('\n'),
  )
}
