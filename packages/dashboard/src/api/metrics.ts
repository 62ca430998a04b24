/** Values over time: each list has one for each of `times`. null is a gap. Rates are means since the time before. */
export interface Series<Name extends string> {
  /** Milliseconds since the Unix epoch. */
  times: number[]
  values: Record<Name, (number | null)[]>
}

type Traffic = 'recordsIn' | 'bytesIn' | 'bytesOut' | 'sizeBytes'

/** Latencies of requests are 99th percentiles. */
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

/** `lag` is that of all groups; the last two count partitions. */
export interface ClusterSeries extends Series<'recordsIn' | 'lag' | 'offline' | 'underReplicated'> {
  /** The share of successful checks of the canary, from 0 to 1: in the whole time, and for each of `times`. Missing without a canary. */
  availability?: { overall: number; values: (number | null)[] } | undefined
  /** All have the same `times` as the cluster. */
  brokers: { id: number; values: BrokerSeries['values'] }[]
  /** The five topics with the most records in that time. */
  busiest: BusyTopic[]
}
