import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Process } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import {
  Admin,
  type Cluster,
  KafkaError,
  Producer,
  type ProducerOptions,
  readTopics,
  TransactionalProducer,
} from '../../src/index.ts'
import { runToExit } from './exiting.ts'

export const flushedTopic = 'bursts'
const topic = flushedTopic

/** The records of one transaction or one producer, and whether the client has promised that all are written. */
interface Burst {
  readonly values: string[]
  readonly isTransaction: boolean
  isPromised: boolean
}

/**
 * Programs with random options write bursts of records without awaiting them, and then commit or close at once.
 * A transaction must be whole or absent, and a record that raised no error must be written. Returns the number
 * of written records.
 */
export async function flush(site: BrokerSite): Promise<number> {
  const { world } = site
  const { chance } = world
  await start(site.cluster)
  const client = new Process('operator', '10.0.5.1', site).connect()
  await during(world, 'the topic is there', new Admin(client).createTopics([{ name: topic, partitions: 3 }]))
  const bursts: Burst[] = []
  const drawOptions = (): ProducerOptions => ({
    compression: chance.pick(['none', 'gzip', 'snappy', 'lz4', 'zstd']),
    lingerMs: chance.pick([0, 0, 20]),
    ...(chance.happens(0.6) && { maxBufferedBytes: chance.between(100, 5_000) }),
  })

  async function transact(cluster: Cluster, name: string, burst: Burst): Promise<void> {
    await using producer = new TransactionalProducer(cluster, { ...drawOptions(), transactionalId: name })
    const count = chance.between(1, 200)
    const invalidIndex = chance.happens(0.2) ? chance.below(count) : -1
    const awaitsRoom = chance.happens(0.3)
    try {
      await producer.transaction(async transaction => {
        for (let i = 0; i < count; i++) {
          burst.values.push(`${name}:${i}`)
          if (awaitsRoom) await producer.ready()
          transaction
            .send({ topic, value: i === invalidIndex ? (i as never) : `${name}:${i}` })
            .catch(() => {})
        }
      })
      burst.isPromised = true
    } catch (error) {
      if (invalidIndex < 0) throw error
    }
  }

  async function write(cluster: Cluster, name: string, burst: Burst): Promise<void> {
    const producer = new Producer(cluster, { ...drawOptions(), acks: chance.pick([0, 0, 1, 'all'] as const) })
    const count = chance.between(1, 200)
    const closeIndex = chance.below(2 * count)
    let closing: Promise<void> | undefined
    for (let i = 0; i < count; i++) {
      if (i === closeIndex) closing = producer.close()
      if (chance.happens(0.1)) await (chance.happens(0.5) ? producer.ready() : cluster.pause(1))
      try {
        producer.add(topic, chance.below(3), null, `${name}:${i}`, 0)
        burst.values.push(`${name}:${i}`)
      } catch (error) {
        if (!(error instanceof KafkaError)) throw error
      }
    }
    await (closing ?? (chance.happens(0.5) ? producer.close() : producer.flush()))
    burst.isPromised = true
  }

  for (let i = 0; i < 8; i++) {
    const burst = { values: [], isTransaction: chance.happens(0.5), isPromised: false }
    bursts.push(burst)
    const process = new Process(`p${i}`, `10.0.5.${10 + i}`, site)
    const program = (cluster: Cluster) =>
      (burst.isTransaction ? transact : write)(cluster, process.name, burst)
    await during(world, 'the program has ended', runToExit(process, {}, program))
  }

  const visible = new Set<string>()
  async function read(): Promise<void> {
    for await (const records of readTopics(client, [{ topic }], { untilEnd: true }))
      for (const { value } of records) visible.add(`${value}`)
  }
  await during(world, 'the records are read', read())
  for (const { values, isTransaction, isPromised } of bursts) {
    const count = values.filter(value => visible.has(value)).length
    if (count !== (isPromised ? values.length : 0))
      site.problems.push(
        `${count} of ${values.length} records of a ${isTransaction ? 'transaction' : 'producer'} are written: ${values[0]} …`,
      )
  }
  return visible.size
}
