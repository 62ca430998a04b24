import type { AlertRecord } from '@vivarium/monitor'
import { episodeOf, factsOf, subjectsOf } from '@vivarium/monitor/internal'
import type { Clock } from '@vivarium/platform'
import { within } from '@vivarium/platform/internal/base'
import { rankOf } from '../../api/important-events.ts'
import type { Incident, IncidentStatus, TimelineEvent } from '../../api/incidents.ts'
import { isRestricted } from '../../api/users.ts'
import { alertEvents } from '../history/events.ts'
import type { History } from '../history/history.ts'
import { RequestError } from '../http.ts'
import type { LiveState } from '../live/live-state.ts'
import { everybody, type User } from '../users/user.ts'
import { visibleTo } from '../users/visible-names.ts'
import { assumedMs, type Diagnosis, diagnoseEpisode, recurrenceOf } from './diagnosis.ts'
import { episodesOf } from './episodes.ts'
import { failureOf } from './failures.ts'
import { keyEventsOf } from './key-events.ts'
import { configEvents, evidenceFor, rankLogs } from './log-evidence.ts'

const minuteMs = 60_000
/**
 * The causes and effects of an alert are searched for within this time before and after the alert's start.
 */
const searchedMs = 60 * minuteMs
const maxRangeMs = 30 * 24 * 60 * minuteMs
/** How long after the start of an alert log entries are still included in its incident. */
const loggedMs = 10 * minuteMs
/**
 * A request for the headline of an open incident waits at most this long for older alerts to be read from
 * Kafka.
 */
const storedAlertsTimeoutMs = 300
const sameChangeMs = 10_000
const maxEvents = 60
const maxLogKinds = 25

/**
 * Builds incident reports from the alerts, samples and logs that the monitor has recorded. A report quotes its sources,
 * so that of a restricted user is built without logs, and only from the alerts that this user sees.
 */
export class Incidents {
  readonly #clock: Clock
  readonly #history: History
  readonly #live: LiveState

  constructor(clock: Clock, history: History, live: LiveState) {
    this.#clock = clock
    this.#history = history
    this.#live = live
  }

  /**
   * Returns the status of an incident. `id` is the alert's fingerprint and start time, joined by a hyphen.
   */
  async diagnose(id: string, user: User = everybody): Promise<IncidentStatus> {
    return (await this.#diagnose(id, user)).status
  }

  async #diagnose(id: string, user: User): Promise<Diagnosis> {
    const nowMs = Date.now()
    const startsAt = Number(/-(\d{1,15})$/.exec(id)?.[1])
    const scope = isRestricted(user) ? ' about the topics and groups that are open to you' : ''
    const missing = new RequestError(404, `There is no incident ${id}${scope}. Alerts are kept for 30 days`)
    if (Number.isNaN(startsAt)) throw missing
    const reading = this.#transitionsAround(id, startsAt, nowMs)
    // After a dashboard restart, earlier alerts must be read from Kafka, which may be down. The current
    // status of an open incident does not depend on earlier alerts, so wait only briefly. The read continues,
    // and its result is cached for a later request.
    const isOpen = this.#live.snapshot(nowMs).alerts.some(alert => episodeOf(alert) === id)
    const stored = await (isOpen ? within(this.#clock, storedAlertsTimeoutMs, reading) : reading)
    const transitions = stored ?? this.#history.recentTransitions
    const { alerts: open, history: latest, brokers, servers } = this.#live.snapshot(nowMs)
    const alerts = visibleTo(user, open)
    const samples = this.#history.recentBrokers
    const episodes = episodesOf(visibleTo(user, [...transitions, ...latest]), alerts, samples)
    const own = episodes.get(id)
    if (own === undefined) throw missing
    const all = [...episodes.values()]
    const now = { nowMs, alerts, brokers, samples, isStandalone: servers.length === 1 }
    const diagnosis = diagnoseEpisode(own, all, now)
    diagnosis.status.recurrence = recurrenceOf(diagnosis, all, now)
    return diagnosis
  }

  /** Returns the transitions of an incident's alert, and of all alerts that may be its causes or effects. */
  async #transitionsAround(id: string, startsAt: number, nowMs: number): Promise<AlertRecord[]> {
    const range = { from: Math.max(0, startsAt - searchedMs), to: startsAt + searchedMs }
    // Transitions from before this alert's start are not needed. If an older alert overlaps this alert, the
    // older alert is either still open, or has a transition after that start.
    const transitions = await this.#history.transitions(range, startsAt)
    const hasEnded = episodesOf(transitions, []).get(id)?.endsAt != null
    if (hasEnded || range.to >= nowMs) return transitions
    return [...transitions, ...(await this.#history.transitions({ from: range.to, to: nowMs }))]
  }

  async describe(id: string, user: User = everybody): Promise<Incident> {
    const diagnosis = await this.#diagnose(id, user)
    const { alert, causes, present, endsAt } = diagnosis.status
    const nowMs = Date.now()
    const startsAt = Math.min(...causes.map(cause => cause.startsAt))
    // Alerts about consumer groups take minutes to detect a problem, so their time range starts earlier.
    const from = startsAt - (subjectsOf(alert).group === undefined ? 3 : 12) * minuteMs
    const endMs = present === null ? (endsAt ?? alert.startsAt + assumedMs) + minuteMs : nowMs
    const range = { from, to: Math.max(startsAt, Math.min(endMs, nowMs, from + maxRangeMs)) }
    const [changes, entries] = await Promise.all([
      this.#history.events(range, this.#live.snapshot(nowMs).alerts, user),
      isRestricted(user) ? [] : this.#history.notableLogs(range, startsAt),
    ])

    const { alerts } = this.#live.snapshot(nowMs)
    const { vivariumServers } = this.#live
    const unread = unreadLogs(alerts, startsAt)
    const trusted = entries.filter(({ server }) => !unread.has(server))
    const failures = diagnosis.involved
      .filter(episode => causes.includes(episode.alert))
      .flatMap(episode => failureOf(episode, { entries: trusted, events: changes, vivariumServers }) ?? [])
    const evidence =
      [...causes.map(cause => evidenceFor(cause, entries)), ...failures.map(({ entry }) => entry)].find(
        entry => entry !== null,
      ) ?? null

    const nearby = entries.filter(({ ts }) => ts >= from && ts <= startsAt + loggedMs)
    // The alert itself belongs in the timeline, even if its transition cannot be read.
    const hasOwnAlert = changes.some(({ kind, incident }) => kind === 'alert' && incident === id)
    const ownAlert = hasOwnAlert || !diagnosis.status.isOpen ? [] : alertEvents([alert])
    // A log entry about a change adds nothing if the monitor has found the values of that change.
    const logged = configEvents(nearby).filter(
      ({ ts, text }) =>
        !changes.some(
          change =>
            change.setting !== undefined &&
            text.includes(`/${change.subject} `) &&
            Math.abs(change.ts - ts) < sameChangeMs,
        ),
    )
    const events = [...ownAlert, ...changes, ...logged]
    const keyEvents = keyEventsOf(diagnosis, events, evidence)
    const distance = ({ ts }: { ts: number }) =>
      Math.min(Math.abs(ts - startsAt), Math.abs(ts - (endsAt ?? 0)))
    const otherEvents = events
      .filter(event => !keyEvents.includes(event))
      .sort((a, b) => rankOf(a) - rankOf(b) || distance(a) - distance(b))
    const otherLogs = rankLogs(nearby, causes).filter(
      ({ ts, message }) => ts !== evidence?.ts || message !== evidence.message,
    )
    const others = [...otherEvents.slice(0, maxEvents), ...otherLogs.slice(0, maxLogKinds)]
    const timeline: TimelineEvent[] = [...keyEvents.map(event => ({ ...event, isKey: true })), ...others]
    timeline.sort((a, b) => a.ts - b.ts)
    const omitted = otherEvents.length + otherLogs.length - others.length
    return {
      ...diagnosis.status,
      failures,
      evidence,
      record: factsOf(alert).record ?? null,
      range,
      timeline,
      omitted,
    }
  }
}

/**
 * Returns the servers whose logs were already unreadable or silent before the incident. For these servers, a
 * log that ends abruptly is no evidence of a crash.
 */
function unreadLogs(open: readonly AlertRecord[], startsAt: number): Set<string | undefined> {
  const earlier = open.filter(({ firedAt }) => firedAt !== null && firedAt < startsAt)
  return new Set(
    earlier
      .filter(({ rule }) => rule === 'LogUnreadable' || rule === 'LogSilent')
      .map(({ labels }) => labels.log),
  )
}
