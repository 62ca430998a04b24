import {
  describeShortfall,
  type MirrorStatus,
  type Promotion,
  type previewMirror,
  type previewPromotion,
} from '@vivarium/backup/internal'
import { counted } from '@vivarium/platform/internal/base'
import { quoted } from '../../installation.ts'
import type { Output } from '../../tool/output.ts'
import { formatDuration, formatZonedTime } from '../../tool/quantities.ts'

const textOf = (lines: readonly string[]) => lines.map(line => `${line}\n`).join('')

/** Prints the plan of a mirror, and returns the exit code. */
export function printPreview(items: Awaited<ReturnType<typeof previewMirror>>, out: Output): number {
  const headings = {
    blocked: 'Cannot be copied until you act:',
    copied: 'Will be copied:',
    'not copied': 'Will not be copied:',
  }
  for (const [outcome, heading] of Object.entries(headings)) {
    const section = items.filter(item => item.outcome === outcome)
    if (section.length > 0) out.text(`${heading}\n`)
    for (const item of section)
      out.result(item, `  ${item.kind === 'other' ? '' : `${item.kind} `}${item.name}: ${item.detail}\n`)
  }
  return Number(items.some(({ outcome }) => outcome === 'blocked'))
}

/** Prints the status of a mirror, and returns the exit code. */
export function printStatus(status: MirrorStatus & { isComplete?: boolean }, out: Output): number {
  const { state, sourceClusterId, holder, silentMs, progress, topics, isComplete } = status
  const verdicts = {
    none: 'This cluster has no mirror.',
    running: `The mirror of cluster ${sourceClusterId} is running, as ${holder}.`,
    silent: `The mirror of cluster ${sourceClusterId} is not running. Its last heartbeat was ${formatDuration(silentMs)} ago.`,
    promoted: `The mirror of cluster ${sourceClusterId} has been promoted.`,
  }
  const lines = [verdicts[state]]
  if (progress !== null) {
    const { partitions, lagRecords, lagMs, failing, unmatched = [], hanging = [] } = progress
    if (partitions > 0)
      lines.push(
        `Lag at the last heartbeat: ${counted(lagRecords, 'record')} and ${(lagMs / 1000).toFixed(1)} s, in ${counted(partitions, 'partition')}.`,
      )
    lines.push(
      ...completenessOf(progress),
      ...failing.map(({ task, reason }) => `Mirroring ${task} fails: ${reason}`),
      ...unmatched.map(pattern => `--topic ${pattern} matches no topic of the source.`),
      ...hanging,
    )
  }
  const { copying = [], others = [] } = Object.groupBy(topics, topic =>
    topic.state === 'copying' ? 'copying' : 'others',
  )
  for (const topic of others)
    lines.push(`Topic ${topic.name} is ${topic.state}${topic.reason === null ? '' : `: ${topic.reason}`}`)
  if (others.length > 0) lines.push('See docs/guides/mirror.md#stopped-topics.')
  if (copying.length > 0) lines.push(`Mirrored topics: ${copying.map(({ name }) => name).join(', ')}`)
  lines.push(...safetyRemarks(status))
  if (isComplete !== undefined && state === 'promoted')
    lines.push('It copies nothing more. Run vivarium mirror reset before you start a new one.')
  else if (isComplete !== undefined)
    lines.push(
      isComplete
        ? 'The copy has every record that the source had when the wait began.'
        : progress?.hanging?.length
          ? 'The copy cannot be promoted yet.'
          : 'The copy is not complete.',
    )
  out.result(status, textOf(lines))
  const hasProblems = [others, progress?.failing, progress?.unmatched, progress?.hanging].some(
    list => list?.length,
  )
  return Number(state === 'silent' || hasProblems || isComplete === false)
}

function safetyRemarks({
  lessSafe,
  fewerReplicas = [],
}: Pick<MirrorStatus, 'lessSafe' | 'fewerReplicas'>): string[] {
  return [
    ...lessSafe.map(
      ({ topic, weaknesses }) =>
        `Topic ${topic} is less safe than its source, with ${weaknesses.join(' and ')}.`,
    ),
    ...fewerReplicas.map(one => `Topic ${one.topic} has ${describeShortfall(one.topic, one)}`),
  ]
}

function completenessOf({
  partitions,
  stoppedCount,
  caughtUpMs,
  unfinishedPartitions,
}: NonNullable<MirrorStatus['progress']>): string[] {
  if (partitions === 0)
    return ['No topic was being copied at the last heartbeat, so any record may be missing here.']
  const lines = [`Records that the source received after ${formatZonedTime(caughtUpMs)} may be missing here.`]
  if (unfinishedPartitions > 0)
    lines.push(
      `The first copy of ${counted(unfinishedPartitions, 'partition')} is not complete, so older records are missing too.`,
    )
  if (stoppedCount > 0)
    lines.push(
      `These figures leave out ${counted(stoppedCount, 'stopped topic')}, where any record may be missing.`,
    )
  return lines
}

export function printPromotionPreview(
  preview: Awaited<ReturnType<typeof previewPromotion>>,
  out: Output,
): void {
  const verdict = 'The source stands still, and the copy has reached its end.'
  out.result(preview, textOf([verdict, ...safetyRemarks(preview), ...preview.leftOut.map(leftOutText)]))
}

function leftOutText({ topic, reason }: Promotion['leftOut'][number]): string {
  return `Topic ${topic} was not copied: ${reason}`
}

/** Prints a promotion, and returns the exit code. `reachTarget` has the options that name the target. */
export function printPromotion(
  promotion: Promotion,
  { isExact, reachTarget }: { isExact: boolean; reachTarget: readonly string[] },
  out: Output,
): number {
  const { partitions, stopped, closed, groupsInUse, groupsOnlyAtTarget, leftOut, progress } = promotion
  const topics = new Set(partitions.map(({ topic }) => topic))
  const lines = [
    topics.size === 0
      ? `No topic ${closed.length === 0 ? 'is left to promote' : 'could be promoted'}.`
      : `Promoted ${counted(topics.size, 'topic')} with ${counted(partitions.length, 'partition')}. Producers can write now.`,
  ]
  if (!isExact && topics.size > 0)
    lines.push(
      ...(progress === null
        ? ['The mirror has left no report, so any record may be missing.']
        : completenessOf(progress)),
      'The newest topics and committed offsets may be missing, so consumers may get records again.',
      'A transaction may be torn: committed in some partitions, and aborted or missing in others.',
      'A group may have committed offsets for records whose results are missing.',
    )
  for (const { topic, partition, abortedTransactions: count } of partitions)
    if (count > 0) lines.push(`Aborted ${counted(count, 'open transaction')} in ${topic}-${partition}.`)
  if (promotion.interrupted !== undefined && topics.size > 0)
    lines.push(...interruptedText(promotion.interrupted))
  lines.push(...safetyRemarks(promotion))
  for (const { topic, configs } of promotion.suspended) {
    const entries = Object.entries(configs).map(entry => entry.join('='))
    const target = reachTarget.map(quoted).join(' ')
    lines.push(
      `Retention is suspended for topic ${topic}, because it would delete the records that --keep-for has saved. To restore it:`,
      `  vivarium kafka-configs ${target} --alter --topic ${topic} --add-config ${entries.join()}`,
    )
  }
  for (const { topic, reason } of stopped)
    lines.push(`Topic ${topic} had stopped earlier, and may differ from the source: ${reason}`)
  for (const group of groupsInUse)
    lines.push(`Group ${group} has kept its own offsets, because it has members or is further ahead here.`)
  for (const group of groupsOnlyAtTarget)
    lines.push(
      `Group ${group} has offsets here that the source does not have. If you deleted them there, delete them here before the group starts.`,
    )
  lines.push(...leftOut.map(leftOutText))
  for (const { topic, reason } of closed)
    lines.push(
      `Topic ${topic} stays closed: ${reason}`,
      '  Fix: start its brokers, and run this command again.',
    )
  out.result({ ...promotion, isExact }, textOf(lines))
  return Number(closed.length > 0)
}

function interruptedText({ groups, transactions }: NonNullable<Promotion['interrupted']>): string[] {
  const lines = [
    ...(typeof transactions === 'string'
      ? [`The aborted transactions cannot be listed: ${transactions}`]
      : transactions.map(
          ({ topic, partition, producerId, firstOffset }) =>
            `The transaction of producer ${producerId} from offset ${firstOffset} of ${topic}-${partition} may have been committed at the source.`,
        )),
    ...(typeof groups === 'string'
      ? [`The groups cannot be listed: ${groups}`]
      : groups.map(
          ({ groupId, lag }) =>
            `Group ${groupId} continues ${counted(lag, 'offset')} before the end, and may repeat work that it has committed.`,
        )),
  ]
  return lines.length === 0 ? [] : [...lines, 'See docs/guides/second-site.md#applications-after-a-failover.']
}
