/**
 * Turns samples of the cluster into notifications.
 *
 * Alerts matter most when the cluster is down, so this path uses neither Kafka nor ZooKeeper, and keeps
 * working when the monitor's own disk is full.
 *
 *     samples ─► RuleEngine ─► Incidents ─► unsent (state file) ─► an Outbox per receiver
 *
 * Invariants:
 * - While the disk works, a notification and the state that caused it are saved before the notification goes
 *   to the outboxes. A crash therefore does not lose the notification. If saving takes longer than
 *   `saveTimeoutMs`, the notification is sent anyway.
 * - A notification that is sent again after a crash keeps its id, so receivers can discard the duplicate.
 * - In a pair, only the active monitor evaluates rules. The standby copies the active monitor's state. The
 *   standby delivers or resolves only those of its own earlier notifications that the active monitor has not
 *   taken over.
 * - The heartbeat is sent only after an evaluation with fresh samples, so an external service notices a
 *   monitor that runs but no longer works.
 */

import { within } from '@vivarium/platform/internal/base'
import type { MonitorConfig } from '../config.ts'
import type { AlertRecord, Silence } from '../records.ts'
import { RuleClock } from '../rule-clock.ts'
import { type EngineState, RuleEngine, type Sample } from '../rules/engine.ts'
import type { RaisedRecord } from '../rules/raised-alerts.ts'
import { type OwnHealth, sampleTimes, type View } from '../rules/view.ts'
import { annotator } from './annotate.ts'
import { backdateAbsences, Claims, type ClaimsState, type Handover, inOwnTime } from './handover.ts'
import { type Incident, Incidents } from './incidents.ts'
import { Notifier } from './notifier.ts'
import type { OutboxWorld } from './outbox.ts'

/** The saved state of the alerter. Optional fields are missing in the state of earlier releases. */
export interface AlerterState {
  engine: EngineState
  incidents?: readonly Incident[]
  /** Notifications that may not have reached the receivers' outbox files. */
  unsent?: readonly AlertRecord[]
  silences?: [string, Silence][]
  claims?: ClaimsState
}

export interface AlerterEvents {
  transitions(alerts: readonly AlertRecord[]): void
  /** Saves the state, and shares it with the standby. Never rejects. */
  save(): Promise<void>
  /** The problems of the other parts of the monitor. */
  health(): Omit<OwnHealth, 'receivers'>
}

/** The rules are evaluated at least this often. */
const evaluateMs = 1_000
/**
 * A sample counts as fresh until the next sample is overdue by this much. The margin allows for a probe in
 * which every step times out.
 */
const freshMs = 20_000
/** Maximum time for which a notification waits for the disk. */
const saveTimeoutMs = 1_000
/** Expired alerts of programs are logged at most this often. */
const lateWarningMs = 60_000

/** Connects the rule engine, the grouping into incidents, and the receivers. */
export class Alerter {
  readonly notifier: Notifier
  readonly #world: OutboxWorld
  readonly #events: AlerterEvents
  readonly #clock: RuleClock
  readonly #engine: RuleEngine
  readonly #isPaired: boolean
  readonly #claims: Claims
  #incidents: Incidents
  /**
   * False on the standby monitor, which collects samples but does not evaluate rules or send notifications.
   */
  #isActive: boolean
  /** On the standby monitor, the latest state received from the active monitor. */
  #mirrored: Handover | null = null
  /**
   * Set when this monitor takes over from its peer. Cleared once at least one receiver has accepted the
   * notifications that the peer left undelivered. While this flag is set, the monitor sends no heartbeat to
   * the external heartbeat service.
   */
  #hasBacklog = false
  #unsent: AlertRecord[]
  /** Serializes the delivery of notifications to the receivers. */
  #sending: Promise<void> = Promise.resolve()
  #evaluatedMs = 0
  #nextLateWarningMs = 0
  #isDirty = false

  constructor(config: MonitorConfig, world: OutboxWorld, events: AlerterEvents, saved: AlerterState | null) {
    this.#world = world
    this.#events = events
    this.#engine = new RuleEngine(
      config.cluster,
      config.servers.map(({ name }) => name),
      saved?.engine,
    )
    this.view.expectsBrokers = config.bootstrapServers.length > 0
    this.#clock = new RuleClock(world.clock, this.view.nowMs)
    this.#engine.wake(this.#clock.now())
    this.view.awaitsBackupSinceMs = config.expectsBackups
      ? (this.view.awaitsBackupSinceMs ?? this.view.nowMs)
      : null
    this.#incidents = new Incidents(saved?.incidents)
    this.#unsent = [...(saved?.unsent ?? [])]
    this.#claims = new Claims(saved?.claims)
    this.#isPaired = config.pair !== undefined
    this.#isActive = !this.#isPaired
    this.notifier = new Notifier(config, world, saved?.silences ?? [], alert =>
      this.#incidents.successorsOf(alert),
    )
    // In a state without incidents, each alert has been sent separately.
    if (saved?.incidents === undefined) this.#incidents.adopt(this.#engine.firing, this.view.nowMs)
  }

  get view(): View {
    return this.#engine.state.view
  }

  /** Pending and firing alerts. */
  get alerts(): AlertRecord[] {
    return this.#engine.alerts
  }

  get state(): AlerterState {
    return {
      engine: this.#engine.state,
      incidents: this.#incidents.state,
      unsent: this.#unsent,
      silences: this.notifier.silencesToSave,
      claims: this.#claims.state,
    }
  }

  get handover(): Handover {
    return {
      nowMs: this.view.nowMs,
      open: this.#engine.state.open,
      incidents: this.#incidents.state,
      away: this.view.presence.away,
      unsent: this.#unsent,
      undelivered: this.notifier.receivers.undelivered,
      claimed: this.#claims.state.ids,
    }
  }

  /** Adopts the state of the active monitor. */
  mirror(handover: Handover): void {
    this.#advance()
    const { open, incidents } = inOwnTime(handover, this.view.nowMs)
    const claimed = new Set(handover.claimed)
    this.#claims.cede(this.#incidents.notified, handover)
    this.#engine.mirror(open)
    backdateAbsences(this.view.presence, handover, this.view.nowMs)
    this.#incidents = new Incidents(incidents)
    this.#unsent = this.#unsent.filter(({ id }) => !claimed.has(id))
    this.notifier.receivers.cede(claimed)
    this.notifier.receivers.assume(this.#incidents.notified)
    this.#mirrored = handover
  }

  /**
   * Changes the monitor's role. A monitor that becomes active takes over its peer's undelivered
   * notifications.
   */
  setActive(isActive: boolean): void {
    const left = this.#mirrored
    this.#isActive = isActive
    if (!isActive || left === null) return
    this.#mirrored = null
    this.notifier.receivers.inherit(new Map(left.undelivered), this.#incidents.notified)
    this.#notify(left.unsent)
    this.#hasBacklog = true
  }

  /** Time since the oldest of the latest samples of all sources. */
  get ageMs(): number {
    return this.view.nowMs - Math.min(...sampleTimes(this.view).values())
  }

  /** Whether every source has been sampled recently. A failed probe is a sample, too. */
  get isFresh(): boolean {
    const { nowMs, wokeMs, own } = this.view
    return this.ageMs <= nowMs - wokeMs && this.ageMs < own.scrapeIntervalMs + freshMs
  }

  /**
   * The monotonic time, excluding the periods in which the monitor was suspended. The cluster may have been
   * suspended in those periods, too.
   */
  awakeMs(): number {
    this.#advance()
    return this.#world.clock.monotonicMs() - this.#clock.pausedMs
  }

  async start(): Promise<void> {
    await this.reload()
    this.#notify(this.#unsent.splice(0))
  }

  /** Reloads the settings. */
  reload(): Promise<void> {
    return this.notifier.reload(() => {
      const notified = this.#isActive ? this.#incidents.notified : []
      return notified.length === 0 ? [] : notified.map(annotator(this.alerts, this.view))
    })
  }

  async stop(): Promise<void> {
    await this.#sending
    await this.notifier.close()
  }

  /**
   * Passes a sample to the rules. If the sample comes from a probe that was in flight while the monitor was
   * suspended, discards the sample and returns false. A timeout of such a probe says nothing about the
   * cluster.
   */
  observe(sample: Sample, startedMs: number): boolean {
    this.#advance()
    const isProbe = sample.kind === 'server' || sample.kind === 'brokers'
    if (isProbe && startedMs < this.#clock.wokeMs) return false
    if (this.#engine.observe(sample)) this.#isDirty = true
    return true
  }

  /** Passes the alerts of users' programs to the rules. */
  raise(records: readonly RaisedRecord[]): void {
    this.#advance()
    this.#isDirty = true
    const late = this.#engine.raise(records).at(-1)
    if (late === undefined || !('alert' in late) || this.view.nowMs < this.#nextLateWarningMs) return
    this.#nextLateWarningMs = this.view.nowMs + lateWarningMs
    const ageSeconds = Math.round((this.view.wallMs - late.timestampMs) / 1000)
    this.#world.log.warn(
      `A program's alert ${late.alert.name} had expired when it arrived, ${ageSeconds} s after its timestamp. If it does not come from a backlog, raise its expiresInSeconds`,
    )
  }

  /** Adopts the open alerts in the topic that this monitor does not know, because it has lost its state. */
  adopt(reported: readonly AlertRecord[]): void {
    this.#advance()
    const firing = this.#engine.adopt(reported).filter(({ state }) => state === 'firing')
    // In an active/standby pair, do not mark these alerts as notified: the peer may have crashed after
    // writing an alert to Kafka but before notifying anyone. The state copied from the peer says which
    // notifications were sent.
    if (this.#isPaired) return
    const notified = new Set(this.#incidents.notified.map(({ fingerprint }) => fingerprint))
    this.#incidents.adopt(
      firing.filter(({ fingerprint }) => !notified.has(fingerprint)),
      this.view.nowMs,
    )
    this.notifier.receivers.assume(this.#incidents.notified)
  }

  /** Evaluates the rules if that is due. Call it several times a second. */
  tick(): void {
    this.#advance()
    const { view, notifier } = this
    if (!this.#isDirty && view.nowMs - this.#evaluatedMs < evaluateMs) return
    this.#isDirty = false
    this.#evaluatedMs = view.nowMs
    const health = this.#events.health()
    const problems = { ...health.problems, ...(notifier.problem !== null && { settings: notifier.problem }) }
    this.#engine.rules = notifier.rules
    this.#engine.report({ ...health, problems, receivers: notifier.receivers.troubles })
    const resolutions = this.#claims.resolveOrphans(this.#engine.state.open, view.wallMs)
    if (resolutions.length > 0) this.#notify(resolutions)
    if (!this.#isActive) return notifier.receivers.deliver()
    const transitions = this.#engine.evaluate()
    if (transitions === null) return
    this.#incidents.noteEndings(transitions)
    const notifications = this.#incidents.update(
      this.#engine.alerts,
      view,
      notifier.isSilenced,
      notifier.isAcknowledged,
      notifier.receivers.areSelective ? notifier.receivers.audienceOf : undefined,
    )
    if (transitions.length > 0) this.#events.transitions(transitions)
    if (transitions.length > 0 || notifications.length > 0) this.#notify(notifications)
    notifier.receivers.deliver()
    if (this.#hasBacklog && !this.#isEveryReceiverBehind) this.#hasBacklog = false
    if (this.isFresh && !this.#hasBacklog) notifier.beat()
  }

  get #isEveryReceiverBehind(): boolean {
    const queues = this.notifier.receivers.undelivered
    return queues.length > 0 && (this.#unsent.length > 0 || queues.every(([, alerts]) => alerts.length > 0))
  }

  #advance(): void {
    const now = this.#clock.now()
    if (!now.wasPaused) return this.#engine.advance(now)
    this.#world.log.warn(
      `The monitor was suspended for ${Math.round((now.nowMs - this.view.nowMs) / 1000)} s`,
    )
    this.#engine.wake(now)
  }

  #notify(notifications: readonly AlertRecord[]): void {
    if (this.#isPaired && this.#isActive) this.#claims.claim(notifications)
    this.#unsent = [...this.#unsent, ...notifications]
    const saved = this.#withinTimeout(this.#events.save())
    if (notifications.length === 0) return
    this.#sending = this.#sending.then(async () => {
      await saved
      const own = new Set(notifications)
      // Check `#unsent` again, because the peer monitor may have taken over some of these notifications in
      // the meantime.
      await this.#withinTimeout(this.notifier.receivers.add(this.#unsent.filter(alert => own.has(alert))))
      this.#unsent = this.#unsent.filter(alert => !own.has(alert))
      void this.#events.save()
    })
  }

  #withinTimeout(writing: Promise<void>): Promise<void> {
    return within(this.#world.clock, saveTimeoutMs, writing)
  }
}
