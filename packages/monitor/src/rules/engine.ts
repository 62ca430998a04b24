/**
 * Evaluates the alert rules.
 *
 * Each sample updates a `View` of the cluster. A rule is a function from that view to findings, and
 * `lifecycle.ts` turns findings into pending, firing and resolved alerts, as Prometheus does. The engine does
 * no I/O, so the same code serves the live monitor and the replay of old logs.
 *
 * Invariants:
 * - Time comes only from `advance` and `wake`. Samples are given new timestamps on arrival, so a wrong clock
 *   on a server cannot stall the rules.
 * - Time in which the monitor was not running does not count towards an alert's `forSeconds`.
 * - After a start or a suspension, no rule is evaluated until every source has been sampled again, or
 *   `warmUpMs` has passed.
 * - A firing alert stays open while its subject cannot be observed, or its rule lacks data after a start.
 *   For example, a broker's crash does not resolve the alert about its full disk.
 */

import type { Activity } from '../records/activity.ts'
import type { AlertRecord, BrokersRecord, GroupRecord, LogRecord, MetricsRecord } from '../records.ts'
import { concernsZooKeeper, relationsOf } from './built-in.ts'
import { dictionary } from './dictionary.ts'
import {
  alertsIn,
  type Moment,
  type OpenAlert,
  type OpenAlerts,
  openAccordingTo,
  sinceOf,
  step,
} from './lifecycle.ts'
import { isRaised } from './origin.ts'
import { applyRaised, forgetExpired, type RaisedRecord, rulesOfRaised } from './raised-alerts.ts'
import type { Rule } from './rule.ts'
import { rules } from './rules.ts'
import { isAftermath, recoveryMs, suspensionOf } from './suspension.ts'
import {
  applyActivity,
  applyBrokers,
  applyGroup,
  applyLog,
  applyMetrics,
  type CountingRules,
  isServing,
  type OwnHealth,
  sampleTimes,
  type View,
  viewFrom,
} from './view.ts'

/** The whole state of the engine, as it is saved. */
export interface EngineState {
  view: View
  open: OpenAlerts
}

/** An observation of the cluster. */
export type Sample =
  | { kind: 'server'; record: MetricsRecord }
  | { kind: 'brokers'; record: BrokersRecord }
  /** The clients and paths of the ensemble. */
  | { kind: 'activity'; record: Activity }
  /** null: the group was deleted. */
  | { kind: 'group'; id: string; record: GroupRecord | null }
  /** `ageMs`: how long ago the entry was written. */
  | { kind: 'log'; record: LogRecord; ageMs: number }

/** After a pause, the rules wait at most this long for a sample of every source. */
const warmUpMs = 10_000
/** The alerts of an earlier monitor stay open at least this long: enough to sample every group, log and setting. */
const adoptedMs = 30_000

/** Applies the rules to samples, and returns the transitions of alerts. */
export class RuleEngine {
  /** May be replaced at any time. */
  rules: readonly Rule[] = rules
  readonly state: EngineState
  #adoptedUntilMs = 0
  #startedMs: number | null = null
  #counting: { of: readonly Rule[]; rules: CountingRules } | null = null

  constructor(cluster: string, servers: readonly string[], saved: EngineState | null = null) {
    this.state = { view: viewFrom(cluster, servers, saved?.view), open: dictionary(saved?.open) }
  }

  get firing(): AlertRecord[] {
    return this.alerts.filter(({ state }) => state === 'firing')
  }

  /** Pending and firing alerts. */
  get alerts(): AlertRecord[] {
    return alertsIn(this.state.open, this.#allRules)
  }

  get #allRules(): Rule[] {
    const { view, open } = this.state
    return [...rulesOfRaised(view.raised, Object.values(open)), ...this.rules]
  }

  /**
   * The rules that count log entries. They are copied to objects that all have the same shape, so that V8 can
   * optimise the loop that runs for every log entry.
   */
  get #logRules(): CountingRules {
    if (this.#counting?.of !== this.rules) {
      const counting = this.rules.flatMap(({ name, counts, followsSuspension = false }) =>
        counts === undefined ? [] : { name, counts, followsSuspension },
      )
      this.#counting = { of: this.rules, rules: counting }
    }
    return this.#counting.rules
  }

  advance({ nowMs, wallMs }: Moment): void {
    const { view } = this.state
    view.nowMs = nowMs
    view.wallMs = wallMs
  }

  /**
   * Like `advance`, but for use at startup or after a suspension. The time in which the monitor was not
   * running does not count towards `forSeconds` or restart grace periods. The first call is treated as the
   * startup.
   */
  wake(now: Moment): void {
    const { view, open } = this.state
    const pauseMs = now.nowMs - view.nowMs
    for (const alert of Object.values(open))
      if (alert.state === 'pending') alert.sinceMs = sinceOf(alert) + pauseMs
    for (const absence of Object.values(view.presence.away)) absence.sinceMs += pauseMs
    if (this.#startedMs !== null) view.suspension = suspensionOf(view.nowMs, now.nowMs)
    else this.#startedMs = now.nowMs
    this.advance(now)
    view.wokeMs = now.nowMs
  }

  /**
   * Adopts the alerts that an earlier monitor reported, so that they are eventually resolved. Returns the
   * alerts that this monitor did not know yet.
   */
  adopt(reported: readonly AlertRecord[]): AlertRecord[] {
    const { view, open } = this.state
    const unknown = reported.filter(
      ({ fingerprint, state }) =>
        !(fingerprint in open) || (state === 'firing' && open[fingerprint]!.state === 'pending'),
    )
    Object.assign(open, openAccordingTo(unknown, view.nowMs))
    if (unknown.length > 0) this.#adoptedUntilMs = view.nowMs + adoptedMs
    return unknown
  }

  /**
   * Replaces the open alerts with the peer monitor's alerts. The copied alerts stay open until this monitor
   * has had time to evaluate their rules.
   */
  mirror(open: OpenAlerts): void {
    this.state.open = open
    this.#adoptedUntilMs = this.state.view.nowMs + adoptedMs
  }

  /** Returns whether the rules should be evaluated soon. Most log entries matter to no rule. */
  observe(sample: Sample): boolean {
    const { view } = this.state
    const ts = view.nowMs
    if (sample.kind === 'log') return applyLog(view, sample.record, ts - sample.ageMs, this.#logRules)
    if (sample.kind === 'server') applyMetrics(view, { ...sample.record, ts })
    else if (sample.kind === 'activity') applyActivity(view, sample.record, ts)
    else if (sample.kind === 'brokers') applyBrokers(view, { ...sample.record, ts })
    else applyGroup(view, sample.id, sample.record && { ...sample.record, ts })
    return true
  }

  /** Applies records of the topic in which programs raise alerts. Returns those that have come too late. */
  raise(records: readonly RaisedRecord[]): RaisedRecord[] {
    const { view } = this.state
    const names = [...rules, ...this.rules, { name: 'TestAlert' }].map(({ name }) => name.toLowerCase())
    const taken = new Set(names)
    forgetExpired(view, this.state.open)
    return records.filter(record => !applyRaised(view.raised, record, view, taken))
  }

  /** Sets the problems of the monitor itself. */
  report(own: OwnHealth): void {
    this.state.view.own = own
  }

  /** Returns the transitions; null after a pause, while the view is still stale. */
  evaluate(): AlertRecord[] | null {
    const { view, open } = this.state
    const isWarm = [...sampleTimes(view).values()].every(ts => ts >= view.wokeMs)
    if (!isWarm && view.nowMs - view.wokeMs < warmUpMs) return null
    if (Object.values(open).some(({ rule, state }) => rule === 'TopicWritesFail' && state === 'firing'))
      view.topicFailureMs = view.nowMs
    forgetExpired(view, open)
    const found = this.#allRules.map(rule => ({ rule, findings: rule.find(view, rule.thresholds) }))
    const isUnknown = (alert: OpenAlert) =>
      view.nowMs < this.#adoptedUntilMs || this.#awaitsData(alert) || isUnobservable(view, alert)
    // Just after the monitor resumes from a suspension, such as a VM pause, alerts stay pending for an extra
    // `recoveryMs`. The delay does not accumulate, so an alert still fires if suspensions repeat.
    return step(open, found, view, isUnknown, isAftermath(view.suspension, view.nowMs) ? recoveryMs : 0)
  }

  /**
   * Whether an alert of the previous run lacks data that the monitor has yet to collect again. One probe is enough to
   * judge a failed process, or the state of the ensemble.
   */
  #awaitsData(alert: OpenAlert): boolean {
    const startedMs = this.#startedMs ?? 0
    if (sinceOf(alert) > startedMs || this.state.view.nowMs >= startedMs + adoptedMs || isRaised(alert))
      return false
    const { role, isLasting, impact } = relationsOf(alert)
    const isStateOfEnsemble = concernsZooKeeper(alert, []) && (isLasting || impact?.kind === 'outage')
    return role !== 'down' && !isStateOfEnsemble
  }
}

/**
 * Whether an alert's subject cannot be observed at the moment. The alert then stays open. For example, a disk
 * alert must not resolve just because the broker that reports the disk has crashed.
 */
function isUnobservable(view: View, { rule, labels }: OpenAlert): boolean {
  if (isRaised({ labels })) return false
  const { server, broker, group, controller } = labels
  const declared = rules.find(({ name }) => name === rule)
  if (declared?.isUnobservable?.(view)) return true
  if (controller !== undefined) return view.brokers?.quorum?.leaderId === null
  if (declared?.needsWarmUp) return view.nowMs - view.wokeMs < 2 * warmUpMs
  if (group !== undefined) return view.groups[group]?.verdict === 'new' && rule !== 'GroupEmpty'
  const name = server ?? broker
  if (name === undefined) return false
  const isServer = view.expected.includes(name)
  const isWatched = isServer || view.brokers?.brokers.some(({ id }) => `broker-${id}` === name)
  if (isWatched !== true) return false
  if (name in view.presence.away) return true
  return isServer && declared?.role !== 'down' && !isServing(view.servers[name])
}
