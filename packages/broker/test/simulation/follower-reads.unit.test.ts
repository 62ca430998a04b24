import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, fetch } from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { clusterOf, during, SimulatedBroker, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { clusterWithOrders, createTopic } from './orders.ts'

const selector = { 'replica.selector.class': 'org.apache.kafka.common.replica.RackAwareReplicaSelector' }
const maxWaitMs = 1_000

/** Broker 1 in the rack `west` leads `orders-0`. Its followers are in `east`. */
async function twoRacks() {
  const world = new World(1)
  const plain = clusterOf(3, world, { settings: selector })
  const brokers = plain.brokers.map(
    ({ id, settings }) =>
      new SimulatedBroker(id, world, { ...settings, 'broker.rack': id === 1 ? 'west' : 'east' }),
  )
  const cluster = { ...plain, brokers }
  await start(cluster)
  const client = new Administrator('10.0.4.1', cluster, new Set())
  await createTopic({ world, cluster, client }, 'orders', [[1, 2, 3]])
  assert.equal(await during(world, 'it is written', client.write(1, 'orders', 0, 'a')), errorCode.NONE)
  const fetchFromEast = async (broker: number, fetchOffset: number) => {
    const topics = [
      { topic: 'orders', partitions: [{ partition: 0, fetchOffset, partitionMaxBytes: 2_000 }] },
    ]
    const request = { replicaId: -1, maxWaitMs, minBytes: 1, rackId: 'east', topics }
    const beganMs = world.nowMs
    const answer = await during(world, 'it is read', client.ask(broker, fetch, 11, request))
    return { ...answer!.responses[0]!.partitions[0]!, hasWaited: world.nowMs - beganMs >= maxWaitMs }
  }
  return { world, brokers, client, fetchFromEast }
}

test('with a replica selector, a single record reaches consumers of a follower without waiting for the replica fetch to time out', async () => {
  const { world, cluster, client } = await clusterWithOrders(1, [[1, 2, 3]], {
    ...selector,
    'replica.fetch.wait.max.ms': 500,
  })
  for (let offset = 0; offset < 3; offset++) {
    await world.pass(1_000)
    await during(world, 'it is written', client.write(1, 'orders', 0, 'a'))
    for (const id of [2, 3]) {
      const fetched = await during(
        world,
        'it is read',
        client.fetch({ id, epoch: -1 }, 'orders', 0, offset, 20),
      )
      assert.equal(fetched!.highWatermark, offset + 1)
    }
  }
  const { totalFetchRequests } = cluster.brokers[0]!.broker!.replicas.partition('orders', 0)!.traffic
  assert.ok(totalFetchRequests <= 30, `the followers have fetched ${totalFetchRequests} times`)
})

test('a leader names the preferred read replica without waiting for records (KAFKA-13767)', async () => {
  const { fetchFromEast } = await twoRacks()
  const { preferredReadReplica, hasWaited } = await fetchFromEast(1, 1)
  assert.deepEqual([preferredReadReplica > 1, hasWaited], [true, false])
})

test('a fetch that waits at a follower ends when the follower’s high watermark moves (KAFKA-14334)', async () => {
  const { client, fetchFromEast } = await twoRacks()
  void client.pause(100).then(() => client.write(1, 'orders', 0, 'b'))
  const { highWatermark, records, hasWaited } = await fetchFromEast(2, 1)
  assert.deepEqual([highWatermark, records!.length > 0, hasWaited], [2, true, false])
})

test('consumers are not sent to a follower that has left the ISR (KAFKA-14372)', async () => {
  const { world, brokers, fetchFromEast } = await twoRacks()
  const partition = brokers[0]!.broker!.replicas.partition('orders', 0)!
  for (const follower of brokers.slice(1)) await during(world, 'it has stopped', follower.shutDown())
  await world.until('the leader is alone', 10_000, () => partition.isr.length === 1)
  const { preferredReadReplica, records } = await fetchFromEast(1, 0)
  assert.deepEqual([preferredReadReplica, records!.length > 0], [-1, true])
})

test('a former leader serves consumers itself instead of redirecting them to another follower (KAFKA-13778)', async () => {
  const { world, brokers, client, fetchFromEast } = await twoRacks()
  const controller = await during(world, 'it is known', client.controller())
  await during(world, 'it is reassigned', client.move(controller!, 'orders', 0, [2, 1, 3]))
  await world.until(
    'it follows',
    30_000,
    () => !brokers[0]!.broker!.replicas.partition('orders', 0)!.isLeader,
  )
  const { preferredReadReplica, records } = await fetchFromEast(1, 0)
  assert.deepEqual([preferredReadReplica, records!.length > 0], [-1, true])
})
