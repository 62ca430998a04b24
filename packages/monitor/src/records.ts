/** The records of the monitor's topics. Everything that reads the topics may rely on these shapes. */

export const topics = {
  logs: 'zookeeper-logs',
  audit: 'zookeeper-audit',
  brokerLogs: 'kafka-logs',
  metrics: 'zookeeper-metrics',
  brokers: 'kafka-metrics',
  groups: 'consumer-lag',
  alerts: 'alerts',
  history: 'alerts-history',
  silences: 'alert-silences',
  deadLetters: 'monitor-dlq',
} as const

/** One log entry of a ZooKeeper server or a broker. Topics `zookeeper-logs` and `kafka-logs`; key: its name. */
export interface LogRecord {
  /** Milliseconds since the Unix epoch. docs/alerts.md explains how the time zone of a log is found. */
  ts: number
  server: string
  /** The server's own number; null where the line leaves it empty. */
  myid: number | null
  cluster: string
  level: string
  thread: string
  class: string
  line: number
  message: string
  /** Lines that followed without their own time. */
  stack?: string
  /** Hash of the message without its numbers, addresses and paths: equal for messages of one kind. */
  template: string
  /** Parts that the template leaves out, in order. */
  params: string[]
  source: { kind: 'file'; file: string; offset: number }
  /** The entry was longer than 64 KiB and is cut. */
  truncated?: true
}

/** One event of a ZooKeeper server's audit log. Topic `zookeeper-audit`, for servers with `auditFile`. */
export interface AuditRecord {
  /** Milliseconds since the Unix epoch. */
  ts: number
  server: string
  cluster: string
  /** All identities of the client, separated by commas; or the server's own user. */
  user: string
  /** Such as `create`, `delete`, `setData`, `setAcl` or `serverStart`. */
  operation: string
  /** `success`, `failure`, or `invoked` if the outcome is not known. */
  result: string
  session?: string
  ip?: string
  znode?: string
  /** Such as `persistent` or `ephemeral_sequential`. */
  znodeType?: string
  /** The new ACL, with `x` in place of password hashes. */
  acl?: string
  source: LogRecord['source']
}

export type ServerRole = 'leader' | 'follower' | 'observer' | 'standalone' | 'read-only' | 'looking' | 'down'

/** One sample of one server. Topic `zookeeper-metrics`, key: the server's name. */
export interface MetricsRecord {
  /** When the scrape began: milliseconds since the Unix epoch. */
  ts: number
  server: string
  cluster: string
  /** `looking`: it answers but serves no clients; `down`: it does not answer. */
  role: ServerRole
  /**
   * Keys of `mntr` without `zk_`, plus `zxid_epoch` and `zxid_counter`, `cnt_latency` and `sum_latency` of all requests,
   * `certificate_ends_ms` with TLS, and, for a server on this machine, `disk_total_bytes` and `disk_free_bytes`. Empty when the
   * server is down.
   */
  values: Record<string, number>
  /** The disk with the server's log, if the server is down and on this machine. */
  disk?: { totalBytes: number; freeBytes: number }
  /** The server's version, such as `3.9.3`. */
  version?: string
  /** Missing if the server does not allow `conf`. Earlier releases left it out. */
  settings?: ServerSettings
  /** How long the server took to answer, in milliseconds. */
  scrapeMs: number
  /** Reason why the answer is missing or incomplete. */
  error?: string
}

/** Settings that all ZooKeeper servers of an ensemble should share. */
export interface ServerSettings {
  /** In milliseconds. */
  tickTime: number
  /** Ids of the servers that vote, in order. Empty for a single server. */
  voters: number[]
}

export interface BrokerStatus {
  id: number
  /** `host:port`; null if the broker has been down since the monitor first asked. */
  address: string | null
  /** Whether the broker answers, and is registered in the cluster. */
  isUp: boolean
  /** Why it counts as down. */
  error?: string
  isController: boolean
  /** Partitions that it leads, and partitions that it has a replica of. */
  leads: number
  holds: number
  /** The log directory with the least space left; null if the broker does not report it. */
  disk: { totalBytes: number; freeBytes: number } | null
  /** Size of its replicas, when `traffic` was last sampled. Missing if it does not tell, and in records of earlier releases. */
  sizeBytes?: number
  /** Time that 99 % of the recent produce requests took at most; null if the broker's metrics cannot be read. */
  produceMs: number | null
  /** Time in which the broker worked on each of 99 % of the recent reads of consumers, at most. Earlier releases left it out. */
  fetchMs?: number
  /** Time that 99 % of the recent reads and writes waited at most before the broker began to serve them. */
  queuedMs?: number
  /** When the certificate that it shows to clients expires: milliseconds since the Unix epoch. Missing without TLS. */
  certificateEndsMs?: number
  /** Partitions whose records were lost with a disk of the broker. */
  lostLogs: number
  /** How long it has been unable to copy old segments to remote storage; missing if it has none, or does not tell. */
  remoteStalledSeconds?: number
  /** How long its reads from remote storage have been failing; missing likewise. */
  remoteReadFailingSeconds?: number
  /** Segments in remote storage that belong to no log any more, for the partitions that it leads. */
  orphanedSegments?: { topic: string; count: number }[]
  /** Up to five topics to which it has refused writes in the last five minutes. */
  failingTopics?: string[]
  /** Missing if it has no remote storage, or does not tell. */
  remote?: RemoteStorage
  /** Log directories that the broker has taken offline. */
  offlineLogDirs: number
  /** Missing if the broker's metrics cannot be read, and in records of earlier releases. */
  counters?: BrokerCounters
}

/** Remote storage of the partitions that a broker leads. */
export interface RemoteStorage {
  storedBytes: number
  /** Size of closed segments that still have to be copied there. */
  waitingBytes: number
  /** Requests of the broker since its start, for which services charge. */
  requests: number
}

/** Numbers from a broker's own metrics. Those that the broker does not have are missing. */
export interface BrokerCounters {
  /** Share of time, from 0 to 1, in which the threads for requests had nothing to do, and those for the network. */
  idleRatio?: number
  networkIdleRatio?: number
  /** 1 if the broker considers itself the controller, else 0. */
  isController?: number
  /** Bytes of the heap: of the JVM, or of JavaScript. */
  heapUsed?: number
  heapMax?: number
  /** Since the broker's start: leaders elected from replicas that were not in sync, and replicas that fell behind. */
  uncleanElections?: number
  isrShrinks?: number
  /** Partitions with a transaction that should have ended long ago, and partitions that cannot be compacted. */
  lateTransactions?: number
  uncleanable?: number
  /** Threads that compact logs and have ended, and the share of new bytes, in percent, in the log that most needs to be compacted. */
  deadCleaners?: number
  dirtyPercent?: number
  zookeeperExpires?: number
  /** Batches of producers and reads of partitions, with those that failed, since the broker's start. */
  writes?: number
  failedWrites?: number
  reads?: number
  failedReads?: number
  /** Records and bytes from producers, and bytes to consumers, since the broker's start. */
  recordsIn?: number
  bytesIn?: number
  bytesOut?: number
}

/** One sample of the brokers. Topic `kafka-metrics`, key: the cluster's name. */
export interface BrokersRecord {
  ts: number
  cluster: string
  /** Every broker that is up or has replicas. */
  brokers: BrokerStatus[]
  topics: number
  partitions: number
  /**
   * Records written to all partitions. Only its growth has a meaning: after a restart, the monitor counts from another number.
   */
  written: number
  /**
   * Partitions in trouble, each as `topic-partition`: all are counted, the first 20 named. A replica on a broker that is down counts
   * as neither leader nor in sync, even if the metadata still says so.
   */
  offline: Trouble
  underReplicated: Trouble
  underMinIsr: Trouble
  /** Partitions with records whose high watermark has not advanced for ten seconds. Earlier releases left it out. */
  stalled?: Trouble
  /** Set if no broker has provided metadata. The partitions are then judged by the last known metadata, if there is any. */
  error?: string
  /** Partitions whose first replica is up but does not lead. */
  notPreferred: number
  /** Partitions with one replica, though there are brokers for more. Earlier releases left it out. */
  singleCopy?: Trouble
  /**
   * Partitions with several replicas that refuse writes with acks=all unless all are in sync, though there are brokers for more.
   * Earlier releases left it out.
   */
  needAll?: Trouble
  /**
   * Topics without new records for ten minutes, though they got some at this time on each of the last six days. Earlier releases left it
   * out.
   */
  silentTopics?: Trouble
  /** Only in the topic, and there in every second record at most: the more topics have traffic, the rarer. */
  traffic?: TrafficSample
  scrapeMs: number
}

/** The topics that have changed or were read in the last 70 minutes. */
export interface TrafficSample {
  /** When the monitor started. Counters of samples with different values cannot be compared. */
  sinceMs: number
  /** Whether the metrics of brokers could be read. Without them, only `records` and `sizeBytes` change. */
  hasBytes: boolean
  /** The 2,000 with the most records, and the number of the others. */
  topics: TopicCounters[]
  omitted: number
}

/** Counters of one topic over all brokers. They start from zero when the topic enters the samples. */
export interface TopicCounters {
  topic: string
  /** Growth of the end offsets. */
  records: number
  bytesIn: number
  bytesOut: number
  /** Acknowledged batches, and the sum of their latencies. Apache's brokers count neither. */
  batches: number
  acknowledgeSeconds: number
  /** Size of one replica of each partition; null if a broker does not tell. */
  sizeBytes: number | null
}

export interface Trouble {
  count: number
  names: string[]
}

/**
 * Progress of a consumer group. `empty`: records wait and nobody reads them; `stuck`: a partition with waiting records
 * does not move; `new`: not watched for long enough.
 */
export type GroupVerdict = 'keeping-up' | 'falling-behind' | 'stuck' | 'empty' | 'new'

/** One sample of a consumer group. Topic `consumer-lag`, key: the group's id. A tombstone follows when the group is deleted. */
export interface GroupRecord {
  ts: number
  cluster: string
  group: string
  state: string
  members: number
  /** Records that the group has not read yet. Transaction markers and aborted records at its committed offsets do not count. */
  lag: number
  /** How long the oldest of them has waited, at least, in milliseconds; 0 if there is none. Earlier releases left it out. */
  oldestMs?: number
  /** Sum of the end offsets of its partitions, whose growth is what was written. Earlier releases left it out. */
  written?: number
  /** Changes of its members, or of their partitions, that the monitor has seen since its start. Earlier releases left it out. */
  rebalances?: number
  verdict: GroupVerdict
  /** If the group is stuck: up to five of the committed offsets that do not advance. */
  stuck?: { topic: string; partition: number; offset: number }[]
  /** Unfinished jobs of a share group that members have or had. Missing for other groups, and if no broker counts them. */
  attempts?: readonly Attempts[]
}

/** Unfinished jobs of a share group that were given out equally often. */
export interface Attempts {
  /** 1: members have the jobs for the first time. */
  attempt: number
  /** Jobs that members work on. */
  held: number
  /** Jobs that members have given back, or kept for too long, and that wait for the next attempt. */
  released: number
}

/**
 * Stops notifications of alerts for some time. Topic `alert-silences`; key: an alert's fingerprint, a rule's name, or `maintenance`
 * and the name of a server or broker. A tombstone ends it early.
 */
export interface Silence {
  /** Milliseconds since the Unix epoch. */
  until: number
  note: string
}

/** A line that could not be parsed. Topic `monitor-dlq`, key: the server's name. */
export interface DeadLetter {
  ts: number
  server: string
  cluster: string
  reason: string
  raw: string
  source: { kind: 'file'; file: string; offset: number }
}

export type Severity = 'info' | 'warning' | 'critical'
export type AlertState = 'pending' | 'firing' | 'resolved' | 'inactive'

/** An alert after a change of its state. Topics `alerts` (the newest of each) and `alerts-history` (all); key: fingerprint. */
export interface AlertRecord {
  /** Identifies this transition for ever: receivers may drop a duplicate with the same id. */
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
    /** Only in notifications: the other alerts of the incident, one on each line. */
    consequences?: string | undefined
  }
  /** Only in notifications about an incident: the fingerprint of its first alert. Alerts of one incident are sent together. */
  incident?: string | undefined
  /** The measured value; null for rules that measure nothing. */
  value: number | null
  /** When this transition happened: milliseconds since the Unix epoch. */
  ts: number
  /** When the condition became true. */
  startsAt: number
  /** When the alert first fired in this episode; null while pending. */
  firedAt: number | null
  /** Time at which it ended; null while it is open. */
  endsAt: number | null
}

/** The monitor's answer to `GET /status`, which does not depend on Kafka. */
export interface MonitorStatus {
  cluster: string
  /** Time since the oldest of the samples below was taken. */
  ageMs: number
  servers: MetricsRecord[]
  brokers: BrokersRecord | null
  /** Changes whenever `alerts` or `history` do. With `?known=<version>`, both are left out if they are unchanged. */
  version: string
  /** Pending and firing alerts. */
  alerts?: AlertRecord[]
  /** The latest transitions. */
  history?: AlertRecord[]
}

export const severityRanks: Readonly<Record<Severity, number>> = { info: 0, warning: 1, critical: 2 }
