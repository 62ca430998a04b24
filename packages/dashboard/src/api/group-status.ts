import type { GroupRecord } from '@vivarium/monitor'

/** The statuses of a consumer group, ordered by how much attention they need. */
export const groupStatuses = [
  'stuck',
  'stalled',
  'falling-behind',
  'empty',
  'catching-up',
  'new',
  'unknown',
  'keeping-up',
] as const
export type GroupStatus = (typeof groupStatuses)[number]

interface Sample extends Pick<GroupRecord, 'verdict' | 'members' | 'lag'> {
  stalledMs?: number | undefined
  trend?: GroupRecord['trend']
}

/**
 * Returns the status that every page shows for a consumer group. The default is the monitor's classification
 * of the group (`verdict`), which takes minutes to change because alerts depend on it. Two quicker signals
 * override any verdict except `stuck`: a pause in commits and, unless the verdict is `empty`, a growing or
 * shrinking lag.
 */
export function statusOf(sample: Sample | null | undefined): GroupStatus {
  if (sample == null) return 'unknown'
  const { verdict, stalledMs, trend, members } = sample
  if (verdict === 'stuck') return verdict
  if (stalledMs) return 'stalled'
  if (verdict === 'empty') return verdict
  // A group without members may be a periodic job whose lag grows between runs, so it counts as empty unless
  // it is consuming.
  if (trend?.direction === 'growing')
    return members === 0 && trend.readPerSecond === 0 ? 'empty' : 'falling-behind'
  return trend?.direction === 'shrinking' ? 'catching-up' : verdict
}

/**
 * Returns how long the group needs to consume its lag at the present rates; null unless its lag is shrinking.
 */
export function catchUpMs({ lag, trend }: Pick<Sample, 'lag' | 'trend'>): number | null {
  if (trend?.direction !== 'shrinking') return null
  return (lag / (trend.readPerSecond - trend.writtenPerSecond)) * 1000
}
