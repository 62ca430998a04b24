/**
 * The parts of the monitor's records that describe what clients experience while all servers are up. Each
 * field is missing if there is nothing to report. Points in time are milliseconds since the Unix epoch.
 */

/** A part of each sample of the brokers. */
export interface ClientExperience {
  /** Up to 100 changes of the last minute, and the earlier changes that concern clients in trouble. */
  changes?: ClusterChange[]
  /** The kinds of request that have failed in the last five minutes. */
  clientFailures?: ClientFailure[]
  /** Set if the brokers count every rejected write, as Vivarium's do. */
  countsRejections?: true
  trafficDrops?: TrafficDrop[]
  /** Set if a replication throttle applies to under-replicated partitions. */
  replicationThrottle?: ReplicationThrottle
  /** The schema registry and Kafka Connect, if the monitor has their addresses. */
  registry?: ServiceStatus
  connect?: ConnectStatus
}

export interface ReplicationThrottle {
  topics: string[]
  /** The lowest rate that applies; null if the brokers withhold it. */
  bytesPerSecond: number | null
}

/** A change of a configuration, an ACL, a quota or a credential. It never contains a secret. */
export interface ClusterChange {
  /** When the monitor noticed the change. */
  ts: number
  kind: 'topic' | 'broker' | 'acl' | 'quota' | 'credential' | 'deletion'
  /** The topic, broker, user or other entity that has changed. Empty for a default of all brokers. */
  name: string
  /** The setting, quota or SCRAM mechanism. A broker's setting has the name of the topic setting here. */
  key: string
  /** null: there was no value, or there is none now. */
  from: string | null
  to: string | null
  acl?: Record<
    'resourceType' | 'resourceName' | 'patternType' | 'principal' | 'host' | 'operation' | 'permissionType',
    string
  >
  /** Set for the first ACL of a resource, which ends the effect of `allow.everyone.if.no.acl.found`. */
  isFirstAcl?: true
  /** The clients of a quota. null stands for the default. */
  entity?: { user?: string | null; 'client-id'?: string | null; ip?: string | null }
  /** For a broker's setting: up to 100 topics that override it. */
  overriddenBy?: string[]
  /** Describes the change in a sentence without its time. */
  text: string
  /** The command that undoes the change. */
  undo?: string
}

/** Requests that have failed or were throttled for one reason, on any broker. Unknown names are empty. */
export interface ClientFailure {
  kind: 'write' | 'denied' | 'login' | 'throttled'
  /** The topic of a write, or the resource of a denial, such as `Group:billing`. */
  resource: string
  /** The error of a write, the denied operation, the SASL mechanism, or the quota. */
  reason: string
  principal: string
  clientId: string
  /** When the current run of failures was first seen, and in how many scrapes. */
  sinceMs: number
  scrapes: number
  /** How long no further failure has been seen. */
  idleMs: number
  /** For a write: the share of the topic's writes that failed, in the last scrape with a failure. */
  share?: number
  /** For a write: set if the topic has accepted records since the last failure. */
  hasRecovered?: true
  /** For a write: set if it has failed in two scrapes, between which the topic has accepted no record. */
  isRepeated?: true
  /** The longest time without a failure after which the failure has returned. */
  longestPauseMs?: number
}

/** A failure that has not recurred for this long has ended. Another one then begins a new run. */
export const failureQuietMs = 10_000

/** A topic whose steady traffic has fallen by more than half. */
export interface TrafficDrop {
  topic: string
  sinceMs: number
  usualPerSecond: number
  perSecond: number
  /** The ids of the brokers that have replicas of the topic. */
  replicas?: number[]
  /** The ids of the clients that have stopped writing. Only Vivarium's brokers know them. */
  clients?: string[]
  /** Whether one of these clients is still connected. A job that has ended is not. */
  isConnected?: boolean
}

export interface ServiceStatus {
  /** `host:port` */
  address: string
  /** Why the service cannot be used. */
  error?: string | undefined
}

export interface ConnectStatus extends ServiceStatus {
  connectors: number
  /** Up to 100 connectors that have failed or have a failed task, as they were last seen. */
  failed: Connector[]
  /** Up to 100 other connectors of which a part runs on no worker, and for how long that has been so. */
  unassigned?: (Connector & { forMs: number })[] | undefined
}

/** A connector of Kafka Connect. */
export interface Connector {
  name: string
  /** `source` or `sink`. */
  type: string
  /** Such as `RUNNING`, `PAUSED` or `FAILED`. A connector keeps running when its tasks fail. */
  state: string
  worker: string
  tasks: number
  runningTasks: number
  failedTasks: number[]
  unassignedTasks?: number[] | undefined
  /** The first line of the stack trace, and its root cause. Set if the connector or a task has failed. */
  error?: string | undefined
}

/** A part of each sample of a consumer group. */
export interface GroupLosses {
  /** How long the group has had neither members nor commits. */
  inactiveMs?: number | undefined
  /** Records that were deleted before the group committed them. */
  lost?:
    | {
        records: number
        topics: string[]
        /** When the latest of them were deleted, and for how long the oldest of those had waited. */
        ts: number
        waitedMs: number
        /** Set once the group has moved on, and is no longer about to lose more records. */
        hasEnded?: true | undefined
      }
    | undefined
  /** The jobs that a share group has dropped without a dead letter. `ts` is when the monitor noticed the latest. */
  dropped?: { records: number; topics: string[]; ts: number } | undefined
  /** The topics of a first loss that the next sample has to confirm. */
  unconfirmed?: string[] | undefined
  /**
   * Up to 20 positions, as `topic-partition@offset`, at which a single unread offset holds a record. Once it is
   * deleted, a restarted monitor could not distinguish it from a transaction marker.
   */
  singleRecords?: string[] | undefined
  /** The number of offsets between the committed offsets and the log start offsets ahead of them. */
  belowStart?: number | undefined
  /** A committed offset that is beyond the end of its log. */
  beyondEnd?: { topic: string; partition: number; offset: number; end: number } | undefined
  /**
   * The unread record that is closest to its deletion. `share` is the part of the retention that it has used.
   */
  expiry?: { topic: string; setting: string; share: number; leftMs: number; waitedMs: number } | undefined
}
