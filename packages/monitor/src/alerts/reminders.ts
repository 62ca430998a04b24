import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import type { Moment } from '../rules/lifecycle.ts'
import { episodeOf } from './impact.ts'

/**
 * Returns a function that takes all notified alerts, and decides of which critical ones a receiver hears again. Acknowledging one
 * alert of an incident acknowledges the others. Pure.
 */
export function reminders(intervalMs: number, isAcknowledged: (alert: AlertRecord) => boolean) {
  /** When each episode was last sent, or first seen. */
  let sentMs = new Map<string, number>()
  return (notified: readonly AlertRecord[], { nowMs, wallMs }: Moment): AlertRecord[] => {
    const incidentOf = ({ incident, fingerprint }: AlertRecord) => incident ?? fingerprint
    const acknowledged = new Set(notified.filter(isAcknowledged).map(incidentOf))
    const critical = notified.filter(({ severity }) => severity === 'critical')
    sentMs = new Map(critical.map(episodeOf).map(id => [id, sentMs.get(id) ?? nowMs]))
    return critical.flatMap(alert => {
      const episode = episodeOf(alert)
      if (nowMs - sentMs.get(episode)! < intervalMs || acknowledged.has(incidentOf(alert))) return []
      sentMs.set(episode, nowMs)
      // Receivers drop a notification whose id they know.
      return { ...alert, id: hashOf(`${alert.id} ${wallMs}`), ts: wallMs, isReminder: true }
    })
  }
}
