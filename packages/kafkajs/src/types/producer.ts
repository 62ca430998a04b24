import type { Logger, RetryOptions } from './client.ts'
import type { CompressionTypes } from './constants.ts'
import type { Instrumented, ProducerEvents } from './events.ts'
import type { Message, Offsets, PartitionMetadata } from './records.ts'

export interface ProducerConfig {
  createPartitioner?: ICustomPartitioner
  /** Default: true. */
  allowAutoTopicCreation?: boolean
  /** With `true`, sends must have `acks: -1`. Those that do are idempotent unless this is `false`. */
  idempotent?: boolean
  transactionalId?: string
  transactionTimeout?: number
  metadataMaxAge?: number
  retry?: RetryOptions
  /** Has no effect: each broker gets one request with records at a time. */
  maxInFlightRequests?: number
}

export interface PartitionerArgs {
  topic: string
  partitionMetadata: PartitionMetadata[]
  message: Message
}
export type ICustomPartitioner = () => (args: PartitionerArgs) => number
export type DefaultPartitioner = ICustomPartitioner
export type LegacyPartitioner = ICustomPartitioner

export interface SendOptions {
  /** −1, the default, waits for all in-sync replicas, 1 for the leader, and 0 for nobody. */
  acks?: number
  compression?: CompressionTypes
  /** Has no effect: `requestTimeout` applies. */
  timeout?: number
}

export interface TopicMessages {
  topic: string
  messages: Message[]
}

export interface ProducerRecord extends TopicMessages, SendOptions {}

export interface ProducerBatch extends SendOptions {
  topicMessages?: TopicMessages[]
}

/** The result of a send in one partition. */
export type RecordMetadata = { topicName: string; partition: number; errorCode: number } & Partial<
  Record<'baseOffset' | 'logAppendTime' | 'logStartOffset' | 'offset' | 'timestamp', string>
>

export interface Sender {
  /**
   * Sends messages to one topic, and resolves to one result per partition.
   *
   * @throws {KafkaJSError} If the producer is disconnected, a message is invalid, or the write fails.
   * @example await producer.send({ topic: 'orders', messages: [{ key: 'anna', value: 'tea' }] })
   */
  send(record: ProducerRecord): Promise<RecordMetadata[]>
  /**
   * Like `send`, but can write to several topics in one call.
   *
   * @example await producer.sendBatch({ topicMessages: [{ topic: 'orders', messages: [{ value: 'tea' }] }] })
   */
  sendBatch(batch: ProducerBatch): Promise<RecordMetadata[]>
}

export interface Producer extends Sender, Instrumented<ProducerEvents> {
  connect(): Promise<void>
  /** Waits for sends that are under way, at most for `requestTimeout`. */
  disconnect(): Promise<void>
  /**
   * Begins a transaction.
   *
   * @throws {KafkaJSNonRetriableError} If the producer has no `transactionalId`, or its previous transaction
   *   is still open.
   * @example
   * const transaction = await producer.transaction()
   * try {
   *   await transaction.send({ topic: 'orders', messages: [{ value: 'tea' }] })
   *   await transaction.commit()
   * } catch (error) {
   *   await transaction.abort()
   *   throw error
   * }
   */
  transaction(): Promise<Transaction>
  isIdempotent(): boolean
  logger(): Logger
}

export interface Transaction extends Sender {
  /**
   * Adds a group's offsets to the transaction. Each offset is the offset of the next message to read.
   *
   * @example
   * const topics = [{ topic: 'orders', partitions: [{ partition: 0, offset: '42' }] }]
   * await transaction.sendOffsets({ consumerGroupId: 'billing', topics })
   */
  sendOffsets(offsets: Offsets & { consumerGroupId: string }): Promise<void>
  /**
   * Commits the transaction. If the commit fails, call `abort` before beginning the next transaction.
   *
   * @throws {KafkaJSNonRetriableError} If the transaction has already ended.
   */
  commit(): Promise<void>
  /**
   * Aborts the transaction.
   *
   * @throws {KafkaJSNonRetriableError} If the transaction has already ended.
   */
  abort(): Promise<void>
  isActive(): boolean
}
