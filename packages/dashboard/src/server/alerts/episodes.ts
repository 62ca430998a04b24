import type { AlertRecord, BrokersRecord } from '@vivarium/monitor'
import { episodeOf } from '@vivarium/monitor/internal'
import { partitionCounts } from '../../api/conditions.ts'

/**
 * Events up to this long before the start of an incident still belong to the incident. A sample is
 * timestamped when its scrape begins, so an event in the sample can predate the alert that the same sample
 * raises.
 */
export const scrapeMs = 4_000

/** An alert from the moment at which its condition became true until its end. */
export interface Episode {
  /** The alert record with the highest value while the alert was firing. */
  alert: AlertRecord
  isOpen: boolean
  /** The end time; null if the episode is still open, or if its end was not recorded. */
  endsAt: number | null
}

/** Groups transitions and open alerts into episodes, by the id of the episode. */
export function episodesOf(
  transitions: readonly AlertRecord[],
  open: readonly AlertRecord[],
  samples: readonly BrokersRecord[] = [],
): Map<string, Episode> {
  const openIds = new Set(open.map(episodeOf))
  const weight = ({ state, value }: AlertRecord) => (state === 'firing' ? 2 ** 50 : 0) + (value ?? -1)
  const episodes = new Map<string, Episode>()
  for (const [id, records] of Map.groupBy([...transitions, ...open], episodeOf)) {
    const endsAt = records.find(record => record.endsAt !== null)?.endsAt ?? null
    const isOpen = openIds.has(id) && endsAt === null
    let alert = records.reduce((worst, record) => (weight(record) > weight(worst) ? record : worst))
    // The change that caused an alert may have become known after the alert fired.
    const { change, undo } = records.findLast(record => record.annotations.change)?.annotations ?? {}
    if (change !== undefined) alert = { ...alert, annotations: { ...alert.annotations, change, undo } }
    const { expiry } = records.find(record => record.endsAt !== null)?.annotations ?? {}
    if (expiry !== undefined) alert = { ...alert, annotations: { ...alert.annotations, expiry } }
    const countIn = partitionCounts.get(alert.rule)
    if (countIn !== undefined) {
      // An outage can spread to more partitions without a new alert record. Take the peak partition count
      // from the samples and from the record that resolved the alert.
      const { startsAt } = alert
      const during = samples.filter(({ ts }) => ts >= startsAt && (isOpen || ts < (endsAt ?? 0)))
      const peak = Math.max(...records.map(record => record.peak ?? 0), ...during.map(countIn))
      if (peak > (alert.value ?? 0)) alert = { ...alert, value: peak }
    }
    episodes.set(id, { alert, isOpen, endsAt })
  }
  return episodes
}

/**
 * Returns the total time during which at least one episode was active; null if the end of an episode was not
 * recorded.
 */
export function durationOf(episodes: readonly Episode[], nowMs: number): number | null {
  let totalMs = 0
  let coveredUntilMs = 0
  for (const { alert, isOpen, endsAt } of episodes.toSorted((a, b) => a.alert.startsAt - b.alert.startsAt)) {
    if (endsAt === null && !isOpen) return null
    const endMs = endsAt ?? nowMs
    totalMs += Math.max(0, endMs - Math.max(alert.startsAt, coveredUntilMs))
    coveredUntilMs = Math.max(coveredUntilMs, endMs)
  }
  return totalMs
}
