import { assert, backoff } from '@vivarium/platform'
import { type AlertRecord, severityRanks } from '../records.ts'

interface Entry {
  alert: AlertRecord
  /** The number of posts that failed because the receiver did not respond or returned a retriable error. */
  failures: number
  /** A batch containing this alert was rejected, so it is sent on its own. */
  isSentAlone: boolean
  /** Set while the alert is parked after a rejection. */
  refusal: { reason: string; retryAtMs: number; count: number } | null
}

/** How rejected alerts are retried. */
export interface Parking {
  initialMs: number
  maxMs: number
}

/**
 * The retry interval for an alert whose content the receiver has rejected. It matches Alertmanager's retry
 * interval.
 */
export const longParking: Parking = { initialMs: 5 * 60_000, maxMs: 5 * 60_000 }
/**
 * After this many consecutive failed posts, the queue ignores severity once and sends the alert that has
 * failed least often.
 */
const failuresBeforeYielding = 3
/** Bounds the queue, so that a receiver that is down for a long time cannot fill the disk. */
const maxQueued = 10_000

/**
 * Alerts still to be sent to one receiver. Chooses the batch for the next post. Pure.
 *
 * The most severe alerts are sent first, so that a critical alert does not wait behind warnings when the
 * receiver enforces a rate limit. The notifications of one alert keep their order: a resolution is sent only
 * after its firing notification. If an alert resolves while its firing notification is undelivered because of
 * a silence or a rejection, both notifications are dropped.
 */
export class AlertQueue {
  #entries: Entry[]
  /** The alerts of the post in flight, which the receiver may already have seen. */
  #posted: ReadonlySet<AlertRecord> = new Set()
  #failuresInARow = 0

  constructor(alerts: readonly AlertRecord[] = []) {
    this.#entries = alerts.map(newEntry)
  }

  get alerts(): AlertRecord[] {
    return this.#entries.map(({ alert }) => alert)
  }

  /** The parked alerts. */
  get refused(): { alert: AlertRecord; reason: string }[] {
    return this.#entries.flatMap(({ alert, refusal }) =>
      refusal === null ? [] : [{ alert, reason: refusal.reason }],
    )
  }

  /**
   * Enqueues new alerts. If the queue overflows, drops the oldest alerts of the lowest severity and returns
   * them.
   */
  add(alerts: readonly AlertRecord[], isSilenced: (alert: AlertRecord) => boolean): AlertRecord[] {
    const known = new Set(this.#entries.map(({ alert }) => alert.id))
    for (const alert of alerts) {
      if (known.has(alert.id)) continue
      const held = this.#entries.find(
        entry => isBeginningOf(entry, alert) && (entry.refusal !== null || isSilenced(entry.alert)),
      )
      const end = newEntry(alert)
      this.#entries.push(end)
      if (held !== undefined && !this.#posted.has(held.alert)) this.#cancel(held, end)
    }
    const excess = this.#entries.length - maxQueued
    if (excess <= 0) return []
    const dropped = new Set(this.#entries.toSorted((a, b) => rankOf(a) - rankOf(b)).slice(0, excess))
    this.#entries = this.#entries.filter(entry => !dropped.has(entry))
    return [...dropped].map(({ alert }) => alert)
  }

  /**
   * Removes the notifications with these ids, because the other monitor of the active/standby pair will send
   * them.
   */
  remove(ids: ReadonlySet<string>): void {
    this.#entries = this.#entries.filter(({ alert }) => !ids.has(alert.id))
  }

  /**
   * Returns the batch for the next post: at most `max` alerts that have the same state and belong to the same
   * incident. Alerts without an incident are batched by rule.
   */
  next(nowMs: number, max: number, isSilenced: (alert: AlertRecord) => boolean): readonly AlertRecord[] {
    // Drop a reminder if a newer notification for its alert is queued. Otherwise a silenced or rejected
    // reminder would block the resolution.
    const last = new Map(this.#entries.map(({ alert }) => [alert.fingerprint, alert]))
    this.#entries = this.#entries.filter(
      ({ alert }) => !alert.isReminder || last.get(alert.fingerprint) === alert,
    )
    const seen = new Set<string>()
    const ready = this.#entries.filter(({ alert, refusal }) => {
      const isFirst = !seen.has(alert.fingerprint)
      seen.add(alert.fingerprint)
      return isFirst && !isSilenced(alert) && (refusal === null || refusal.retryAtMs <= nowMs)
    })
    // New firing notifications are sent before resolutions. If an alert has resolved and fired again, its new
    // firing notification is blocked by its queued resolution. So give each entry the priority of its alert's
    // latest notification, which moves that resolution forward.
    const hasUnsentFiring = ({ alert }: Entry) => {
      const latest = last.get(alert.fingerprint)!
      return latest.state === 'firing' && (!latest.isReminder || latest.isUpdate === true)
    }
    // A critical alert may itself be what makes the receiver fail. After several failures in a row, ignore
    // severity for one post, so that the critical alert cannot block all other alerts.
    const ignoresSeverity = this.#failuresInARow % (failuresBeforeYielding + 1) === failuresBeforeYielding
    const [first, ...others] = ready.sort(
      (a, b) =>
        (ignoresSeverity ? 0 : rankOf(b) - rankOf(a)) ||
        setbacksOf(a) - setbacksOf(b) ||
        Number(hasUnsentFiring(b)) - Number(hasUnsentFiring(a)),
    )
    if (first === undefined) return []
    const isAlike = ({ alert, isSentAlone }: Entry) =>
      !isSentAlone &&
      alert.state === first.alert.state &&
      alert.annotations.expiry === first.alert.annotations.expiry &&
      (alert.incident ?? alert.rule) === (first.alert.incident ?? first.alert.rule)
    const together = first.isSentAlone ? [first] : [first, ...others.filter(isAlike)]
    return together.slice(0, max).map(({ alert }) => alert)
  }

  /**
   * Marks these alerts as in flight. The caller then reports the outcome with `accepted`, `deferred`,
   * `failed`, `refuse` or `park`.
   */
  posting(alerts: readonly AlertRecord[]): void {
    this.#posted = new Set(alerts)
  }

  /** The receiver has accepted the post. */
  accepted(): void {
    assert(this.#posted.size > 0, 'only a post that is in flight can be accepted')
    this.#entries = this.#entries.filter(({ alert }) => !this.#posted.has(alert))
    this.#posted = new Set()
    this.#failuresInARow = 0
  }

  /**
   * Records that the receiver has asked for a retry, for a reason that is unrelated to the posted alerts.
   * These alerts keep their place in the queue.
   */
  deferred(): void {
    this.#endPost()
  }

  /**
   * Records that the post failed or timed out. Other alerts of the same severity are sent next, in case the
   * posted alerts caused the failure.
   */
  failed(): void {
    for (const entry of this.#endPost()) entry.failures++
    this.#failuresInARow++
  }

  /**
   * Records that the receiver rejected the content of the post. If the post had several alerts, each alert is
   * retried in a separate post. If the post had a single alert, that alert is retried after a backoff.
   * Returns that single alert if this is its first rejection, and null otherwise.
   */
  refuse(reason: string, nowMs: number, parking = longParking): AlertRecord | null {
    const posted = this.#entries.filter(({ alert }) => this.#posted.has(alert))
    for (const entry of posted) entry.isSentAlone = true
    if (posted.length === 1) return this.park(reason, nowMs, parking)
    this.#endPost()
    return null
  }

  /**
   * Parks all alerts of the post, which means that they are retried only after a backoff. Returns the first
   * of these alerts that had not been rejected before, or null.
   */
  park(reason: string, nowMs: number, parking: Parking): AlertRecord | null {
    const entries = this.#endPost()
    const fresh = entries.find(({ refusal }) => refusal === null)
    this.#failuresInARow = 0
    for (const entry of entries) {
      const count = entry.refusal?.count ?? 0
      entry.refusal = { reason, retryAtMs: nowMs + backoff(parking, count), count: count + 1 }
      const end = this.#entries.find(({ alert }) => isBeginningOf(entry, alert))
      if (end !== undefined) this.#cancel(entry, end)
    }
    return fresh?.alert ?? null
  }

  /**
   * Drops a firing notification that cannot be sent now. Normally drops the matching resolution, too. If an
   * earlier post of the firing notification failed, the resolution is kept, because that post may have
   * reached the receiver anyway.
   */
  #cancel(beginning: Entry, end: Entry): void {
    const mayHaveArrived = beginning.failures > 0
    this.#entries = this.#entries.filter(entry => entry !== beginning && (entry !== end || mayHaveArrived))
  }

  #endPost(): Entry[] {
    const entries = this.#entries.filter(({ alert }) => this.#posted.has(alert))
    this.#posted = new Set()
    return entries
  }
}

function newEntry(alert: AlertRecord): Entry {
  return { alert, failures: 0, isSentAlone: false, refusal: null }
}

function isBeginningOf({ alert }: Entry, end: AlertRecord): boolean {
  return (
    alert.state === 'firing' &&
    !alert.isReminder &&
    end.state === 'resolved' &&
    alert.fingerprint === end.fingerprint
  )
}

function rankOf({ alert }: Entry): number {
  return severityRanks[alert.severity]
}

/** A sort key: alerts that were never tried go first, and rejected alerts last. */
function setbacksOf({ refusal, failures }: Entry): number {
  return refusal === null ? failures : Number.MAX_SAFE_INTEGER
}
