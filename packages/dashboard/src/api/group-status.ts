import type { GroupRecord } from '@vivarium/monitor'

/** The statuses of a consumer group, ordered by how much attention they need. */
export const groupStatuses = [
  'lost-records',
  'stuck',
  'beyond-end',
  'stalled',
  'falling-behind',
  'empty',
  'catching-up',
  'new',
  'unknown-position',
  'unknown',
  'keeping-up',
] as const
export type GroupStatus = (typeof groupStatuses)[number]

interface Sample
  extends Pick<GroupRecord, 'verdict' | 'members' | 'lag' | 'belowStart' | 'beyondEnd' | 'unknown'> {
  stalledMs?: number | undefined
  trend?: GroupRecord['trend']
}

/**
 * Returns the status that every page shows for a consumer group. The status is normally the monitor's
 * classification of the group (`verdict`). The verdict takes minutes to change, because alerts depend on it,
 * so two quicker signals can override it. A pause in commits overrides any verdict except `stuck`. A growing
 * or shrinking lag overrides any verdict except `stuck` and `empty`. A committed offset outside the log
 * overrides everything.
 */
export function statusOf(sample: Sample | null | undefined): GroupStatus {
  if (sample == null) return 'unknown'
  const { verdict, stalledMs, trend, members } = sample
  if (sample.belowStart) return 'lost-records'
  if (sample.beyondEnd) return 'beyond-end'
  if (verdict === 'stuck') return verdict
  if (stalledMs) return 'stalled'
  if (verdict === 'empty') return verdict
  // A group without members may be a periodic job whose lag grows between runs. Such a group counts as empty
  // rather than falling behind, unless it is consuming records.
  if (trend?.direction === 'growing')
    return members === 0 && trend.readPerSecond === 0 ? 'empty' : 'falling-behind'
  if (trend?.direction === 'shrinking') return 'catching-up'
  return verdict === 'keeping-up' && sample.unknown ? 'unknown-position' : verdict
}

/**
 * Returns how long the group needs to consume its lag at the present rates; null unless its lag is shrinking.
 */
export function catchUpMs({ lag, trend }: Pick<Sample, 'lag' | 'trend'>): number | null {
  if (trend?.direction !== 'shrinking') return null
  return (lag / (trend.readPerSecond - trend.writtenPerSecond)) * 1000
}
