import type { Activity } from '../records/activity.ts'
import type { ClusterChange } from '../records/clients.ts'
import type { BrokerStatus, BrokersRecord, GroupRecord, LogRecord, MetricsRecord } from '../records.ts'
import { withChanges } from './changes.ts'
import { type Dictionary, dictionary } from './dictionary.ts'
import { forgetLists } from './groups/group-lists.ts'
import { noteRebalances, type Rebalance } from './groups/rebalances.ts'
import { type LogEvidence, noteBrokerEvents, noteServerEvents } from './logs/log-evidence.ts'
import { type ErrorKinds, noteError, quotedError } from './logs/new-errors.ts'
import { statementsOf } from './logs/statements.ts'
import {
  followBroker,
  followServer,
  isUnsettled,
  noteLogEntry,
  type Presence,
  presenceFrom,
} from './presence.ts'
import { type RaisedAlerts, raisedAlertsFrom } from './raised-state.ts'
import { disproves, isAftermath, type Suspension, stallCounters } from './suspension.ts'
import { countEntry, countRequests, type EventRates } from './trends/event-rates.ts'
import { type DiskHistory, followDisk } from './trends/forecast.ts'
import { followStalls, type Stalls, stallsFrom } from './zookeeper/commit-progress.ts'
import { followMembership, type Membership, membersOf } from './zookeeper/memberships.ts'
import { followFsyncs, type SlowRun } from './zookeeper/slow-disks.ts'
import { followLoad, type LoadPoint } from './zookeeper/usual-load.ts'

/** Maximum number of timestamps kept per kind of log event: more than any threshold needs. */
export const maxTimes = 200
const historyMs = 15 * 60_000
const historyStepMs = 10_000

/** Values whose change over time matters to rules. */
const tracked = [
  'connection_rejected',
  'stale_sessions_expired',
  'auth_failed_count',
  'ensemble_auth_fail',
  'large_requests_rejected',
  'ephemerals_count',
  'cnt_election_time',
  'looking_count',
  'max_latency',
  'global_sessions',
  'probe_requests',
  'probe_sessions_abandoned',
  'digest_mismatches_count',
  'sum_unavailable_time',
  'zxid_counter',
  'cnt_fsynctime',
  'sum_fsynctime',
  'cnt_latency',
  'sum_latency',
] as const
const trackedOfBrokers = [
  'uncleanElections',
  'isrShrinks',
  'zookeeperExpires',
  'writes',
  'failedWrites',
  'reads',
  'failedReads',
] as const
export type TrackedValue = (typeof tracked)[number] | (typeof trackedOfBrokers)[number]

interface Point {
  ts: number
  values: Partial<Record<TrackedValue, number>>
}

export interface LogEvents {
  times: number[]
  /** The newest message. */
  last: string
}

/** Reason why a receiver does not get all alerts. */
export interface ReceiverTrouble {
  /** Number of alerts that the receiver has rejected. */
  refused: number
  /** Whether it does not respond, or returns a retriable error. */
  isUnreachable: boolean
  reason: string
}

/** The health of the monitor itself. */
export interface OwnHealth {
  scrapeIntervalMs: number
  /** Receivers that do not get all alerts, by name. */
  receivers: Readonly<Record<string, ReceiverTrouble>>
  /** Why logs cannot be read, by the name of their server or broker. */
  logs: Readonly<Record<string, string>>
  /**
   * How each log is collected, keyed by server or broker name. Absent if the rules run without a collector,
   * as in a replay.
   */
  logSources?: Readonly<Record<string, 'file' | 'network' | 'topic'>>
  /** How long ago each log file was modified. A file that is missing or unreachable has no entry. */
  logFiles?: Readonly<Record<string, { ageMs: number; isEmpty: boolean }>>
  /**
   * For each published log, the number of gaps, and the description and wall-clock time of the latest gap.
   */
  logLosses?: Readonly<Record<string, { count: number; last: string; atMs: number }>>
  /** The reason why the standby monitor would be unable to take over, if any. */
  standby?: string | null
  /** null while the brokers accept the monitor's records. */
  publishing: { stalledMs: number; reason: string } | null
  /** Other problems, by the part that has them. */
  problems: Readonly<Record<string, string>>
}

export const healthy: OwnHealth = {
  scrapeIntervalMs: 1_000,
  receivers: {},
  logs: {},
  publishing: null,
  problems: {},
}

/**
 * The state of the cluster that the rules evaluate, built from the samples and saved as JSON. All times
 * except `wallMs` are on the rule clock.
 */
export interface View {
  cluster: string
  /** Servers that should be there. */
  expected: string[]
  /** False for an ensemble without Kafka. */
  expectsBrokers?: boolean
  /** The newest sample of each server. */
  servers: Dictionary<MetricsRecord>
  /** Earlier values of each server and broker, oldest first, at intervals of ten seconds. */
  history: Dictionary<Point[]>
  /** The last known leader, and the time at which it was last seen to lead. */
  leader: string | null
  leaderSeenMs: number
  /** The last leader change; null once the ensemble has settled. */
  leaderChange: { from: string; to: string; ts: number; ledUntilMs?: number } | null
  /** Time since which the ensemble has been complete: one leader and all servers present. */
  wholeSince: number | null
  stalls: Stalls
  /** The clients and paths of the ensemble, and when they were read. */
  activity: (Activity & { ts: number }) | null
  usualLoad: LoadPoint[]
  slowDisks: Dictionary<SlowRun>
  memberships: Dictionary<Membership>
  /** When each server's largest response last grew. */
  largerReplyMs: Dictionary<number>
  /** The latest warning that each server has logged since it last served. */
  syncWarnings: Dictionary<string>
  /** Servers and brokers that are down or have returned. */
  presence: Presence
  /** Log entries that rules count, by `pattern server`. */
  events: Dictionary<LogEvents>
  /** When the latest log entry of each server and broker was written. */
  lastLines: Dictionary<number>
  /** For each server and broker, the latest start or election for which a log line is expected. */
  logEvidence: Dictionary<LogEvidence>
  /** The rates under anomaly detection. */
  habits: EventRates
  errors: ErrorKinds
  brokers: BrokersRecord | null
  groups: Dictionary<GroupRecord>
  /** The last time that each group's offsets were reset backwards, and by how many records. */
  rewinds: Dictionary<{ ts: number; records: number }>
  /** Recent rebalances of each group. */
  rebalances: Dictionary<Rebalance[]>
  /** The disk of each server and broker. */
  disks: Dictionary<DiskHistory>
  /** The changes of the last day, oldest first. Their times are wall times. */
  changes: ClusterChange[]
  /** When TopicWritesFail last fired. WritesFail does not report the same failures again. */
  topicFailureMs: number
  /** Since when `expectsBackups` has been set without any backup; null otherwise. */
  awaitsBackupSinceMs: number | null
  raised: RaisedAlerts
  own: OwnHealth
  nowMs: number
  wallMs: number
  /** When the monitor started, or resumed after it was suspended. */
  wokeMs: number
  /** The latest suspension of the monitor, unless the cluster is known to have kept running. */
  suspension: Suspension | null
  /** Samples up to this time are from an earlier run of the monitor. */
  restoredMs: number
}

/** Restores a saved view, which may lack fields. */
export function viewFrom(cluster: string, expected: readonly string[], saved: Partial<View> = {}): View {
  const servers = dictionary(saved.servers)
  const presence = presenceFrom(saved.presence)
  for (const name of Object.keys(servers).filter(known => !expected.includes(known))) {
    delete servers[name]
    delete presence.away[name]
  }
  const nowMs = saved.nowMs ?? 0
  return {
    cluster,
    expected: [...expected],
    servers,
    history: dictionary(saved.history),
    leader: saved.leader ?? null,
    leaderSeenMs: saved.leaderSeenMs ?? 0,
    leaderChange: saved.leaderChange ?? null,
    wholeSince: saved.wholeSince ?? null,
    stalls: stallsFrom(saved.stalls),
    // A saved activity may lack some lists, and the next visit replaces it anyway.
    activity: saved.activity?.lockouts === undefined ? null : saved.activity,
    usualLoad: saved.usualLoad ?? [],
    slowDisks: dictionary(),
    memberships: dictionary(saved.memberships),
    largerReplyMs: dictionary(saved.largerReplyMs),
    syncWarnings: dictionary(saved.syncWarnings),
    presence,
    events: dictionary(saved.events),
    lastLines: dictionary(saved.lastLines),
    logEvidence: dictionary(saved.logEvidence),
    habits: saved.habits ?? {},
    errors: saved.errors ?? { sinceMs: null, kinds: {} },
    brokers: saved.brokers ?? null,
    groups: dictionary(saved.groups),
    rewinds: dictionary(saved.rewinds),
    rebalances: dictionary(saved.rebalances),
    disks: dictionary(saved.disks),
    changes: saved.changes ?? [],
    topicFailureMs: saved.topicFailureMs ?? 0,
    awaitsBackupSinceMs: saved.awaitsBackupSinceMs ?? null,
    raised: raisedAlertsFrom(saved.raised),
    own: healthy,
    nowMs,
    wallMs: nowMs,
    wokeMs: 0,
    suspension: saved.suspension ?? null,
    restoredMs: nowMs,
  }
}

/** The time of the newest sample of each source that is probed all the time. */
export function sampleTimes(view: View): Map<string, number> {
  const times = new Map(view.expected.map(name => [name, view.servers[name]?.ts ?? 0]))
  return view.expectsBrokers === false ? times : times.set('brokers', view.brokers?.ts ?? 0)
}

/** Rules by name that count log entries. */
export type CountingRules = readonly {
  readonly name: string
  readonly followsSuspension?: boolean
  counts?(record: LogRecord): boolean
}[]

/** Returns whether the entry is of a kind that rules count. `ts` is its time on the rules' clock. */
export function applyLog(view: View, record: LogRecord, ts: number, rules: CountingRules): boolean {
  view.lastLines[record.server] = ts
  if (
    (record.level === 'WARN' || record.level === 'ERROR') &&
    view.servers[record.server]?.role === 'looking'
  )
    view.syncWarnings[record.server] = quotedError(record)
  const isStop = noteLogEntry(view.presence, record, ts)
  // After a restart of the whole cluster, the monitor reads old log entries, including errors that the
  // shutdown caused. These errors must not raise alerts. So if a server's shutdown predates the monitor's
  // start, discard the events counted for that server.
  if (isStop && ts < view.wokeMs) for (const { name } of rules) delete view.events[`${name} ${record.server}`]
  if (view.suspension !== null && disproves(view.suspension, ts)) view.suspension = null
  const followsStall = isAftermath(view.suspension, ts)
  const isNew = !followsStall && noteError(view.errors, record, ts)
  let isAnomalous = countEntry(view.habits, record, ts) || isNew
  for (const { name, counts, followsSuspension } of rules) {
    if (counts?.(record) !== true || (followsStall && followsSuspension)) continue
    isAnomalous = true
    const key = `${name} ${record.server}`
    const events = view.events[key] ?? { times: [], last: '' }
    view.events[key] = events
    if (events.times.push(ts) > maxTimes) events.times.shift()
    events.last = statementsOf(record).join(': ').slice(0, 500)
  }
  return isAnomalous
}

/** An ensemble that has been complete for this long has settled after a leader change. */
const settledMs = 5_000

export function applyMetrics(view: View, record: MetricsRecord): void {
  const known = view.servers[record.server]
  view.servers[record.server] = record
  followServer(view.presence, record, known, (known?.ts ?? 0) <= view.restoredMs)
  noteServerEvents(view.logEvidence, record, known)
  if (record.role !== 'down') remember(view, record.server, record.ts, tracked, record.values)
  const freeBytes = freeBytesIn(record.values)
  if (freeBytes !== undefined) followDisk(view.disks, record.server, { ts: record.ts, freeBytes })
  followStalls(view.stalls, record, known)
  followFsyncs(view.slowDisks, record, known)
  followMembership(view, record)
  if (isServing(record)) delete view.syncWarnings[record.server]
  const { max_client_response_size: largest = 0 } = record.values
  if (largest > (known?.values.max_client_response_size ?? largest))
    view.largerReplyMs[record.server] = record.ts
  countRequests(view.habits, record, known)
  followLeader(view, record)
}

/** Returns the free space of the disk of a server's log or of its data, whichever has less. */
export function freeBytesIn(values: MetricsRecord['values']): number | undefined {
  const known = [values.disk_free_bytes, values.data_disk_free_bytes].filter(bytes => bytes !== undefined)
  return known.length === 0 ? undefined : Math.min(...known)
}

function remember(
  view: View,
  name: string,
  ts: number,
  wanted: readonly TrackedValue[],
  numbers: Readonly<Partial<Record<TrackedValue, number>>>,
): void {
  const points = view.history[name] ?? []
  view.history[name] = points
  const last = points.at(-1)
  if (last !== undefined && ts - last.ts < historyStepMs) return
  const values: Point['values'] = {}
  for (const key of wanted) {
    const value = numbers[key]
    if (value !== undefined) values[key] = value
  }
  points.push({ ts, values })
  while (ts - points[0]!.ts > historyMs) points.shift()
}

function followLeader(view: View, record: MetricsRecord): void {
  // A leader that is cut off keeps its role for a while, although a later epoch has begun.
  const epochOf = (sample: MetricsRecord) => sample.values.zxid_epoch ?? Number.NaN
  const leads =
    record.role === 'leader' && !Object.values(view.servers).some(other => epochOf(other) > epochOf(record))
  if (leads && record.server !== view.leader) {
    // After a pause of the monitor, such as a stop and start of the cluster, any server may lead.
    if (
      view.leader !== null &&
      view.leaderSeenMs >= view.wokeMs &&
      !isAftermath(view.suspension, record.ts)
    ) {
      const ledUntilMs = view.leaderSeenMs
      view.leaderChange = { from: view.leader, to: record.server, ts: record.ts, ledUntilMs }
      view.wholeSince = null
    }
    view.leader = record.server
  }
  if (leads) view.leaderSeenMs = record.ts
  const isWhole =
    view.expected.every(name => isServing(view.servers[name])) &&
    leaders(view).length === (membersOf(view).length > 1 ? 1 : 0)
  if (!isWhole) view.wholeSince = null
  else view.wholeSince ??= record.ts
  // Once the ensemble has settled, forget the last leader change, so that a later follower failure is not
  // attributed to that change.
  if (view.wholeSince !== null && view.nowMs - view.wholeSince >= settledMs) view.leaderChange = null
}

export function applyActivity(view: View, record: Activity, ts: number): void {
  view.activity = { ...record, ts }
  followLoad(view.usualLoad, record, ts)
}

export function applyBrokers(view: View, record: BrokersRecord): void {
  const known = new Set(view.brokers?.brokers.map(({ id }) => id))
  const isFirst = (view.brokers?.ts ?? 0) <= view.restoredMs
  // A broker that was removed from the cluster is not down.
  for (const id of known)
    if (!record.brokers.some(broker => broker.id === id)) delete view.presence.away[`broker-${id}`]
  view.brokers = record
  view.changes = withChanges(view, record.changes)
  if (record.brokers.some(({ lastBackupMs }) => lastBackupMs)) view.awaitsBackupSinceMs = null
  for (const broker of record.brokers) {
    const name = `broker-${broker.id}`
    followBroker(view.presence, broker, record, isFirst || !known.has(broker.id))
    noteBrokerEvents(view.logEvidence, broker, record.ts)
    if (broker.disk !== null)
      followDisk(view.disks, name, { ts: record.ts, freeBytes: broker.disk.freeBytes })
    if (broker.counters !== undefined) remember(view, name, record.ts, trackedOfBrokers, broker.counters)
  }
}

/** null: the group is gone. */
export function applyGroup(view: View, id: string, record: GroupRecord | null): void {
  const before = view.groups[id]
  forgetLists(view.groups)
  if (record === null) {
    delete view.groups[id]
    delete view.rewinds[id]
    delete view.rebalances[id]
  } else {
    view.groups[id] = record
    const records = before === undefined ? 0 : rewound(before, record)
    if (records > 0) view.rewinds[id] = { ts: record.ts, records }
    noteRebalances(view.rebalances, record, before)
  }
}

/**
 * Returns the number of records that a group will consume again because its offsets moved backwards.
 *
 * Returns 0 if the end offsets have also decreased, which means that a topic was deleted. Also returns 0 if
 * the offsets moved back by no more than the number of records written between the two samples. Such a small
 * step can be a measurement error, because a share group's progress is read slightly earlier than the end
 * offsets.
 */
function rewound(before: GroupRecord, now: GroupRecord): number {
  if (before.written === undefined || now.written === undefined) return 0
  const written = now.written - before.written
  const records = before.written - before.lag - (now.written - now.lag)
  return written < 0 || records <= written ? 0 : records
}

export function isServing(record: MetricsRecord | undefined): boolean {
  return record !== undefined && record.role !== 'down' && record.role !== 'looking'
}

/**
 * Whether the cluster has operated normally for the last `seconds`. No process may be down now. To allow time
 * for recovery, no process may have started or resumed within twice that period.
 */
export function isSettled(view: View, { values }: MetricsRecord, seconds: number): boolean {
  const uptimeMs = values.uptime ?? Number.POSITIVE_INFINITY
  return uptimeMs > 2 * seconds * 1000 && !isUnsettled(view, 2 * seconds)
}

/** The newest samples of the servers that accept clients. */
export function serving(view: View): MetricsRecord[] {
  return view.expected.flatMap(server => view.servers[server] ?? []).filter(isServing)
}

/** Returns all brokers, each with the name that alerts use for it, such as `broker-1`. */
export function brokersIn({ brokers }: View): (BrokerStatus & { name: string })[] {
  return (brokers?.brokers ?? []).map(broker => ({ ...broker, name: `broker-${broker.id}` }))
}

export function leaders(view: View): string[] {
  return Object.values(view.servers)
    .filter(record => record.role === 'leader')
    .map(record => record.server)
}

/**
 * Returns the increase of a server's or broker's counter over the last `seconds`, ignoring samples before
 * `notBeforeMs`. A counter that was reset, for example by a restart, counts from zero.
 */
export function increase(
  view: View,
  server: string,
  name: TrackedValue,
  seconds: number,
  notBeforeMs = 0,
): number {
  const now = newest(view, server)[name]
  const recoveredMs = stallCounters.has(name) ? (view.suspension?.recoveredMs ?? 0) : 0
  const since = Math.max(view.nowMs - seconds * 1000, notBeforeMs, recoveredMs)
  const then = (view.history[server] ?? []).find(
    ({ ts, values }) => ts >= since && values[name] !== undefined,
  )
  if (now === undefined || then === undefined) return 0
  const before = then.values[name]!
  return now < before ? now : now - before
}

function newest({ servers, brokers }: View, name: string): Readonly<Partial<Record<TrackedValue, number>>> {
  return servers[name]?.values ?? brokers?.brokers.find(({ id }) => `broker-${id}` === name)?.counters ?? {}
}
