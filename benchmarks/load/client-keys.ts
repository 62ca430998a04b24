// Handles the records of one partition by key, with a slow handler, and prints the elapsed time for each record in µs.
// benchmarks/suites/clients.ts runs it.
import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, GroupConsumer, Producer } from '@vivarium/kafka-client'

const [broker, ...numbers] = process.argv.slice(2) as [string, ...string[]]
const [keys, handlerMs, concurrency] = numbers.map(Number) as [number, number, number]
const count = 10_000
const topic = `keys-${process.pid}`

const cluster = new Cluster({ bootstrapServers: broker })
await new Admin(cluster).createTopics([{ name: topic, partitions: 1 }])
const randomRecord = () => ({ topic, key: `${Math.floor(Math.random() * keys)}`, value: 'event' })
await new Producer(cluster).send(Array.from({ length: count }, randomRecord))

const consumer = new GroupConsumer(cluster, { groupId: topic, topics: [topic], startAt: 'earliest' })
let startMs: number | undefined
let left = count
await consumer.eachRecord(
  async () => {
    startMs ??= performance.now()
    await delay(handlerMs)
    if (--left > 0) return
    console.log(((performance.now() - startMs) * 1_000) / count)
    process.exit()
  },
  { orderBy: 'key', concurrency },
)
