// With the built-in settings, records and offsets have as many copies as the cluster can give them.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { alterConfigs } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { World } from '@vivarium/simulator'
import { Scene } from '../../../test-support/src/simulation/client-scene.ts'
import { clusterOf, SimulatedBroker, start } from '../../../test-support/src/simulation/cluster.ts'
import { planTopic } from '../../src/metadata/topic-creation.ts'

const offsets = '__consumer_offsets'

/** Three brokers with the built-in replication settings, of which the first `running` are started. */
function withBrokers(
  running: number,
  body: (scene: Scene) => Promise<void>,
  chosen: Record<string, number> = {},
  ids = [1, 2, 3],
) {
  return async () => {
    const world = new World(1)
    const { ensemble } = clusterOf(0, world)
    const settings = {
      'zookeeper.connect': ensemble.connect,
      'offsets.topic.num.partitions': 3,
      'group.initial.rebalance.delay.ms': 0,
      ...chosen,
    }
    const brokers = ids.map(id => new SimulatedBroker(id, world, settings))
    await start({ world, ensemble, brokers: brokers.slice(0, running) })
    let isOver = false
    const done = body(new Scene({ world, ensemble, brokers })).finally(() => (isOver = true))
    done.catch(() => {})
    await world.until('the test has ended', 1_200_000, () => isOver)
    await done
  }
}

/** The fewest replicas and in-sync replicas of any partition, and the topic's minimum. */
async function copiesOf({ admin }: Scene, name: string) {
  const [topic] = await admin.describeTopics([name])
  const [minIsr] = await admin.describeConfigs({ type: 'topic', name }, ['min.insync.replicas'])
  return {
    replicas: Math.min(...topic!.partitions.map(({ replicas }) => replicas.length)),
    inSync: Math.min(...topic!.partitions.map(({ isr }) => isr.length)),
    minIsr: Number(minIsr!.value),
  }
}

async function commit(scene: Scene, offset: number): Promise<void> {
  await scene.admin.alterConsumerGroupOffsets('g', [{ topic: 't', partition: 0, offset }])
}

async function drain(scene: Scene, ids: number | number[], { reducesReplicas = false } = {}): Promise<void> {
  const ask = (request: object) =>
    scene.cluster.controller(rebalance, request, ({ errorCode }) => [errorCode])
  assert.equal((await ask({ action: 'start', brokers: [ids].flat(), reducesReplicas })).problem, '')
  await scene.waitFor(async () => (await ask({})).state !== 'running', 120_000)
  await scene.sleep(10_000)
}

async function ownSettings({ admin }: Scene, name: string): Promise<string[]> {
  const entries = await admin.describeConfigs({ type: 'topic', name })
  return entries.filter(({ isOwn }) => isOwn).map(({ name, value }) => `${name}=${value}`)
}

async function acceptsWrites(scene: Scene, topic: string): Promise<boolean> {
  await using cluster = scene.connect({ retryForMs: 5_000 })
  const [outcome] = await Promise.allSettled([new Producer(cluster).send({ topic, value: 'x' })])
  return outcome.status === 'fulfilled'
}

async function stop(scene: Scene, ...ids: number[]): Promise<void> {
  for (const id of ids) scene.brokers[id - 1]!.kill()
  await scene.sleep(25_000)
}

async function reassign(scene: Scene, topic: string, replicas: number[]): Promise<void> {
  await scene.admin.alterPartitionReassignments([{ topic, partition: 0, replicas }])
  await scene.sleep(5_000)
}

for (const [brokers, minIsr] of [
  [1, 1],
  [2, 1],
  [3, 2],
] as const)
  test(
    `with ${brokers} of three brokers started, a new topic and the offsets get ${brokers} replicas and a minimum of ${minIsr}`,
    withBrokers(brokers, async scene => {
      await scene.topicWith('t', 1)
      await commit(scene, 1)
      for (const name of ['t', offsets])
        assert.deepEqual(await copiesOf(scene, name), { replicas: brokers, inSync: brokers, minIsr })
    }),
  )

test(
  'a chosen replication factor and a chosen minimum stay as they are',
  withBrokers(3, async scene => {
    await scene.admin.createTopics([
      { name: 'single', replicationFactor: 1 },
      { name: 'lenient', configs: { 'min.insync.replicas': '1' } },
    ])
    assert.deepEqual(await copiesOf(scene, 'single'), { replicas: 1, inSync: 1, minIsr: 1 })
    assert.deepEqual(await copiesOf(scene, 'lenient'), { replicas: 3, inSync: 3, minIsr: 1 })
  }),
)

test(
  'a topic that is created during a restart accepts writes, and gets its third replica afterwards',
  withBrokers(3, async scene => {
    await scene.topicWith('earlier', 1)
    const restarting = scene.brokers[2]!
    restarting.kill()
    await scene.sleep(25_000)
    await scene.topicWith('t', 5)
    assert.deepEqual(await copiesOf(scene, 't'), { replicas: 3, inSync: 2, minIsr: 2 })
    restarting.boot()
    await scene.waitFor(async () => (await copiesOf(scene, 't')).inSync === 3)
  }),
)

test(
  'the offsets of a cluster that began with one broker survive the loss of its disk once others have arrived',
  withBrokers(1, async scene => {
    const [first, ...later] = scene.brokers
    await scene.topicWith('t', 5)
    await commit(scene, 3)
    for (const broker of later) broker.boot()
    await scene.waitFor(async () => {
      const { inSync, minIsr } = await copiesOf(scene, offsets)
      assert.ok(minIsr === 1 || inSync === 3, 'the minimum rises only when the copies are in sync')
      return minIsr === 2
    })
    assert.equal((await copiesOf(scene, 't')).replicas, 1, 'an existing topic stays as it is')
    first!.losePower()
    await scene.sleep(25_000)
    assert.deepEqual(await scene.committed('g'), [3])
  }),
)

test(
  'the offsets keep a replication factor that is set',
  withBrokers(
    1,
    async scene => {
      await scene.topicWith('t', 1)
      await commit(scene, 1)
      for (const broker of scene.brokers.slice(1)) broker.boot()
      await scene.sleep(30_000)
      assert.deepEqual(await copiesOf(scene, offsets), { replicas: 1, inSync: 1, minIsr: 1 })
    },
    { 'offsets.topic.replication.factor': 1 },
  ),
)

test(
  'a cluster can be drained back to one broker, and commits go on',
  withBrokers(3, async scene => {
    await scene.admin.createTopics([{ name: 't', replicationFactor: 1 }])
    await new Producer(scene.cluster).send([{ topic: 't', value: 'x' }])
    await commit(scene, 0)
    await drain(scene, 3)
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 2, inSync: 2, minIsr: 1 })
    await drain(scene, 2)
    for (const broker of scene.brokers.slice(1)) broker.kill()
    await scene.sleep(25_000)
    await commit(scene, 1)
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 1, inSync: 1, minIsr: 1 })
    await scene.topicWith('later', 1)
    assert.equal((await copiesOf(scene, 'later')).replicas, 1)
  }),
)

test(
  'commits go on if an operator reassigns the offsets to one broker, and stops the controller before the other broker',
  withBrokers(3, async scene => {
    const { brokers, admin } = scene
    const controller = brokers.find(({ broker }) => broker!.controller.isActive)!
    const [staying, leaving] = brokers.filter(broker => broker !== controller)
    const replicas = [staying!.id]
    await admin.createTopics([{ name: 't', replicas: [replicas] }])
    await commit(scene, 0)
    await scene.sleep(10_000)
    await admin.alterPartitionReassignments(
      [0, 1, 2].map(partition => ({ topic: offsets, partition, replicas })),
    )
    for (const broker of [controller, leaving!]) {
      await scene.sleep(40_000)
      broker.kill()
    }
    await scene.sleep(40_000)
    assert.equal((await copiesOf(scene, offsets)).replicas, 1)
    await commit(scene, 1)
    for (const broker of [controller, leaving!]) broker.boot()
    await scene.waitFor(async () => (await copiesOf(scene, offsets)).inSync === 3, 60_000)
  }),
)

test(
  'an operator who reassigns the offsets away from a running broker is not overruled',
  withBrokers(3, async scene => {
    await scene.topicWith('t', 1)
    await commit(scene, 1)
    await scene.sleep(10_000)
    await scene.admin.alterPartitionReassignments(
      [0, 1, 2].map(partition => ({ topic: offsets, partition, replicas: [1, 2] })),
    )
    await scene.sleep(30_000)
    assert.equal((await copiesOf(scene, offsets)).replicas, 2)
  }),
)

test(
  'the offsets get their third replica back after a drain, although the controller has changed in between',
  withBrokers(
    3,
    async scene => {
      const { brokers, admin } = scene
      await admin.createTopics([{ name: 't', replicationFactor: 1 }])
      await commit(scene, 0)
      await scene.waitFor(async () => (await copiesOf(scene, offsets)).minIsr === 2, 20_000)
      const controller = brokers.find(({ broker }) => broker?.controller.isActive)!
      // This controller stops before it can look at the internal topics again.
      controller.broker!.configs.write = () => new Promise(() => {})
      await drain(scene, brokers.find(broker => broker !== controller)!.id)
      brokers[3]!.boot()
      await scene.waitFor(() => brokers[3]!.isServing, 10_000)
      await controller.shutDown()
      controller.boot()
      await scene.waitFor(() => controller.isServing, 10_000)
      await scene.sleep(20_000)
      assert.deepEqual(await copiesOf(scene, offsets), { replicas: 3, inSync: 3, minIsr: 2 })
    },
    {},
    [1, 2, 3, 4],
  ),
)

test(
  'the offsets get their third replica back when the drain of a running broker is taken back',
  withBrokers(3, async scene => {
    await scene.admin.createTopics([{ name: 't', replicationFactor: 1 }])
    await commit(scene, 0)
    // The controller first looks at the topic with all three brokers.
    await scene.sleep(10_000)
    const { id } = scene.brokers.find(({ broker }) => !broker!.controller.isActive)!
    await drain(scene, id)
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 2, inSync: 2, minIsr: 1 })
    const request = { action: 'undrain', brokers: [id] }
    await scene.cluster.controller(rebalance, request, ({ errorCode }) => [errorCode])
    await scene.sleep(20_000)
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 3, inSync: 3, minIsr: 2 })
  }),
)

test(
  'the offsets get their third replica back if the drain is taken back before the controller has looked at them',
  withBrokers(3, async scene => {
    await scene.admin.createTopics([{ name: 't', replicationFactor: 1 }])
    await commit(scene, 0)
    const { id } = scene.brokers.find(({ broker }) => !broker!.controller.isActive)!
    const ask = (action: string) =>
      scene.cluster.controller(rebalance, { action, brokers: [id] }, ({ errorCode }) => [errorCode])
    await ask('start')
    await scene.waitFor(async () => (await copiesOf(scene, offsets)).replicas === 2, 1_900)
    await ask('undrain')
    await scene.sleep(20_000)
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 3, inSync: 3, minIsr: 2 })
  }),
)

test(
  'the minimum is not stored, so a tool that replaces all settings of a topic cannot remove it',
  withBrokers(3, async scene => {
    await scene.admin.createTopics([
      { name: 't', replicationFactor: 3, configs: { 'retention.ms': '86400000' } },
    ])
    await commit(scene, 0)
    assert.deepEqual(await ownSettings(scene, 't'), ['retention.ms=86400000'])
    assert.doesNotMatch(`${await ownSettings(scene, offsets)}`, /insync/)
    const resources = [
      { resourceType: 2, resourceName: 't', configs: [{ name: 'retention.ms', value: '86400000' }] },
    ]
    await scene.cluster.controller(alterConfigs, { resources }, () => [])
    await stop(scene, 3)
    assert.equal(await acceptsWrites(scene, 't'), true)
    await stop(scene, 2)
    assert.equal(await acceptsWrites(scene, 't'), false)
  }),
)

test(
  'a topic that is reassigned to two replicas accepts writes while one of them restarts',
  withBrokers(3, async scene => {
    await scene.topicWith('t', 1)
    await reassign(scene, 't', [1, 2])
    await stop(scene, 2)
    assert.deepEqual(await copiesOf(scene, 't'), { replicas: 2, inSync: 1, minIsr: 1 })
    assert.equal(await acceptsWrites(scene, 't'), true)
  }),
)

test(
  'writes do not wait for copies that are still being made, and need them once they are complete',
  withBrokers(3, async scene => {
    const throttled = { 'follower.replication.throttled.replicas': '*' }
    await scene.admin.createTopics([{ name: 't', replicas: [[1]], configs: throttled }])
    const producer = new Producer(scene.cluster)
    for (let i = 0; i < 8; i++)
      await producer.send({ topic: 't', value: scene.cluster.random.bytes(600_000) })
    const throttle = async (rate: string | null) => {
      for (const name of ['2', '3'])
        await scene.admin.alterConfigs(
          { type: 'broker', name },
          { 'follower.replication.throttled.rate': rate },
        )
    }
    await throttle('1000')
    await reassign(scene, 't', [1, 2, 3])
    assert.deepEqual(await copiesOf(scene, 't'), { replicas: 3, inSync: 1, minIsr: 1 })
    assert.equal(await acceptsWrites(scene, 't'), true)
    await throttle(null)
    await scene.waitFor(async () => (await copiesOf(scene, 't')).minIsr === 2)
    await stop(scene, 2, 3)
    assert.equal(await acceptsWrites(scene, 't'), false)
  }),
)

test(
  'beside a broker that derives no minimum, none is derived, and a new topic gets a stored one',
  withBrokers(3, async scene => {
    await scene.topicWith('earlier', 1)
    const other = new SimulatedBroker(4, scene.world, {
      ...scene.brokers[0]!.settings,
      'min.insync.replicas': 1,
    })
    other.boot()
    await scene.waitFor(() => scene.brokers.every(({ broker }) => broker!.metadata.isAlive(4)))
    const [first] = scene.brokers
    assert.equal(first!.broker!.replicas.partition('earlier', 0)!.effectiveMinIsr, 1)
    const wanted = { name: 'later', numPartitions: 1, replicationFactor: 3, assignments: [], configs: [] }
    assert.partialDeepStrictEqual(await planTopic(first!.broker!, wanted), {
      config: { 'min.insync.replicas': '2' },
    })
    await other.shutDown()
    await scene.sleep(1_000)
    assert.equal(first!.broker!.replicas.partition('earlier', 0)!.effectiveMinIsr, 2)
  }),
)

test(
  'a drain removes the minimum that an older release has stored for the offsets',
  withBrokers(3, async scene => {
    await scene.admin.createTopics([{ name: 't', replicationFactor: 1 }])
    await commit(scene, 0)
    await scene.admin.alterConfigs({ type: 'topic', name: offsets }, { 'min.insync.replicas': '2' })
    await drain(scene, 3)
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 2, inSync: 2, minIsr: 1 })
  }),
)

test(
  'after two added brokers have gone for good, new topics work, and the command in the log ends the outage of the rest',
  withBrokers(1, async scene => {
    await scene.topicWith('t', 5)
    await commit(scene, 1)
    for (const broker of scene.brokers.slice(1)) broker.boot()
    await scene.waitFor(async () => (await copiesOf(scene, offsets)).minIsr === 2)
    await scene.topicWith('replicated', 1)
    await stop(scene, 2, 3)
    await scene.topicWith('later', 1)
    assert.deepEqual(await copiesOf(scene, 'later'), { replicas: 2, inSync: 1, minIsr: 1 })
    assert.deepEqual(await copiesOf(scene, offsets), { replicas: 3, inSync: 1, minIsr: 2 })
    assert.match(scene.brokers[0]!.log, /warn .* run vivarium drain 2 3 --reduce-replicas\n/)
    await assert.rejects(drain(scene, [2, 3]), /--reduce-replicas/)

    await drain(scene, [2, 3], { reducesReplicas: true })
    await commit(scene, 2)
    assert.equal(await acceptsWrites(scene, 'replicated'), true)
    assert.deepEqual(await scene.committed('g'), [2])
  }),
)

test(
  'with default.replication.factor=3, a topic is created during a restart, but never with fewer replicas',
  withBrokers(
    2,
    async scene => {
      await assert.rejects(scene.topicWith('early', 1), /larger than available brokers/)
      scene.brokers[2]!.boot()
      await scene.sleep(10_000)
      await scene.topicWith('earlier', 1)
      await stop(scene, 3)
      await scene.topicWith('t', 1)
      assert.deepEqual(await copiesOf(scene, 't'), { replicas: 3, inSync: 2, minIsr: 2 })
      await stop(scene, 2)
      await assert.rejects(scene.topicWith('late', 1), /larger than available brokers/)
    },
    { 'default.replication.factor': 3 },
  ),
)
