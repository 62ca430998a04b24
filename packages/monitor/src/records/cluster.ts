/** The samples of a Kafka cluster. */
import type { BrokerStatus } from './broker.ts'
import type { ClientExperience } from './clients.ts'

/** The controller quorum of a KRaft cluster. */
export interface QuorumStatus {
  /**
   * The id of the quorum's leader; null if `error` is set, or if the monitor is not authorized to describe
   * the quorum.
   */
  leaderId: number | null
  epoch: number
  /**
   * The last known state of each voter. `lag` is in records, and is null if the voter has not fetched from
   * the current leader. `silentMs` is the time since the voter's last fetch.
   */
  voters: { id: number; lag: number | null; silentMs: number }[]
  /** Why no leader can be reached. */
  error?: string
}

/** One sample of the brokers. Topic `kafka-metrics`, key: the cluster's name. */
export interface BrokersRecord extends ClientExperience {
  ts: number
  cluster: string
  /** Every broker that is up or has replicas. */
  brokers: BrokerStatus[]
  /** Set if brokers that use ZooKeeper respond, but name no controller, as an isolated broker does. */
  namesNoController?: true
  /** The state of the controller quorum. Present only for KRaft clusters. */
  quorum?: QuorumStatus
  /**
   * The total lag of all consumer groups. Absent until the groups have been sampled, and in records from
   * earlier releases.
   */
  lag?: number
  topics: number
  /**
   * How many of `topics` belong to the brokers, the monitor, the registry or the dashboard. Missing in
   * records of earlier releases.
   */
  systemTopics?: number
  partitions: number
  /**
   * Records written to all partitions. Only its increase is meaningful: after a restart, the monitor counts
   * from a different base.
   */
  written: number
  /**
   * This field and the next two list unhealthy partitions as `topic-partition`. All of them are counted, but
   * only the first 20 are named. A replica on a broker that is down counts as neither leader nor in sync,
   * even if the metadata still says so.
   */
  offline: Trouble
  underReplicated: Trouble
  underMinIsr: Trouble
  /**
   * Partitions that have records above the high watermark, and whose high watermark has not advanced for ten
   * seconds. Missing in records of earlier releases.
   */
  stalled?: Trouble
  /**
   * Number of partitions whose ISR still lists a follower that is down, so that writes with acks=all wait.
   * Missing if it is 0.
   */
  awaitingIsrShrink?: number
  /**
   * The number of checks of the canary's partitions since the monitor started, and the number of checks that
   * found a canary record overdue.
   */
  canary?: { checks: number; failures: number }
  /**
   * Set if no broker has provided metadata. The partitions are then evaluated with the last known metadata,
   * if there is any.
   */
  error?: string
  /** Partitions whose preferred replica is up but is not the leader. */
  notPreferred: number
  /**
   * Partitions with a replication factor of 1, although there are enough brokers for more. Missing in records
   * of earlier releases.
   */
  singleCopy?: Trouble
  /**
   * Replicated partitions whose `min.insync.replicas` is at least their replication factor, although the
   * cluster has enough brokers for more replicas. Missing in records of earlier releases.
   */
  needAll?: Trouble
  /**
   * Topics that have had no new records for ten minutes, although they received records at this time of day
   * on each of the last six days. Missing in records of earlier releases.
   */
  silentTopics?: Trouble
  /**
   * Per-topic traffic. Only records that are written to Kafka have this field, and at most half of these
   * records do. The more topics have traffic, the less often the traffic is sampled.
   */
  traffic?: TrafficSample
  scrapeMs: number
}

/** The topics that have changed or were read in the last 70 minutes. */
export interface TrafficSample {
  /** When the monitor started. Counters of samples with different values cannot be compared. */
  sinceMs: number
  /** Whether the metrics of brokers could be read. Without them, only `records` and `sizeBytes` change. */
  hasBytes: boolean
  /** The 2,000 topics with the most records. `omitted` counts the remaining topics. */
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
  /** Size of one replica of each partition; null if a broker does not report it. */
  sizeBytes: number | null
}

export interface Trouble {
  count: number
  names: string[]
}
