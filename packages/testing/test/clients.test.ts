import { test } from 'node:test'
import { Consumer, Producer, stringDeserializers, stringSerializers } from '@platformatic/kafka'
import { Kafka, logLevel } from 'kafkajs'
import { type Client, kafkaJs, maxFetchWaitMs, writeReadAndLoseABroker } from './foreign-clients.ts'

test('kafkajs writes, reads as a group, and survives the loss of a broker', () =>
  writeReadAndLoseABroker(brokers => kafkaJs(new Kafka({ brokers, logLevel: logLevel.NOTHING }))))

test('@platformatic/kafka writes, reads as a group, and survives the loss of a broker', () =>
  writeReadAndLoseABroker(platformatic))

function platformatic(bootstrapBrokers: string[]): Client {
  const common = { clientId: 'platformatic', bootstrapBrokers }
  return {
    async send(topic, values) {
      const producer = new Producer({ ...common, serializers: stringSerializers })
      await producer.send({ messages: values.map(value => ({ topic, value })) })
      await producer.close()
    },
    async read(topic, groupId, onValue) {
      const consumer = new Consumer({
        ...common,
        groupId,
        deserializers: stringDeserializers,
        maxWaitTime: maxFetchWaitMs,
      })
      const stream = await consumer.consume({ topics: [topic], mode: 'committed', fallbackMode: 'earliest' })
      stream.on('data', message => onValue(message.value))
      return {
        stop: async () => {
          await stream.close()
          await consumer.close()
        },
      }
    },
  }
}
