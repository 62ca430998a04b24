// Reads records with one client, and prints the CPU time for each record in µs. benchmarks/clients.ts runs
// it.
import { Consumer } from '@platformatic/kafka'
import { Cluster, GroupConsumer } from '@vivarium/kafka-client'
import * as adapter from '@vivarium/kafkajs'
import kafkajs from 'kafkajs'
import { confluentClient, type Setup, tls } from './client-settings.ts'

type Take = (value: Buffer | null | undefined) => void

type Arguments = [string, string, string, Setup, string, string]

const [client, broker, topic, setup, shape, records] = process.argv.slice(2) as Arguments
const isProduction = setup === 'production'
const groupId = `reader-${process.pid}`
const isBatch = shape === 'batch'

/** Each gives all records of the topic to a function, one by one or in the batches in which they come. */
const readers: Record<string, (take: Take) => Promise<unknown>> = {
  async ours(take) {
    const cluster = new Cluster({ bootstrapServers: broker, tls: isProduction && tls })
    const consumer = new GroupConsumer(cluster, { groupId, topics: [topic], startAt: 'earliest' })
    if (isBatch)
      return consumer.eachBatch(batch => {
        for (const { value } of batch) take(value)
      })
    return consumer.eachRecord(({ value }) => take(value))
  },
  kafkajs: take => readWith(kafkajs as unknown as typeof adapter, take),
  adapter: take => readWith(adapter, take),
  async '@platformatic/kafka'(take) {
    const consumer = new Consumer({
      groupId,
      clientId: 'bench',
      bootstrapBrokers: [broker],
      ...(isProduction && { tls }),
    })
    for await (const { value } of await consumer.consume({ topics: [topic], mode: 'earliest' })) take(value)
  },
  async Confluent(take) {
    const consumer = confluentClient(broker, setup).consumer({
      'group.id': groupId,
      'auto.offset.reset': 'earliest',
      // By default, a batch has at most 32 records.
      'js.consumer.max.batch.size': -1,
    })
    await consumer.connect()
    await consumer.subscribe({ topic })
    return run(consumer, take)
  },
}

async function readWith({ Kafka, logLevel }: typeof adapter, take: Take): Promise<void> {
  const consumer = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING }).consumer({ groupId })
  await consumer.connect()
  await consumer.subscribe({ topic, fromBeginning: true })
  return run(consumer, take)
}

function run(consumer: Pick<adapter.Consumer, 'run'>, take: Take): Promise<void> {
  if (!isBatch) return consumer.run({ eachMessage: async ({ message }) => take(message.value) })
  return consumer.run({
    eachBatch: async ({ batch }) => {
      for (const { value } of batch.messages) take(value)
    },
  })
}

const count = Number(records)
/** The first part warms the program up. */
const warmUp = Math.floor(count / 4)
const finished = Promise.withResolvers<void>()
let seen = 0
let before = process.cpuUsage()
void readers[client]!(() => {
  seen++
  if (seen === warmUp) before = process.cpuUsage()
  if (seen === count) finished.resolve()
})
await finished.promise
const { user, system } = process.cpuUsage(before)
console.log((user + system) / (count - warmUp))
process.exit()
