import { type AlertRecord, severityRanks } from '../records.ts'

/** Returns the `max` most severe alerts in their order, for a list that has no room for all. */
export function severest(alerts: readonly AlertRecord[], max: number): AlertRecord[] {
  const sorted = alerts.toSorted((a, b) => severityRanks[b.severity] - severityRanks[a.severity])
  const kept = new Set(sorted.slice(0, max))
  return alerts.filter(alert => kept.has(alert))
}
