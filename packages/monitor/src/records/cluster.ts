/** The samples of a Kafka cluster. Any optional field may be missing in a stored record. */
import type { KafkaMetricsRecord, Trouble } from '@vivarium/kafka-client/monitoring'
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
export interface BrokersRecord extends KafkaMetricsRecord, ClientExperience {
  brokers: BrokerStatus[]
  /** The time at which the counters `written` began. Only samples with the same time can be compared. */
  writtenSinceMs?: number
  /** Set if brokers that use ZooKeeper respond, but name no controller, as an isolated broker does. */
  namesNoController?: true
  /** The state of the controller quorum. Present only for KRaft clusters. */
  quorum?: QuorumStatus
  /** The total lag of all consumer groups. Absent while that of any group cannot be sampled. */
  lag?: number
  /** The sum of the groups' `unknown` records, which are not in `lag`. Absent if there are none. */
  unknownLag?: number
  /** How many of `topics` belong to the brokers, the monitor, the registry or the dashboard. */
  systemTopics?: number
  /**
   * Partitions that have records above the high watermark, and whose high watermark has not advanced for ten
   * seconds.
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
  /** Partitions with a replication factor of 1, although there are enough brokers for more. */
  singleCopy?: Trouble
  /**
   * Replicated partitions whose `min.insync.replicas` is at least their replication factor, although the
   * cluster has enough brokers for more replicas.
   */
  needAll?: Trouble
  /**
   * Topics that have had no new records for ten minutes, although they received records at this time of day
   * on each of the last six days.
   */
  silentTopics?: Trouble
  /**
   * Per-topic traffic. Only records that are written to Kafka have this field, and at most half of these
   * records do. The more topics have traffic, the less often the traffic is sampled.
   */
  traffic?: TrafficSample
  /** The topics that have received a dead letter within a day, with the time and the original topic of the latest. */
  deadLetters?: { topic: string; source: string; ts: number }[]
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
