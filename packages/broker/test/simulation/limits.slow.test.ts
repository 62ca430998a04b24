import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  alterConfigs,
  createPartitions,
  createTopics,
  describeConfigs,
  describeGroups,
  errorCode,
  errorName,
} from '@vivarium/kafka-protocol'
import { during } from '../../../test-support/src/simulation/cluster.ts'
import { clusterWithOrders } from './orders.ts'

async function start() {
  const made = await clusterWithOrders(1, [[1, 2, 3]], { 'controller.socket.timeout.ms': 120_000 })
  const { world, cluster, client } = made
  const controller = cluster.brokers.find(({ broker }) => broker!.controller.isActive)!
  const ask: typeof client.ask = (...request) => during(world, 'it is answered', client.ask(...request))
  const topicsOf = (counts: readonly number[]) =>
    counts.map((numPartitions, at) => ({
      name: `t${at}`,
      numPartitions,
      replicationFactor: 3,
      assignments: [],
      configs: [],
    }))
  return { ...made, controller, ask, topicsOf }
}

test('a request for too many partitions is refused immediately, and names the limit', async () => {
  const { controller, ask, topicsOf } = await start()
  const create = async (...counts: number[]) =>
    (await ask(controller.id, createTopics, 5, { topics: topicsOf(counts), timeoutMs: 1_000 }))!.topics
  for (const count of [10_001, 100_000, 1_000_000_000, 2 ** 31 - 1]) {
    const topics = [{ name: 'orders', count: Math.max(count, 10_002), assignments: null }]
    const grown = await ask(controller.id, createPartitions, 3, { topics, timeoutMs: 1_000 })
    for (const answer of [...(await create(count)), ...grown!.results]) {
      assert.equal(errorName(answer.errorCode), 'INVALID_PARTITIONS')
      assert.match(answer.errorMessage!, /at most 30000, and one request can create at most 10000/)
    }
  }
  const codesOf = async (...counts: number[]) =>
    (await create(...counts)).map(one => errorName(one.errorCode))
  assert.deepEqual(await codesOf(6_000, 6_000), ['POLICY_VIOLATION', 'POLICY_VIOLATION'])
  assert.deepEqual(await codesOf(1_000_000_000, 1), ['INVALID_PARTITIONS', 'NONE'])
})

test('a configuration that does not fit into ZooKeeper is refused', async () => {
  const { controller, ask } = await start()
  const configs = Array.from({ length: 40 }, (_, i) => ({ name: `plugin.${i}`, value: 'x'.repeat(30_000) }))
  const resources = [{ resourceType: 4, resourceName: '', configs }]
  const answer = await ask(controller.id, alterConfigs, 2, { resources })
  assert.match(answer!.responses[0]!.errorMessage!, /at most 1000000 fit into ZooKeeper/)
})

test('a request that names one thing thousands of times gets one answer', async () => {
  const { ask } = await start()
  const resource = { resourceType: 4, resourceName: '1', configurationKeys: null }
  const configs = await ask(1, describeConfigs, 4, {
    resources: Array.from({ length: 5_000 }, () => resource),
  })
  const groups = await ask(1, describeGroups, 5, { groups: Array.from({ length: 5_000 }, () => 'g') })
  assert.deepEqual([configs!.results.length, groups!.groups.length], [1, 1])
})

test('an overloaded controller refuses requests instead of queueing them', async () => {
  const { world, controller } = await start()
  const { controller: active } = controller.broker!
  const answers = Array.from({ length: 3_000 }, () => active.electLeaders([], false))
  assert.equal(active.queuedEvents, 1_000)
  assert.equal((await during(world, 'all are answered', Promise.all(answers))).at(-1), null)
  assert.deepEqual(await during(world, 'it works again', active.electLeaders([], false)), [])
})

test('a creation that takes longer than its client waits is confirmed in time, so that the client does not retry', async () => {
  const { world, cluster, controller, client, topicsOf } = await start()
  for (const { host } of cluster.brokers) world.machine(host).disk.faults.latencyMs = [1_000, 2_000]
  const timeoutMs = 30_000
  const created = client.ask(controller.id, createTopics, 5, { topics: topicsOf([32]), timeoutMs }, timeoutMs)
  assert.equal((await during(world, 'it is answered', created))?.topics[0]?.errorCode, errorCode.NONE)
  assert.match(controller.log, /The creation of topic t0 is stored and confirmed/)
  await world.until('the topic is known', 600_000, () => controller.broker!.metadata.topic('t0') !== null)
})
