/** The state that the active monitor of a pair shares with the standby. Pure. */
import type { AlertRecord } from '../records.ts'
import { dictionary } from '../rules/dictionary.ts'
import { type OpenAlerts, resolutionOf, sinceOf } from '../rules/lifecycle.ts'
import type { Presence } from '../rules/presence.ts'
import type { Incident } from './incidents.ts'

/** The state that the standby needs in order to take over with the same alerts and notification ids. */
export interface Handover {
  /**
   * The current time on the sending monitor's rule clock, the clock with which that monitor evaluates rules.
   */
  nowMs: number
  open: OpenAlerts
  incidents: readonly Incident[]
  away: Presence['away']
  /**
   * `unsent` holds the notifications that are not in an outbox yet. `undelivered` holds the queue of each
   * outbox, keyed by the outbox's file name.
   */
  unsent: readonly AlertRecord[]
  undelivered: [string, AlertRecord[]][]
  /**
   * The ids of the latest notifications that the active monitor has delivered or will deliver. The standby
   * must not send these notifications as well.
   */
  claimed: readonly string[]
}

/** Converts the timestamps in a handover from the peer's rule clock to this monitor's rule clock. */
export function inOwnTime(handover: Handover, nowMs: number): Pick<Handover, 'open' | 'incidents'> {
  const shiftMs = nowMs - handover.nowMs
  const open: OpenAlerts = dictionary()
  for (const [fingerprint, alert] of Object.entries(handover.open))
    open[fingerprint] = { ...alert, sinceMs: sinceOf(alert) + shiftMs, foundAt: nowMs }
  const incidents = handover.incidents.map(({ notifiedMs, calmSinceMs, ...incident }) => ({
    ...incident,
    notifiedMs: notifiedMs + shiftMs,
    calmSinceMs: calmSinceMs === null ? null : calmSinceMs + shiftMs,
  }))
  return { open, incidents }
}

/**
 * Merges the active monitor's list of down servers and brokers into the standby's list, `away`. The standby
 * adopts the active monitor's view of whether a downtime is a planned restart, unless it has read the shutdown
 * in the log itself: the active monitor may stop before it reads those lines. If both monitors list a
 * process, the earlier start of the downtime is kept, so that a takeover does not delay the alert.
 */
export function backdateAbsences({ away, stops }: Presence, handover: Handover, nowMs: number): void {
  for (const [name, absence] of Object.entries(handover.away)) {
    const sinceMs = absence.sinceMs + nowMs - handover.nowMs
    const own = away[name] ?? (absence.isRestart ? { ...absence, sinceMs } : null)
    if (own === null) continue
    const isRestart = absence.isRestart || (own.isRestart && name in stops)
    away[name] = { ...absence, isRestart, sinceMs: Math.min(own.sinceMs, sinceMs) }
  }
}

/** The persistent state of `Claims`, which is saved as JSON. */
export interface ClaimsState {
  ids: readonly string[]
  orphans: readonly AlertRecord[]
}

const maxClaimed = 5_000

/** Tracks which monitor of a pair is responsible for a notification. */
export class Claims {
  #ids: readonly string[]
  /**
   * Alerts that this monitor has sent without its peer's knowledge. The peer cannot send resolutions for
   * these alerts, so this monitor must send the resolutions itself.
   */
  #orphans: readonly AlertRecord[]

  constructor({ ids, orphans }: ClaimsState = { ids: [], orphans: [] }) {
    this.#ids = ids
    this.#orphans = orphans
  }

  get state(): ClaimsState {
    return { ids: this.#ids, orphans: this.#orphans }
  }

  claim(notifications: readonly AlertRecord[]): void {
    if (notifications.length > 0)
      this.#ids = [...this.#ids, ...notifications.map(({ id }) => id)].slice(-maxClaimed)
  }

  /**
   * Passes responsibility for notifications to the active monitor. `notified` lists the open alerts for which
   * this monitor believes a notification was sent. If the active monitor does not know one of these alerts,
   * this monitor keeps the alert in `#orphans`, to send its resolution later.
   */
  cede(notified: readonly AlertRecord[], { incidents, claimed }: Handover): void {
    const known = new Set([...claimed, ...incidents.flatMap(({ sent }) => sent.map(({ id }) => id))])
    const isKnown = (alert: AlertRecord) => known.has(alert.id) || known.has(resolutionOf(alert, 0).id)
    this.#orphans = [...this.#orphans, ...notified].filter(alert => !isKnown(alert))
    this.#ids = claimed
  }

  /** Returns resolution notifications for ended alerts that only this monitor has sent. */
  resolveOrphans(open: OpenAlerts, wallMs: number): AlertRecord[] {
    const ended = this.#orphans.filter(({ fingerprint }) => !(fingerprint in open))
    if (ended.length > 0) this.#orphans = this.#orphans.filter(alert => !ended.includes(alert))
    return ended.map(alert => resolutionOf(alert, wallMs))
  }
}
