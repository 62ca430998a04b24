import type { AlertRecord } from '../records.ts'

interface Entry {
  alert: AlertRecord
  /** Posts that failed because the receiver did not answer or reported an error of its own. */
  failures: number
  /** A post of several alerts with this one was refused, so it goes alone. */
  isAlone: boolean
  /** Set while the alert is set aside. */
  refusal: { reason: string; retryAtMs: number } | null
}

/** Alertmanager repeats a failed notification after the same time. */
const retryRefusedMs = 5 * 60_000
/** A receiver that is down for very long must not fill the disk. */
const maxWaiting = 10_000

/**
 * Alerts still to be sent to one receiver, in order. Chooses those that go into the next post. Pure.
 *
 * The end of an alert is sent only after its beginning. If the beginning was not sent, because it is silenced or was refused,
 * the end removes both.
 */
export class AlertQueue {
  #entries: Entry[]
  /** The alerts of the post under way: the receiver may have heard of them already. */
  #posted: ReadonlySet<AlertRecord> = new Set()

  constructor(alerts: readonly AlertRecord[] = []) {
    this.#entries = alerts.map(newEntry)
  }

  get alerts(): AlertRecord[] {
    return this.#entries.map(({ alert }) => alert)
  }

  /** The alerts that are set aside. */
  get refused(): { alert: AlertRecord; reason: string }[] {
    return this.#entries.flatMap(({ alert, refusal }) =>
      refusal === null ? [] : [{ alert, reason: refusal.reason }],
    )
  }

  /** Takes new alerts. Returns how many old ones were dropped because too many wait. */
  add(alerts: readonly AlertRecord[], isSilenced: (alert: AlertRecord) => boolean): number {
    const known = new Set(this.#entries.map(({ alert }) => alert.id))
    for (const alert of alerts) {
      if (known.has(alert.id)) continue
      const unheard = this.#entries.find(
        entry => isBeginningOf(entry, alert) && (entry.refusal !== null || isSilenced(entry.alert)),
      )
      if (unheard === undefined || this.#posted.has(unheard.alert)) this.#entries.push(newEntry(alert))
      else this.#entries.splice(this.#entries.indexOf(unheard), 1)
    }
    return this.#entries.splice(0, this.#entries.length - maxWaiting).length
  }

  /** The alerts for the next post: in one state, of one incident or else of one rule, and no more than `most`. */
  next(nowMs: number, most: number, isSilenced: (alert: AlertRecord) => boolean): readonly AlertRecord[] {
    const seen = new Set<string>()
    const ready = this.#entries.filter(({ alert, refusal }) => {
      const isFirst = !seen.has(alert.fingerprint)
      seen.add(alert.fingerprint)
      return isFirst && !isSilenced(alert) && (refusal === null || refusal.retryAtMs <= nowMs)
    })
    const [first, ...others] = ready.sort((a, b) => urgency(a) - urgency(b))
    if (first === undefined) return []
    const isAlike = ({ alert, isAlone }: Entry) =>
      !isAlone &&
      alert.state === first.alert.state &&
      (alert.incident ?? alert.rule) === (first.alert.incident ?? first.alert.rule)
    const together = first.isAlone ? [first] : [first, ...others.filter(isAlike)]
    return together.slice(0, most).map(({ alert }) => alert)
  }

  /** Marks these alerts as being sent. One of the three methods below reports the outcome. */
  posting(alerts: readonly AlertRecord[]): void {
    this.#posted = new Set(alerts)
  }

  /** The receiver has taken the post. */
  accepted(): void {
    this.#entries = this.#entries.filter(({ alert }) => !this.#posted.has(alert))
    this.#posted = new Set()
  }

  /**
   * The receiver did not answer, or could not process the post now. Other alerts are sent first, in case one of these is the
   * cause.
   */
  failed(): void {
    for (const entry of this.#endPost()) entry.failures++
  }

  /**
   * The receiver refuses the post as it is. Several alerts are sent again one by one; a single one is set aside, and returned
   * if this is its first refusal.
   */
  refuse(reason: string, nowMs: number): AlertRecord | null {
    const entries = this.#endPost()
    if (entries.length > 1) {
      for (const entry of entries) entry.isAlone = true
      return null
    }
    const [entry] = entries
    if (entry === undefined) return null
    const isNew = entry.refusal === null
    entry.isAlone = true
    entry.refusal = { reason, retryAtMs: nowMs + retryRefusedMs }
    const end = this.#entries.find(({ alert }) => isBeginningOf(entry, alert))
    if (end !== undefined) this.#entries = this.#entries.filter(one => one !== entry && one !== end)
    return isNew ? entry.alert : null
  }

  #endPost(): Entry[] {
    const entries = this.#entries.filter(({ alert }) => this.#posted.has(alert))
    this.#posted = new Set()
    return entries
  }
}

function newEntry(alert: AlertRecord): Entry {
  return { alert, failures: 0, isAlone: false, refusal: null }
}

function isBeginningOf({ alert }: Entry, end: AlertRecord): boolean {
  return alert.state === 'firing' && end.state === 'resolved' && alert.fingerprint === end.fingerprint
}

/** Alerts that were never tried go first, refused ones last. */
function urgency({ refusal, failures }: Entry): number {
  return refusal === null ? failures : Number.MAX_SAFE_INTEGER
}
