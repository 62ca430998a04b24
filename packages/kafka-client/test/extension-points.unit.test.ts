import assert from 'node:assert/strict'
import { test } from 'node:test'
import { gunzipSync, gzipSync } from 'node:zlib'
import {
  Admin,
  type CustomAssignor,
  consumerProtocol,
  GroupConsumer,
  Producer,
  readTopics,
} from '../src/index.ts'
import { simulated } from './simulated.ts'

const group = { groupId: 'g', topics: ['t'], startAt: 'earliest' } as const

/**
 * Assigns partition 0 of some topics to the first member. Like NestJS's, it writes version 1 without that
 * version's fields.
 */
function firstPartitions(name: string, topics: readonly string[]): CustomAssignor {
  const partitions = topics.map(topic => ({ topic, partition: 0 }))
  return {
    name,
    subscribe: subscribed => consumerProtocol.encodeSubscription({ topics: subscribed, userData: null }, 1),
    assign: async ([first]) => [
      {
        memberId: first!.memberId,
        assignment: consumerProtocol.encodeAssignment({ partitions, userData: null }),
      },
    ],
  }
}

test(
  'a consumer joins a group of kafkajs, and leads it',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 't', partitions: 2 }])
    const assignors = [firstPartitions('RoundRobinAssigner', ['t'])]
    const leader = new GroupConsumer(scene.cluster, { ...group, assignors })
    await scene.waitFor(() => leader.assignment.length === 1)
    const ours = new GroupConsumer(scene.connect(), group)
    await scene.waitFor(() => ours.groupMetadata !== null)
    await leader.close()
    await scene.waitFor(() => ours.assignment.length === 2)
    const follower = new GroupConsumer(scene.cluster, { ...group, assignors })
    await scene.waitFor(() => ours.assignment.length === 1 && follower.assignment.length === 1)
  }),
)

test(
  'a consumer reads no topic that it is assigned without a subscription, and says so',
  simulated(async scene => {
    await Promise.all([scene.topicWith('t', 1), scene.topicWith('other', 1)])
    const consumer = new GroupConsumer(scene.cluster, {
      ...group,
      assignors: [firstPartitions('careless', ['t', 'other'])],
    })
    await scene.waitFor(() => consumer.assignment.length > 0)
    assert.deepEqual(consumer.assignment, [{ topic: 't', partition: 0 }])
    assert.ok(scene.hasWarned(/nobody reads the partitions of other/))
  }),
)

test(
  'in a group of kafkajs, a partition without a committed offset does not count as added',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 't', partitions: 2 }])
    await new Producer(scene.cluster).send([{ topic: 't', partition: 1, value: 'older than the group' }])
    await scene.admin.alterConsumerGroupOffsets('g', [{ topic: 't', partition: 0, offset: 0 }])
    const consumer = new GroupConsumer(scene.cluster, {
      groupId: 'g',
      topics: ['t'],
      assignor: 'RoundRobinAssigner',
      startAt: 'latest',
    })
    await scene.waitFor(() => consumer.assignment.length === 2)
    assert.deepEqual(await consumer.poll(2_000), [])
  }),
)

test(
  'the records after stopAt are delivered again, and are not committed',
  simulated(async scene => {
    await scene.topicWith('t', 5)
    const consumer = new GroupConsumer(scene.cluster, group)
    const seen: number[][] = []
    await consumer.eachBatch(async (records, attempt) => {
      seen.push([records[0]!.offset, attempt.nextOffset, attempt.endOffset])
      if (seen.length === 2) await consumer.close()
      assert.equal(attempt.isInterrupted, seen.length === 2)
      attempt.stopAt(records[0]!.offset + 2)
    })
    assert.deepEqual(seen, [
      [0, 5, 5],
      [2, 5, 5],
    ])
    assert.deepEqual(await scene.committed('g'), [4])
  }),
)

test(
  'a batch that keeps itself alive may take longer than maxPollIntervalMs',
  simulated(async scene => {
    await scene.topicWith('t', 10)
    const consumer = new GroupConsumer(scene.cluster, { ...group, maxPollIntervalMs: 2_000 })
    await consumer.eachBatch(async (records, attempt) => {
      for (const _ of records) await Promise.all([attempt.keepAlive(), scene.sleep(1_000)])
      await consumer.close()
    })
    assert.deepEqual([scene.warnings, await scene.committed('g')], [[], [10]])
  }),
)

test(
  'a rebalance that waits for a handler continues when that seeks',
  simulated(async scene => {
    await scene.topicWith('t', 1)
    const first = new GroupConsumer(scene.cluster, group)
    const gate = Promise.withResolvers<void>()
    let isWorking = false
    void first.eachRecord(async ({ topic, partition }) => {
      isWorking = true
      await gate.promise
      first.seek({ topic, partition, offset: 1 })
    })
    await scene.waitFor(() => isWorking)
    const second = new GroupConsumer(scene.connect(), group)
    await scene.sleep(3_000)
    gate.resolve()
    await scene.waitFor(() => second.groupMetadata !== null, 5_000)
  }),
)

test(
  'custom codecs compress and decompress, and sends choose their own compression',
  simulated(async scene => {
    await scene.topicWith('t', 0)
    const calls: string[] = []
    const slowly = (name: string, work: (bytes: Buffer) => Buffer) => async (bytes: Buffer) => {
      calls.push(name)
      await scene.sleep(100)
      return work(bytes)
    }
    const cluster = scene.connect({
      codecs: {
        gzip: { compress: slowly('compress', gzipSync), decompress: slowly('decompress', gunzipSync) },
      },
    })
    const producer = new Producer(cluster)
    const send = (value: string, compression: 'gzip' | 'none') =>
      producer.sendBatch([{ topic: 't', value }], { compression })
    const first = send('a', 'gzip')
    await scene.waitFor(() => calls.length > 0)
    const results = await Promise.all([first, send('b', 'gzip'), send('c', 'none')])
    assert.deepEqual(
      results.flat(),
      [0, 1, 2].map(baseOffset => ({
        topic: 't',
        partition: 0,
        baseOffset,
        logAppendTimeMs: -1,
        logStartOffset: 0,
      })),
    )
    const read = []
    for await (const records of readTopics(cluster, [{ topic: 't', last: 3 }], { untilEnd: true }))
      read.push(...records)
    assert.deepEqual(
      read.map(({ value }) => `${value}`),
      ['a', 'b', 'c'],
    )
    assert.deepEqual(await scene.values('t'), ['a', 'b', 'c'])
    assert.deepEqual(calls, ['compress', 'compress', 'decompress', 'decompress'])
  }),
)

test(
  'ping tries once, and rebootstrap finds brokers that have moved',
  simulated(async scene => {
    const cluster = scene.connect({
      bootstrapServers: `${scene.brokers[0]!.host}:1`,
      rebootstrap: () => [`${scene.brokers[0]!.host}:9092`],
    })
    await assert.rejects(cluster.ping(), { name: 'ConnectionError' })
    assert.equal((await new Admin(cluster).describeCluster()).brokers.length, 1)
  }),
)
