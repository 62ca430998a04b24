import { channel, tracingChannel } from 'node:diagnostics_channel'
import type { OutgoingRecord, PartitionOffset, ReceivedRecord, TopicPartition } from './records.ts'

/**
 * The key of the property in which a dead letter holds its original record, for tracing. A lookup by object
 * identity would not work, because the producer copies records.
 */
export const originalRecord = Symbol('original record')

export type OutgoingLetter = OutgoingRecord & { readonly [originalRecord]?: ReceivedRecord }

/** A warning for the people who run a program. The client continues and tries again. */
export interface ClientWarning {
  clientId: string
  message: string
  error: Error
}

/** A connection to a broker was opened, or closed with `error`. */
export interface ConnectionChange {
  clientId: string
  /** The broker's address as `host:port`. */
  broker: string
  isOpen: boolean
  error?: Error
}

/** A request to a broker. */
export interface RequestTrace {
  clientId: string
  broker: string
  /** Kafka's name of the request, such as `Produce`. */
  api: string
}

/** A batch of one partition that was written, or was abandoned with `error`. */
export interface BatchOutcome {
  clientId: string
  topic: string
  partition: number
  records: number
  /** Size before compression. */
  bytes: number
  error: Error | null
}

/** An attempt with a job of a queue. */
export interface JobAttempt {
  clientId: string
  groupId: string
  topic: string
  partition: number
  offset: number
  /** 1 for the first attempt, by any program. */
  deliveries: number
  durationMs: number
  outcome: 'accepted' | 'released' | 'rejected'
  /** Null if the program's function did not fail. */
  error: Error | null
}

/**
 * The trace data of one call of `send`. Subscribers to the start event may replace the headers of the
 * records, for example to add `traceparent`.
 */
export interface SendTrace {
  clientId: string
  records: OutgoingRecord[]
}

interface GroupEvent {
  clientId: string
  groupId: string
}

/** A call of a handler of `eachRecord`, `eachBatch` or `eachJob`. The `error` event reports its failure. */
export interface ProcessTrace extends GroupEvent {
  /** Records of one partition, before they are decoded. */
  records: readonly ReceivedRecord[]
  /** Number of earlier attempts with these records. */
  failures: number
  /** Calls the handler. Subscribers to `start` may wrap it, for example to make a span the active one. */
  run: () => unknown
}

/** Records of one partition that a consumer or queue has handed to the program. */
export interface RecordsConsumed extends GroupEvent, TopicPartition {
  records: number
}

/** A commit of offsets, which has failed if `error` is not null. */
export interface CommitOutcome extends GroupEvent {
  offsets: readonly PartitionOffset[]
  error: Error | null
}

/**
 * A change of a consumer's assignment. For `assigned`, the event lists all partitions that the consumer now
 * has. For `lost`, it lists the partitions that were taken away without a final commit.
 */
export interface Rebalance extends GroupEvent {
  type: 'assigned' | 'revoked' | 'lost'
  partitions: readonly TopicPartition[]
}

/** A consumer's progress in a partition. */
export interface PartitionLag extends TopicPartition {
  /** Offset after the last processed record. */
  offset: number
  /** The high watermark in the last fetch response. */
  endOffset: number
  lag: number
}

/** Published every second by each consumer. */
export interface LagReport extends GroupEvent {
  partitions: readonly PartitionLag[]
}

/** A record that was written to a dead-letter topic because of `error`. */
export interface DeadLetter extends GroupEvent, TopicPartition {
  offset: number
  deadLetterTopic: string
  error: Error
}

const prefix = 'vivarium:kafka-client'

/** Channels on which programs can follow the client. Without subscribers they cost nothing. */
export const diagnostics = {
  warning: channel<ClientWarning>(`${prefix}:warning`),
  connection: channel<ConnectionChange>(`${prefix}:connection`),
  batch: channel<BatchOutcome>(`${prefix}:batch`),
  job: channel<JobAttempt>(`${prefix}:job`),
  consume: channel<RecordsConsumed>(`${prefix}:consume`),
  commit: channel<CommitOutcome>(`${prefix}:commit`),
  rebalance: channel<Rebalance>(`${prefix}:rebalance`),
  lag: channel<LagReport>(`${prefix}:lag`),
  deadLetter: channel<DeadLetter>(`${prefix}:dead-letter`),
  process: tracingChannel<ProcessTrace>(`${prefix}:process`),
  request: tracingChannel<RequestTrace>(`${prefix}:request`),
  send: tracingChannel<SendTrace>(`${prefix}:send`),
}

/** Calls a handler between the events of the `process` channel. */
export function traceProcess(trace: ProcessTrace): Promise<unknown> {
  return diagnostics.process.tracePromise(async () => trace.run(), trace)
}
