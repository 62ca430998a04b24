import { createAdmin } from './admin/admin.ts'
import { Context } from './client/context.ts'
import { createConsumer } from './consumer/consumer.ts'
import { createProducer } from './producer/producer.ts'
import type { Admin, AdminConfig } from './types/admin.ts'
import type { KafkaConfig, Logger } from './types/client.ts'
import type { Consumer, ConsumerConfig } from './types/consumer.ts'
import type { Producer, ProducerConfig } from './types/producer.ts'

/**
 * Creates producers, consumers and admin clients with the API of kafkajs. Each client has its own
 * connections.
 *
 * @example const kafka = new Kafka({ clientId: 'shop', brokers: ['kafka1:9092', 'kafka2:9092'] })
 */
export class Kafka {
  readonly #context: Context

  constructor(config: KafkaConfig) {
    this.#context = new Context(config)
  }

  /**
   * Creates a producer. Call its `connect` method before sending.
   *
   * @throws {KafkaJSNonRetriableError} If `idempotent` is set and retries are disabled.
   * @example
   * const producer = kafka.producer({ idempotent: true })
   * await producer.connect()
   */
  producer(config: ProducerConfig = {}): Producer {
    return createProducer(this.#context, config)
  }

  /**
   * Creates a consumer, which joins its group when `run` is called.
   *
   * @throws {KafkaJSNonRetriableError} If `groupId` is missing.
   * @example
   * const consumer = kafka.consumer({ groupId: 'billing' })
   * await consumer.connect()
   */
  consumer(config: ConsumerConfig): Consumer {
    return createConsumer(this.#context, { ...config })
  }

  /**
   * Creates an admin client.
   *
   * @example
   * const admin = kafka.admin()
   * await admin.connect()
   */
  admin(config: AdminConfig = {}): Admin {
    return createAdmin(this.#context, config)
  }

  logger(): Logger {
    return this.#context.logger
  }
}
