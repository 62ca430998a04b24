import type { AlertRecord, LogRecord } from '@vivarium/monitor'
import { factsOf, logPatterns, quotedError, subjectsOf } from '@vivarium/monitor/internal'
import type { ClusterEvent } from '../../api/history.ts'
import type { LogEvent } from '../../api/incidents.ts'
import { subjectOf } from '../history/events.ts'
import type { Remembered } from '../history/log-kinds.ts'
import { configChange, isWarningOrWorse, stateChange } from '../history/notable-logs.ts'

// Pure functions that select the log entries for an incident page.

/**
 * Matches the names of availability alerts. For these alerts, log entries about a server's state changes are
 * relevant.
 */
const availability = /Down|Leader|Quorum|Election|Controller|Isr|Replicated|Offline|Stalled/
/**
 * Matches logged errors that crash a process or lock clients out. These errors are relevant to every alert.
 */
export const fatalReason: RegExp =
  /ENOSPC|No space left|EIO\b|Input\/output error|certificate.*expired|CERT_HAS_EXPIRED|out ?of ?memory/i
/** Maps alert rules to the log messages that typically accompany their alerts. */
const wordings: readonly (readonly [rules: RegExp, entry: RegExp])[] = [
  [/Fsync|DiskSlow/, /fsync/i],
  [/ServerDown|NoLeader|Quorum/, /quorum|sufficient followers|following the leader|Cannot open channel/i],
  [/BrokerDown|Isr|Replicated|Offline|Stalled/, /Shrinking ISR|broker|replica/i],
]
/** Maps alert rules to the warnings and errors that explain the alert, if the affected server logs them. */
const reasons: readonly (readonly [rules: RegExp, entry: RegExp])[] = [
  [/^(DiskSlow|LatencyHigh|LatencyPeak|OutstandingRequests)$/, /^fsync-ing|^Detected pause/],
  [/DiskFull$|^DiskReserveReached$/, /ENOSPC|No space left/i],
  [/^OfflineLogDir$/, /ENOSPC|No space left|EIO\b|Input\/output error|Stopping serving logs/i],
  [/^(LogDamaged|RecordsDamaged)$/, /corrupt|damaged/i],
  [/^RecordsTruncated$/, /below high watermark/],
  [/^CertificateExpires/, /certificate.*expire/i],
  [/^SessionLost$/, /session.*(expired|timed out)/i],
  [/^UnrecoverableError$/, /unrecoverable/i],
]
/**
 * A log entry can explain an alert only if it was written within this time before or after the alert's start.
 */
const nearMs = 60_000
const maxStack = 2_000

export function configEvents(entries: readonly Remembered[]): ClusterEvent[] {
  const events: ClusterEvent[] = []
  const lastMs = new Map<string, number>()
  for (const { ts, message } of entries) {
    const entity = configChange.exec(message)?.[1]
    if (entity === undefined) continue
    // Every broker logs the same configuration change, so merge entries that are close in time into a single
    // event.
    if (ts - (lastMs.get(entity) ?? 0) > 2_000)
      events.push({ ts, kind: 'config', text: `The configuration of ${entity} changed` })
    lastMs.set(entity, ts)
  }
  return events
}

export function textOf({ message, stack = '' }: Remembered): string {
  return `${message} ${stack}`
}

export function eventOf(
  { id: _id, template: _template, stack, ...entry }: Remembered,
  count: number,
): LogEvent {
  return { ...entry, kind: 'log', count, ...(stack && { stack: stack.slice(0, maxStack) }) }
}

/** Whether this log entry is among the entries that triggered the alert. */
function hasRaised(alert: AlertRecord, entry: Remembered): boolean {
  const { rule, labels } = alert
  if (labels.server !== entry.server) return false
  const record = entry as LogRecord & Remembered
  if (Object.hasOwn(logPatterns, rule)) return logPatterns[rule]!.matches(record)
  return isWarningOrWorse(entry) && factsOf(alert).quote?.startsWith(quotedError(record)) === true
}

/**
 * Returns the affected server's log entry that triggered or explains the alert. An entry that is merely close
 * in time does not qualify.
 */
export function evidenceFor(cause: AlertRecord, entries: readonly Remembered[]): LogEvent | null {
  const reason = reasons.find(([rules]) => rules.test(cause.rule))?.[1]
  const distance = ({ ts }: Remembered) => Math.abs(ts - cause.startsAt)
  const found = entries
    .filter(entry => entry.server === subjectOf(cause) && distance(entry) < nearMs)
    .filter(entry => hasRaised(cause, entry) || (isWarningOrWorse(entry) && reason?.test(textOf(entry))))
    .sort((a, b) => distance(a) - distance(b))
  return found[0] === undefined ? null : eventOf(found[0], found.length)
}

/** Groups similar log entries per server, and returns an event for each group, most relevant first. */
export function rankLogs(entries: readonly Remembered[], causes: readonly AlertRecord[]): LogEvent[] {
  const startsAt = Math.min(...causes.map(cause => cause.startsAt))
  const subjects = causes.map(subjectsOf).map(({ server, broker }) => server ?? broker)
  const patterns = wordings
    .filter(([rules]) => causes.some(({ rule }) => rules.test(rule)))
    .map(([, entry]) => entry)
  const isNear = (ts: number) => Math.abs(ts - startsAt) < nearMs
  const hasRaisedAny = (entry: Remembered) => causes.some(cause => hasRaised(cause, entry))
  const isAboutAvailability = causes.some(({ rule }) => availability.test(rule))
  const shown = entries.filter(
    entry => isWarningOrWorse(entry) || stateChange.test(entry.message) || hasRaisedAny(entry),
  )
  const kinds = Map.groupBy(shown, ({ server, level, template }) => `${server} ${level} ${template}`)
  const ranked = [...kinds.values()].map(alike => {
    const entry = alike.find(({ ts }) => ts > startsAt - 5_000) ?? alike.at(-1)!
    const text = textOf(entry)
    const isOwn = subjects.includes(entry.server)
    const isError = /ERROR|FATAL/.test(entry.level)
    const relevance =
      16 * Number(hasRaisedAny(entry)) +
      8 * Number(fatalReason.test(text)) +
      4 * Number(isOwn && (isError || (isAboutAvailability && stateChange.test(entry.message)))) +
      2 * Number(patterns.some(pattern => pattern.test(text)))
    const score = relevance + Number(isOwn) + Number(isError) + 6 * Number(isNear(entry.ts))
    return { event: eventOf(entry, alike.length), score, distance: Math.abs(entry.ts - startsAt) }
  })
  return ranked.sort((a, b) => b.score - a.score || a.distance - b.distance).map(({ event }) => event)
}
