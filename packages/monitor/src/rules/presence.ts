/**
 * Tracks which servers and brokers are down, and distinguishes planned restarts from crashes.
 *
 * A rolling restart should page nobody, while a crash should page quickly. A probe fails in the same way in
 * both cases, so other evidence is needed. For each kind of process, the table shows when a downtime counts
 * as a planned restart:
 *
 *     broker or Vivarium ZooKeeper server, with a log   it has logged a graceful shutdown
 *     broker without a log                              it has handed over its partitions, or deregistered
 *     any other ZooKeeper server                        always, because it gives no sign of a shutdown
 *
 * Invariants:
 * - A planned restart only delays alerts. A process that is still down after the grace period is reported.
 * - A logged shutdown excuses a single downtime. The shutdown is forgotten when the process is back, so that
 *   a later crash is not mistaken for another restart.
 * - The full grace period applies only while no other process of the same kind is down, or to a server that has
 *   never been up.
 * - A restarted broker that is registered again keeps the full grace period, even if the monitor cannot reach
 *   it yet. A pod comes back with a new IP address, and DNS may still return the old address.
 * - A registration counts only if it is current. Without a working controller, the other brokers list a
 *   stopped broker indefinitely.
 */
import type { BrokerStatus, BrokersRecord, LogRecord, MetricsRecord } from '../records.ts'
import { type Dictionary, dictionary } from './dictionary.ts'
import { shutdownMessage, startMessage } from './logs/lifecycle-messages.ts'
import type { Suspension } from './suspension.ts'

interface Absence {
  sinceMs: number
  /** Whether it began with a graceful shutdown. */
  isRestart: boolean
  /**
   * Whether the process may be down only because it is still starting. Set in three cases: the process has
   * not been up since the monitor started; the process has logged a start; or the process is the cluster's
   * only broker, and the monitor has no log that could show its start.
   */
  isStarting?: boolean
  /** Set if no monitor has ever reached the server. At a first installation, it may not even exist yet. */
  isUnseen?: boolean
  /** Whether this broker had a current registration in the latest sample. */
  isRegistered?: boolean
}

/** Which servers and brokers are down, and whether that may be a planned restart. By name. */
export interface Presence {
  away: Dictionary<Absence>
  /** When the running process logged that it is shutting down. Removed when its successor is up. */
  stops: Dictionary<number>
  /** When each was last seen to come back, and whether that was a planned restart. */
  starts: Dictionary<{ ts: number; isRestart: boolean }>
  /** When a broker logged the end of a restart that no probe has noticed yet. */
  quickRestarts: Dictionary<number>
  /** Servers and brokers whose log the monitor reads. */
  logged: Dictionary<true>
  /**
   * The start time, uptime and implementation of each server's process, from the latest sample that had metrics. A
   * server reports no metrics during an election. The uptime is forgotten when the server is down.
   */
  processes: Dictionary<{ startedMs: number; uptimeMs?: number; isVivarium: boolean }>
  /** Brokers that have led a partition since they were last down. */
  hasLed: Dictionary<true>
}

export function presenceFrom(saved: Partial<Presence> = {}): Presence {
  return {
    away: dictionary(saved.away),
    stops: dictionary(saved.stops),
    starts: dictionary(saved.starts),
    quickRestarts: dictionary(saved.quickRestarts),
    logged: dictionary(saved.logged),
    processes: dictionary(saved.processes),
    hasLed: dictionary(saved.hasLed),
  }
}

/** Maximum time that a graceful shutdown may take. */
const stoppingMs = 5 * 60_000
/** Grace period of a process that is starting: together with the monitor, or according to its log. */
const startingMs = 12_000
/** Grace period while several servers, or several brokers, are down. */
const concurrentDownGraceMs = 4_000
/**
 * If a broker disappears from the metadata within this time after a failed probe, the broker has shut down
 * gracefully. A crashed broker stays listed for longer, with both ZooKeeper and KRaft.
 */
const deregistrationMs = 4_500

/** Only Vivarium's servers have this value. */
const vivariumOnlyMetric = 'event_loop_heap_used'

/** Returns whether the entry announces a graceful shutdown. */
export function noteLogEntry(presence: Presence, { server, message }: LogRecord, ts: number): boolean {
  presence.logged[server] = true
  // A cheap prefilter for the two regular expressions below, since very few entries are about a start or a
  // stop.
  if (!message.includes('Server id=') && !/^(?:Stopping|shutting down)/.test(message)) return false
  const absence = presence.away[server]
  // A logged start ends the restart, even if the broker crashes again before any probe reaches it.
  if (startMessage.test(message)) {
    if (absence === undefined && isStopping(presence, server, ts)) presence.quickRestarts[server] = ts
    delete presence.stops[server]
    if (absence !== undefined && absence.sinceMs < ts)
      presence.away[server] = { sinceMs: ts, isRestart: false, isStarting: true }
  }
  if (!shutdownMessage.test(message)) return false
  presence.stops[server] = ts
  // The log is read a moment after the probe has failed. A much older entry belongs to an earlier process.
  if (absence !== undefined && absence.sinceMs - ts < stoppingMs) absence.isRestart = true
  return true
}

/** `before`: the previous sample of this server. `isFirst`: there was none since the monitor started. */
export function followServer(
  presence: Presence,
  record: MetricsRecord,
  before: MetricsRecord | undefined,
  isFirst: boolean,
): void {
  const { server, ts, role, values } = record
  const { startedMs = 0, uptimeMs = 0, isVivarium = false } = presence.processes[server] ?? {}
  if ('uptime' in values || vivariumOnlyMetric in values)
    presence.processes[server] = {
      startedMs: ts - (values.uptime ?? ts),
      uptimeMs: values.uptime ?? 0,
      isVivarium: vivariumOnlyMetric in values,
    }
  const announcesStops = presence.logged[server] === true && isVivarium
  const isAnnounced = isStopping(presence, server, ts) && presence.stops[server]! >= startedMs
  const isRestart = isAnnounced || !announcesStops
  if (role === 'down') {
    delete presence.processes[server]?.uptimeMs
    presence.away[server] ??= {
      sinceMs: ts,
      isRestart: isRestart && !(isFirst && !isAnnounced),
      isStarting: isFirst,
      isUnseen: before === undefined,
    }
    return
  }
  // A server that was down for less than the time between two probes shows a lower uptime.
  const isNewProcess = (values.uptime ?? Number.POSITIVE_INFINITY) < uptimeMs
  if (server in presence.away || isNewProcess) noteReturn(presence, server, ts, isRestart)
  // It may have started together with the monitor, and be in its first election.
  else if (isFirst && role === 'looking' && before?.role !== 'looking') noteReturn(presence, server, ts, true)
}

/**
 * Whether there is a sign that no controller removes stopped brokers from the metadata. Stalled writes are
 * such a sign, because a leader is then waiting for a follower that still counts as in sync.
 */
export function isBrokerListOutdated({ namesNoController, quorum, stalled }: BrokersRecord): boolean {
  return namesNoController === true || quorum?.error !== undefined || (stalled?.count ?? 0) > 0
}

/**
 * Tracks whether a broker of a sample is up, restarting or failed. `isFirst` marks the broker's first sample
 * since the monitor started.
 */
export function followBroker(
  presence: Presence,
  broker: BrokerStatus,
  record: BrokersRecord,
  isFirst: boolean,
): void {
  const { ts, scrapeMs, brokers } = record
  const name = `broker-${broker.id}`
  const restartedMs = presence.quickRestarts[name]
  if (restartedMs !== undefined) {
    // A whole restart can take less time than a probe takes to fail.
    if (!broker.isUp && ts - scrapeMs - restartedMs < startingMs)
      presence.away[name] ??= { sinceMs: restartedMs, isRestart: false, isStarting: true }
    // A scrape that began before the start has reached only the previous process.
    if (ts - scrapeMs > restartedMs) delete presence.quickRestarts[name]
  }
  if (broker.isUp) {
    if (name in presence.away) noteReturn(presence, name, ts, false)
    if (broker.leads > 0) presence.hasLed[name] = true
    return
  }
  // Without its log, the only sign of a graceful shutdown is that the broker has handed over its partitions.
  const hasHandedOver =
    !(name in presence.logged) && name in presence.hasLed && broker.leads === 0 && !isFirst
  const isRestart = isStopping(presence, name, ts) || hasHandedOver
  // In a single-broker cluster without logs, a restart looks the same as a crash, so allow the broker time to
  // start.
  const isStarting = isFirst || (brokers.length === 1 && !(name in presence.logged))
  presence.away[name] ??= { sinceMs: ts, isRestart, isStarting }
  const absence = presence.away[name]
  absence.isRegistered = broker.isRegistered === true && !isBrokerListOutdated(record)
  // If a broker leads no partitions, the only sign of its graceful shutdown is that it deregisters
  // immediately.
  const hasLeft = broker.hasLeft && broker.leads === 0 && ts - absence.sinceMs < deregistrationMs
  if (hasLeft && !(name in presence.logged) && !absence.isStarting) absence.isRestart = true
  // A fenced broker has crashed, even though fast failover moved its leaderships as quickly as a graceful
  // shutdown would.
  if (broker.isFenced) absence.isRestart = false
  delete presence.hasLed[name]
}

function noteReturn({ away, starts, stops }: Presence, name: string, ts: number, isRestart: boolean): void {
  const absence = away[name]
  starts[name] = { ts, isRestart: absence === undefined ? isRestart : isPlanned(absence) }
  delete away[name]
  delete stops[name]
}

function isPlanned({ isRestart, isStarting }: Absence): boolean {
  return isRestart || isStarting === true
}

/**
 * Whether a starting or restarting broker has already registered in the cluster, although the monitor cannot
 * reach it.
 */
function isOnlyUnreachable(absence: Absence): boolean {
  return isPlanned(absence) && absence.isRegistered === true
}

function isStopping({ stops }: Presence, name: string, ts: number): boolean {
  return name in stops && ts - stops[name]! < stoppingMs
}

interface Present {
  presence: Presence
  nowMs: number
  /** Names of the ZooKeeper servers. */
  expected: readonly string[]
  suspension?: Suspension | null
}

/**
 * Whether a server or broker is down but still within the grace period of a planned restart. A rolling
 * restart stops one process at a time, so the grace period is short if two brokers, or two servers, are down
 * at once.
 */
export function isRestarting({ presence, nowMs, expected }: Present, name: string, seconds: number): boolean {
  const absence = presence.away[name]
  if (absence === undefined || !isPlanned(absence)) return false
  if (absence.isUnseen || isOnlyUnreachable(absence)) return nowMs - absence.sinceMs < seconds * 1000
  const isPeer = (other: string) => other !== name && expected.includes(other) === expected.includes(name)
  const isAlone = !Object.entries(presence.away).some(
    ([other, away]) => isPeer(other) && !isOnlyUnreachable(away),
  )
  const restartMs = absence.isRestart ? (isAlone ? seconds * 1000 : concurrentDownGraceMs) : 0
  const graceMs = Math.min(seconds * 1000, Math.max(restartMs, absence.isStarting ? startingMs : 0))
  return nowMs - absence.sinceMs < graceMs
}

/** Whether a server or broker has come back from a planned restart since `sinceMs`. */
export function hasRestarted({ starts }: Presence, name: string, sinceMs: number): boolean {
  const start = starts[name]
  return start?.isRestart === true && start.ts >= sinceMs
}

/**
 * Whether any server or broker is down, or has started or resumed in the last `seconds`. Unusual log entries
 * are expected during these periods.
 */
export function isUnsettled(
  { presence: { away, starts }, nowMs, suspension }: Present,
  seconds: number,
): boolean {
  if (suspension != null && nowMs - suspension.resumedMs < seconds * 1000) return true
  return Object.keys(away).length > 0 || Object.values(starts).some(({ ts }) => nowMs - ts < seconds * 1000)
}
