// The parts that kafka-consumer-groups and kafka-share-groups share.

import type { PartitionOffset } from '@vivarium/kafka-client'
import { splitList } from '@vivarium/platform/internal/base'
import { dryRunNotice } from '../tool/conventions.ts'
import { type Options, UsageError } from '../tool/options.ts'
import type { Output } from '../tool/output.ts'
import { clusterOptions } from './client-properties.ts'
import { paddedTable } from './table.ts'

export const actions = ['list', 'describe', 'delete', 'reset-offsets', 'delete-offsets'] as const

export const groupOptions = {
  ...clusterOptions,
  list: { about: 'List groups.' },
  describe: { about: 'Print the committed offsets and consumer lag of groups.' },
  delete: { about: 'Delete groups without members.' },
  'reset-offsets': { about: 'Reset the offsets of a group without members.' },
  'delete-offsets': { about: 'Delete a group’s committed offsets for some topics.' },
  group: { argument: '<id>', isRepeatable: true, about: 'The group.' },
  'all-groups': { about: 'All groups.' },
  topic: { argument: '<name[:0,1]>', isRepeatable: true, about: 'The topic, or some of its partitions.' },
  'all-topics': { about: 'All topics in which the group has offsets.' },
  members: { about: 'Describe members instead of offsets.' },
  offsets: { about: 'Describe offsets, which is the default.' },
  state: {
    argument: '[states]',
    valueWhenBare: '',
    about: 'Describe the state. With --list: show states, or only groups in the given ones.',
  },
  verbose: { about: 'Show more details.' },
  'dry-run': { about: 'Only show what a reset or a deletion would do.' },
  execute: { about: 'Execute the reset.' },
} as const

/** Refuses options that seem to narrow a change, but would not. */
export function refuseIdleFilters(options: Options): void {
  if (options.has('delete') && options.has('topic'))
    throw new UsageError('--delete removes whole groups, and takes no --topic. Fix: use --delete-offsets')
  for (const action of ['delete', 'delete-offsets', 'reset-offsets'])
    options.refuseWith(action, ['state', 'type', 'members', 'offsets'])
}

/** Parses the comma-separated group states of `--state`, ignoring case. */
export function statesIn(list: string | null, states: readonly string[]): string[] {
  return splitList(list).map(text => {
    const known = states.find(state => state.toLowerCase() === text.toLowerCase())
    if (known !== undefined) return known
    throw new UsageError(`Invalid state list '${text}'. Valid states are: ${states.join(', ')}`)
  })
}

/** Prints which groups were deleted and which deletions failed. Returns the exit code. */
export function printDeletions(kind: string, deleted: string[], failures: string[], out: Output): number {
  const names = deleted.map(id => `'${id}'`).join(', ')
  if (failures.length === 0) {
    out.text(`Deletion of requested ${kind} groups (${names}) was successful.\n`)
    return 0
  }
  out.text(`\nError: Deletion of some ${kind} groups failed:\n${failures.join('\n')}\n`)
  if (deleted.length > 0) out.text(`\nThese ${kind} groups were deleted successfully: ${names}\n`)
  return 1
}

export function printNewOffsets(
  offsets: readonly (PartitionOffset & { group: string })[],
  out: Output,
): void {
  const rows = offsets.map(data => ({ data, cells: [data.group, data.topic, data.partition, data.offset] }))
  paddedTable(out, [30, 30, 10, 15], ['GROUP', 'TOPIC', 'PARTITION', 'NEW-OFFSET'], rows, '\n')
}

/**
 * Prints what `--delete` or `--delete-offsets` would remove. Returns the exit code: 1 if the deletion would
 * fail for a group.
 */
export function printDryRun(
  planned: readonly { group: string; topics?: readonly string[]; problem: string | null }[],
  out: Output,
): number {
  for (const { group, topics, problem } of planned) {
    const what =
      topics === undefined ? `group ${group}` : `the offsets of group ${group} in ${topics.join(', ')}`
    const text = problem === null ? `Would delete ${what}.` : `Could not delete ${what}: ${problem}.`
    out.result({ group, topics, error: problem, isDryRun: true }, `${text}\n`)
  }
  out.notice(dryRunNotice)
  return planned.some(({ problem }) => problem !== null) ? 1 : 0
}
