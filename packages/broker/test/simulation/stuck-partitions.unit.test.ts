// Short sequences of faults after which a partition must neither refuse writes for good nor lose its records.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, fetch } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { createTopic } from './orders.ts'

/** A cluster whose topic `t` has one partition with one record. */
async function clusterWith(brokers: number, replicas: number[], settings: Record<string, number>) {
  const world = new World(1)
  const cluster = clusterOf(brokers, world, { settings: { 'log.retention.ms': -1, ...settings } })
  await start(cluster)
  let hosts = 0
  const client = () => new Administrator(`10.0.4.${++hosts}`, cluster, new Set())
  await createTopic({ world, cluster, client: client() }, 't', [replicas])
  await world.pass(200)
  const run = <T>(task: Promise<T>) => during(world, 'a request is answered', task)
  const controller = () => cluster.brokers.find(({ broker }) => broker?.controller.isActive)!
  const state = () => controller().broker!.metadata.partition('t', 0)!
  const server = (id: number) => cluster.brokers[id - 1]!
  const write = () => run(client().write(state().leader, 't', 0, 'x'))
  assert.equal(await write(), errorCode.NONE)
  return {
    world,
    client,
    run,
    controller,
    state,
    server,
    write,
    move: (target: number[]) => run(client().move(controller().id, 't', 0, target)),
    async stop(id: number, how: 'kill' | 'losePower' = 'kill') {
      server(id)[how]()
      await world.pass(3_000)
    },
    async boot(...ids: number[]) {
      for (const id of ids) server(id).boot()
      await world.pass(3_000)
    },
  }
}

for (const isLost of [false, true])
  test(`the ISR recovers after a power loss if ZooKeeper's response to the controller is ${isLost ? 'lost' : 'delivered'}`, async () => {
    // Only a broker that does not sync reports a loss of records.
    const site = await clusterWith(4, [1, 2, 3], { 'log.flush.interval.messages': 2 ** 31 })
    const [killed, unpowered] = [1, 2, 3].filter(id => id !== site.controller().id).slice(-2) as [
      number,
      number,
    ]
    await site.stop(killed)
    await site.stop(unpowered, 'losePower')
    const { zookeeper } = site.controller().broker!
    const multi = zookeeper.multi.bind(zookeeper)
    zookeeper.multi = operations => {
      zookeeper.multi = multi
      if (isLost) site.world.network.dropResponsesTo(site.controller().host)
      return multi(operations)
    }
    await site.boot(unpowered)
    await site.boot(killed)
    await site.world.until('all replicas are in sync', 30_000, () => site.state().isr.length === 3)
    assert.equal(await site.write(), errorCode.NONE)
  })

test('followers rejoin the ISR after late fetches that arrive while their present fetches wait', async () => {
  const site = await clusterWith(3, [1, 2, 3], { 'replica.fetch.wait.max.ms': 500 })
  await site.write()
  await site.world.pass(10)
  const { leaderEpoch } = site.state()
  const partitions = [
    {
      partition: 0,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset: 1,
      logStartOffset: 0,
      partitionMaxBytes: 1e6,
    },
  ]
  for (const replicaId of [2, 3]) {
    const request = { replicaId, maxWaitMs: 0, minBytes: 1, maxBytes: 1e6, sessionEpoch: 0 }
    await site.run(site.client().ask(1, fetch, 11, { ...request, topics: [{ topic: 't', partitions }] }))
    await site.world.pass(10)
  }
  await site.world.pass(10_000)
  assert.equal(site.state().isr.length, 3)
  assert.equal(await site.write(), errorCode.NONE)
})

for (const target of [null, [3, 2]])
  test(`a replica that a reassignment has added returns empty, and wipes out no other (new target: ${target})`, async () => {
    const site = await clusterWith(5, [1, 2], { 'min.insync.replicas': 1 })
    site.world.partition([site.server(4).host], [site.server(1).host], false)
    await site.move([3, 4])
    await site.world.pass(300)
    for (const id of [4, 2, 1, 3]) await site.stop(id)
    site.world.network.heal()
    site.server(3).machine.disk.replace('/kafka')
    await site.boot(1, 2, 3)
    if (target !== null) await site.move(target)
    await site.world.pass(5_000)
    const ends = [1, 2].map(id => site.server(id).broker!.replicas.partition('t', 0)?.log.logEndOffset)
    assert.deepEqual(ends, [1, 1])
  })
