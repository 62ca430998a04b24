// With the built-in settings, an acknowledged record is on the disks, and that costs few syncs.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import type { Disk } from '@vivarium/platform'
import { type Scene, simulated } from '../../../test-support/src/simulation/client-scene.ts'
import { withoutSyncs } from '../../../test-support/src/simulation/cluster.ts'

const topic = 'orders'
/** The simulation's small limits would hide what the real ones cost. */
const builtIn = {
  'vivarium.journal.bytes': 64 * 1024 * 1024,
  'log.flush.offset.checkpoint.interval.ms': 60_000,
  'replica.high.watermark.checkpoint.interval.ms': 5_000,
  'zookeeper.session.timeout.ms': 18_000,
  'replica.lag.time.max.ms': 30_000,
  'replica.fetch.wait.max.ms': 500,
  'min.insync.replicas': 2,
}

function recordsFor(partitions: number, value: string) {
  return Array.from({ length: partitions }, (_, partition) => ({ topic, partition, value }))
}

async function losePowerEverywhere(scene: Scene): Promise<void> {
  const servers = [...scene.servers.ensemble.members, ...scene.brokers]
  for (const server of servers) server.losePower()
  for (const server of servers) server.boot()
  await scene.waitFor(() => scene.brokers.every(({ broker }) => broker?.replicas.partition(topic, 0)), 60_000)
}

/** Restarts the brokers on disks whose syncs first wait for `beforeSync`, which gets the broker's id. */
async function interceptSyncs(scene: Scene, beforeSync: (id: number) => Promise<void>): Promise<void> {
  for (const server of scene.brokers) {
    const { disk } = server.machine
    const accessFor = disk.accessFor.bind(disk)
    const intercepted =
      <A extends unknown[]>(sync: (...args: A) => Promise<void>) =>
      async (...args: A) => {
        await beforeSync(server.id)
        await sync(...args)
      }
    disk.accessFor = (life): Disk => {
      const access = accessFor(life)
      return {
        ...access,
        replaceFile: intercepted(access.replaceFile),
        syncDirectory: intercepted(access.syncDirectory),
        open: async (path, mode) => {
          const file = await access.open(path, mode)
          return { ...file, sync: intercepted(file.sync), writeDurably: intercepted(file.writeDurably) }
        },
      }
    }
    Object.assign(disk.faults, { latencyMs: [0.02, 0.05], stallRate: 0 })
    server.kill()
    server.boot()
  }
  scene.world.network.faults = { latencyMs: [0.1, 0.3], stallRate: 0, resetRate: 0 }
  await scene.sleep(40_000)
}

/** Creates the topic, and returns a producer whose first writes have opened all files. */
async function warmProducer(scene: Scene, partitions: number): Promise<Producer> {
  await scene.admin.createTopics([{ name: topic, partitions }])
  const producer = new Producer(scene.cluster)
  for (const value of ['a', 'b']) {
    await producer.send(recordsFor(partitions, value))
    await scene.sleep(5_000)
  }
  return producer
}

const claimsLosses = ({ log }: { log: string }) => log.includes('records that were not synced may be missing')

for (const brokers of [1, 3])
  test(
    `a power loss of all machines loses no acknowledged record, and needs no operator (${brokers} brokers)`,
    simulated(
      async scene => {
        const producer = await warmProducer(scene, 3)
        for (let round = 1; round <= 3; round++) {
          for (let send = 0; send < 50; send++) await producer.send(recordsFor(3, 'x'))
          await losePowerEverywhere(scene)
          assert.equal((await scene.read(topic)).length, 6 + 150 * round)
        }
        assert.deepEqual(scene.brokers.filter(claimsLosses), [])
      },
      { brokers, settings: builtIn },
    ),
  )

test(
  'after a power loss, a broker distrusts its logs if a topic had opted out, even if it no longer does',
  simulated(
    async scene => {
      const producer = await warmProducer(scene, 1)
      const owner = { type: 'topic', name: topic } as const
      await scene.admin.alterConfigs(owner, { 'flush.messages': '2147483647' })
      await producer.send(recordsFor(1, 'x'))
      const [victim] = scene.brokers
      victim!.losePower()
      await scene.brokers[1]!.broker!.configs.write('topics', topic, {})
      victim!.boot()
      await scene.waitFor(() => claimsLosses(victim!))
    },
    { brokers: 3 },
  ),
)

test(
  'a topic that syncs keeps its records and comes back, although all other topics have opted out',
  simulated(
    async scene => {
      await scene.topicWith('lazy', 10)
      await scene.admin.createTopics([{ name: topic, partitions: 3, configs: { 'flush.messages': '1' } }])
      const producer = new Producer(scene.cluster)
      for (let send = 0; send < 20; send++) await producer.send(recordsFor(3, 'x'))
      await losePowerEverywhere(scene)
      assert.equal((await scene.read(topic)).length, 60)
      assert.equal(scene.brokers.filter(claimsLosses).length, 3)
    },
    { brokers: 3, settings: { ...builtIn, ...withoutSyncs } },
  ),
)

test(
  'a send to 30 partitions takes at most 9 syncs on three brokers',
  simulated(
    async scene => {
      let syncs = 0
      await interceptSyncs(scene, async () => void syncs++)
      const producer = await warmProducer(scene, 30)
      const counts = []
      for (let send = 0; send < 5; send++) {
        syncs = 0
        await producer.send(recordsFor(30, 'x'.repeat(1_000)))
        counts.push(syncs)
        await scene.sleep(100)
      }
      assert.ok(counts.toSorted((a, b) => a - b)[2]! <= 9, counts.join())
    },
    { brokers: 3, settings: builtIn },
  ),
)

test(
  'disks with 3,000 syncs a second, of 1 ms each, keep up with 5,000 records a second to 100 partitions',
  simulated(
    async scene => {
      const { world } = scene
      const freeAtMs = new Map<number, number>()
      await interceptSyncs(scene, id => {
        const startMs = Math.max(world.nowMs, freeAtMs.get(id) ?? 0)
        freeAtMs.set(id, startMs + 1 / 3)
        return scene.sleep(startMs + 1 - world.nowMs)
      })
      const producer = await warmProducer(scene, 100)
      const sends = []
      for (let send = 0; send < 200; send++) {
        const records = recordsFor(100, 'x'.repeat(1_000)).slice(send % 2 ? 50 : 0, send % 2 ? 100 : 50)
        sends.push(scene.timeOf(() => producer.send(records)))
        await scene.sleep(10)
      }
      const percentile99 = (await Promise.all(sends)).sort((a, b) => a - b).at(-2)!
      assert.ok(percentile99 < 50, `${percentile99} ms`)
    },
    // The journal is so small that it is released several times.
    { brokers: 3, settings: { ...builtIn, 'vivarium.journal.bytes': 8_000_000 } },
  ),
)

test(
  'a disk whose syncs take 50 ms, and now and then a second, is slow and not failed',
  simulated(
    async scene => {
      const { world } = scene
      // All syncs of a broker wait during the first second of every seventh.
      await interceptSyncs(scene, id =>
        scene.sleep(50 + Math.max(0, 1_000 - ((world.nowMs + id * 900) % 7_000))),
      )
      const producer = await warmProducer(scene, 6)
      const logged = scene.brokers.map(({ log }) => log.length)
      for (const endMs = world.nowMs + 70_000; world.nowMs < endMs; ) await producer.send(recordsFor(6, 'x'))
      for (const [i, { log }] of scene.brokers.entries())
        assert.doesNotMatch(log.slice(logged[i]), /WARN|ERROR|Shrinking|fenced|suspect/)
    },
    { brokers: 3, settings: builtIn },
  ),
)

test(
  'a limit for the records between two syncs does not turn syncs off',
  simulated(
    async scene => {
      const producer = await warmProducer(scene, 1)
      const before = (await scene.read(topic)).length
      for (let send = 0; send < 50; send++) await producer.send(recordsFor(1, 'x'))
      await losePowerEverywhere(scene)
      assert.equal((await scene.read(topic)).length, before + 50)
      assert.equal(scene.brokers.some(claimsLosses), false)
    },
    { settings: { ...builtIn, 'log.flush.interval.messages': 10_000, 'log.flush.interval.ms': 1_000 } },
  ),
)
