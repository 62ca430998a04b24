import assert from 'node:assert/strict'
import { test } from 'node:test'
import { createPartitions, createTopics, errorCode, metadata } from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'

const timeoutMs = 30_000
const topic = 'orders'

/** Eight brokers, of which the first and every third after it pretend to be on one machine, and so on. */
const hostOf = (id: number) => `127.0.0.${1 + (id % 3)}`

const skip = process.platform !== 'linux' && 'only Linux listens on every address that begins with 127'

test('eight brokers on three machines never share one for two replicas, and clients see no racks', {
  skip,
}, async () => {
  await using cluster = await InspectableCluster.start(0)
  await Promise.all(
    Array.from({ length: 8 }, (_, id) =>
      cluster.startBroker(id, [`listeners=PLAINTEXT://${hostOf(id)}:0`, 'controlled.shutdown.enable=false']),
    ),
  )
  const brokers = [...cluster.brokers.values()]
  await until(
    () => brokers.every(({ metadata }) => metadata.liveBrokers().length === 8),
    () => `the brokers do not know each other:\n${cluster.log()}`,
  )
  const controller = cluster.address(brokers[0]!.metadata.controllerId!)
  const wanted = { name: topic, numPartitions: 16, replicationFactor: 3, assignments: [], configs: [] }
  const created = await cluster.client.requestTo(
    controller,
    createTopics,
    5,
    { topics: [wanted], timeoutMs },
    { timeoutMs },
  )
  assert.equal(created.topics[0]!.errorCode, errorCode.NONE)
  const grown = await cluster.client.requestTo(
    controller,
    createPartitions,
    1,
    { topics: [{ name: topic, count: 24, assignments: null }], timeoutMs },
    { timeoutMs },
  )
  assert.equal(grown.results[0]!.errorCode, errorCode.NONE)
  const ask = () =>
    cluster.client.requestTo(controller, metadata, 9, { topics: [{ name: topic }] }, { timeoutMs })
  await until(
    async () => (await ask()).topics[0]!.partitions.length === 24,
    () => `the partitions are missing:\n${cluster.log()}`,
  )
  const { topics, brokers: seen } = await ask()
  for (const { replicaNodes } of topics[0]!.partitions)
    assert.equal(new Set(replicaNodes.map(hostOf)).size, 3, `replicas on ${replicaNodes}`)
  assert.deepEqual(
    seen.map(({ rack }) => rack),
    Array(8).fill(null),
  )
})
