import { setTimeout as delay } from 'node:timers/promises'
import { Admin, Cluster, GroupConsumer, JobQueue, Producer } from '@vivarium/kafka-client'
import { LoneBroker } from '../tools/interop/lone-broker.ts'
import type { Options } from './options.ts'
import { type Figure, less, more, type Row } from './results.ts'
import { inRounds, type Turn } from './rounds.ts'
import { has } from './sides.ts'

const partitions = 3
const jobCount = 400_000
/** A reader that is slower reads fewer of them. */
const longestMs = 4_000
const timeoutMs = 60_000

export const method = `Work of one broker that gives records of 100 bytes to a program with our Kafka client: as jobs of a queue (share group), each
acknowledged for itself, with 100 workers, and as records of a consumer group. Share groups need Apache Kafka 4.4.0, which runs without
ZooKeeper. Each broker gets one round to warm up, after which a JVM may still become faster.`

/**
 * Measures a queue beside a consumer group that does the same work, on our broker and on Apache's, in turn.
 */
export async function* measure(options: Options): AsyncGenerator<Row> {
  if (!options.isWanted('jobs of a queue', 'the same records in a consumer group')) return
  await using stack = new AsyncDisposableStack()
  const brokers = new Map([['ours', stack.use(await filledBroker('ours'))]])
  if (has(options.sides, 'kraft')) brokers.set('kraft', stack.use(await filledBroker('apache-4.4')))
  const turns: Record<string, Turn> = {}
  for (const [side, broker] of brokers) {
    // Round −1 is the warm-up.
    await measureOne(broker, -1)
    turns[side] = round => measureOne(broker, round)
  }
  yield* await inRounds(options, turns)
}

async function filledBroker(kind: 'ours' | 'apache-4.4'): Promise<LoneBroker> {
  const settings = [
    'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1',
    'share.coordinator.state.topic.num.partitions=3',
  ]
  const broker = await LoneBroker.start(kind, settings, { jvmFlags: ['-Xmx384m'] })
  await using cluster = new Cluster({ bootstrapServers: [broker.address] })
  await new Admin(cluster).createTopics([{ name: 'jobs', partitions }])
  const producer = new Producer(cluster)
  const value = Buffer.alloc(100, 'x')
  for (let i = 0; i < jobCount; i++) {
    producer.add('jobs', i % partitions, null, value, Date.now())
    if (producer.bufferedBytes > 4_000_000) await producer.flush()
  }
  await producer.close()
  return broker
}

async function measureOne(broker: LoneBroker, round: number): Promise<Figure[]> {
  await using cluster = new Cluster({ bootstrapServers: [broker.address] })
  const start = { topics: ['jobs'], startAt: 'earliest' } as const
  const group = new GroupConsumer(cluster, { groupId: `readers ${round}`, ...start })
  const records = await rateOf(broker, group, count => group.eachRecord(count))
  const queue = new JobQueue(cluster, { groupId: `workers ${round}`, ...start })
  const jobs = await rateOf(broker, queue, count => queue.eachJob(count, { concurrency: 100 }))
  return [
    more('jobs of a queue', '1/s', jobs.perSecond),
    less('jobs of a queue: CPU', 'µs', jobs.cpuMicros),
    more('the same records in a consumer group', '1/s', records.perSecond),
    less('the same records in a consumer group: CPU', 'µs', records.cpuMicros),
  ]
}

/** Calls `start` with a function that counts a record. Measures from the first record on. */
async function rateOf(
  broker: LoneBroker,
  reader: { close(): Promise<void> },
  start: (count: () => void) => Promise<void>,
): Promise<{ perSecond: number; cpuMicros: number }> {
  let count = 0
  const first = Promise.withResolvers<void>()
  const all = Promise.withResolvers<void>()
  const ended = start(() => {
    if (count++ === 0) first.resolve()
    if (count === jobCount) all.resolve()
  })
  const isLate = delay(timeoutMs, true, { ref: false })
  if (await Promise.race([first.promise, isLate])) throw new Error(`no record arrives:\n${broker.output}`)
  const startMs = performance.now()
  const cpuBefore = broker.cpuSeconds()
  await Promise.race([all.promise, delay(longestMs)])
  const records = count
  const perSecond = (records * 1_000) / (performance.now() - startMs)
  const cpuMicros = ((broker.cpuSeconds() - cpuBefore) * 1e6) / records
  await reader.close()
  await ended
  return { perSecond, cpuMicros }
}
