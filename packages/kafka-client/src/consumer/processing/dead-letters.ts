import type { Cluster } from '../../cluster/cluster.ts'
import { KafkaError, ServerError } from '../../common/errors.ts'
import type { ReceivedRecord } from '../../common/records.ts'
import { Producer } from '../../producer/producer.ts'
import type { TransactionalProducer } from '../../producer/transactional-producer.ts'

/** Writes records that a program cannot process to a separate topic. The headers are named as in KIP-1191. */
export class DeadLetters {
  readonly #cluster: Cluster
  readonly #topic: string
  readonly #groupId: string
  readonly #producer: Producer
  readonly #isShared: boolean

  /** With a `producer`, dead letters are part of its transactions. */
  constructor(cluster: Cluster, topic: string, groupId: string, producer: TransactionalProducer | null) {
    this.#cluster = cluster
    this.#topic = topic
    this.#groupId = groupId
    this.#producer = producer ?? new Producer(cluster)
    this.#isShared = producer !== null
  }

  /** Checks that the topic exists, so that a missing one is noticed before the first dead letter. */
  async start(): Promise<void> {
    try {
      await this.#cluster.topic(this.#topic)
    } catch (error) {
      if (!(error instanceof ServerError)) throw error
      throw new KafkaError(`no topic '${this.#topic}' for dead letters: create it first`, { cause: error })
    }
  }

  async add(record: ReceivedRecord, error: Error, attempts: number): Promise<void> {
    const { topic, partition, offset, key, value, timestampMs, headers } = record
    const facts = {
      topic,
      partition,
      offset,
      group: this.#groupId,
      'delivery.count': attempts,
      message: error.message,
    }
    const reasons = Object.entries(facts).map(
      ([name, fact]) => [`__dlq.errors.${name}`, Buffer.from(`${fact}`)] as const,
    )
    await this.#producer.send([
      { topic: this.#topic, key, value, timestampMs, headers: [...headers, ...reasons] },
    ])
  }

  async close(): Promise<void> {
    if (!this.#isShared) await this.#producer.close()
  }
}
