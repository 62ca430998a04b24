import { impactOf, isGroupTrouble } from '@vivarium/monitor/internal'
import { failedIn, followsFrom } from '@vivarium/monitor/silencing'
import type { Brief } from './live.ts'

type Alert = Brief['alerts'][number]

/** One cause, with the alerts that follow from it. */
export interface AlertEntry {
  alert: Alert
  follows: Alert[]
  /** The other alerts of the same rule, if there are many. Thousands of groups may have the same problem. */
  alike: Alert[]
}

const rank = { critical: 0, warning: 1, info: 2 }
/** If a rule has more alerts than this, they are combined into one entry. */
const maxSingle = 5

/**
 * Puts the alerts that follow from the failure of a server or broker beneath it, and those about one consumer group
 * beneath the worst of them. The worst come first.
 */
export function entriesOf(alerts: readonly Alert[]): AlertEntry[] {
  const sorted = alerts.toSorted(worstFirst)
  const failures = sorted.filter(alert => failedIn(alert) !== null)
  const causes = new Map(
    sorted.map(alert => [alert, failures.find(failure => followsFrom(failedIn(failure)!, alert))]),
  )
  const troubles = sorted.filter(alert => causes.get(alert) === undefined && isGroupTrouble(alert))
  for (const ofGroup of Map.groupBy(troubles, ({ labels }) => labels.group).values()) {
    const severest = ofGroup.filter(({ severity }) => severity === ofGroup[0]!.severity)
    const worst = impactOf(severest, 0)?.rule
    const main = severest.find(({ rule }) => rule === worst) ?? severest[0]!
    for (const alert of ofGroup) if (alert !== main) causes.set(alert, main)
  }
  const own = sorted.filter(alert => causes.get(alert) === undefined)
  const byRule = Map.groupBy(own, ({ rule }) => rule)
  return own.flatMap(alert => {
    const all = byRule.get(alert.rule)!
    const isMany = all.length > maxSingle
    if (isMany && alert !== all[0]) return []
    return {
      alert,
      follows: sorted.filter(other => causes.get(other) === alert),
      alike: isMany ? all.slice(1) : [],
    }
  })
}

/** The alerts that follow from a failure. With several failures, a card lists them only beneath the first. */
export function consequencesOf(alert: Pick<Alert, 'rule' | 'labels'>, alerts: readonly Alert[]): Alert[] {
  const failed = failedIn(alert)
  return failed === null ? [] : alerts.filter(other => followsFrom(failed, other))
}

/** The alerts that the card of an alert lists beneath it, and for which reminders are sent. */
export function remindingOn({ follows, alike }: Pick<AlertEntry, 'follows' | 'alike'>): Alert[] {
  return [...follows, ...alike].filter(({ severity }) => severity === 'critical')
}

export function worstFirst(a: Alert, b: Alert): number {
  return rank[a.severity] - rank[b.severity] || b.startsAt - a.startsAt
}
