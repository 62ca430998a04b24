import { counted } from '@vivarium/platform/internal/base'
import type { PartitionPlan, Plan, Wishes } from './plan.ts'
import type { Lineage } from './remote-logs.ts'

/** Describes the source and the target of a restore. */
export function headingOf(
  { topic, target }: Wishes,
  { topicId, otherTopicIds, newTopic, warnings }: Plan,
): string {
  const creation =
    newTopic === null
      ? ''
      : `, a new topic with ${counted(newTopic.partitions, 'partition')} and unlimited retention`
  return lines([
    `Source: ${topic} with the id ${topicId}`,
    ...otherTopicIds.map(
      id => `        Remote storage also has an earlier topic of this name: --topic-id ${id}`,
    ),
    `Target: ${target}${creation}`,
    ...warnings.map(warning => `Warning: ${warning}`),
    '',
  ])
}

/** Describes what a restore does to a partition, and what it cannot bring back. */
export function describePartition(name: string, plan: PartitionPlan, size: FormatSize): string {
  const { status, problem, lineage, otherLineages, unreadable, offsetsBeyondEnd } = plan
  const summary =
    status === 'intact'
      ? 'nothing to restore; the log has these records'
      : lineage === null
        ? 'no lineage'
        : summaryOf(lineage, size)
  const { gaps = [], openTransactions = [] } = status === 'intact' ? {} : (lineage ?? {})
  const details = [
    ...(problem === null ? [] : [`Cannot be restored. ${problem}`]),
    ...gaps.map(
      ({ startOffset, endOffset }) =>
        `Gap: offsets ${startOffset} to ${endOffset - 1} are missing. Consumers skip them.`,
    ),
    ...unreadable.map(message => `Unreadable: ${message}`),
    ...openTransactions.map(
      ({ producerId, firstOffset }) =>
        `Aborted: the open transaction of producer ${producerId}, from offset ${firstOffset} on.`,
    ),
    ...offsetsBeyondEnd.map(
      ({ groupId, topic, offset }) =>
        `Beyond the end: the group ${groupId} has committed offset ${offset} in ${topic}. Reset it, or it will skip new records.`,
    ),
    ...otherLineages.map(
      other =>
        `Another lineage: ${summaryOf(other, size)}. Choose it with --leader-epoch ${other.leaderEpoch}.`,
    ),
  ]
  return lines([`${name}: ${summary}`, ...details.map(detail => `  ${detail}`)])
}

type FormatSize = (sizeBytes: number) => string

function summaryOf(
  { startOffset, endOffset, segmentCount, sizeBytes, leaderEpoch, maxTimestampMs }: Lineage,
  size: FormatSize,
): string {
  const time = new Date(maxTimestampMs)
  const newest =
    maxTimestampMs < 0 || Number.isNaN(time.getTime()) ? '' : `, newest record ${time.toISOString()}`
  return `offsets ${startOffset} to ${endOffset - 1}, ${counted(segmentCount, 'segment')}, ${size(sizeBytes)}, leader epoch ${leaderEpoch}${newest}`
}

function lines(texts: readonly string[]): string {
  return texts.map(text => `${text}\n`).join('')
}
