import type { AlertRecord } from '@vivarium/monitor'
import type { ClusterEvent, TimeRange } from './history.ts'
import type { LogEntry } from './logs.ts'

/** The first log entry of its kind, and the number of all in that time. */
export interface LogEvent extends Omit<LogEntry, 'stack'> {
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
  /** The time of its last log entry before the failure; null if no entry is known. */
  logEndsAt: number | null
  /** The entry that shows the error or the shutdown. */
  entry: LogEvent | null
}

/** One episode of an alert, with its impact and causes. */
export interface IncidentStatus {
  alert: AlertRecord
  isOpen: boolean
  /** null while it is open, and if its end is not on record. */
  endsAt: number | null
  /** The impact on clients at its worst; null if none is known. */
  impact: string | null
  /** The most fundamental first. An alert that nothing explains is its own cause. */
  causes: AlertRecord[]
  /** The fingerprints of the causes that still hold. */
  openCauses: string[]
  /** The present impact on clients. null once the alert, its causes and the outage are all over. */
  present: { text: string; isOutage: boolean } | null
  /** The worst impact in the past tense, and how long it lasted. null if no impact is known, or if the present is the worst. */
  worst: { text: string; isOutage: boolean; startsAt: number; durationMs: number | null } | null
}

/** `isKey` marks the events, eight at most, that tell the story of this incident. */
export type TimelineEvent = (ClusterEvent | LogEvent) & { isKey?: boolean | undefined }

/** An incident, and what happened around it. */
export interface Incident extends IncidentStatus {
  /** An entry for each cause that is a failed process, if the kind of the failure is known. */
  failures: Failure[]
  /** The log entry that shows the reason; null if no entry bears on a cause. */
  evidence: LogEvent | null
  /** The record at which a group is or was stuck. */
  record: { topic: string; partition: number; offset: number } | null
  /** The time that timeline and charts cover. */
  range: TimeRange
  /** Oldest first. */
  timeline: TimelineEvent[]
  /** Number of events and kinds of log entries that the timeline leaves out. */
  omitted: number
}
