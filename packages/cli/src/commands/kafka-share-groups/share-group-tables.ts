import type { ShareGroupInfo, ShareGroupProgress } from '@vivarium/kafka-client'
import { byTopicAndPartition, type TopicPartition } from '../../kafka-tools/offsets.ts'
import { columnWidth, row } from '../../kafka-tools/table.ts'
import type { Output } from '../../tool/output.ts'

// Columns and their widths equal those of Apache's kafka-share-groups, because scripts parse them.

/** Prints a group's start offset and lag in each partition. */
export function printProgress(
  group: string,
  progress: readonly ShareGroupProgress[],
  isVerbose: boolean,
  out: Output,
): void {
  if (progress.length === 0) return out.text(`\nShare group '${group}' has no offset information.\n`)
  const topicWidth = columnWidth(
    15,
    progress.map(({ topic }) => topic),
  )
  const widths = [columnWidth(15, [group]), topicWidth, 10, 13, ...(isVerbose ? [13] : []), 0]
  const epoch = (cell: string | number) => (isVerbose ? [cell] : [])
  out.text(
    `\n${row(widths, ['GROUP', 'TOPIC', 'PARTITION', ...epoch('LEADER-EPOCH'), 'START-OFFSET', 'LAG'])}`,
  )
  for (const { topic, partition, offset, lag, leaderEpoch } of progress.toSorted(byTopicAndPartition)) {
    const startOffset = offset < 0 ? '-' : offset
    const cells = [...epoch(leaderEpoch < 0 ? '-' : leaderEpoch), startOffset, lag ?? '-']
    out.result(
      { group, topic, partition, offset: offset < 0 ? null : offset, lag, leaderEpoch },
      row(widths, [group, topic, partition, ...cells]),
    )
  }
  out.text('\n')
}

export function printStates(
  group: ShareGroupInfo,
  coordinator: { id: number; host: string; port: number },
  isVerbose: boolean,
  out: Output,
): void {
  const { groupId, state, epoch, assignmentEpoch, members } = group
  const tp = `${coordinator.host}:${coordinator.port}  (${coordinator.id})`
  const widths = [columnWidth(15, [groupId]), columnWidth(25, [tp]), 15, ...(isVerbose ? [12, 17] : []), 0]
  const epochs = (...cells: (string | number)[]) => (isVerbose ? cells : [])
  const titles = [
    'GROUP',
    'COORDINATOR (ID)',
    'STATE',
    ...epochs('GROUP-EPOCH', 'ASSIGNMENT-EPOCH'),
    '#MEMBERS',
  ]
  out.text(`\n${row(widths, titles)}`)
  out.result(
    { group: groupId, coordinator, state, epoch, assignmentEpoch, members: members.length },
    row(widths, [groupId, tp, state, ...epochs(epoch, assignmentEpoch), members.length]),
  )
  out.text('\n')
}

export function printMembers({ groupId, members }: ShareGroupInfo, isVerbose: boolean, out: Output): void {
  if (members.length === 0) return
  const width = (name: 'memberId' | 'host' | 'clientId') =>
    columnWidth(
      15,
      members.map(member => member[name]),
    )
  const epoch = (cell: string | number) => (isVerbose ? [cell] : [])
  const widths = [columnWidth(15, [groupId]), width('memberId'), width('host'), width('clientId'), 12]
  if (isVerbose) widths.push(13)
  const titles = [
    'GROUP',
    'CONSUMER-ID',
    'HOST',
    'CLIENT-ID',
    '#PARTITIONS',
    ...epoch('MEMBER-EPOCH'),
    'ASSIGNMENT',
  ]
  out.text(`\n${row(widths, titles)}`)
  for (const member of members.toSorted((a, b) => (a.memberId < b.memberId ? -1 : 1))) {
    const { memberId, host, clientId, partitions } = member
    const cells = [partitions.length, ...epoch(member.epoch), assignmentText(partitions)]
    out.result({ group: groupId, ...member }, row(widths, [groupId, memberId, host, clientId, ...cells]))
  }
  out.text('\n')
}

/** Formats an assignment as `orders:0,1;payments:2`. */
function assignmentText(partitions: readonly TopicPartition[]): string {
  return [...Map.groupBy(partitions.toSorted(byTopicAndPartition), ({ topic }) => topic)]
    .map(([topic, list]) => `${topic}:${list.map(({ partition }) => partition).join(',')}`)
    .join(';')
}
