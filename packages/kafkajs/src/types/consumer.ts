import type { Logger, RetryOptions } from './client.ts'
import type { ConsumerEvents, Instrumented } from './events.ts'
import type { PausedTopic } from './helpers.ts'
import type {
  GroupDescription,
  KafkaMessage,
  Offsets,
  PartitionMetadata,
  TopicOffsets,
  TopicPartition,
  TopicPartitionOffset,
  TopicPartitionOffsetAndMetadata,
  TopicPartitions,
} from './records.ts'

export interface ConsumerConfig {
  groupId: string
  partitionAssigners?: PartitionAssigner[]
  sessionTimeout?: number
  rebalanceTimeout?: number
  heartbeatInterval?: number
  minBytes?: number
  maxBytes?: number
  maxBytesPerPartition?: number
  maxWaitTimeInMs?: number
  /** Whether to also deliver records of open and aborted transactions. Default: false. */
  readUncommitted?: boolean
  /** Default: true. */
  allowAutoTopicCreation?: boolean
  rackId?: string
  metadataMaxAge?: number
  retry?: RetryOptions
  /** Has no effect. */
  maxInFlightRequests?: number
}

export interface Consumer extends Instrumented<ConsumerEvents> {
  connect(): Promise<void>
  disconnect(): Promise<void>
  /**
   * Subscribes to topics. A pattern matches only the topics that exist at the time of this call.
   *
   * @throws {KafkaJSNonRetriableError} If the consumer is already running.
   * @example await consumer.subscribe({ topics: ['orders', /^returns-/], fromBeginning: true })
   */
  subscribe(subscription: ConsumerSubscribeTopics | ConsumerSubscribeTopic): Promise<void>
  /**
   * Starts consuming, and resolves when the consumer has joined its group. Failures are reported through the
   * `CRASH` event.
   *
   * @example
   * consumer.on(consumer.events.CRASH, ({ payload }) => console.error(payload.error))
   * await consumer.run({ eachMessage: async ({ message }) => console.log(message.value?.toString()) })
   */
  run(config?: ConsumerRunConfig): Promise<void>
  stop(): Promise<void>
  /**
   * Commits offsets manually. Each offset is the offset of the next message to read.
   *
   * @throws {KafkaJSNonRetriableError} If an argument is invalid, or the consumer is not running.
   * @example await consumer.commitOffsets([{ topic: 'orders', partition: 0, offset: '42' }])
   */
  commitOffsets(offsets: TopicPartitionOffsetAndMetadata[]): Promise<void>
  /**
   * Continues reading a partition at the given offset. `'-1'` means the latest offset, and `'-2'` means the
   * earliest offset.
   *
   * @throws {KafkaJSNonRetriableError} If an argument is invalid, or the consumer is not running.
   * @example consumer.seek({ topic: 'orders', partition: 0, offset: '42' })
   */
  seek(position: TopicPartitionOffset): void
  /**
   * Pauses the given partitions. An entry without `partitions` pauses the whole topic.
   *
   * @throws {KafkaJSNonRetriableError} If an argument is invalid, or the consumer is not running.
   * @example consumer.pause([{ topic: 'orders', partitions: [0, 1] }])
   */
  pause(topics: PausedTopic[]): void
  /**
   * Resumes paused topics or partitions.
   *
   * @throws {KafkaJSNonRetriableError} If an argument is invalid, or the consumer is not running.
   * @example consumer.resume([{ topic: 'orders' }])
   */
  resume(topics: PausedTopic[]): void
  paused(): TopicPartitions[]
  describeGroup(): Promise<GroupDescription>
  logger(): Logger
}

export type ConsumerSubscribeTopics = { topics: (string | RegExp)[]; fromBeginning?: boolean }
/** @deprecated Use `ConsumerSubscribeTopics`. */
export type ConsumerSubscribeTopic = { topic: string | RegExp; fromBeginning?: boolean }

export type ConsumerRunConfig = {
  eachMessage?: EachMessageHandler
  eachBatch?: EachBatchHandler
  /** Whether a batch counts as processed when `eachBatch` returns. Default: true. */
  eachBatchAutoResolve?: boolean
  /** Whether to commit after each batch. Default: true. */
  autoCommit?: boolean
  autoCommitInterval?: number | null
  autoCommitThreshold?: number | null
  /** Default: 1. */
  partitionsConsumedConcurrently?: number
}

interface Controls {
  /** Reports progress. Rejects if the partition is lost, or a rebalance has waited too long for it. */
  heartbeat(): Promise<void>
  /** Pauses this partition, and returns a function that resumes it. */
  pause(): () => void
}

export interface EachMessagePayload extends TopicPartition, Controls {
  message: KafkaMessage
}

export interface EachBatchPayload extends Controls {
  batch: Batch
  /** Marks the message with this offset, and all before it, as processed. */
  resolveOffset(offset: string): void
  commitOffsetsIfNecessary(offsets?: Offsets): Promise<void>
  uncommittedOffsets(): Offsets
  isRunning(): boolean
  /** Whether `seek` has moved this partition. */
  isStale(): boolean
}

export type ConsumerEachMessagePayload = EachMessagePayload
export type ConsumerEachBatchPayload = EachBatchPayload
export type EachMessageHandler = (payload: EachMessagePayload) => Promise<void>
export type EachBatchHandler = (payload: EachBatchPayload) => Promise<void>

export type Batch = TopicPartition & {
  highWatermark: string
  messages: KafkaMessage[]
  isEmpty(): boolean
  firstOffset(): string | null
  lastOffset(): string
  offsetLag(): string
  offsetLagLow(): string
}

export type PartitionAssigner = (context: { cluster: Cluster; groupId: string; logger: Logger }) => Assigner

export type Assigner = {
  name: string
  version: number
  protocol(subscription: { topics: string[] }): GroupState
  assign(group: { members: GroupMember[]; topics: string[] }): Promise<GroupMemberAssignment[]>
}

export type Assignment = { [topic: string]: number[] }
export type GroupState = { name: string; metadata: Buffer }
export type GroupMember = { memberId: string; memberMetadata: Buffer }
export type GroupMemberAssignment = { memberId: string; memberAssignment: Buffer }
export type MemberMetadata = { version: number; topics: string[]; userData: Buffer }
export type MemberAssignment = { version: number; assignment: Assignment; userData: Buffer }

export interface ISerializer<T> {
  encode(value: T): Buffer
  decode(bytes: Buffer): T | null
}

export interface BrokerMetadata {
  brokers: { nodeId: number; host: string; port: number; rack?: string }[]
  topicMetadata: { topic: string; topicErrorCode: number; partitionMetadata: PartitionMetadata[] }[]
}

export interface CoordinatorMetadata {
  errorCode: number
  coordinator: { nodeId: number; host: string; port: number }
}

/** The metadata that an assigner can use. Unlike kafkajs, it hands out no connections to brokers. */
export interface Cluster {
  findTopicPartitionMetadata(topic: string): PartitionMetadata[]
  findLeaderForPartitions(topic: string, partitions: number[]): { [leader: string]: number[] }
  findGroupCoordinatorMetadata(group: { groupId: string }): Promise<CoordinatorMetadata>
  fetchTopicsOffset(
    topics: {
      topic: string
      partitions: { partition: number }[]
      fromBeginning?: boolean
      fromTimestamp?: number
    }[],
  ): Promise<TopicOffsets[]>
  addTargetTopic(topic: string): Promise<void>
  addMultipleTargetTopics(topics: string[]): Promise<void>
  refreshMetadata(): Promise<void>
  refreshMetadataIfNecessary(): Promise<void>
  metadata(): Promise<BrokerMetadata>
  getNodeIds(): number[]
  isConnected(): boolean
}
