// Counts the round trips of writes, in virtual time, on a network whose latency dwarfs everything else.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer, TransactionalProducer } from '@vivarium/kafka-client'
import { scene } from './deletion/scene.ts'

const roundTripMs = 200

/** Three brokers at a distance from each other and from the client, with the topic `t`. */
async function distantCluster(partitionCount: number, configs: Record<string, string> = {}) {
  const site = await scene(3, {
    'default.replication.factor': 3,
    'transaction.state.log.replication.factor': 3,
    'replica.fetch.wait.max.ms': 60_000,
    'replica.lag.time.max.ms': 600_000,
    'replica.socket.timeout.ms': 120_000,
    'zookeeper.session.timeout.ms': 6_000,
    'vivarium.fast.failover.enable': 'false',
    'log.segment.bytes': 1_000_000,
  })
  const { world } = site
  await site.run(site.admin.createTopics([{ name: 't', partitions: partitionCount, configs }]))
  for (const { host } of site.brokers)
    Object.assign(world.machine(host).disk.faults, { latencyMs: [0.05, 0.5], stallRate: 0 })
  world.network.faults = { latencyMs: [roundTripMs / 2, roundTripMs / 2], stallRate: 0, resetRate: 0 }
  const records = Array.from({ length: partitionCount }, (_, partition) => ({
    topic: 't',
    partition,
    value: 'x',
  }))
  /** The first runs open connections and files, so only the last one counts. */
  const roundTripsOf = async (write: () => Promise<unknown>) => {
    let tookMs = 0
    for (let run = 0; run < 3; run++) {
      await world.pass(2_000)
      const startedMs = world.nowMs
      await site.run(write())
      tookMs = world.nowMs - startedMs
    }
    return Math.floor((2 * tookMs) / roundTripMs) / 2
  }
  return { ...site, records, roundTripsOf }
}

for (const configs of [{}, { 'flush.messages': '2147483647' }])
  for (const partitionCount of [1, 30])
    test(`a write to ${partitionCount} partitions takes two round trips, with the configs ${JSON.stringify(configs)}`, async () => {
      const { connect, records, roundTripsOf } = await distantCluster(partitionCount, configs)
      const producer = new Producer(connect())
      assert.equal(await roundTripsOf(() => producer.send(records)), 2)
    })

test('a transaction over three leaders takes fewer than ten round trips, however many partitions it has', async () => {
  const counts: number[] = []
  for (const partitionCount of [3, 30]) {
    const { connect, records, roundTripsOf } = await distantCluster(partitionCount)
    const producer = new TransactionalProducer(connect(), { transactionalId: 'p' })
    counts.push(await roundTripsOf(() => producer.transaction(transaction => transaction.send(records))))
  }
  assert.ok(Math.max(...counts) < 10, `round trips: ${counts}`)
})
