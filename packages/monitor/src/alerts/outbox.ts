/**
 * Delivers notifications to one receiver, at least once.
 *
 * A receiver may be down, enforce a rate limit, or reject one particular alert. Each receiver therefore has
 * its own queue, which is saved in a file and survives restarts. `AlertQueue` chooses the next batch; this
 * module sends the batch and handles the response:
 *
 *     accepted                       remove the batch from the queue
 *     timeout, 5xx or rate limit     back off, or wait for Retry-After, and retry
 *     URL or credentials rejected    set the batch aside ("park" it), and retry soon
 *     content rejected               retry the alerts one by one, and park only the rejected alert
 *
 * Invariants:
 * - At most one request is in flight, so a resolution cannot overtake its firing notification.
 * - Delivery never waits for the disk, which may be full or hung.
 * - A silenced alert stays queued. If it resolves during the silence, it is never sent.
 * - The queue is bounded. An overflow drops the least severe alerts and logs an error.
 */

import { background, backoff, type Clock, type Disk, type Log, sleep } from '@vivarium/platform'
import type { AlertRecord } from '../records.ts'
import type { ReceiverTrouble } from '../rules/view.ts'
import { SavedFile } from '../saved-file.ts'
import { KnownAlerts } from './alert-groups.ts'
import { AlertQueue, longParking, type Parking } from './alert-queue.ts'
import { type Addressed, withOwnConsequences } from './audiences.ts'
import { alertmanagerResendMs, alertsPerPost } from './forms.ts'
import { episodeOf } from './impact.ts'
import { type Answer, type Receiver, send } from './receiver.ts'
import { reminders } from './reminders.ts'
import { isSelective, type Route, reaches } from './routing.ts'
import type { Transport } from './transport.ts'

const retries = { initialMs: 1_000, maxMs: 10_000 }
/**
 * A short backoff for when the receiver rejects the URL or the token. Such errors are often fixed quickly, or
 * come from a proxy during a deployment.
 */
const shortParking: Parking = { initialMs: 5_000, maxMs: longParking.maxMs }
/**
 * Alertmanager resolves an alert that is not resent in time. So if Alertmanager rejects an alert, for
 * whatever reason, use a backoff that is short enough for several retries before the alert expires.
 */
const alertmanagerParking: Parking = { initialMs: 5_000, maxMs: alertmanagerResendMs / 2 }
/**
 * How long a resolution is repeated to Alertmanager, as Prometheus does. Behind a load balancer, a single
 * post reaches only one instance, and the others would keep the alert firing.
 */
const resolvedRetentionMs = 15 * 60_000
/** Alerts of one rule that follow each other within this time are batched into one post. */
const groupWaitMs = 100
const defaultRemindMinutes = 60
const reminderCheckMs = 5_000

export interface OutboxWorld {
  disk: Disk
  clock: Clock
  log: Log
  transport: Transport
}

/** The persistent queue and the delivery loop of one receiver. */
export class Outbox {
  /** Names the receiver in logs and alerts. */
  readonly name: string
  /** Name of the file that holds its queue. */
  readonly file: string
  readonly #receiver: Receiver
  readonly #route: Route
  readonly #allRoutes: () => readonly Route[]
  readonly #saved: SavedFile<AlertRecord[]>
  readonly #world: OutboxWorld
  readonly #isSilenced: (alert: AlertRecord) => boolean
  readonly #reminders: ReturnType<typeof reminders> | null
  #queue = new AlertQueue()
  #known = new KnownAlerts()
  #notified: () => readonly AlertRecord[] = () => []
  #resendAtMs = 0
  /** The resolutions that Alertmanager has accepted recently, by fingerprint. */
  readonly #resolved = new Map<string, { alert: AlertRecord; untilMs: number }>()
  #delivering: Promise<void> | null = null
  readonly #closing = new AbortController()
  #failures = 0
  /** Why the latest post failed; null if the receiver responded. */
  #failure: string | null = null
  /** Ends the backoff early. */
  #wakeUp = new AbortController()

  constructor(
    receiver: Receiver,
    { name, file, path }: { name: string; file: string; path: string },
    world: OutboxWorld,
    isSilenced: (alert: AlertRecord) => boolean,
    isAcknowledged: (alert: AlertRecord) => boolean = () => false,
    allRoutes: () => readonly Route[] = () => [],
  ) {
    // PagerDuty gets no reminders by default, because it has its own escalation policies.
    const { remindMinutes = receiver.form === 'pagerduty' ? 0 : defaultRemindMinutes } = receiver
    this.#reminders = remindMinutes === 0 ? null : reminders(remindMinutes * 60_000, isAcknowledged)
    this.name = name
    this.file = file
    this.#receiver = receiver
    this.#route = { receiver, name }
    this.#allRoutes = allRoutes
    this.#saved = new SavedFile(path, world)
    this.#world = world
    this.#isSilenced = isSilenced
  }

  /**
   * Loads the undelivered alerts of the previous run. If the outbox's file is missing, reads `earlierPath`
   * instead. If neither file exists, the receiver is new, and is sent all
   * alerts that `notified` returns. A loaded alert is dropped if it is no longer firing and has no queued
   * resolution, because nothing would ever resolve that alert.
   *
   * `onOpen` is called in the same tick as `notified`, so that no notification is missed between the two
   * calls.
   */
  async open(
    notified: () => readonly AlertRecord[],
    earlierPath: string,
    onOpen: () => void = () => {},
  ): Promise<void> {
    const undelivered =
      (await this.#read(this.#saved)) ?? (await this.#read(new SavedFile(earlierPath, this.#world)))
    this.#notified = notified
    const firing = notified()
    const alive = new Set(
      [...firing, ...(undelivered ?? []).filter(({ state }) => state === 'resolved')].map(episodeOf),
    )
    this.#queue = new AlertQueue(
      (undelivered ?? firing).filter(alert => alive.has(episodeOf(alert)) && this.#isWanted(alert)),
    )
    this.assume(firing)
    onOpen()
    await this.#save()
    this.deliver()
  }

  async #read(file: SavedFile<AlertRecord[]>): Promise<AlertRecord[] | null> {
    try {
      return await file.read()
    } catch (error) {
      this.#world.log.warn(`${file.path} cannot be read: the alerts queued in it are lost`, error)
      return null
    }
  }

  /** Resolves when the alerts are on disk, or the write has failed. */
  async add(alerts: readonly AlertRecord[]): Promise<void> {
    this.#enqueue(alerts)
    // Delivery does not wait for the disk, which may be full or hang.
    this.#wakeUp.abort()
    this.deliver()
    await this.#save()
  }

  get undelivered(): AlertRecord[] {
    return this.#queue.alerts
  }

  /**
   * Resets the list of firing alerts that the receiver knows about. An alert in `notified` counts as known if
   * it is routed to this receiver, and its firing notification has left the queue.
   */
  assume(notified: readonly AlertRecord[]): void {
    for (const { fingerprint } of notified) this.#resolved.delete(fingerprint)
    const queued = this.#queue.alerts.filter(({ state, isReminder }) => state === 'firing' && !isReminder)
    const unknown = new Set(queued.map(episodeOf))
    this.#known = new KnownAlerts(
      notified.filter(alert => this.#isWanted(alert) && !unknown.has(episodeOf(alert))),
    )
  }

  /** Removes these notifications from the queue, because the peer monitor delivers them. */
  cede(ids: ReadonlySet<string>): void {
    const { length } = this.#queue.alerts
    this.#queue.remove(ids)
    if (this.#queue.alerts.length === 0) this.#failure = null
    if (this.#queue.alerts.length < length) void this.#save()
  }

  /** PagerDuty gets only its first alert of an incident, because every further alert would page somebody again. */
  #isWanted = (alert: Addressed): boolean => {
    // A new receiver may have taken an alert from the fallback, which still needs the resolution.
    if (alert.state !== 'firing' && this.#known.has(alert)) return true
    const isFirst = alert.firstFor?.[this.file] !== undefined
    if (alert.isForwarded) return isFirst
    const isMain = (alert.incident ?? alert.fingerprint) === alert.fingerprint
    return (
      reaches(this.#route, alert, this.#allRoutes()) &&
      (this.#receiver.form !== 'pagerduty' || isMain || isFirst)
    )
  }

  #tailored(alerts: readonly AlertRecord[]): readonly AlertRecord[] {
    return isSelective(this.#route) ? alerts.map(alert => withOwnConsequences(alert, this.file)) : alerts
  }

  /** null while the receiver accepts everything. */
  get trouble(): ReceiverTrouble | null {
    const refused = this.#queue.refused
    const isUnreachable = this.#failure !== null
    if (refused.length === 0 && !isUnreachable) return null
    return { refused: refused.length, isUnreachable, reason: this.#failure ?? refused.at(-1)!.reason }
  }

  /**
   * Sends the alerts that are due. Call it periodically: silences expire, and rejected alerts are retried.
   */
  deliver(): void {
    if (this.#receiver.form === 'alertmanager-api') this.#resend()
    else this.#remind()
    if (this.#delivering !== null || this.#isClosed || this.#next().length === 0) return
    this.#delivering = this.#deliverAll().finally(() => {
      this.#delivering = null
    })
    background(this.#delivering, error => this.#world.log.error('Alert delivery has stopped', error))
  }

  #resend(): void {
    const nowMs = this.#world.clock.monotonicMs()
    if (nowMs < this.#resendAtMs) return
    this.#resendAtMs = nowMs + alertmanagerResendMs
    // Mark the resent alerts as reminders, because the queue drops a reminder once its alert resolves. A
    // rejected or silenced resend therefore cannot delay or cancel the resolution.
    const firing = this.#notified().filter(alert => !this.#isSilenced(alert))
    // Alertmanager identifies an alert by its labels, so an old resolution would end a new episode.
    const superseded = [...this.#notified(), ...this.#queue.alerts.filter(({ isReminder }) => !isReminder)]
    for (const { fingerprint } of superseded) this.#resolved.delete(fingerprint)
    for (const [fingerprint, { untilMs }] of this.#resolved)
      if (untilMs < nowMs) this.#resolved.delete(fingerprint)
    const resolved = Array.from(this.#resolved.values(), ({ alert }) => alert)
    this.#enqueue([...firing, ...resolved].map(alert => ({ ...alert, isReminder: true })))
  }

  #noteResolutions(accepted: readonly AlertRecord[]): void {
    const untilMs = this.#world.clock.monotonicMs() + resolvedRetentionMs
    for (const alert of accepted)
      if (alert.state === 'firing') this.#resolved.delete(alert.fingerprint)
      else if (!alert.isReminder) this.#resolved.set(alert.fingerprint, { alert, untilMs })
  }

  #remind(): void {
    const { clock } = this.#world
    const nowMs = clock.monotonicMs()
    if (this.#reminders === null || nowMs < this.#resendAtMs) return
    this.#resendAtMs = nowMs + reminderCheckMs
    const due = this.#reminders(this.#notified(), { nowMs, wallMs: clock.wallMs() })
    if (due.length === 0) return
    const queued = new Set(this.#queue.alerts.map(episodeOf))
    this.#enqueue(due.filter(alert => !queued.has(episodeOf(alert)) && !this.#isSilenced(alert)))
  }

  #enqueue(alerts: readonly AlertRecord[]): void {
    const lost = this.#queue.add(alerts.filter(this.#isWanted), this.#isSilenced)
    // A resolution that is not in the queue was either dropped, or cancelled together with its firing
    // notification, so it will never be delivered. Record its alert as resolved anyway. Otherwise the alert's
    // group would stay firing forever.
    const queued = new Set(this.#queue.alerts.map(({ id }) => id))
    this.#known.note([...alerts, ...lost].filter(({ id, state }) => state !== 'firing' && !queued.has(id)))
    if (lost.length === 0) return
    this.#world.log.error(
      `Too many alerts are queued for ${this.name}; dropping the ${lost.length} oldest of the lowest severity`,
    )
  }

  get #isClosed(): boolean {
    return this.#closing.signal.aborted
  }

  /** Stops immediately. A post in flight is sent again after the next start. */
  async close(): Promise<void> {
    this.#closing.abort()
    this.#wakeUp.abort()
    await this.#delivering?.catch(() => {})
    await this.#saved.written
  }

  #save(): Promise<void> {
    return this.#saved.write(() => this.#queue.alerts)
  }

  #next(): readonly AlertRecord[] {
    const max = alertsPerPost(this.#receiver.form)
    return this.#queue.next(this.#world.clock.monotonicMs(), max, this.#isSilenced)
  }

  async #deliverAll(): Promise<void> {
    const { clock, log } = this.#world
    const { signal } = this.#closing
    await sleep(clock, groupWaitMs, signal)
    while (!this.#isClosed) {
      const batch = this.#next()
      if (batch.length === 0) return
      this.#queue.posting(batch)
      const others = this.#tailored(this.#known.besides(batch))
      const answer = await send(this.#receiver, this.#tailored(batch), this.#world, signal, others)
      if (this.#isClosed) return
      if (answer.outcome === 'failed') {
        await this.#backOff(batch[0]!, answer)
        continue
      }
      if (answer.warning !== undefined)
        log.warn(`${this.name} accepted ${batch[0]!.rule}, but ${answer.warning}`)
      this.#failure = null
      this.#failures = 0
      if (answer.outcome === 'refused') this.#park(answer)
      else {
        this.#queue.accepted()
        this.#known.note(batch)
        if (this.#receiver.form === 'alertmanager-api') this.#noteResolutions(batch)
      }
      void this.#save()
    }
  }

  /**
   * Backs off after a failed post. A new alert ends the backoff early, but does not shorten a
   * `Retry-After` delay.
   */
  async #backOff(
    { rule }: AlertRecord,
    { reason, isAboutReceiver, retryAfterMs = 0 }: Answer,
  ): Promise<void> {
    const { clock, log } = this.#world
    if (reason !== this.#failure) log.warn(`${this.name} did not accept ${rule} (${reason}); retrying`)
    this.#failure = reason
    if (isAboutReceiver) this.#queue.deferred()
    else this.#queue.failed()
    const backoffMs = backoff(retries, this.#failures++)
    this.#wakeUp = new AbortController()
    if (retryAfterMs === 0) return sleep(clock, backoffMs, this.#wakeUp.signal)
    const maxWaitMs = this.#receiver.form === 'alertmanager-api' ? alertmanagerResendMs : retryAfterMs
    await sleep(clock, Math.min(retryAfterMs, maxWaitMs), this.#closing.signal)
  }

  #park({ reason, isAboutReceiver }: Answer): void {
    const { clock, log } = this.#world
    const usual = isAboutReceiver ? shortParking : longParking
    const parking = this.#receiver.form === 'alertmanager-api' ? alertmanagerParking : usual
    const parked = isAboutReceiver
      ? this.#queue.park(reason, clock.monotonicMs(), parking)
      : this.#queue.refuse(reason, clock.monotonicMs(), parking)
    if (parked === null) return
    const retry =
      parking === longParking ? 'every 5 minutes' : `in ${parking.initialMs / 1000} s, then with backoff`
    log.error(
      `${this.name} rejected ${parked.rule} "${parked.annotations.summary}" (${reason}); retrying ${retry}`,
    )
  }
}
