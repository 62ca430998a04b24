import type { AlertRecord } from '@vivarium/monitor'

/** Whether an alert has begun to fire or has ended, unlike a condition that is only pending. */
export function isAnnounced({ state }: AlertRecord): boolean {
  return state === 'firing' || state === 'resolved'
}

/**
 * Returns at most `max` changes of alerts, newest first. Half of the room is reserved for critical alerts, so that a
 * flood of warnings does not displace them, and old critical alerts do not displace everything that is new.
 */
export function importantChanges(changes: readonly AlertRecord[], max: number): AlertRecord[] {
  const sorted = changes.toSorted((a, b) => b.ts - a.ts)
  let reserved = Math.min(max / 2, sorted.filter(({ severity }) => severity === 'critical').length)
  let free = max - reserved
  return sorted.filter(({ severity }) => (severity === 'critical' && reserved-- > 0) || free-- > 0)
}
