import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, incrementalAlterConfigs } from '@vivarium/kafka-protocol'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

test('acknowledged records survive a power loss on every follower (KAFKA-10533)', async () => {
  for (let seed = 1; seed <= 4; seed++) {
    const { world, cluster, client } = await clusterWithOrders(seed, [[1, 2, 3]])
    const followers = cluster.brokers.slice(1)
    for (const { host } of followers) world.machine(host).disk.faults.latencyMs = [5, 10]
    // Enough for a new segment.
    const writes = Array.from({ length: 4 + seed }, () => client.write(1, 'orders', 0, 'x'.repeat(900)))
    const codes = await during(world, 'they are written', Promise.all(writes))
    assert.deepEqual(new Set(codes), new Set([errorCode.NONE]))
    for (const broker of cluster.brokers) broker.losePower()
    for (const follower of followers) follower.boot()
    const logs = () => followers.map(({ broker }) => broker?.replicas.partition('orders', 0)?.log)
    await world.until('they have their logs', 30_000, () => logs().every(log => log !== undefined))
    for (const log of logs()) assert.equal(log!.logEndOffset, writes.length, `seed ${seed}`)
  }
})

test('a new follower copies a batch that is larger than a lowered segment.bytes (KAFKA-17375)', async () => {
  const { world, cluster, client } = await clusterWithOrders(1, [[1]])
  for (const value of ['a', 'x'.repeat(3_000), 'b'])
    assert.equal(await during(world, 'it is written', client.write(1, 'orders', 0, value)), errorCode.NONE)
  const configs = [{ name: 'segment.bytes', configOperation: 0, value: '1024' }]
  const resources = [{ resourceType: 2, resourceName: 'orders', configs }]
  const altered = await during(
    world,
    'it is altered',
    client.ask(1, incrementalAlterConfigs, 1, { resources }),
  )
  assert.equal(altered!.responses[0]!.errorCode, errorCode.NONE)
  const controller = await during(world, 'it is known', client.controller())
  await during(world, 'it is reassigned', client.move(controller!, 'orders', 0, [1, 2]))
  const partitionAt = (index: number) => cluster.brokers[index]!.broker!.replicas.partition('orders', 0)!
  await world.until('it is in sync', 10_000, () => partitionAt(0).isr.length === 2)
  assert.equal(partitionAt(1).log.logEndOffset, 3)
})
