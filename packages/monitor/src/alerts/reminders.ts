import type { AlertRecord } from '../records.ts'
import { hashOf } from '../rules/hash.ts'
import type { Moment } from '../rules/lifecycle.ts'
import { episodeOf } from './impact.ts'

/**
 * Returns a function that selects the critical alerts for which a reminder is due. Acknowledging any alert of
 * an incident stops the reminders for the whole incident.
 */
export function reminders(intervalMs: number, isAcknowledged: (alert: AlertRecord) => boolean) {
  /**
   * For each alert episode, the time of the last reminder, or initially the time at which the episode was
   * first seen.
   */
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
      // Give each reminder a new id, because receivers discard notifications with a duplicate id.
      return { ...alert, id: hashOf(`${alert.id} ${wallMs}`), ts: wallMs, isReminder: true }
    })
  }
}
