/**
 * Uses the monitor's probes to detect starts and elections, two events that always produce a log line.
 *
 * An idle server may log nothing for weeks, so a quiet log file is no reason for an alert. But if the file
 * gets no new line after a start or an election, the server is no longer writing to that file.
 */
import type { BrokerStatus, MetricsRecord } from '../../records.ts'
import type { Dictionary } from '../dictionary.ts'

export interface LogEvidence {
  /** The earliest possible time of the event. A working log has a line from this time or later. */
  notBeforeMs: number
  event: 'start' | 'election'
}

/** A tolerance for comparing the times of log entries and samples, which are both estimates. */
const slackMs = 2_000
/** The maximum relative drift between the clocks that measure a process's uptime and a file's age. */
const drift = 0.001
const quorumRoles: readonly string[] = ['leader', 'follower', 'observer', 'looking']
/** A refused connection, unlike a timeout, proves that the process is not running. */
const refused = /ECONNREFUSED/

/**
 * If a sample shows a ZooKeeper server's start or election, records in `evidence` that a log line about this
 * event is expected. `before` is the server's previous sample.
 */
export function noteServerEvents(
  evidence: Dictionary<LogEvidence>,
  { server, ts, scrapeMs, role, values: { uptime }, error = '' }: MetricsRecord,
  before: MetricsRecord | undefined,
): void {
  if (role === 'down') {
    if (refused.test(error)) evidence[server] = { notBeforeMs: ts - scrapeMs - slackMs, event: 'start' }
    return
  }
  const known = evidence[server]
  if (uptime !== undefined) {
    const notBeforeMs = ts - uptime * (1 + drift) - slackMs
    const hasStartedSince = known === undefined || ts - uptime > (before?.ts ?? ts)
    // A delayed sample makes the start seem later than it was. So later samples may only move the start time
    // earlier.
    const isCorrection = known?.event === 'start' && notBeforeMs < known.notBeforeMs
    if (hasStartedSince || isCorrection) evidence[server] = { notBeforeMs, event: 'start' }
  }
  // A server can log the end of an election well before it serves, so only leaving a role proves a new line.
  const hasLeftRole =
    before !== undefined &&
    before.role !== role &&
    before.role !== 'looking' &&
    [before.role, role].every(sampledRole => quorumRoles.includes(sampledRole))
  if (hasLeftRole)
    evidence[server] = { notBeforeMs: before.ts - before.scrapeMs - slackMs, event: 'election' }
}

/**
 * If a broker is stopped or unregistered, records in `evidence` that a new log line is expected by the time
 * the broker is up again.
 */
export function noteBrokerEvents(evidence: Dictionary<LogEvidence>, broker: BrokerStatus, ts: number): void {
  const { id, isUp, hasLeft, error = '' } = broker
  // Double the tolerance, because scraping the brokers takes longer than probing a ZooKeeper server.
  if (!isUp && (hasLeft || refused.test(error)))
    evidence[`broker-${id}`] = { notBeforeMs: ts - 2 * slackMs, event: 'start' }
}
