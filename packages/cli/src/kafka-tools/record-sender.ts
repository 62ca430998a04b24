import { type Cluster, Producer, type ProducerOptions } from '@vivarium/kafka-client'
import { errorCode, metadata } from '@vivarium/kafka-protocol'
import { ToolError } from '../tool/tool.ts'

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

  constructor(cluster: Cluster, topic: string, options: ProducerOptions) {
    this.#cluster = cluster
    this.#producer = new Producer(cluster, options)
    this.#topic = topic
  }

  /**
   * Resolves when all records have been acknowledged. Rejects if one was not. Keys decide the partition. Records
   * without a key go to a random one per call.
   */
  async send(records: readonly RecordToSend[]): Promise<void> {
    const topic = this.#topic
    const partition = Math.floor(Math.random() * (await countPartitions(this.#cluster, topic)))
    await this.#producer.send(records.map(one => ({ ...one, topic, ...(one.key === null && { partition }) })))
  }

  stop(): void {
    this.#producer.stop()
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
