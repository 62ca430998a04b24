// The fields of Kafka's samples on which programs may rely. The records have more fields, for the monitor's own use.

/** One sample of the brokers. */
export interface KafkaMetricsRecord {
  /** Milliseconds since the Unix epoch. */
  ts: number
  cluster: string
  /** Every broker that is up or has replicas. */
  brokers: BrokerSample[]
  topics: number
  partitions: number
  /**
   * Records written to all partitions. Only its increase is meaningful: after a restart, the monitor counts
   * from a different base.
   */
  written: number
  /**
   * This field and the next two list unhealthy partitions. A replica on a broker that is down counts as neither
   * leader nor in sync, even if the metadata still says so.
   */
  offline: Trouble
  underReplicated: Trouble
  underMinIsr: Trouble
}

/** Partitions, as `topic-partition`, or topics. All of them are counted, but only the first 20 are named. */
export interface Trouble {
  count: number
  names: string[]
}

export interface BrokerSample {
  id: number
  /** Whether the broker responds and is registered in the cluster. */
  isUp: boolean
  /** Partitions that it leads, and partitions that it has a replica of. */
  leads: number
  holds: number
  /** The log directory with the least free space; null if the broker does not report it. */
  disk: { totalBytes: number; freeBytes: number } | null
  /** 99th percentile of the total time of recent produce requests; null if the broker's metrics cannot be read. */
  produceMs: number | null
}

/** One sample of a consumer group or share group. */
export interface ConsumerLagRecord {
  /** Milliseconds since the Unix epoch. */
  ts: number
  cluster: string
  group: string
  members: number
  /**
   * The consumer lag, which is the number of records that the group has not consumed yet. Transaction markers
   * and aborted records do not count if they lie directly at a committed offset.
   */
  lag: number
}
