// Installing this client downloads a native library that is not in the registry, so it must be installed by
// hand.
import { test } from 'node:test'
import { kafkaJs, writeReadAndLoseABroker } from './foreign-clients.ts'

const name = '@confluentinc/kafka-javascript'
const library = await import(name).catch((error: NodeJS.ErrnoException) => {
  if (error.code !== 'ERR_MODULE_NOT_FOUND') throw error
  return null
})

test(
  `${name} writes, reads as a group, and survives the loss of a broker`,
  { skip: library === null && 'not installed' },
  () =>
    writeReadAndLoseABroker(brokers =>
      kafkaJs(
        new library.KafkaJS.Kafka({ kafkaJS: { brokers, logLevel: library.KafkaJS.logLevel.NOTHING } }),
      ),
    ),
)
