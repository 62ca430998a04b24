import type { ClusterEvent } from './history.ts'

/** Ranks an event for a list that is cut short: outages first, then other faults, and good news last. */
export function rankOf({ kind, severity }: Pick<ClusterEvent, 'kind' | 'severity'>): number {
  if (kind === 'down' || (kind === 'alert' && severity === 'critical')) return 0
  // Elections, restarts and changes of settings are rare, and explain the alerts.
  if (severity === undefined) return 1
  return kind === 'alert' && severity === 'warning' ? 2 : 3
}

/** Returns the `max` most important events in their order. Among equally important ones, the newest are kept. */
export function importantEvents(events: readonly ClusterEvent[], max: number): ClusterEvent[] {
  const kept = new Set(events.toSorted((a, b) => rankOf(a) - rankOf(b) || b.ts - a.ts).slice(0, max))
  return events.filter(event => kept.has(event))
}
