import {
  type Cluster,
  type OutgoingRecord,
  type PartitionResult,
  type ProducerOptions,
  ServerError,
} from '@vivarium/kafka-client'
import { compressionOf } from '../client/compression.ts'
import type { Connection } from '../client/connection.ts'
import { ignoredTimeout, type OptionTable } from '../client/context.ts'
import { need } from '../common/checks.ts'
import { partitionMetadataOf } from '../common/metadata.ts'
import { protocolErrorOf } from '../common/protocol-errors.ts'
import type {
  ICustomPartitioner,
  ProducerBatch,
  ProducerConfig,
  ProducerRecord,
  RecordMetadata,
  Sender,
  TopicMessages,
} from '../types/producer.ts'
import { Partitioners } from './partitioners.ts'
import { checkMessages, metadataOf, recordOf } from './records.ts'

export type Acks = -1 | 0 | 1

/** The producer or transaction that takes the records of a send. */
export interface Target {
  /** Whether it refuses sends without `acks: -1`. */
  readonly isIdempotent: boolean
  /** Throws unless it takes records now. */
  open(): Cluster
  write(
    records: OutgoingRecord[],
    options: { acks: Acks; compression: NonNullable<ProducerOptions['compression']> },
  ): Promise<PartitionResult[]>
}

const sendOptions = { acks: true, compression: true, timeout: ignoredTimeout } as const
const recordOptions: OptionTable<ProducerRecord> = { ...sendOptions, topic: true, messages: true }
const batchOptions: OptionTable<ProducerBatch> = { ...sendOptions, topicMessages: true }

/** Turns the calls of `send` into records with partitions, and passes them on in the order of the calls. */
export class Dispatcher {
  readonly #connection: Connection
  readonly #allowAutoTopicCreation: boolean
  /** Null for the default, which the client has built in. */
  readonly #partitioner: ReturnType<ICustomPartitioner> | null
  /**
   * For each topic, a promise for the most recent `send` that is waiting for metadata. The promise resolves
   * when that call has either passed its records to the producer or failed.
   */
  readonly #waiting = new Map<string, Promise<unknown>>()

  constructor(connection: Connection, { createPartitioner, allowAutoTopicCreation = true }: ProducerConfig) {
    this.#connection = connection
    this.#allowAutoTopicCreation = allowAutoTopicCreation
    this.#partitioner =
      createPartitioner && createPartitioner !== Partitioners.DefaultPartitioner ? createPartitioner() : null
  }

  /** The two methods do not call each other, because instrumentations wrap both. */
  senderFor(target: Target): Sender {
    const { context } = this.#connection
    return {
      send: async (record = {} as ProducerRecord) => {
        context.checkOptions('send', record, recordOptions)
        return this.#send(target, record, [record])
      },
      sendBatch: async (batch = {}) => {
        context.checkOptions('sendBatch', batch, batchOptions)
        return this.#send(target, batch, batch.topicMessages ?? [])
      },
    }
  }

  /** Resolves when the records of all calls so far are passed on. */
  async drain(): Promise<void> {
    await Promise.all(this.#waiting.values())
  }

  async #send(
    target: Target,
    options: ProducerBatch,
    topicMessages: readonly TopicMessages[],
  ): Promise<RecordMetadata[]> {
    const acks = Number(options.acks ?? -1)
    need(acks === -1 || acks === 0 || acks === 1, `Invalid acks ${options.acks}, expected -1, 0 or 1`)
    need(
      acks === -1 || !target.isIdempotent,
      "Not requiring ack for all messages invalidates the idempotent producer's EoS guarantees",
    )
    const compression = compressionOf(options.compression)
    checkMessages(topicMessages)
    const cluster = target.open()
    const isReady = ({ topic }: TopicMessages) =>
      !this.#waiting.has(topic) && cluster.isCurrent(topic) && cluster.known(topic)!.partitions.length > 0
    const write = (lists: readonly TopicMessages[]) =>
      target.write(this.#recordsOf(cluster, lists), { acks, compression })
    try {
      const results = await (topicMessages.every(isReady)
        ? write(topicMessages)
        : this.#writeLater(cluster, topicMessages, write))
      return acks === 0 ? [] : results.map(metadataOf)
    } catch (error) {
      throw this.#connection.errorOf(error)
    }
  }

  /** Loads the metadata of the topics first, which may create them. */
  async #writeLater(
    cluster: Cluster,
    topicMessages: readonly TopicMessages[],
    write: (lists: readonly TopicMessages[]) => Promise<PartitionResult[]>,
  ): Promise<PartitionResult[]> {
    // The program may reuse its arrays meanwhile.
    const lists = topicMessages.map(({ topic, messages }) => ({ topic, messages: [...messages] }))
    const topics = [...new Set(lists.map(({ topic }) => topic))]
    const earlier = topics.map(topic => this.#waiting.get(topic))
    const { promise: turn, resolve: pass } = Promise.withResolvers<void>()
    for (const topic of topics) this.#waiting.set(topic, turn)
    try {
      const loading = Promise.all(
        topics.map(topic => cluster.topic(topic, { allowAutoTopicCreation: this.#allowAutoTopicCreation })),
      )
      await Promise.allSettled([loading, ...earlier])
      await loading.catch(error => {
        throw error instanceof ServerError ? this.#connection.giveUp(protocolErrorOf(error)) : error
      })
      // The next call need not wait for the acknowledgement.
      return write(lists)
    } finally {
      for (const topic of topics) if (this.#waiting.get(topic) === turn) this.#waiting.delete(topic)
      pass()
    }
  }

  #recordsOf(cluster: Cluster, topicMessages: readonly TopicMessages[]): OutgoingRecord[] {
    const partitioner = this.#partitioner
    const records: OutgoingRecord[] = []
    for (const { topic, messages } of topicMessages) {
      const partitionMetadata = partitioner === null ? [] : partitionMetadataOf(cluster.known(topic))
      for (const message of messages)
        records.push(
          recordOf(
            topic,
            message,
            partitioner === null ? message.partition : partitioner({ topic, partitionMetadata, message }),
          ),
        )
    }
    return records
  }
}
