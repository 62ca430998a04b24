import type { AlertFacts } from '@vivarium/kafka-client/monitoring'
import type { LogRecord, Severity } from '../records.ts'
import type { Relations } from './relations.ts'
import type { View } from './view.ts'

/** A problem that a rule currently finds. */
export interface Finding {
  /** Distinguishes the findings of one rule; the cluster is added to all. */
  labels?: Record<string, string>
  summary: string
  value?: number | null
  /**
   * Set if the problem is expected for now. Such a finding keeps a firing alert open, but does not start a
   * new alert.
   */
  isExcused?: boolean
  /** The alert fires without waiting for `forSeconds`. */
  isUrgent?: boolean
  /** Set if this finding is less severe than the rule's other findings. */
  maxSeverity?: Severity
  notes?: Notes
  facts?: AlertFacts
}

/** The annotations that a finding adds to its alert. `advice` replaces the rule's advice. */
export type Notes = {
  [Name in 'advice' | 'detail' | 'change' | 'undo' | 'client' | 'path' | 'expiry']?: string | undefined
}

/** At this usage and above, a disk counts as full. */
export const fullRatio = 0.99

/** Named thresholds, which `alerts.json` may override. */
export type Thresholds = Readonly<Record<string, number>>

export interface Rule extends Relations {
  readonly name: string
  /** The condition in words, with the unit of each threshold. */
  readonly when: string
  readonly severity: Severity
  /** How long a finding must hold before the alert fires. */
  readonly forSeconds: number
  /**
   * A name shared by rules that detect stages of one problem, such as WritesStalled and UnderMinIsr. Pending
   * time carries over between these rules. For example, if the first rule's alert has been pending for 4 s
   * when the second rule's alert begins, those 4 s count towards the second rule's `forSeconds`.
   */
  readonly family?: string
  /**
   * How long the alert keeps firing after its finding is gone, so that a value near a threshold does not make
   * it flap.
   */
  readonly keepSeconds?: number
  readonly thresholds: Thresholds
  /** Explains the alert and what to do about it. */
  readonly advice: string
  /** Whether the view should count this log entry for the rule. */
  counts?(record: LogRecord): boolean
  /** Set if a suspension of the cluster's machine causes such entries, which then do not count. */
  readonly followsSuspension?: true
  /** Set if a restarted monitor needs a few scrapes to see that the counters of failures still grow. */
  readonly needsWarmUp?: true
  /** Whether the rule cannot tell at the moment, so that its firing alerts stay open. */
  isUnobservable?(view: View): boolean
  find(view: View, thresholds: Thresholds): Finding[]
}

/** Without `forSeconds`, an alert fires at once. */
export type Declaration = Omit<Rule, 'forSeconds' | 'thresholds' | 'find'> & { forSeconds?: number }

/** Names the thresholds that `find` may use, so that a misspelled one does not compile. */
export function rule<T extends Thresholds>(
  declared: Declaration & {
    thresholds?: T
    find(view: View, thresholds: { readonly [K in keyof T]: number }): Finding[]
  },
): Rule {
  const { find, forSeconds = 0, thresholds = {} } = declared
  return { ...declared, forSeconds, thresholds, find: find as Rule['find'] }
}

interface Measurement<Subject> extends Declaration {
  /**
   * The rule fires above this value, or above 0 if this field is omitted. Users can override the value with
   * the `above` setting in alerts.json.
   */
  threshold?: number
  /** Whether the alert fires without waiting for `forSeconds`. */
  isUrgent?(subject: Subject, value: number, view: View): boolean
  /** Whether the finding starts no alert for now. */
  isExcused?(view: View): boolean
  read(subject: Subject, view: View): number | undefined
  /** Returns the alert's summary, to which the server's or broker's name is prepended. */
  summarize(value: number, subject: Subject): string
}

/**
 * Returns a factory for threshold rules. Each rule reads a value per server or broker, and fires while the
 * value is above the threshold.
 */
export function thresholdRules<Subject extends { name: string }>(
  label: 'server' | 'broker',
  subjectsIn: (view: View) => Subject[],
) {
  return ({ threshold = 0, isUrgent, isExcused, read, summarize, ...declared }: Measurement<Subject>): Rule =>
    rule({
      ...declared,
      thresholds: { above: threshold },
      find: (view, { above }) =>
        subjectsIn(view).flatMap(subject => {
          const value = read(subject, view)
          if (value === undefined || !(value > above)) return []
          const summary = `${subject.name} ${summarize(value, subject)}`
          return {
            labels: { [label]: subject.name },
            summary,
            value,
            isUrgent: isUrgent?.(subject, value, view) ?? false,
            isExcused: isExcused?.(view) ?? false,
          }
        }),
    })
}

export const percent = (ratio: number) => `${Math.round(ratio * 100)} %`
export const howOften = (count: number) => (count === 1 ? 'once' : `${count} times`)

export const counted = (count: number, noun: string) => `${count} ${noun}${count === 1 ? '' : 's'}`

/** Lists the first three distinct names, and counts the others. */
export function listed(names: Iterable<string>): string {
  const all = [...new Set(names)]
  return all.slice(0, 3).join(', ') + (all.length > 3 ? ` and ${all.length - 3} more` : '')
}
