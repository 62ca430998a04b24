// Works through a backlog with one client, and prints the peak of its resident memory in MB. It is slow at first, so
// that the client fetches as far ahead as it will. benchmarks/suites/memory.ts runs it.
import { setTimeout as sleep } from 'node:timers/promises'
import type * as adapter from '@vivarium/kafkajs'

const [name, broker, topic, records, seconds] = process.argv.slice(2) as [
  string,
  string,
  string,
  string,
  string,
]
const groupId = `memory-${process.pid}-${Date.now()}`
const options = { groupId, topics: [topic] }
const slowMs = 3_000
let count = 0
let slowUntilMs = Number.POSITIVE_INFINITY

function finish(): never {
  if (count === 0) throw new Error(`${name} has got no record`)
  console.log(process.resourceUsage().maxRSS / 1024)
  process.exit()
}

/** Counts a record. Returns whether the program is still slow. */
function take(): boolean {
  if (count++ === 0) {
    slowUntilMs = performance.now() + slowMs
    setTimeout(finish, Number(seconds) * 1_000)
  }
  if (count === Number(records)) finish()
  return performance.now() < slowUntilMs
}

const handle = async () => void (take() && (await sleep(2)))
const ours = async () => {
  const kafka = await import('@vivarium/kafka-client')
  return { ...kafka, cluster: new kafka.Cluster({ bootstrapServers: broker, logger: false }) }
}
const consumer = async () => {
  const { GroupConsumer, cluster } = await ours()
  return new GroupConsumer(cluster, options)
}

async function readWith({ Kafka, logLevel }: typeof adapter): Promise<void> {
  const member = new Kafka({ brokers: [broker], logLevel: logLevel.NOTHING }).consumer({ groupId })
  await member.connect()
  await member.subscribe({ topic, fromBeginning: true })
  await member.run({ eachMessage: handle })
}

// Each program loads only its own library.
const programs: Record<string, () => Promise<unknown>> = {
  eachRecord: async () => (await consumer()).eachRecord(handle),
  'eachRecord by key': async () =>
    (await consumer()).eachRecord(handle, { orderBy: 'key', concurrency: 100 }),
  async 'eachRecord, while all calls fail'() {
    const fail = () => Promise.reject(new Error(`the database is down at call ${take()}`))
    await (await consumer()).eachRecord(fail)
  },
  async eachBatch() {
    await (await consumer()).eachBatch(async batch => {
      for (const _ of batch) await handle()
    })
  },
  async poll() {
    for (const polling = await consumer(); ; ) for (const _ of await polling.poll(1_000)) await handle()
  },
  async readTopics() {
    const { readTopics, cluster } = await ours()
    for await (const batch of readTopics(cluster, [{ topic }], { untilEnd: true }))
      for (const _ of batch) await handle()
  },
  async eachJob() {
    const { JobQueue, cluster } = await ours()
    await new JobQueue(cluster, options).eachJob(handle)
  },
  async 'stream application'() {
    const streams = await import('@vivarium/streams')
    const application = streams.app(groupId)
    application
      .stream(streams.topic(topic, { value: streams.bytes }))
      .mapValuesAsync(async ({ length }) => `${await handle()} ${length}`)
      .filter(() => false)
    await application.start({ bootstrapServers: broker, logger: false })
  },
  adapter: async () => readWith(await import('@vivarium/kafkajs')),
  kafkajs: async () => readWith((await import('kafkajs')).default as unknown as typeof adapter),
  async Confluent() {
    const { confluentClient } = await import('./client-settings.ts')
    const member = confluentClient(broker, 'plain').consumer({
      'group.id': groupId,
      'auto.offset.reset': 'earliest',
    })
    await member.connect()
    await member.subscribe({ topic })
    await member.run({ eachMessage: handle })
  },
}

// A program that gets no record must not hang the benchmark.
setTimeout(() => count === 0 && finish(), 120_000).unref()
await programs[name]!()
