import type { AlertFacts } from '@vivarium/kafka-client/monitoring'
import { type AlertRecord, type AlertState, type Severity, severityRanks } from '../records.ts'
import { type Dictionary, dictionary } from './dictionary.ts'
import { hashOf } from './hash.ts'
import { isRaised } from './origin.ts'
import type { Finding, Notes, Rule } from './rule.ts'

/** One instant on both clocks. */
export interface Moment {
  /** Rule time, which follows the monitor's monotonic clock. All durations are measured in it. */
  nowMs: number
  /** Wall time, for timestamps that leave the monitor. */
  wallMs: number
}

/**
 * A pending or firing alert, as it is saved. Optional fields may be missing in a stored state.
 */
export interface OpenAlert {
  rule: string
  labels: Record<string, string>
  state: 'pending' | 'firing'
  /** Wall times. */
  startsAt: number
  firedAt: number | null
  /** Rule times of the first and of the latest finding. */
  sinceMs?: number
  foundAt?: number
  /** From the latest finding. */
  summary: string
  value?: number | null
  notes?: Notes
  facts?: AlertFacts | undefined
  /** The highest value since the alert fired. */
  peak?: number
  /** The severity with which it fired, so that its resolution reaches the same receivers. */
  severity?: Severity
}

/** By fingerprint. */
export type OpenAlerts = Dictionary<OpenAlert>

/** Replaces a rule that was disabled while its alert was open. */
const retired = { severity: 'info', advice: '' } as const

export function fingerprintOf(rule: string, labels: Record<string, string>): string {
  return hashOf(`${rule} ${JSON.stringify(Object.entries(labels).sort())}`)
}

export function sinceOf({ sinceMs, startsAt }: OpenAlert): number {
  return sinceMs ?? startsAt
}

/**
 * Advances alerts through the states inactive → pending → firing → resolved, based on the rules' findings.
 * Updates `open` and returns the transitions.
 *
 * A firing alert is not resolved while `isUnknown` reports that its subject cannot be observed. `delayMs` is
 * added to the time for which an alert stays pending.
 */
export function step(
  open: OpenAlerts,
  found: readonly { rule: Rule; findings: readonly Finding[] }[],
  { nowMs, wallMs, cluster }: Moment & { cluster: string },
  isUnknown: (alert: OpenAlert) => boolean = () => false,
  delayMs = 0,
): AlertRecord[] {
  const transitions: AlertRecord[] = []
  const seen = new Set<string>()
  for (const { rule, findings } of found) {
    for (const {
      labels: own,
      summary,
      value = null,
      isExcused,
      isUrgent,
      maxSeverity,
      notes,
      facts = {},
    } of findings) {
      const labels = { cluster, ...own }
      const fingerprint = fingerprintOf(rule.name, labels)
      if (isExcused && open[fingerprint]?.state !== 'firing') continue
      seen.add(fingerprint)
      const isNew = !(fingerprint in open)
      open[fingerprint] ??= {
        rule: rule.name,
        labels,
        state: 'pending',
        startsAt: wallMs,
        sinceMs: Math.min(nowMs, ...pendingInFamily(open, rule, found).map(sinceOf)),
        firedAt: null,
        summary,
      }
      const alert = Object.assign(open[fingerprint], { summary, value, facts, foundAt: nowMs })
      if (notes !== undefined || alert.notes !== undefined) alert.notes = updatedNotes(alert.notes, notes)
      const waitMs = rule.forSeconds * 1000 + delayMs
      const isDue = alert.state === 'pending' && (isUrgent || nowMs - sinceOf(alert) >= waitMs)
      if (isDue) Object.assign(alert, { state: 'firing', firedAt: wallMs, severity: rule.severity })
      if ((isDue || isNew) && maxSeverity && severityRanks[maxSeverity] < severityRanks[rule.severity])
        alert.severity = maxSeverity
      if (alert.state === 'firing' && value !== null) alert.peak = Math.max(alert.peak ?? value, value)
      if (isDue || isNew) transitions.push(recordOf(fingerprint, alert, alert.state, rule, wallMs))
    }
  }
  for (const [fingerprint, alert] of Object.entries(open)) {
    if (seen.has(fingerprint)) continue
    const rule = found.find(result => result.rule.name === alert.rule)?.rule
    alert.foundAt ??= nowMs
    const isKept =
      rule !== undefined && (nowMs - alert.foundAt < (rule.keepSeconds ?? 0) * 1000 || isUnknown(alert))
    if (alert.state === 'firing' && isKept) continue
    delete open[fingerprint]
    const state = alert.state === 'firing' ? 'resolved' : 'inactive'
    const end = recordOf(fingerprint, { ...alert, value: null }, state, rule ?? retired, wallMs)
    transitions.push(alert.peak === undefined ? end : { ...end, peak: alert.peak })
  }
  return transitions
}

/** A change remains the cause of an alert after it was undone, while the alert waits for the recovery. */
function updatedNotes({ change, undo }: Notes = {}, found: Notes = {}): Notes {
  const notes = found.change === undefined ? { ...found, change, undo } : found
  return Object.fromEntries(Object.entries(notes).filter(([, text]) => text !== undefined))
}

function pendingInFamily(open: OpenAlerts, { family }: Rule, all: readonly { rule: Rule }[]): OpenAlert[] {
  if (family === undefined) return []
  const names = all.filter(({ rule }) => rule.family === family).map(({ rule }) => rule.name)
  return Object.values(open).filter(({ rule, state }) => state === 'pending' && names.includes(rule))
}

/** The open alerts, each with the id of its latest transition and its latest summary. */
export function alertsIn(open: OpenAlerts, rules: readonly Rule[]): AlertRecord[] {
  const byName = new Map(rules.map(rule => [rule.name, rule]))
  return Object.entries(open).map(([fingerprint, alert]) => {
    const rule = byName.get(alert.rule) ?? retired
    return recordOf(fingerprint, alert, alert.state, rule, alert.firedAt ?? alert.startsAt)
  })
}

/** Rebuilds the open alerts from the reported ones, for a monitor that has lost its own state. */
export function openAccordingTo(reported: readonly AlertRecord[], nowMs: number): OpenAlerts {
  const open: OpenAlerts = dictionary()
  for (const {
    fingerprint,
    rule,
    labels,
    state,
    startsAt,
    firedAt,
    severity,
    annotations,
    facts,
  } of reported) {
    const { summary } = annotations
    if (state === 'firing' || state === 'pending')
      open[fingerprint] = { rule, labels, state, startsAt, firedAt, severity, sinceMs: nowMs, summary, facts }
  }
  return open
}

/** The resolution of an alert that fires. */
export function resolutionOf(alert: AlertRecord, wallMs: number): AlertRecord {
  const id = idOf(alert.fingerprint, alert.startsAt, 'resolved')
  return { ...alert, id, state: 'resolved', value: null, ts: wallMs, endsAt: wallMs }
}

function idOf(fingerprint: string, startsAt: number, state: AlertState): string {
  return hashOf(`${fingerprint} ${startsAt} ${state}`)
}

function recordOf(
  fingerprint: string,
  alert: OpenAlert,
  state: AlertState,
  { severity, advice }: Pick<Rule, 'severity' | 'advice'>,
  wallMs: number,
): AlertRecord {
  const { rule, labels, summary, value = null, startsAt, firedAt, notes, facts } = alert
  return {
    id: idOf(fingerprint, startsAt, state),
    fingerprint,
    rule,
    state,
    severity: alert.severity ?? severity,
    labels,
    annotations: {
      summary,
      ...notes,
      advice: notes?.advice ?? advice,
      runbook: isRaised(alert)
        ? 'docs/guides/analysing.md#raise-an-alert'
        : `docs/alerts.md#${rule.toLowerCase()}`,
    },
    ...(facts && { facts }),
    value,
    ts: wallMs,
    startsAt,
    firedAt,
    endsAt: state === 'resolved' || state === 'inactive' ? wallMs : null,
  }
}
