/** The state of one broker within a sample of the cluster. Any optional field may be missing in a stored record. */
import type { BrokerSample } from '@vivarium/kafka-client/monitoring'

export interface BrokerStatus extends BrokerSample {
  /** `host:port`; null if the broker has been down since the monitor first asked. */
  address: string | null
  /** Why it counts as down. */
  error?: string
  /**
   * Set if the broker crashed and was fenced by fast failover. Only checked for brokers whose logs are not
   * collected.
   */
  isFenced?: true
  /**
   * Set if the broker is unresponsive and no longer registered. A crashed broker stays registered until its
   * session expires.
   */
  hasLeft?: true
  /** Set if the broker does not respond to the monitor, but the other brokers list it as registered. */
  isRegistered?: true
  /**
   * Whether the broker is the controller. With KRaft, this means that the same node leads the controller
   * quorum.
   */
  isController: boolean
  /**
   * A counter of the records written to partitions led by this broker. Only differences between samples are
   * meaningful.
   */
  written?: number
  /** The end-to-end latency through a partition that this broker leads. Absent unless `canary` is enabled. */
  canaryMs?: number
  /**
   * The total size of the broker's replicas when `traffic` was last sampled. Missing if the broker does not
   * report it.
   */
  sizeBytes?: number
  /** 99th percentile of the local time of recent consumer fetches. */
  fetchMs?: number
  /** 99th percentile of the request queue time of recent produce and fetch requests. */
  queuedMs?: number
  /**
   * The expiry time of the certificate that the broker presents to clients, in milliseconds since the Unix
   * epoch. Missing without TLS.
   */
  certificateEndsMs?: number
  /** Partitions whose records were lost with a disk of the broker. */
  lostLogs: number
  /** The time of the cluster's last complete backup. Absent if the cluster has never been backed up. */
  lastBackupMs?: number
  /** The last report of the mirror that copies another cluster into this cluster. Absent without a mirror. */
  mirror?: {
    silentSeconds: number
    lagSeconds: number
    topics: number
    stoppedCount: number
    /** The first few of the stopped topics. */
    stopped: { topic: string; reason: string }[]
    failingTasks: string[]
  }
  /**
   * How long the broker has been unable to copy old segments to remote storage. Missing if the broker has no
   * remote storage, or does not report this metric.
   */
  remoteStalledSeconds?: number
  /**
   * How long the broker's reads from remote storage have been failing. Missing if the broker has no remote
   * storage, or does not report this metric.
   */
  remoteReadFailingSeconds?: number
  /**
   * The number of orphaned segments per topic, for the partitions that this broker leads. An orphaned segment
   * is in remote storage, but no longer belongs to any log.
   */
  orphanedSegments?: { topic: string; count: number }[]
  /** Up to five topics for which it has failed produce requests in the last five minutes. */
  failingTopics?: string[]
  /** Missing if it has no remote storage, or does not report it. */
  remote?: RemoteStorage
  /** Log directories that the broker has taken offline. */
  offlineLogDirs: number
  /** Missing if the broker's metrics cannot be read. */
  counters?: BrokerCounters
  /** The faults that the broker reports about itself. Absent if there are no faults. */
  faults?: BrokerFault[]
}

export type FaultKind =
  | 'hanging-transaction'
  | 'dead-letters-failing'
  | 'disk-full'
  | 'disk-hung'
  | 'task-failed'
  | 'rebalance-waiting'
  | 'log-damaged'
  | 'backup-never-succeeded'
  | 'log-unrepairable'
  | 'records-truncated'

/** A fault that a Vivarium broker reports about itself, with the labels of its metric. */
export interface BrokerFault {
  /** For example `hanging-transaction` or `disk-full`. Later releases may add others. */
  kind: string
  labels: Record<string, string>
}

/** Remote storage of the partitions that a broker leads. */
export interface RemoteStorage {
  storedBytes: number
  /** Size of closed segments that still have to be copied there. */
  waitingBytes: number
  /** Requests that the broker has made since it started; storage services charge for them. */
  requests: number
}

/** Values from a broker's own metrics. Those that the broker does not have are missing. */
export interface BrokerCounters {
  /** Idle ratio, from 0 to 1, of the request handler threads and of the network threads. */
  idleRatio?: number
  networkIdleRatio?: number
  /** 1 if the broker considers itself the controller, else 0. */
  isController?: number
  /** Heap usage in bytes, of the JVM or of V8. */
  heapUsed?: number
  heapMax?: number
  /** Unclean leader elections and ISR shrinks since the broker started. */
  uncleanElections?: number
  isrShrinks?: number
  /** Partitions with a late (hanging) transaction, and uncleanable partitions. */
  lateTransactions?: number
  uncleanable?: number
  /** Dead log cleaner threads, and the dirty ratio, in percent, of the log that most needs compaction. */
  deadCleaners?: number
  dirtyPercent?: number
  zookeeperExpires?: number
  /** Produced batches and partition fetches, in total and failed, since the broker started. */
  writes?: number
  failedWrites?: number
  reads?: number
  failedReads?: number
  /** Records and bytes from producers, and bytes to consumers, since the broker's start. */
  recordsIn?: number
  bytesIn?: number
  bytesOut?: number
}
