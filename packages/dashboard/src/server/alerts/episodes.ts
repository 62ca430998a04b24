import type { AlertRecord, BrokersRecord } from '@vivarium/monitor'
import { episodeOf } from '@vivarium/monitor/internal'
import { partitionCounts } from '../../api/conditions.ts'

/** An alert from the moment at which its condition became true until its end. */
export interface Episode {
  /** The record with the highest value, among the records with which the alert fired. */
  alert: AlertRecord
  isOpen: boolean
  /** null while the episode is open, and if its end is not on record. */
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
    const countIn = partitionCounts.get(alert.rule)
    if (countIn !== undefined) {
      // An outage may spread to more partitions without a transition. The samples and the resolution tell how far.
      const { startsAt } = alert
      const during = samples.filter(({ ts }) => ts >= startsAt && (isOpen || ts < (endsAt ?? 0)))
      const peak = Math.max(...records.map(record => record.peak ?? 0), ...during.map(countIn))
      if (peak > (alert.value ?? 0)) alert = { ...alert, value: peak }
    }
    episodes.set(id, { alert, isOpen, endsAt })
  }
  return episodes
}

/** Returns the time during which at least one of the episodes held; null if the end of an episode is not on record. */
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
