import { Cluster, KafkaError, Producer, type ProducerOptions } from '@vivarium/kafka-client'
import { errorCode, metadata } from '@vivarium/kafka-protocol'
import { ToolError } from '../tool/tool.ts'
import type { ClientSecurity } from './client-security.ts'

export interface RecordToSend {
  key: Buffer | null
  value: Buffer | null
  headers: readonly (readonly [string, Buffer | null])[]
}

/** Sends records to one topic. */
export class RecordSender {
  readonly #cluster: Cluster
  readonly #producer: Producer
  readonly #topic: string

  constructor(
    options: {
      bootstrapServers: string
      clientId: string
      requestTimeoutMs: number
      topic: string
    } & ClientSecurity &
      ProducerOptions,
  ) {
    const { bootstrapServers, clientId, requestTimeoutMs, tls, sasl, topic, ...producerOptions } = options
    this.#cluster = new Cluster({ bootstrapServers, clientId, requestTimeoutMs, tls, sasl })
    this.#producer = new Producer(this.#cluster, producerOptions)
    this.#topic = topic
  }

  /**
   * Resolves when all records have been acknowledged. Rejects with a ToolError if one was not. Keys decide the partition. Records
   * without a key go to a random one per call.
   */
  async send(records: readonly RecordToSend[]): Promise<void> {
    const topic = this.#topic
    try {
      const partition = Math.floor(Math.random() * (await countPartitions(this.#cluster, topic)))
      await this.#producer.send(
        records.map(({ key, value, headers }) => ({
          topic,
          key,
          value,
          headers,
          ...(key === null && { partition }),
        })),
      )
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      throw new ToolError(error.message)
    }
  }

  async close(): Promise<void> {
    this.#producer.stop()
    await this.#cluster.close()
  }
}

/** Counts the partitions of a topic. Like Apache's tools, sends a request that lets brokers create the topic. */
export async function countPartitions(cluster: Cluster, topic: string): Promise<number> {
  const known = (await cluster.refresh([topic]))[0]
  if (known !== undefined) return known.partitions.length
  const { topics } = await cluster.any(metadata, { topics: [{ name: topic }], allowAutoTopicCreation: true })
  const code = topics[0]?.errorCode ?? errorCode.UNKNOWN_TOPIC_OR_PARTITION
  if (code === errorCode.INVALID_TOPIC_EXCEPTION)
    throw new ToolError(`${topic} is not a valid name for a topic.`)
  return cluster.retry(async () => (await cluster.topic(topic)).partitions.length)
}
