import type { AlertRecord } from '@vivarium/monitor'
import type { ClusterEvent, TimeRange } from './history.ts'
import type { LogEntry } from './logs.ts'

/** Represents similar log entries in a timeline: a single example entry, and the number of occurrences. */
export interface LogEvent extends Omit<LogEntry, 'id' | 'stack'> {
  stack?: string | undefined
  kind: 'log'
  count: number
}

/** The way in which a server or broker has failed, according to the probes and its log. */
export interface Failure {
  server: string
  /**
   * - `error`: it logged a fatal error.
   * - `shutdown`: it logged a graceful shutdown.
   * - `killed`: its process is gone, and its log has no shutdown.
   * - `exited`: its process is gone, and its log is not collected or would not show a shutdown.
   * - `frozen`: it neither responds nor logs.
   * - `unreachable`: it does not respond, but still logs.
   * - `unregistered`: it responds, but is not a member of the cluster.
   */
  kind: 'error' | 'shutdown' | 'killed' | 'exited' | 'frozen' | 'unreachable' | 'unregistered'
  /** The time of the process's last log entry before the failure; null if no entry is known. */
  logEndsAt: number | null
  /** The entry that shows the error or the shutdown. */
  entry: LogEvent | null
}

/** One occurrence of an alert, from its start to its end, with its causes and its impact on clients. */
export interface IncidentStatus {
  alert: AlertRecord
  isOpen: boolean
  /** The time at which the alert ended; null if the alert is still open, or if its end was not recorded. */
  endsAt: number | null
  /** The worst impact that the incident has had on clients; null if no impact is known. */
  impact: string | null
  /**
   * The alerts that caused this alert, with the root cause first. If no other alert explains this alert, the
   * list contains the alert itself.
   */
  causes: AlertRecord[]
  /** The fingerprints of the alerts in `causes` that are still open. */
  openCauses: string[]
  /** The present impact on clients. null once the alert, its causes and the outage are all over. */
  present: { text: string; isOutage: boolean } | null
  /**
   * Describes the worst impact on clients in the past tense, with its duration. null if no impact is known,
   * or if the present impact is the worst so far.
   */
  worst: {
    text: string
    isOutage: boolean
    startsAt: number
    durationMs: number | null
    /** The number of separate periods that add up to `durationMs`. Omitted if there was only one period. */
    periods?: number | undefined
  } | null
  /**
   * Set if the alert, or one of its causes, has ended and then begun again. Identifies the new incident,
   * which is open now. The page needs this field because a crash loop causes only one notification, whose
   * link leads to the incident of the first crash.
   */
  recurrence?: { id: string; startsAt: number; present: IncidentStatus['present'] } | undefined
}

/**
 * An event in an incident's timeline. `isKey` marks the most important events, of which there are at most
 * eight.
 */
export type TimelineEvent = (ClusterEvent | LogEvent) & { isKey?: boolean | undefined }

/** An incident, and what happened around it. */
export interface Incident extends IncidentStatus {
  /**
   * For each failed server or broker in `causes`, the way in which it failed. Failures of an unknown kind are
   * omitted.
   */
  failures: Failure[]
  /** The log entry that shows the reason for the incident; null if no relevant entry was found. */
  evidence: LogEvent | null
  /** The record at which a group is or was stuck. */
  record: { topic: string; partition: number; offset: number } | null
  /** The time range that the timeline and the charts cover. */
  range: TimeRange
  /** The events around the incident, oldest first. */
  timeline: TimelineEvent[]
  /** The number of events omitted from the timeline. Similar log entries count as a single event. */
  omitted: number
}
