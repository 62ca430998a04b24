import assert from 'node:assert/strict'
import { subscribe, unsubscribe } from 'node:diagnostics_channel'
import { once } from 'node:events'
import { test } from 'node:test'
import { commitRequestsOf } from '../../src/cluster/group-offsets.ts'
import {
  type Cluster,
  type ConnectionChange,
  GroupConsumer,
  type GroupConsumerOptions,
  Producer,
} from '../../src/index.ts'
import { PartitionReader } from '../../src/internal.ts'
import { simulated } from '../simulated.ts'

function consumerOf(cluster: Cluster, options: Partial<GroupConsumerOptions> = {}): GroupConsumer {
  return new GroupConsumer(cluster, { groupId: 'g', topics: ['a'], startAt: 'earliest', ...options })
}

test(
  'an idle consumer does not delay a busy one, and closed consumers leave no connections',
  simulated(async scene => {
    await Promise.all([scene.topicWith('idle', 0), scene.topicWith('a', 0)])
    const producer = new Producer(scene.cluster)
    for (let i = 0; i < 20; i++) await producer.send([{ topic: 'a', value: 'x' }])
    let open = 0
    const count = (event: unknown) => {
      open += (event as ConnectionChange).isOpen ? 1 : -1
    }
    subscribe('vivarium:kafka-client:connection', count)
    const idle = consumerOf(scene.cluster, { groupId: 'idle', topics: ['idle'], fetchMaxWaitMs: 5_000 })
    await idle.poll(2_000)
    const busy = consumerOf(scene.cluster, { maxPartitionFetchBytes: 1 })
    let polls = 0
    const tookMs = await scene.timeOf(async () => {
      for (let seen = 0; seen < 20; polls++) seen += (await busy.poll(10_000)).length
    })
    assert.ok(tookMs < 2_000 && polls >= 10, `${polls} polls in ${tookMs} ms`)
    await Promise.all([idle.close(), busy.close()])
    await scene.sleep(1)
    unsubscribe('vivarium:kafka-client:connection', count)
    assert.equal(open, 0)
  }),
)

for (const protocol of ['classic', 'consumer'] as const)
  test(
    `a rebalance waits for a record as long as maxPollIntervalMs allows (${protocol})`,
    simulated(async scene => {
      await scene.admin.createTopics([{ name: 'a', partitions: 2 }])
      await new Producer(scene.cluster).send([0, 1].map(partition => ({ topic: 'a', partition, value: 'x' })))
      const begun: number[] = []
      const join = () => {
        const consumer = consumerOf(scene.connect(), {
          protocol,
          maxPollIntervalMs: 100_000,
          fetchMaxWaitMs: 5_000,
        })
        void consumer.eachRecord(({ partition }) => begun.push(partition) && scene.sleep(98_000))
        return consumer
      }
      join()
      await scene.waitFor(() => begun.length === 2)
      const second = join()
      await scene.waitFor(() => second.assignment.length === 1, 120_000)
      await scene.sleep(1_000)
      assert.deepEqual(begun.sort(), [0, 1])
    }),
  )

test(
  'pause stops eachRecord at once, and holds for partitions that are assigned later',
  simulated(async scene => {
    await scene.topicWith('a', 100)
    const consumer = consumerOf(scene.cluster)
    const seen: number[] = []
    consumer.pause()
    void consumer.eachRecord(({ offset }) => seen.push(offset) === 5 && consumer.pause())
    for (const count of [0, 5, 100]) {
      await scene.sleep(3_000)
      assert.deepEqual(seen, [...Array(count).keys()])
      consumer.resume()
    }
  }),
)

test(
  'records wait for an asynchronous onAssigned',
  simulated(async scene => {
    await scene.topicWith('a', 10)
    const consumer: GroupConsumer = consumerOf(scene.cluster, {
      async onAssigned([partition]) {
        await scene.sleep(1_000)
        consumer.seek({ ...partition!, offset: 8 })
      },
    })
    assert.deepEqual(
      (await consumer.poll(10_000)).map(({ offset }) => offset),
      [8, 9],
    )
  }),
)

test(
  'with commits: false, only commit commits',
  simulated(async scene => {
    await scene.topicWith('a', 10)
    const consumer = consumerOf(scene.cluster, { commits: false, maxRecords: 4 })
    await consumer.poll(10_000)
    await scene.sleep(6_000)
    assert.deepEqual(await scene.committed('g'), [])
    await consumer.commit()
    assert.deepEqual(await scene.committed('g'), [4])
    assert.deepEqual(consumer.lag, [{ topic: 'a', partition: 0, offset: 4, endOffset: 10, lag: 6 }])
    const chosen = [{ topic: 'a', partition: 0, offset: 2, metadata: 'mine' }]
    await consumer.commit(chosen)
    await assert.rejects(consumer.commit([{ topic: 'b', partition: 0, offset: 1 }]), /b-0 is not assigned/)
    await consumer.poll(10_000)
    await consumer.close()
    assert.deepEqual(await scene.admin.listConsumerGroupOffsets('g'), chosen)
  }),
)

test(
  'leaving a block with an uncommitted last poll causes a warning',
  simulated(async scene => {
    await scene.topicWith('a', 1)
    {
      await using consumer = consumerOf(scene.cluster)
      await consumer.poll(10_000)
    }
    assert.ok(scene.hasWarned(/last poll\(\) are not committed.*commit\(\)/))
  }),
)

test(
  'the timeout of close aborts the handler, whose record stays uncommitted',
  simulated(async scene => {
    await scene.topicWith('a', 5)
    const consumer = consumerOf(scene.cluster)
    let waiting: AbortSignal | undefined
    const loop = consumer.eachRecord(async ({ offset }, { signal }) => {
      if (offset < 2) return
      waiting = signal
      await once(signal, 'abort')
    })
    await scene.waitFor(() => waiting)
    const tookMs = await scene.timeOf(() => Promise.all([consumer.close({ timeoutMs: 1_000 }), loop]))
    assert.ok(tookMs >= 1_000 && tookMs < 1_500, `${tookMs} ms`)
    assert.deepEqual([waiting!.aborted, await scene.committed('g')], [true, [2]])
  }),
)

test(
  'close keeps its timeout while the broker is down',
  simulated(async scene => {
    await scene.topicWith('a', 1)
    const consumer = consumerOf(scene.cluster)
    await consumer.poll(10_000)
    scene.brokers[0]!.kill()
    assert.equal(await scene.timeOf(() => consumer.close({ timeoutMs: 500 })), 2_500)
    assert.ok(scene.hasWarned(/timed out before the commit was confirmed/))
  }),
)

test(
  'a record whose handler gives up because its partition was lost is processed again',
  simulated(async scene => {
    await scene.topicWith('a', 2)
    const lost: unknown[] = []
    const consumer = consumerOf(scene.cluster, {
      sessionTimeoutMs: 6_000,
      onLost: partitions => lost.push(...partitions),
    })
    const begun: number[] = []
    void consumer.eachRecord(({ offset }, { signal }) => begun.push(offset) === 1 && once(signal, 'abort'))
    await scene.waitFor(() => begun.length === 1)
    const [group] = await scene.admin.describeConsumerGroups(['g'])
    await scene.admin.removeMembersFromConsumerGroup('g', group!.members)
    await scene.waitFor(() => begun.includes(1))
    assert.deepEqual([begun, lost], [[0, 0, 1], [{ topic: 'a', partition: 0 }]])
  }),
)

test(
  'adding partitions to a reader takes linear time',
  simulated(async ({ cluster }) => {
    let lookups = 0
    cluster.leaderOf = () => {
      lookups++
      return null
    }
    const reader = new PartitionReader(cluster)
    for (let partition = 0; partition < 8_000; partition++) reader.add({ topic: 'a', partition }, 0)
    await reader.poll(1)
    reader.close()
    assert.equal(lookups, 8_000)
  }),
)

test(
  'offsets that exceed one request are committed in several',
  simulated(async scene => {
    await scene.admin.createTopics([{ name: 'a', partitions: 300 }])
    const metadata = 'x'.repeat(4_000)
    const offsets = Array.from({ length: 300 }, (_, partition) => ({
      topic: 'a',
      partition,
      offset: 1,
      metadata,
    }))
    await scene.admin.alterConsumerGroupOffsets('g', offsets)
    assert.equal((await scene.committed('g')).length, 300)
    const many = Array.from({ length: 20_000 }, (_, partition) => ({ topic: 'a', partition, offset: 1 }))
    assert.ok(commitRequestsOf('g', many).every(([topic]) => topic!.partitions.length < 5_000))
  }),
)
