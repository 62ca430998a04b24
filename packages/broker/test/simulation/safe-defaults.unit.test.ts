import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Producer } from '@vivarium/kafka-client'
import { type Scene, simulated } from '../../../test-support/src/simulation/client-scene.ts'

// Brokers with default settings keep records and offsets, and do not count routine errors as failures.

const dayMs = 24 * 3_600_000
const promptExpiry = { 'offsets.retention.check.interval.ms': 500 }
const topics = {
  hourly: { 'retention.ms': '3600000', 'segment.ms': '3600000' },
  monthly: { 'retention.ms': `${30 * dayMs}` },
  compacted: { 'cleanup.policy': 'compact' },
  unlimited: { 'retention.ms': '-1' },
}

/** Commits an offset in each topic. Returns a function that tells which are left on a later day. */
async function commitAndPause(scene: Scene): Promise<(day: number) => Promise<string[]>> {
  await scene.admin.createTopics(
    Object.entries(topics).map(([name, configs]) => ({ name, partitions: 1, replicationFactor: 1, configs })),
  )
  const offsets = Object.keys(topics).map(topic => ({ topic, partition: 0, offset: 0 }))
  await scene.admin.alterConsumerGroupOffsets('job', offsets)
  let today = 0
  return async day => {
    scene.world.skipCalendar((day - today) * dayMs)
    today = day
    await scene.sleep(3_000)
    return (await scene.admin.listConsumerGroupOffsets('job')).map(({ topic }) => topic).sort()
  }
}

test(
  'an offset lasts as long as its topic keeps a record, but at least a week and at most a year',
  simulated(
    async scene => {
      const leftOn = await commitAndPause(scene)
      assert.deepEqual(await leftOn(6), ['compacted', 'hourly', 'monthly', 'unlimited'])
      for (const day of [8, 36]) assert.deepEqual(await leftOn(day), ['compacted', 'monthly', 'unlimited'])
      for (const day of [38, 364]) assert.deepEqual(await leftOn(day), ['compacted', 'unlimited'])
      assert.deepEqual(await leftOn(366), [])
    },
    { brokers: 3, settings: promptExpiry },
  ),
)

test(
  'offsets.retention.minutes applies to all topics if it is set',
  simulated(async scene => assert.deepEqual(await (await commitAndPause(scene))(8), []), {
    settings: { ...promptExpiry, 'offsets.retention.minutes': 10_080 },
  }),
)

test(
  'compaction does not start the retention of a segment again, also not after a restart',
  simulated(
    async scene => {
      const configs = { 'segment.bytes': '200' }
      await scene.admin.createTopics([{ name: 't', partitions: 1, configs }])
      const producer = new Producer(scene.cluster)
      for (let i = 0; i < 20; i++)
        await producer.send({ topic: 't', key: `${i % 4}`, value: 'x', timestampMs: 1 })
      const [host] = scene.brokers
      const log = () => host!.broker!.replicas.partition('t', 0)!.log
      scene.world.skipCalendar(6 * dayMs)
      await scene.admin.alterConfigs({ type: 'topic', name: 't' }, { 'cleanup.policy': 'compact,delete' })
      await scene.waitFor(() => log().cleanedTo > 0)
      await host!.shutDown()
      host!.boot()
      await scene.sleep(10_000)
      assert.equal((await scene.values('t')).length >= 4, true)
      scene.world.skipCalendar(2 * dayMs)
      await scene.waitFor(() => log().logStartOffset === 20)
    },
    {
      settings: {
        'log.cleaner.backoff.ms': 200,
        'log.cleaner.dedupe.buffer.size': 2_000_000,
        'log.initial.task.delay.ms': 500,
        'log.retention.check.interval.ms': 500,
      },
    },
  ),
)

test(
  'reassignments and changes of leader count as no failed requests',
  simulated(
    async scene => {
      await scene.admin.createTopics([{ name: 't', replicas: [[1, 2]] }])
      const producer = new Producer(scene.cluster)
      await producer.send(['a', 'b'].map(value => ({ topic: 't', value })))
      await scene.admin.deleteRecords([{ topic: 't', partition: 0, offset: 1 }])
      const traffic = new Set<{ failedFetchRequests: number; failedProduceRequests: number }>()
      for (const replicas of [
        [2, 3],
        [3, 1],
        [1, 2],
      ]) {
        for (const { broker } of scene.brokers) {
          const partition = broker!.replicas.partition('t', 0)
          if (partition !== null) traffic.add(partition.traffic)
        }
        await scene.admin.alterPartitionReassignments([{ topic: 't', partition: 0, replicas }])
        await scene.sleep(3_000)
        await producer.send({ topic: 't', value: 'c' })
      }
      for (const counts of traffic)
        assert.deepEqual([counts.failedFetchRequests, counts.failedProduceRequests], [0, 0])
    },
    { brokers: 3 },
  ),
)
