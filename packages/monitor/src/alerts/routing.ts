/** Decides which receivers an alert reaches. Pure. */
import { type AlertRecord, severityRanks } from '../records.ts'
import { relationsOf } from '../rules/built-in.ts'
import { subjectsOf } from '../rules/origin.ts'
import type { Sampled } from '../rules/relations.ts'
import { isMatch, type Match, type Matched } from './matching.ts'

/** The settings with which a receiver chooses its alerts. */
export interface Choice {
  /** Alerts below this severity are not sent. */
  minimum: AlertRecord['severity']
  match?: Match | undefined
  /** Whether it gets only the alerts that no other receiver asks for. */
  fallback?: boolean | undefined
}

export interface Route {
  receiver: Choice
  /** Names the receiver in logs and alerts. */
  name: string
}

type Routed = Matched & Pick<AlertRecord, 'severity'>

/** Whether an alert reaches one of `all` receivers. A receiver gets no alerts about its own failures. */
export function reaches(route: Route, alert: Routed, all: readonly Route[]): boolean {
  const { minimum, match = {}, fallback } = route.receiver
  return (
    severityRanks[alert.severity] >= severityRanks[minimum] &&
    isMatch(match, alert) &&
    subjectsOf(alert).receiver !== route.name &&
    !(fallback && isClaimed(alert, all))
  )
}

/**
 * Whether a receiver has asked for an alert. The failure of a broker also reaches the teams whose topics it
 * affects, but they cannot repair it, so it is not theirs.
 */
function isClaimed(alert: Routed, all: readonly Route[]): boolean {
  const own = subjectsOf(alert).group === undefined ? { ...alert, topics: [] } : alert
  return all.some(route => route.receiver.match && !route.receiver.fallback && reaches(route, own, all))
}

/** Whether a receiver gets only some alerts of a severity. */
export function isSelective({ receiver: { match = {}, fallback } }: Route): boolean {
  return fallback === true || Object.entries(match).some(([key, given]) => key !== 'severity' && given)
}

/** The topics that these alerts affect, although their labels do not name them. */
export function topicsOf(alerts: readonly AlertRecord[], sampled: Sampled): string[] {
  const topics = alerts.flatMap(alert => {
    const { group } = subjectsOf(alert)
    const declared = relationsOf(alert).topics?.(sampled, alert.labels)
    return declared ?? (group === undefined ? [] : (sampled.groups?.[group]?.lagging ?? []))
  })
  return [...new Set(topics)]
}
