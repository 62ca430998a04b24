import type { AlertRecord } from './records.ts'
import { relationsOf, rules } from './rules/built-in.ts'

const maintenance = 'maintenance '

/** Key of the silence for maintenance on a server or broker, such as `broker-1`. */
export function maintenanceKey(name: string): string {
  return maintenance + name
}

/** The server or broker under maintenance; null if the silence is about an alert or a rule. */
export function underMaintenance(key: string): string | null {
  return key.startsWith(maintenance) ? key.slice(maintenance.length) : null
}

type Named = Pick<AlertRecord, 'rule' | 'fingerprint' | 'labels'>

/** The server or broker whose failure an alert reports; null for all other alerts. */
export function failedIn(alert: Pick<AlertRecord, 'rule' | 'labels'>): string | null {
  return relationsOf(alert).role === 'down' ? (alert.labels.server ?? alert.labels.broker ?? null) : null
}

/** Whether an alert probably fires because a server or broker has failed. */
export function followsFrom(failed: string, alert: Named): boolean {
  const { silencedBy, causes } = relationsOf(alert)
  const failure = kindOf(failed) === 'broker' ? 'kafka' : 'zookeeper'
  const isItsOutage = silencedBy === 'nothing' && causes[0] === failure
  return failedIn(alert) === null && (isItsOutage || isSilencedBy(maintenanceKey(failed), alert))
}

/** The rules about outages that a failed server or broker can cause, and that its maintenance does not silence. */
export function notifiedDespite(name: string): string[] {
  return rules
    .filter(
      ({ name: rule, silencedBy }) =>
        silencedBy === 'nothing' && followsFrom(name, { rule, fingerprint: '', labels: {} }),
    )
    .map(rule => rule.name)
}

function kindOf(name: string): 'broker' | 'server' {
  return /^broker-\d+$/.test(name) ? 'broker' : 'server'
}

/**
 * Whether a silence with this key matches the alert. A maintenance window for a broker or server also
 * silences the consequences of its downtime, but never an alert about unavailable data.
 */
export function isSilencedBy(key: string, { rule, fingerprint, labels }: Named): boolean {
  const name = underMaintenance(key)
  if (name === null) return key === rule || key === fingerprint
  const { silencedBy } = relationsOf({ rule })
  const isOwn = [labels.server, labels.broker].includes(name)
  return silencedBy !== 'nothing' && (isOwn || silencedBy === `any ${kindOf(name)}`)
}
