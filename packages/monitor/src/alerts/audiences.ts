/**
 * Divides an incident among receivers that get only some alerts, such as those of one team. Pure.
 *
 * An incident is announced under its cause, and most consequences are attached in silence. A team whose receiver
 * matches only a consequence would hear nothing, so that consequence is forwarded to that receiver alone.
 *
 * Invariants:
 * - Each receiver is paged for one alert of an incident: the first that it matches.
 * - The list of consequences that a receiver gets has only alerts that it matches.
 * - A forwarded alert is resolved when no alert of the incident fires for its receivers any more. If it outlasts the
 *   incident and gets its own, that incident resolves it.
 */

import type { AlertRecord } from '../records.ts'
import { type Moment, resolutionOf } from '../rules/lifecycle.ts'
import type { Sampled } from '../rules/relations.ts'
import { episodeOf } from './impact.ts'
import { topicsOf } from './routing.ts'
import { severest } from './severest.ts'

/** Returns the ids of the receivers that an alert reaches. */
export type AudienceOf = (alert: AlertRecord) => readonly string[]

export interface Addressed extends AlertRecord {
  /** The receivers for which this is the first alert of its incident, each with its list of consequences. */
  firstFor?: Readonly<Record<string, string>>
  /** Set if the alert is for the receivers in `firstFor` alone. */
  isForwarded?: true
}

interface Divided {
  sent: readonly AlertRecord[]
  attached: readonly string[]
  forwarded?: Addressed[]
}

const maxListed = 20

/** Lists alerts for the annotation `consequences`. */
export function listOf(alerts: readonly AlertRecord[]): string {
  const lines = severest(alerts, maxListed).map(({ rule, annotations }) => `${rule}: ${annotations.summary}`)
  if (alerts.length > maxListed) lines.push(`… and ${alerts.length - maxListed} more`)
  return lines.join('\n')
}

/** The receivers' shares of the incidents at one moment. */
export class Audiences {
  readonly #audienceOf: AudienceOf
  readonly #now: Moment & Sampled

  constructor(audienceOf: AudienceOf, now: Moment & Sampled) {
    this.#audienceOf = audienceOf
    this.#now = now
  }

  /** Notes in the alerts of a new incident for whom each is the first. `related` are all but its main alert. */
  address(sent: readonly AlertRecord[], related: readonly AlertRecord[]): Addressed[] {
    const told = new Set<string>()
    return sent.map(alert => this.#addressed(alert, this.#audienceOf(alert), related, told))
  }

  /** Returns the notifications that are due for the receivers that these incidents have not reached. */
  forward(
    incidents: readonly (Divided & { isResolved: boolean })[],
    open: ReadonlyMap<string, AlertRecord>,
    isSilenced: (alert: AlertRecord) => boolean,
    annotate: (alert: AlertRecord) => AlertRecord,
  ): AlertRecord[] {
    const announced = new Set(
      incidents.flatMap(({ sent, isResolved }) => (isResolved ? [] : sent.map(episodeOf))),
    )
    const known = new Set(incidents.flatMap(({ forwarded = [] }) => forwarded.map(episodeOf)))
    const notifications: AlertRecord[] = []
    for (const incident of incidents) {
      const firing = incident.attached
        .flatMap(fingerprint => open.get(fingerprint) ?? [])
        .filter(({ state }) => state === 'firing')
      const troubled = new Set(firing.flatMap(alert => this.#reachOf(alert)))
      const isOver = (alert: Addressed) =>
        open.get(alert.fingerprint)?.startsAt !== alert.startsAt &&
        !Object.keys(alert.firstFor!).some(id => troubled.has(id))
      const earlier = (incident.forwarded ?? []).filter(alert => !announced.has(episodeOf(alert)))
      notifications.push(...earlier.filter(isOver).map(alert => resolutionOf(alert, this.#now.wallMs)))
      incident.forwarded = earlier.filter(alert => !isOver(alert))
      if (troubled.size === 0) continue
      const told = new Set([
        ...incident.sent.flatMap(alert => this.#audienceOf(alert)),
        ...incident.forwarded.flatMap(({ firstFor }) => Object.keys(firstFor!)),
      ])
      for (const alert of firing) {
        const audience = this.#reachOf(alert)
        if (audience.every(id => told.has(id)) || known.has(episodeOf(alert)) || isSilenced(alert)) continue
        const forwarded = {
          ...this.#addressed(annotate(alert), audience, firing, told),
          isForwarded: true as const,
        }
        incident.forwarded.push(forwarded)
        notifications.push(forwarded)
      }
    }
    return notifications
  }

  /** Adds the receivers in `audience` to `told`. */
  #addressed(
    alert: AlertRecord,
    audience: readonly string[],
    related: readonly AlertRecord[],
    told: Set<string>,
  ): Addressed {
    const firstFor: Record<string, string> = {}
    for (const id of audience.filter(id => !told.has(id))) {
      told.add(id)
      // A receiver of critical alerts still reads of the warnings that come with them.
      const isOwn = (other: AlertRecord) =>
        other.fingerprint !== alert.fingerprint &&
        this.#reachOf({ ...other, severity: alert.severity }).includes(id)
      firstFor[id] = listOf(related.filter(isOwn))
    }
    return Object.keys(firstFor).length === 0 ? alert : { ...alert, firstFor }
  }

  #reachOf(alert: AlertRecord): readonly string[] {
    return this.#audienceOf({ ...alert, topics: topicsOf([alert], this.#now) })
  }
}

/** Leaves in a notification only the consequences that concern a receiver which selects its alerts. */
export function withOwnConsequences(alert: Addressed, id: string): AlertRecord {
  const consequences = alert.firstFor?.[id] || undefined
  return { ...alert, annotations: { ...alert.annotations, consequences } }
}
