/**
 * Groups alerts as Alertmanager does with `group_by: [alertname, cluster]`. A paging service opens one
 * incident per group, and closes the incident when the group resolves. A notification must therefore also
 * list the group's alerts that are still firing. Otherwise, the service would close the incident too early.
 * Pure.
 */
import type { AlertRecord } from '../records.ts'
import { episodeOf } from './impact.ts'

/**
 * Returns the labels that identify an alert's group. An alert that was sent as part of an incident is grouped
 * with the alert that caused the incident.
 */
export function groupLabelsOf({ rule, incidentRule, labels }: AlertRecord): {
  alertname: string
  cluster: string
} {
  return { alertname: incidentRule ?? rule, cluster: labels.cluster ?? '' }
}

/**
 * Returns the group key in Alertmanager's format: the route's matchers (`{}` for the root route), followed by
 * the group's labels.
 */
export function groupKeyOf(alert: AlertRecord): string {
  const { alertname, cluster } = groupLabelsOf(alert)
  return `{}:{alertname=${JSON.stringify(alertname)}, cluster=${JSON.stringify(cluster)}}`
}

/**
 * The alerts that one receiver believes to be firing: it has accepted their firing notification, but no
 * resolution yet.
 */
export class KnownAlerts {
  /** The firing alerts, keyed by episode id. */
  readonly #firing: Map<string, AlertRecord>

  constructor(firing: readonly AlertRecord[] = []) {
    this.#firing = new Map(firing.map(alert => [episodeOf(alert), alert]))
  }

  has(alert: AlertRecord): boolean {
    return this.#firing.has(episodeOf(alert))
  }

  /** Records notifications that the receiver has accepted. */
  note(alerts: readonly AlertRecord[]): void {
    for (const alert of alerts)
      if (alert.state === 'firing') this.#firing.set(episodeOf(alert), alert)
      else this.#firing.delete(episodeOf(alert))
  }

  /** Returns the other firing alerts in the same alert group as `batch`. */
  besides(batch: readonly AlertRecord[]): AlertRecord[] {
    const key = groupKeyOf(batch[0]!)
    const fingerprints = new Set(batch.map(({ fingerprint }) => fingerprint))
    return [...this.#firing.values()].filter(
      alert => !fingerprints.has(alert.fingerprint) && groupKeyOf(alert) === key,
    )
  }
}
