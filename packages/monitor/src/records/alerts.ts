/** Silences, and the monitor's status. */
import type { AlertRecord, MetricsRecord, Severity } from '@vivarium/kafka-client/monitoring'
import type { BrokersRecord } from './cluster.ts'

export const severityRanks: Readonly<Record<Severity, number>> = { info: 0, warning: 1, critical: 2 }

/**
 * Mutes alert notifications for a period. Silences are stored in the topic `alert-silences`, where a
 * tombstone ends a silence early.
 *
 * The record key is an alert's fingerprint, a rule's name, or `maintenance` followed by the name of a server
 * or broker, or `match` followed by a query string such as `name=Consumer*&team=payments`. The key `acknowledged <fingerprint>-<startsAt>` mutes only the reminders for that alert.
 */
export interface Silence {
  /** Milliseconds since the Unix epoch. */
  until: number
  note: string
  /**
   * The time at which the silence was set or ended. Present only if the dashboard sent the change directly to
   * the monitor.
   */
  ts?: number
}

/** The monitor's response to `GET /status`, which does not depend on Kafka. */
export interface MonitorStatus {
  cluster: string
  /** Time since the oldest of the samples below was taken. */
  ageMs: number
  servers: MetricsRecord[]
  brokers: BrokersRecord | null
  /** Present only if the monitor is part of a pair. A standby reports the active monitor's alerts. */
  role?: 'active' | 'standby'
  /**
   * Changes whenever `alerts` or `history` changes. If a request passes the current version as
   * `?known=<version>`, the response omits `alerts` and `history`.
   */
  version: string
  /**
   * Silences and acknowledgements by key, which may include expired entries. Earlier releases omit this
   * field.
   */
  silences?: [string, Silence][]
  /** Pending and firing alerts. */
  alerts?: AlertRecord[]
  /** The latest transitions. */
  history?: AlertRecord[]
}
