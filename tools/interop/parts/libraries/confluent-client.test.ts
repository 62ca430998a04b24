import { createRequire } from 'node:module'
import { test } from 'node:test'
import {
  type Client,
  maxFetchWaitMs,
  writeReadAndLoseABroker,
} from '../../../../packages/testing/test/foreign-clients.ts'
import { program, without } from '../../peers.ts'

const name = '@confluentinc/kafka-javascript'

/** The client's methods are those of kafkajs, but it takes their options in other places. */
function confluentClient(brokers: string[]): Client {
  const { Kafka, logLevel } = createRequire(program('confluent-client', 'package.json'))(name).KafkaJS
  const kafka = new Kafka({ kafkaJS: { brokers, logLevel: logLevel.NOTHING } })
  return {
    async send(topic, values) {
      const producer = kafka.producer()
      await producer.connect()
      await producer.send({ topic, messages: values.map(value => ({ value })) })
      await producer.disconnect()
    },
    async read(topic, groupId, onValue) {
      const consumer = kafka.consumer({
        kafkaJS: { groupId, fromBeginning: true, maxWaitTimeInMs: maxFetchWaitMs },
      })
      await consumer.connect()
      await consumer.subscribe({ topics: [topic] })
      await consumer.run({
        eachMessage: async ({ message }: { message: { value: Buffer } }) => onValue(`${message.value}`),
      })
      return { stop: () => consumer.disconnect() }
    },
  }
}

test(
  `${name} writes, reads as a group, and survives the loss of a broker`,
  { skip: without('confluent-client') },
  () => writeReadAndLoseABroker(confluentClient),
)
