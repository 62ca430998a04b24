import { createAdmin } from './admin/admin.ts'
import { Context } from './client/context.ts'
import { createConsumer } from './consumer/consumer.ts'
import { createProducer } from './producer/producer.ts'
import type { Admin, AdminConfig } from './types/admin.ts'
import type { KafkaConfig, Logger } from './types/client.ts'
import type { Consumer, ConsumerConfig } from './types/consumer.ts'
import type { Producer, ProducerConfig } from './types/producer.ts'

/** Creates producers, consumers and admin clients, each with connections of its own. */
export class Kafka {
  readonly #context: Context

  constructor(config: KafkaConfig) {
    this.#context = new Context(config)
  }

  producer(config: ProducerConfig = {}): Producer {
    return createProducer(this.#context, config)
  }

  consumer(config: ConsumerConfig): Consumer {
    return createConsumer(this.#context, { ...config })
  }

  admin(config: AdminConfig = {}): Admin {
    return createAdmin(this.#context, config)
  }

  logger(): Logger {
    return this.#context.logger
  }
}
