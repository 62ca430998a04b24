import type { AlertRecord, BrokerStatus, BrokersRecord, MetricsRecord } from '@vivarium/monitor'
import { episodeOf, plainSummary, subjectsOf } from '@vivarium/monitor/internal'
import { failedIn } from '@vivarium/monitor/silencing'
import type { ClusterEvent } from '../../api/history.ts'

// Pure functions that detect events, such as restarts and elections, by comparing consecutive monitor
// records. Input is sorted oldest first.

/**
 * Tolerance for comparing process start times. A start time is computed from the reported uptime, so it
 * varies with the duration of the scrape.
 */
const uptimeToleranceMs = 5_000

/** Samples that are further apart than this, and than three of their usual intervals, have a gap between them. */
const minGapMs = 30_000

/**
 * Returns the event for a process that was up at `upMs`, and down in the next sample, at `ts`. After a restart
 * of the monitor or the dashboard, those samples may be far apart. The process's alert then knows better when
 * it failed; without one, the event says that its time is uncertain.
 */
function downEvent(
  name: string,
  upMs: number,
  ts: number,
  { alerts = [], stepMs = 0 }: Context,
): ClusterEvent {
  const starts = alerts.flatMap(alert =>
    failedIn(alert) === name && alert.startsAt > upMs && alert.startsAt < ts ? alert.startsAt : [],
  )
  const event = { kind: 'down', subject: name, text: `${name} stopped responding` } as const
  const knownMs = Math.min(ts, ...starts)
  if (knownMs - upMs <= Math.max(minGapMs, 3 * stepMs) || starts.length > 0) return { ...event, ts: knownMs }
  const minutes = Math.ceil((ts - upMs) / 60_000)
  return { ...event, ts, text: `${name} was found down, after up to ${minutes} min without samples` }
}

interface Context {
  /** The alerts of that time. */
  alerts?: readonly AlertRecord[]
  /** The usual time between two samples. */
  stepMs?: number
}

/** Returns the server, broker, group or topic that an alert is about. */
export function subjectOf(alert: Pick<AlertRecord, 'labels'>): string | undefined {
  const { server, broker, group, topic } = subjectsOf(alert)
  return server ?? broker ?? group ?? topic
}

export function alertEvents(transitions: readonly AlertRecord[]): ClusterEvent[] {
  return transitions
    .filter(({ state }) => state === 'firing' || state === 'resolved')
    .map(alert => ({
      ts: alert.ts,
      kind: alert.state === 'firing' ? 'alert' : alert.annotations.expiry ? 'expired' : 'resolved',
      text: `${alert.rule}: ${plainSummary(alert)}`,
      rule: alert.rule,
      subject: subjectOf(alert),
      severity: alert.severity,
      incident: episodeOf(alert),
    }))
}

export function serverEvents(samples: readonly MetricsRecord[], context: Context = {}): ClusterEvent[] {
  const events: ClusterEvent[] = []
  const last = new Map<string, MetricsRecord>()
  for (const now of samples) {
    const { ts, server, role, values, settings } = now
    const before = last.get(server)
    last.set(server, now)
    if (before === undefined) continue
    const startedMs = ts - (values.uptime ?? ts)
    if (role === 'down' && before.role !== 'down') events.push(downEvent(server, before.ts, ts, context))
    else if (role !== 'down' && before.role === 'down')
      events.push({ ts, kind: 'restart', subject: server, text: `${server} is back` })
    else if (startedMs > before.ts - (before.values.uptime ?? -Infinity) + uptimeToleranceMs)
      events.push({ ts: startedMs, kind: 'restart', subject: server, text: `${server} restarted` })
    if (role === 'leader' && before.role !== 'leader')
      events.push({ ts, kind: 'election', subject: server, text: `${server} was elected ZooKeeper leader` })
    if (role === 'looking' && before.role !== 'looking' && before.role !== 'down')
      events.push({ ts, kind: 'election', subject: server, text: `${server} is looking for a leader` })
    if (
      role === 'leader' &&
      settings &&
      before.settings &&
      `${settings.voters}` !== `${before.settings.voters}`
    )
      events.push({
        ts,
        kind: 'config',
        text: `The ensemble was reconfigured to servers ${settings.voters.join(', ')}`,
      })
  }
  return events
}

/** Each sample repeats the changes of the last minute. */
function changeEvents(samples: readonly BrokersRecord[]): ClusterEvent[] {
  const changes = new Map(
    samples
      .flatMap(({ changes = [] }) => changes)
      // A sample can also have much older changes, as possible causes.
      .filter(({ ts }) => ts >= samples[0]!.ts - 60_000)
      .map(change => [`${change.ts} ${change.text}`, change]),
  )
  return Array.from(changes.values(), ({ ts, text, name, key }) => ({
    ts,
    kind: 'config',
    text,
    subject: name,
    setting: key,
  }))
}

export function brokerEvents(samples: readonly BrokersRecord[], context: Context = {}): ClusterEvent[] {
  const events = changeEvents(samples)
  const last = new Map<number, BrokerStatus & { ts: number }>()
  for (const { ts, brokers = [] } of samples)
    for (const now of brokers) {
      const name = `broker-${now.id}`
      const before = last.get(now.id)
      last.set(now.id, { ...now, ts })
      if (before === undefined) continue
      if (before.isUp && !now.isUp) events.push(downEvent(name, before.ts, ts, context))
      else if (!before.isUp && now.isUp)
        events.push({ ts, kind: 'restart', subject: name, text: `${name} is back` })
      // A counter that has decreased means that the broker has restarted.
      else if ((now.counters?.reads ?? Infinity) < (before.counters?.reads ?? 0))
        events.push({ ts, kind: 'restart', subject: name, text: `${name} restarted` })
      if (now.isUp && now.isController && !before.isController)
        events.push({ ts, kind: 'election', subject: name, text: `${name} was elected controller` })
    }
  return events
}
