/**
 * The alerts that users' programs raise through a topic. Each name becomes a rule whose findings are the alerts that
 * have not expired, so that everything after the rules treats them like any other alert.
 *
 * Invariants:
 * - An alert lasts from the timestamp of its record, not from its arrival, so a backlog or a replay pages nobody.
 * - A record that is older than an alert's newest record changes nothing.
 * - A program's alert never has the name of a rule, and its label `origin` keeps its fingerprint apart in any case.
 * - The number of alerts and the size of each are bounded.
 */
import type { RaisedAlert } from '@vivarium/kafka-client/monitoring'
import { fingerprintOf, type Moment, type OpenAlerts } from './lifecycle.ts'
import { isRaised, programOrigin } from './origin.ts'
import type { Raised, RaisedAlerts } from './raised-state.ts'
import { unrelated } from './relations.ts'
import { type Finding, type Rule, rule } from './rule.ts'
import type { View } from './view.ts'

/** A record of the topic: its alert, or why it is not valid. */
export type RaisedRecord = { partition: number; offset: number; timestampMs: number } & (
  | { alert: RaisedAlert }
  | { problem: string }
)

const defaultExpirySeconds = 300
const maxAlerts = 200
/** One program that raises too many alerts leaves room for the others. */
const maxAlertsPerName = 50
/** The limits of critical alerts are higher, so that a flood of warnings cannot keep one out. */
const criticalFactor = 2
const maxSummaryLength = 1_000
const maxLabelLength = 250
/** The brokers count as down when a write of the monitor has waited this long. */
const outageMs = 10_000
/** Programs get this long to renew their alerts after an outage. */
const renewalMs = 60_000
const expiry =
  'Its program has stopped renewing this alert. The condition may persist, or the program may be down.'

/** Applies a record. `takenNames` are in lower case. Returns false if the record's alert had already expired. */
export function applyRaised(
  state: RaisedAlerts,
  record: RaisedRecord,
  { nowMs, wallMs }: Moment,
  takenNames: ReadonlySet<string>,
): boolean {
  state.offsets[record.partition] = record.offset + 1
  // A program whose clock is ahead can neither prolong its alert nor block the later records.
  const writtenMs = Math.min(record.timestampMs, wallMs)
  const atMs = nowMs - (wallMs - writtenMs)
  const refuse = (reason: string) => {
    if (atMs >= (state.refusal?.atMs ?? atMs))
      state.refusal = { reason: plain(reason, maxSummaryLength), atMs }
    return true
  }
  if ('problem' in record)
    return refuse(`the record at offset ${record.offset} is not valid: ${record.problem}`)
  const { name, severity, summary, isResolved, expiresInSeconds = defaultExpirySeconds } = record.alert
  if (takenNames.has(name.toLowerCase())) return refuse(`${name} is the name of a rule`)

  const labels = Object.entries(record.alert.labels ?? {})
    .map(([label, value]) => [label, plain(value, maxLabelLength)] as const)
    .sort(([a], [b]) => (a < b ? -1 : 1))
  const key = JSON.stringify([name, labels])
  const known = state.alerts[key]
  if (known !== undefined && writtenMs < known.writtenMs) return true
  if (isResolved) return delete state.alerts[key]
  const untilMs = atMs + expiresInSeconds * 1000
  if (untilMs <= nowMs) return false
  const excess = known === undefined ? excessOf(Object.values(state.alerts), record.alert) : null
  if (excess !== null) return refuse(excess)
  state.alerts[key] = {
    name,
    severity,
    summary: plain(summary, maxSummaryLength),
    labels: Object.fromEntries(labels),
    writtenMs,
    untilMs,
  }
  return true
}

function excessOf(open: readonly Raised[], { name, severity }: RaisedAlert): string | null {
  const factor = severity === 'critical' ? criticalFactor : 1
  const alike = open.filter(alert => alert.name === name).length
  if (alike >= factor * maxAlertsPerName) return `${name} already has ${alike} open alerts`
  const limit = factor * maxAlerts
  return open.length >= limit ? `${name} exceeds the limit of ${limit} open alerts of programs` : null
}

/** Removes what could forge a line of a log or a notification, or control a terminal. */
function plain(text: string, maxLength: number): string {
  return text
    .slice(0, maxLength)
    .replace(/[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]+/gu, ' ')
    .toWellFormed()
}

/** No program can renew its alert while the brokers accept no writes, so none expires then, or just afterwards. */
export function forgetExpired({ raised: { alerts }, own, nowMs, cluster }: View, open: OpenAlerts): void {
  if ((own.publishing?.stalledMs ?? 0) > outageMs)
    for (const alert of Object.values(alerts)) alert.untilMs = Math.max(alert.untilMs, nowMs + renewalMs)
  for (const [key, raised] of Object.entries(alerts)) {
    if (raised.untilMs > nowMs) continue
    delete alerts[key]
    // Receivers get the status `resolved`, so only the text can tell them that nothing is known to be repaired.
    const alert = open[fingerprintOf(raised.name, { cluster, ...findingOf(raised).labels })]
    if (alert !== undefined)
      Object.assign(alert, { summary: `Expired: ${raised.summary}`, notes: { expiry } })
  }
}

/** Returns a rule for each name that is raised now, or that still has one of the `open` alerts. */
export function rulesOfRaised(
  { alerts }: RaisedAlerts,
  open: readonly { rule: string; labels: Record<string, string> }[],
): Rule[] {
  const byName = Map.groupBy(Object.values(alerts), ({ name }) => name)
  const names = new Set([...byName.keys(), ...open.filter(isRaised).map(({ rule }) => rule)])
  return Array.from(names, name =>
    rule({
      ...unrelated,
      name,
      when: 'a program raises it',
      severity: 'critical',
      advice: 'A program has raised this alert. It expires if that program stops renewing it.',
      find: () => byName.get(name)?.map(findingOf) ?? [],
    }),
  )
}

/** As in Prometheus, the severity is a label, so an alert that gets worse notifies again. */
function findingOf({ labels, severity, summary }: Raised): Finding {
  return { labels: { ...labels, severity, origin: programOrigin }, summary, maxSeverity: severity }
}
