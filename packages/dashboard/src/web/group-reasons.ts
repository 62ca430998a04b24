import { transactionInWords } from '@vivarium/monitor/internal'
import { catchUpMs, statusOf } from '../api/group-status.ts'
import type { GroupDetails, GroupLook, GroupPartition } from '../api/groups.ts'
import { counted, partitionName, percent, rate, span } from './format.ts'

/** One member or partition stands out if it has more than this share of the waiting records. */
const standsOut = 0.5
const maxStalled = 3

/** Explains in sentences why a group lags, the most important reason first. */
export function reasonsOf(group: GroupDetails, nowMs: number): string[] {
  const { members, look } = group
  const partitions = subscribedOf(group)
  const waiting = partitions.filter(partition => (partition.lag ?? 0) > 0)
  const lag = sumOf(waiting)
  const reasons = lossesInWords(look, nowMs)
  // Find committed offsets beyond the end of the log. A fast consumer cannot cause a false match, because the
  // server reads the log end offsets after the committed offsets.
  const ahead = partitions.filter(
    ({ committed, end }) => committed !== null && end !== null && committed > end,
  )
  if (ahead.length > 0)
    reasons.push(
      `The committed offset is beyond the end of ${named(ahead)}, so the group may skip records that its lag does not count. ` +
        'Reset its offsets if the topic was recreated or truncated.',
    )
  const unavailable = partitions.filter(({ unknown }) => unknown === null)
  if (unavailable.length > 0)
    reasons.push(`The lag in ${named(unavailable)} is unknown, because no leader reports the end of the log.`)
  const uncommitted = partitions.filter(({ unknown }) => unknown)
  if (uncommitted.length > 0) {
    const records = counted(
      uncommitted.reduce((sum, { unknown }) => sum + unknown!, 0),
      'record',
    )
    reasons.push(
      `The group has never committed ${named(uncommitted)}, so it is unknown whether it has read ${records} there.`,
    )
  }
  if (lag === 0) return reasons.length > 0 ? reasons : ['The group has no lag.']
  if (look?.waitsFor !== undefined)
    reasons.push(
      `Consumers with read_committed wait for ${transactionInWords(look.waitsFor)}. Let its producer finish, or restart the producer.`,
    )
  const orphans = waiting.filter(({ reader }) => reader === null)
  if (members.length === 0) reasons.push('The group has no members.')
  else if (orphans.length > 0) reasons.push(`No member is assigned ${named(orphans)}.`)
  if (members.length > 0 && look?.trend !== undefined)
    reasons.push(trendInWords(look, look.trend, group.isQueue))
  const slowest = slowestMember(group)
  if (slowest !== null && members.length > 1 && slowest.lag > lag * standsOut)
    reasons.push(`${slowest.clientId} is the slowest: ${percent(slowest.lag / lag)} of the lag.`)
  const fullest = waiting.toSorted((a, b) => b.lag! - a.lag!)[0]!
  if (!group.isQueue && partitions.length > 2 && waiting.length > 1 && fullest.lag! > lag * standsOut)
    reasons.push(
      `${named([fullest])} has ${percent(fullest.lag! / lag)} of the lag: its keys occur more often, or its records take longer.`,
    )
  const oldest = oldestOf(partitions)
  // Omit this sentence if the monitor has reported a time lag, because the page already shows that value.
  if (oldest !== null && look?.oldestMs === undefined)
    reasons.push(`The oldest unconsumed record has waited for ${span(nowMs - oldest)}.`)
  return reasons
}

/**
 * Returns the partitions in which a record may be blocking the group. Partitions that the monitor reports as
 * stuck take precedence. Otherwise, if the members have stalled or left, returns the partitions whose next
 * record has waited longest. Returns nothing for a share group, which has no single next record, and for a
 * group that waits for an open transaction.
 */
export function stalledPartitions(group: GroupDetails): GroupPartition[] {
  const { look, members, isQueue } = group
  const partitions = subscribedOf(group)
  if (isQueue || look?.waitsFor !== undefined) return []
  const isStuck = ({ topic, partition, committed }: GroupPartition) =>
    look?.stuck?.some(
      position =>
        position.topic === topic && position.partition === partition && position.offset === committed,
    )
  const stuck = partitions.filter(isStuck)
  if (stuck.length > 0 || (members.length > 0 && !look?.stalledMs)) return stuck
  return partitions
    .filter(({ oldestMs, committed }) => oldestMs !== null && committed !== null)
    .sort((a, b) => a.oldestMs! - b.oldestMs!)
    .slice(0, maxStalled)
}

/**
 * Returns the member with the highest lag; null if no member has lag. Also null for a share group, whose
 * records may go to any member.
 */
export function slowestMember(group: GroupDetails): { id: string; clientId: string; lag: number } | null {
  if (group.isQueue) return null
  const loads = group.members.map(({ id, clientId, partitions }) => ({
    id,
    clientId,
    lag: sumOf(readBy(group, partitions)),
  }))
  const slowest = loads.toSorted((a, b) => b.lag - a.lag)[0]
  return slowest === undefined || slowest.lag === 0 ? null : slowest
}

/** Leaves out the topics to which the group no longer subscribes. */
export function subscribedOf({ partitions, look }: GroupDetails): GroupPartition[] {
  return partitions.filter(({ topic }) => !look?.unsubscribed?.includes(topic))
}

/** Partitions by their names, as members list them. */
export function readBy({ partitions }: GroupDetails, names: readonly string[]): GroupPartition[] {
  const wanted = new Set(names)
  return partitions.filter(position => wanted.has(partitionName(position)))
}

export function oldestOf(partitions: readonly GroupPartition[]): number | null {
  const times = partitions.flatMap(({ oldestMs }) => (oldestMs === null ? [] : oldestMs))
  return times.length === 0 ? null : Math.min(...times)
}

/** Whether the true lag in these partitions may be higher than their sum. */
export function isPartial(partitions: readonly GroupPartition[]): boolean {
  return partitions.some(({ unknown }) => unknown !== 0)
}

export function sumOf(partitions: readonly GroupPartition[]): number {
  return partitions.reduce((sum, partition) => sum + (partition.lag ?? 0), 0)
}

function named(partitions: readonly GroupPartition[]): string {
  const [first, ...others] = partitions.map(partitionName)
  return others.length === 0 ? first! : `${first} and ${counted(others.length, 'other partition')}`
}

function lossesInWords(look: GroupLook | null, nowMs: number): string[] {
  const { lost, belowStart, expiry } = look ?? {}
  const sentences: string[] = []
  if (lost !== undefined)
    sentences.push(
      `The group has lost ${counted(lost.records, 'unread record')} to retention or DeleteRecords, most recently ${span(nowMs - lost.ts)} ago.`,
    )
  else if (belowStart !== undefined)
    sentences.push(
      `The group has lost up to ${counted(belowStart, 'unread record')}: its offsets are below the start of the log.`,
    )
  if (expiry !== undefined && expiry.share > 0.5)
    sentences.push(
      `${expiry.setting} of ${expiry.topic} reaches its oldest unread record in about ${span(expiry.leftMs)}.`,
    )
  return sentences
}

function trendInWords(
  look: GroupLook,
  { direction, writtenPerSecond, readPerSecond }: NonNullable<GroupLook['trend']>,
  isQueue: boolean,
): string {
  const status = statusOf(look)
  if (status === 'stuck' || status === 'stalled')
    return isQueue
      ? 'In at least one partition, jobs wait and none is finished.'
      : 'At least one partition with lag gets no commits.'
  const flow = `${rate(writtenPerSecond)} produced, ${rate(readPerSecond)} consumed`
  if (direction === 'growing') return `The lag is growing: ${flow}.`
  if (direction === 'shrinking') return `It catches up within ${span(catchUpMs(look)!)}: ${flow}.`
  return status === 'falling-behind'
    ? `The lag has grown over the last minutes; now ${flow}.`
    : `The lag is steady: ${flow}.`
}
