/**
 * Uses the probes to detect events that every server and broker must log. An idle server may log nothing for
 * weeks, so silence alone does not show that the server has stopped writing to its log file. But a start or
 * an election without a log line does show that.
 */
import type { BrokerStatus, MetricsRecord } from '../records.ts'
import type { Dictionary } from './dictionary.ts'

export interface LogEvidence {
  /** The process must have written a log line at or after this time. */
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

/** Records a start or election that the server must have logged. `before` is the server's previous sample. */
export function noteServerEvents(
  evidence: Dictionary<LogEvidence>,
  { server, ts, role, values: { uptime }, error = '' }: MetricsRecord,
  before: MetricsRecord | undefined,
): void {
  if (role === 'down') {
    if (refused.test(error)) evidence[server] = { notBeforeMs: ts - slackMs, event: 'start' }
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
  const hasChangedRole =
    before !== undefined &&
    before.role !== role &&
    [before.role, role].every(sampledRole => quorumRoles.includes(sampledRole))
  if (hasChangedRole) evidence[server] = { notBeforeMs: before.ts - slackMs, event: 'election' }
}

/** Records that a stopped or unregistered broker must write a log line before it can be up again. */
export function noteBrokerEvents(evidence: Dictionary<LogEvidence>, broker: BrokerStatus, ts: number): void {
  const { id, isUp, hasLeft, error = '' } = broker
  // Double the tolerance, because scraping the brokers takes longer than probing a ZooKeeper server.
  if (!isUp && (hasLeft || refused.test(error)))
    evidence[`broker-${id}`] = { notBeforeMs: ts - 2 * slackMs, event: 'start' }
}
