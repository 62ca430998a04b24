/**
 * Time series. Each list in `values` has one value per timestamp in `times`, and null marks a gap. A rate is
 * the mean since the previous timestamp.
 */
export interface Series<Name extends string> {
  /** Milliseconds since the Unix epoch. */
  times: number[]
  values: Record<Name, (number | null)[]>
}

type Traffic = 'recordsIn' | 'bytesIn' | 'bytesOut' | 'sizeBytes'

/** A broker's time series. The request latencies are 99th percentiles. */
export type BrokerSeries = Series<Traffic | 'produceMs' | 'fetchMs' | 'canaryMs'>

/** `produceMs` is the mean time to acknowledge a batch. */
export interface TopicSeries extends Series<Traffic | 'produceMs'> {
  /** False if the topic was neither written nor read in that time. */
  hasTraffic: boolean
}

export interface BusyTopic {
  topic: string
  recordsPerSecond: number
  /** null if the monitor cannot read the brokers' metrics. */
  bytesPerSecond: number | null
}

/**
 * Cluster-wide time series. `lag` is the total lag of all groups, and `unknownLag` counts the further records
 * that they may not have consumed. `offline` and `underReplicated` are
 * partition counts.
 */
export interface ClusterSeries
  extends Series<'recordsIn' | 'lag' | 'unknownLag' | 'offline' | 'underReplicated'> {
  /**
   * The fraction of canary checks that succeeded, from 0 to 1: over the whole range, and at each point in
   * `times`. Absent if no canary runs.
   */
  availability?: { overall: number; values: (number | null)[] } | undefined
  /** All have the same `times` as the cluster. */
  brokers: { id: number; values: BrokerSeries['values'] }[]
  /** The five topics with the most records in that time. */
  busiest: BusyTopic[]
}
