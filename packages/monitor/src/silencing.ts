import { explains, isCause } from './alerts/causes.ts'
import { isMatch, matchOf } from './alerts/matching.ts'
import type { AlertRecord } from './records.ts'
import { relationsOf, rules } from './rules/built-in.ts'

const maintenance = 'maintenance '
const matching = 'match '

/** Key of the silence for all alerts that match pairs such as `name=Consumer*` and `team=payments`. */
export function matchKey(pairs: readonly [key: string, pattern: string][]): string {
  return matching + new URLSearchParams(pairs.toSorted())
}

/** The pairs of such a silence; null for any other key. */
export function pairsIn(key: string): [key: string, pattern: string][] | null {
  return key.startsWith(matching) ? [...new URLSearchParams(key.slice(matching.length))] : null
}

/** Key of the silence for maintenance on a server or broker, such as `broker-1`. */
export function maintenanceKey(name: string): string {
  return maintenance + name
}

/** The server or broker under maintenance; null if the silence is about an alert or a rule. */
export function underMaintenance(key: string): string | null {
  return key.startsWith(maintenance) ? key.slice(maintenance.length) : null
}

type Named = Pick<AlertRecord, 'rule' | 'fingerprint' | 'labels'> & Partial<Pick<AlertRecord, 'severity'>>

/** The server or broker whose failure an alert reports; null for all other alerts. */
export function failedIn(alert: Pick<AlertRecord, 'rule' | 'labels'>): string | null {
  return relationsOf(alert).role === 'down' ? (alert.labels.server ?? alert.labels.broker ?? null) : null
}

/** Whether an alert probably fires because a server or broker has failed. */
export function followsFrom(failed: string, alert: Named): boolean {
  const { silencedBy, causes } = relationsOf(alert)
  const isItsOutage = silencedBy === 'nothing' && causes[0] === failureOf(failed)
  return failedIn(alert) === null && (isItsOutage || isSilencedBy(maintenanceKey(failed), alert))
}

/** The rules about outages that a failed server or broker can cause, and that its maintenance does not silence. */
export function notifiedDespite(name: string): string[] {
  return rules
    .filter(({ silencedBy, causes }) => silencedBy === 'nothing' && causes.includes(failureOf(name)))
    .map(rule => rule.name)
}

type Firing = Named & Pick<AlertRecord, 'severity' | 'value'>

/**
 * The firing alerts that a silence does not match, although they follow from an alert that it matches. The
 * critical ones are notified as soon as the silence begins, unless their incident is acknowledged.
 */
export function leftOutBy<Alert extends Firing>(key: string, firing: readonly Alert[]): Alert[] {
  const causes = firing.filter(
    alert => (isCause(alert) || failedIn(alert) !== null) && isSilencedBy(key, alert),
  )
  return firing.filter(alert => !isSilencedBy(key, alert) && causes.some(cause => isEffectOf(cause, alert)))
}

function isEffectOf(cause: Firing, alert: Firing): boolean {
  const failed = failedIn(cause)
  if (failed !== null && followsFrom(failed, alert)) return true
  return cause.severity === 'critical' && alert.severity === 'critical' && explains(cause, alert)
}

function failureOf(name: string): 'kafka' | 'zookeeper' {
  return kindOf(name) === 'broker' ? 'kafka' : 'zookeeper'
}

function kindOf(name: string): 'broker' | 'server' {
  return /^broker-\d+$/.test(name) ? 'broker' : 'server'
}

/**
 * Whether a silence with this key matches the alert. A maintenance window for a broker or server also
 * silences the consequences of its downtime, but never an alert about unavailable data.
 */
export function isSilencedBy(key: string, { rule, fingerprint, labels, severity }: Named): boolean {
  const pairs = pairsIn(key)
  if (pairs !== null)
    return pairs.length > 0 && isMatch(matchOf(pairs), { rule, labels, ...(severity && { severity }) })
  const name = underMaintenance(key)
  if (name === null) return key === rule || key === fingerprint
  const { silencedBy } = relationsOf({ rule })
  const isOwn = [labels.server, labels.broker].includes(name)
  return silencedBy !== 'nothing' && (isOwn || silencedBy === `any ${kindOf(name)}`)
}
