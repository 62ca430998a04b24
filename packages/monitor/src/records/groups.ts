/** The samples of consumer groups and share groups. Any optional field may be missing in a stored record. */
import type { ConsumerLagRecord } from '@vivarium/kafka-client/monitoring'
import type { GroupLosses } from './clients.ts'

/**
 * Progress of a consumer group. `empty`: it has lag but no members; `stuck`: the committed offset of a
 * partition with lag does not advance; `new`: not observed for long enough.
 */
export type GroupVerdict = 'keeping-up' | 'falling-behind' | 'stuck' | 'empty' | 'new'

/**
 * One sample of a consumer group. Topic `consumer-lag`, key: the group's id. A tombstone follows when the
 * group is deleted.
 */
/** The records that a step of a stream application has dropped as late, since the last hour without any. */
export interface LateRecords {
  step: string
  records: number
  /** How far the oldest of them was behind the step's watermark. */
  maxLateMs: number
  /** The time of the last drop. */
  ts: number
}

export interface GroupRecord extends ConsumerLagRecord, GroupLosses {
  state: string
  /** A lower bound on the age of the oldest unconsumed record, in milliseconds; 0 if there is no lag. */
  oldestMs?: number
  /** The sum of the end offsets of the group's partitions. Its increase is the number of records written. */
  written?: number
  /** Rebalances (changes of members or assignments) that the monitor has seen since it started. */
  rebalances?: number
  verdict: GroupVerdict
  /**
   * If the group is stuck: up to five of the committed offsets that do not advance. For a share group, they are
   * the oldest unfinished jobs, with their `deliveries` if the brokers tell them.
   */
  stuck?: { topic: string; partition: number; offset: number; deliveries?: number }[]
  /** Set for a share group. Its lag is the number of its unfinished jobs. */
  isQueue?: true
  /** Up to 20 partitions in which a share group without a delivery limit has jobs that fail. */
  failing?: FailingJobs[]
  /** Set if the group makes no progress only because of open transactions: one of these transactions. */
  waitsFor?: OpenTransaction
  /**
   * How long the group or one of its members has had lag without committing. Set only if this pause is
   * unusually long for the group.
   */
  stalledMs?: number
  /**
   * The recent direction of the lag, with the produce and consume rates. Absent until the group has committed
   * a few times.
   */
  trend?: { direction: 'growing' | 'steady' | 'shrinking'; writtenPerSecond: number; readPerSecond: number }
  /** The lag in each topic that the group reads, for the 20 topics with the highest lag. */
  topicLags?: { topic: string; lag: number }[]
  /** How the lag is spread over the partitions. Missing without lag and for share groups. */
  spread?: {
    /** The number of partitions that the group reads. */
    partitions: number
    /** The partition with the highest lag. */
    largest: { topic: string; partition: number; lag: number }
    /** The committed offset at which records have waited longest without a commit. */
    longestWait?: { topic: string; partition: number; offset: number; waitedMs: number }
  }
  /**
   * Up to 100 partitions that the group should read but has never committed, each with the offset from which
   * its lag is counted. `isUnassigned`: no member has been given the partition.
   */
  presumed?: { topic: string; partition: number; offset: number; isUnassigned?: true }[]
  /** Records that the group may or may not have read, because it has not committed their partitions. They are not in `lag`. */
  unknown?: number
  /** For a stream application, up to 20 steps that have dropped records as late. */
  late?: LateRecords[]
  /** Up to 20 topics in which the group has lag. */
  lagging?: string[]
  /**
   * Topics in which the group has committed offsets, but to which no member subscribes. They are excluded
   * from the lag and the verdict.
   */
  unsubscribed?: string[]
  /**
   * A share group's delivered but unacknowledged records, by delivery count. Missing for other groups, and if
   * no broker reports them.
   */
  attempts?: readonly Attempts[]
}

/** The jobs of a partition that have been delivered more than once, and are unfinished. */
export interface FailingJobs {
  topic: string
  partition: number
  count: number
  /** The job to look at first, and its delivery count. */
  offset: number
  deliveries: number
  /** How much of the retention the oldest unfinished job has used, from 0 to 1. Missing if that is unknown. */
  retention?: { share: number; leftMs?: number | undefined }
}

/** A share group's unacknowledged records that have the same delivery count. */
export interface Attempts {
  /** The delivery count: 1 for the first delivery. */
  attempt: number
  /** Records that members have acquired. */
  held: number
  /** Records that were released, or whose acquisition lock expired, and that await redelivery. */
  released: number
}

/** The first open transaction of a partition. Its ids are missing if the brokers do not tell them. */
export interface OpenTransaction {
  topic: string
  partition: number
  /** Its first offset, which is the partition's last stable offset. */
  offset: number
  producerId?: number | undefined
  transactionalId?: string | undefined
}
