import assert from 'node:assert/strict'
import { test } from 'node:test'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { firstPartition, scene } from './scene.ts'

test('a dead broker can be drained while a reassignment is removing its last replica, but an unknown one cannot', async () => {
  const site = await scene(4)
  const [leader, dead, target] = [1, 2, 3, 4].filter(id => id !== site.controller()!.id) as [
    number,
    number,
    number,
  ]
  const drain = (id: number) =>
    site.run(
      site.cluster.controller(rebalance, { action: 'start', brokers: [id] }, answer => [answer.errorCode]),
    )
  await site.create([leader, dead])
  await site.write({ a: '1' })
  await site.kill(dead)
  site.world.partition([site.server(leader).host], [site.server(target).host], false)
  await site.run(site.admin.alterPartitionReassignments([{ ...firstPartition, replicas: [leader, target] }]))
  await site.world.pass(200)
  assert.ok(site.state()!.replicas.includes(dead))

  assert.match((await drain(9)).problem, /There is no broker 9/)
  assert.equal((await drain(dead)).problem, '')
})

test('a broker that has come back no longer counts as dead, although the automatic rebalance has not looked yet', async () => {
  const site = await scene(3, {
    'vivarium.auto.rebalance.enable': 'true',
    'vivarium.auto.rebalance.broker.timeout.ms': 2_000,
  })
  const { id, rebalancer, metadata } = site.controller()!
  const other = id === 1 ? 2 : 1
  await site.create([1, 2, 3])
  await site.kill(other)
  await site.world.until('it counts as dead', 60_000, () => rebalancer.retiredBrokers.includes(other))
  site.server(other).boot()
  await site.world.until('it is back', 60_000, () => metadata.isAlive(other))
  assert.deepEqual(rebalancer.retiredBrokers, [])
})

test('a drain is not reported as failed because ZooKeeper’s response to its goal was lost', async () => {
  const site = await scene(3)
  await site.create([1, 2])
  const { zookeeper } = site.controller()!
  const create = zookeeper.create.bind(zookeeper)
  zookeeper.create = async (path, ...rest) => {
    if (path === '/brokers/rebalance') await create(path, ...rest)
    return create(path, ...rest)
  }
  await site.drain(2)
  assert.deepEqual(site.state()!.replicas.toSorted(), [1, 3])
})
