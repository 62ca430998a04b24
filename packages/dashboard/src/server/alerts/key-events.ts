// Pure functions that select the most important events of an incident.
import { episodeOf, factsOf, impactOf, isLasting, isOutage, subjectsOf } from '@vivarium/monitor/internal'
import { failedIn } from '@vivarium/monitor/silencing'
import type { ClusterEvent } from '../../api/history.ts'
import type { LogEvent, TimelineEvent } from '../../api/incidents.ts'
import type { Diagnosis } from './diagnosis.ts'
import { type Episode, scrapeMs } from './episodes.ts'

const maxKeyEvents = 8
/**
 * An election is attributed to a failure if the election follows the failure within this time, or if the
 * election ends the outage.
 */
const failoverMs = 30_000

/** `events` are ordered by time. Returns the key events, the most important first. */
export function keyEventsOf(
  { status, involved, partitions }: Diagnosis,
  events: readonly ClusterEvent[],
  evidence: LogEvent | null,
): TimelineEvent[] {
  const { alert, causes } = status
  const ofCauses = involved.filter(episode =>
    causes.some(cause => cause.fingerprint === episode.alert.fingerprint),
  )
  const outages = involved.filter(episode => isOutage(episode.alert))
  const transitionsOf = (episodes: readonly Pick<Episode, 'alert'>[]) => {
    const ids = new Set(episodes.map(episode => episodeOf(episode.alert)))
    return events.filter(({ incident }) => incident !== undefined && ids.has(incident))
  }
  const stopsAndStarts = ofCauses.flatMap(episode => stopAndStartOf(episode, events))
  const beganMs = Math.min(alert.startsAt, ...stopsAndStarts.map(({ ts }) => ts))
  const settledMs = Math.max(beganMs + failoverMs, ...outages.map(({ endsAt }) => endsAt ?? 0))
  const isRelatedElection = ({ kind, ts, subject }: ClusterEvent) => {
    if (kind !== 'election' || ts < beganMs - scrapeMs || ts > settledMs) return false
    const rules = subject?.startsWith('broker-')
      ? /^BrokerDown|Controller/
      : /^(ServerDown|NoLeader|LeaderChanged|Quorum|Election)/
    return causes.some(({ rule }) => rules.test(rule))
  }
  // A change of a topic's configuration is related if a cause names that topic or one of its partitions.
  const isRelatedChange = ({ kind, text }: ClusterEvent) => {
    const topic = kind === 'config' ? / topics\/(\S+)/.exec(text)?.[1] : undefined
    return topic !== undefined && causes.some(cause => topicsOf(cause).includes(topic))
  }
  // Show the change that is blamed, and the later changes of the same setting, which may be its repair.
  const blamed = events.filter(
    ({ kind, text }) =>
      kind === 'config' &&
      involved.some(episode => episode.alert.annotations.change?.startsWith(`${text} at `)),
  )
  const isOfBlamedSetting = ({ ts, subject, setting }: ClusterEvent) =>
    blamed.some(change => change.subject === subject && change.setting === setting && change.ts <= ts)
  const { group } = subjectsOf(alert)
  const byImportance = [
    ...transitionsOf([status]),
    ...events.filter(isOfBlamedSetting),
    ...outageEvents(outages, partitions),
    ...(evidence === null ? [] : [evidence]),
    ...stopsAndStarts,
    ...(blamed.length > 0 ? [] : events.filter(isRelatedChange)),
    ...transitionsOf(ofCauses),
    ...events.filter(isRelatedElection),
    ...transitionsOf(
      involved.filter(episode => isLasting(episode.alert) && episode.alert.startsAt >= beganMs - scrapeMs),
    ),
    ...events.filter(({ subject }) => group !== undefined && subject === group),
  ]
  return [...new Set(byImportance)].slice(0, maxKeyEvents)
}

/** Returns the topic that an alert is about, or else the topics of the partitions in its summary. */
function topicsOf(alert: Episode['alert']): string[] {
  const { topic } = subjectsOf(alert)
  return topic === undefined ? (factsOf(alert).topics ?? []) : [topic]
}

/**
 * Returns the events at which the alert's failed process went down and came back. Earlier and later restarts
 * of the process are left out.
 */
function stopAndStartOf({ alert }: Episode, events: readonly ClusterEvent[]): ClusterEvent[] {
  const failed = failedIn(alert)
  if (!failed) return []
  const own = events.filter(({ subject }) => subject === failed)
  const before = own.findLast(
    ({ kind, ts }) => (kind === 'down' || kind === 'restart') && ts <= alert.startsAt,
  )
  const stop =
    before?.kind === 'down' ? before : own.find(({ kind, ts }) => kind === 'down' && ts > alert.startsAt)
  const start = own.find(({ kind, ts }) => kind === 'restart' && ts > alert.startsAt)
  return [stop, start].filter(event => event !== undefined)
}

/**
 * Returns events for the start and end of the outage. Without these events, the timeline would not show an
 * outage that was too short to fire an alert.
 */
function outageEvents(outages: readonly Episode[], partitions: number): ClusterEvent[] {
  if (outages.length === 0) return []
  const ts = Math.min(...outages.map(({ alert }) => alert.startsAt))
  const first = outages.map(({ alert }) => alert).filter(({ startsAt }) => startsAt === ts)
  const beginning: ClusterEvent = { ts, kind: 'down', text: impactOf(first, partitions, 'past')!.text }
  if (outages.some(({ endsAt }) => endsAt === null)) return [beginning]
  return [
    beginning,
    {
      ts: Math.max(...outages.map(({ endsAt }) => endsAt!)),
      kind: 'restart',
      text: 'The outage ended for clients',
    },
  ]
}
