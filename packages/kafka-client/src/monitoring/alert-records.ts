export type Severity = 'info' | 'warning' | 'critical'
export type AlertState = 'pending' | 'firing' | 'resolved' | 'inactive'

/** The fields of a rule's finding. Programs read these instead of the summary, whose wording may change. */
export interface AlertFacts {
  /** The summary with plain words in place of error codes, if that differs. */
  plainSummary?: string | undefined
  /** The part of the summary that names the alert as the cause of an incident, if that is not all of it. */
  cause?: string | undefined
  /** How the monitor's probe of a process or service has failed. */
  probeError?:
    | 'refused'
    | 'reset'
    | 'timeout'
    | 'unknown-host'
    | 'expired-certificate'
    | 'unregistered'
    | undefined
  /** The topics that the summary names, also as a part of a partition's name. */
  topics?: string[] | undefined
  /** The record that a stuck group does not get past. */
  record?: { topic: string; partition: number; offset: number } | undefined
  /** The text of the log entry that has raised the alert. */
  quote?: string | undefined
}

/**
 * An alert after a state transition. Records are keyed by fingerprint. The topic `alerts` keeps the newest
 * record of each alert, and `alerts-history` keeps all records.
 */
export interface AlertRecord {
  /** Identifies this transition permanently: receivers may drop a duplicate with the same id. */
  id: string
  /** Hash of rule and labels, which identifies the alert. */
  fingerprint: string
  rule: string
  state: AlertState
  severity: Severity
  labels: Record<string, string>
  annotations: {
    summary: string
    /** Tells operators what to do. */
    advice: string
    runbook: string
    /** A phrase that completes the alert's impact, such as the error that clients get. */
    detail?: string | undefined
    /** The ZooKeeper client and the znode that the alert blames. */
    client?: string | undefined
    path?: string | undefined
    /** The change that has caused the alert, with its time, and the command that undoes that change. */
    change?: string | undefined
    undo?: string | undefined
    /** Set if the alert of a program has ended only because it was not renewed. */
    expiry?: string | undefined
    /** Only in notifications: the other alerts of the incident, one on each line. */
    consequences?: string | undefined
    /** Only in notifications: what clients notice, and why. Both are missing if no impact is known. */
    impact?: string | undefined
    cause?: string | undefined
    /** Only in notifications: the URL of the incident page. */
    link?: string | undefined
  }
  facts?: AlertFacts | undefined
  /**
   * Only in notifications: the affected topics, used for routing. `*` means that further, unlisted topics are
   * affected.
   */
  topics?: readonly string[] | undefined
  /** Set if this notification is a reminder for an alert that is still firing. */
  isReminder?: boolean | undefined
  /** Set on a reminder that is sent early, because the impact is worse or the cause has become known. */
  isUpdate?: boolean | undefined
  /**
   * Only in notifications about an incident: the fingerprint of its first alert. Alerts of one incident are
   * sent together.
   */
  incident?: string | undefined
  /**
   * Set together with `incident`: the rule of the incident's first alert. Receivers group all alerts of the
   * incident under this name.
   */
  incidentRule?: string | undefined
  /** The measured value; null for rules that measure nothing. */
  value: number | null
  /** The highest value while the alert was firing. Present only in resolved alerts. */
  peak?: number | undefined
  /** When this transition happened: milliseconds since the Unix epoch. */
  ts: number
  /** When the condition became true. */
  startsAt: number
  /** When the alert first fired in this episode; null while pending. */
  firedAt: number | null
  /** Time at which it ended; null while it is open. */
  endsAt: number | null
}
