import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { createPartitions, leaveGroup } from '@vivarium/kafka-protocol'
import type { Clock } from '@vivarium/platform'
import { nodeClock } from '@vivarium/platform/node'
import { freePort } from '../../../test-support/src/free-ports.ts'
import { until } from '../../../test-support/src/until.ts'
import { startCluster, type TestCluster } from '../../../testing/src/index.ts'
import {
  Admin,
  Cluster,
  ConnectionError,
  GroupConsumer,
  type GroupConsumerOptions,
  Producer,
  readTopics,
} from '../../src/index.ts'
import { decodeAssignment, RecordCursor } from '../../src/internal.ts'

let servers: TestCluster
let cluster: Cluster
let admin: Admin
let producer: Producer

before(async () => {
  servers = await startCluster({ brokers: 1 })
  cluster = new Cluster({ bootstrapServers: servers.bootstrapServers })
  admin = new Admin(cluster)
  producer = new Producer(cluster)
})
after(async () => {
  await producer?.close()
  await cluster?.close()
  await servers?.stop()
})

async function write(topic: string, values: readonly (string | number)[]): Promise<void> {
  await producer.send(values.map((value, i) => ({ topic, key: `${i}`, value: `${value}` })))
}

/** Adds partitions to a topic. */
async function grow(topic: string, count: number): Promise<void> {
  const topics = [{ name: topic, count, assignments: null }]
  await cluster.controller(createPartitions, { topics, timeoutMs: 10_000 }, a => [a.results[0]!.errorCode])
  await cluster.retry(async () => {
    const [found] = await cluster.refresh([topic])
    if (found!.partitions.length < count || found!.partitions.some(({ leader }) => leader < 0))
      throw new ConnectionError('no leader yet')
  })
}

function consumerOf(topic: string, options: Partial<GroupConsumerOptions> = {}): GroupConsumer {
  return new GroupConsumer(cluster, {
    groupId: topic,
    topics: [topic],
    startAt: 'earliest',
    heartbeatMs: 20,
    ...options,
  })
}

async function committed(groupId: string): Promise<number> {
  const places = await admin.listConsumerGroupOffsets(groupId, null, { requireStable: true })
  return places.reduce((sum, { offset }) => sum + offset, 0)
}

async function pollUntil(consumer: GroupConsumer, count: number): Promise<number[]> {
  const values: number[] = []
  while (values.length < count) values.push(...(await consumer.poll(1_000)).map(({ value }) => Number(value)))
  return values
}

test('offsets are committed at intervals, even without a call or a rebalance', async () => {
  await servers.createTopic('intervals')
  await write('intervals', [1, 2, 3])
  const consumer = consumerOf('intervals', { commitIntervalMs: 50 })
  await pollUntil(consumer, 3)
  void consumer.poll(100)
  await until(async () => (await committed('intervals')) === 3)
  await consumer.close()
})

const kinds: Record<string, Partial<GroupConsumerOptions>> = {
  range: {},
  'cooperative-sticky': { assignor: 'cooperative-sticky' },
  'the new protocol': { protocol: 'consumer' },
}
for (const [kind, options] of Object.entries(kinds))
  test(`a rebalance waits for unfinished work, so that no record is processed twice, with ${kind}`, async () => {
    const topic = `shared-${kind.replaceAll(' ', '-')}`
    await servers.createTopic(topic, { partitions: 4 })
    const total = 400
    await write(
      topic,
      Array.from({ length: total }, (_, i) => i),
    )
    const seen: number[] = []
    const take = async (consumer: GroupConsumer) => {
      const records = await consumer.poll(5)
      // The group rebalances while a member still works on its records.
      if (records.length > 0) await new Promise(resolve => setTimeout(resolve, 30))
      seen.push(...records.map(({ value }) => Number(value)))
      return records.length
    }
    const first = consumerOf(topic, { maxRecords: 10, ...options })
    while ((await take(first)) === 0);
    const second = consumerOf(topic, { maxRecords: 10, ...options })
    let bySecond = 0
    await Promise.all([
      (async () => {
        while (seen.length < total) {
          // Leaves records for the second member, however long it takes to join.
          if (bySecond === 0 && seen.length >= total / 4) first.pause()
          else first.resume()
          await take(first)
        }
      })(),
      (async () => {
        while (seen.length < total) bySecond += await take(second)
      })(),
    ])
    assert.ok(bySecond > 0, 'the second member got records')
    assert.deepEqual(
      seen.toSorted((a, b) => a - b),
      Array.from({ length: total }, (_, i) => i),
    )
    await first.close()
    await second.close()
  })

test('a group changes from the classic to the new protocol while it is running', async () => {
  await servers.createTopic('changing', { partitions: 2 })
  const options = { startAt: 'earliest' } as const
  const old = consumerOf('changing', options)
  await until(async () => (await old.poll(1)).length === 0 && old.assignment.length === 2)
  const modern = consumerOf('changing', { ...options, protocol: 'consumer' })
  await until(async () => {
    await old.poll(1)
    await modern.poll(1)
    return old.assignment.length === 1 && modern.assignment.length === 1
  })
  await write('changing', [1, 2, 3, 4, 5, 6, 7, 8])
  const seen: number[] = []
  while (seen.length < 8)
    for (const consumer of [old, modern])
      seen.push(...(await consumer.poll(20)).map(({ value }) => Number(value)))
  await old.commit()
  await old.close()
  await until(async () => (await modern.poll(1)).length === 0 && modern.assignment.length === 2)
  await modern.close()
  assert.equal(await committed('changing'), 8)
  assert.deepEqual(
    seen.toSorted((a, b) => a - b),
    [1, 2, 3, 4, 5, 6, 7, 8],
  )
})

test('a member that the group has removed continues at its own place, if no other member has read further', async () => {
  await servers.createTopic('removed')
  await write('removed', [1, 2, 3])
  let assignments = 0
  const onAssigned = () => void assignments++
  const consumer = consumerOf('removed', { commitIntervalMs: 600_000, sessionTimeoutMs: 300, onAssigned })
  await pollUntil(consumer, 3)
  // The short session can also expire by itself, which adds assignments.
  const earlier = assignments
  servers.broker(1).inject('Heartbeat', { error: 'UNKNOWN_MEMBER_ID', times: 1 })
  await until(async () => (await consumer.poll(0)).length === 0 && assignments > earlier)
  await write('removed', [4])
  assert.deepEqual(await pollUntil(consumer, 1), [4])
  await consumer.close()
})

test('a member that missed a rebalance rejoins with its old id', async () => {
  await servers.createTopic('ghost')
  let assignments = 0
  const consumer = consumerOf('ghost', { onAssigned: () => void assignments++ })
  await until(() => assignments === 1)
  const memberOf = async () => (await servers.groups()).find(({ id }) => id === 'ghost')!.members
  const before = await memberOf()
  servers.broker(1).inject('Heartbeat', { error: 'ILLEGAL_GENERATION', times: 1 })
  await until(() => assignments === 2)
  assert.deepEqual(await memberOf(), before)
  await consumer.close()
})

test('a member that the group removes while it joins again does not overwrite the offsets of its successor', async () => {
  await servers.createTopic('succeeded')
  await write('succeeded', [1, 2])
  const succeeded = Promise.withResolvers<void>()
  let joins = 0
  class RemovedCluster extends Cluster {
    override broker = (async (...args: Parameters<Cluster['broker']>) => {
      // The first two requests get the member's id and make it a member.
      if (args[1].name === 'JoinGroup' && ++joins === 3) {
        const { memberId } = args[2] as { memberId: string }
        const body = { groupId: 'succeeded', memberId }
        await cluster.coordinator('group', 'succeeded', leaveGroup, body, answer => answer.errorCode)
        await succeeded.promise
      }
      return super.broker(...args)
    }) as Cluster['broker']
  }
  await using client = new RemovedCluster({ bootstrapServers: servers.bootstrapServers })
  const options = {
    groupId: 'succeeded',
    topics: ['succeeded'],
    startAt: 'earliest',
    assignor: 'cooperative-sticky',
    heartbeatMs: 20,
    commitIntervalMs: 600_000,
  } as const
  let assignments = 0
  const onAssigned = () => void assignments++
  const first = new GroupConsumer(client, { ...options, onAssigned })
  await pollUntil(first, 2)
  first.pause()
  await write('succeeded', [3, 4])
  const second = new GroupConsumer(cluster, options)
  await pollUntil(second, 4)
  await second.poll(0)
  await second.commit()
  succeeded.resolve()
  await until(async () => (await first.poll(1)).length === 0 && assignments === 2)
  assert.equal(await committed('succeeded'), 4)
  await first.close()
  await second.close()
})

test('a member that has not finished its work in time does not overwrite the offsets of others', async () => {
  await servers.createTopic('late-work', { partitions: 2 })
  await writeToEach('late-work', [0, 1])
  const rebalanceTimeoutMs = 50_000
  const clock: Clock = {
    ...nodeClock,
    // The time for unfinished work ends at once.
    after: (ms, task) => nodeClock.after(ms === rebalanceTimeoutMs * 0.8 ? 0 : ms, task),
  }
  const finished = Promise.withResolvers<void>()
  let isShared = false
  /** Gets no metadata once the member shares the partitions with another one. */
  class BusyCluster extends Cluster {
    override broker = (async (...args: Parameters<Cluster['broker']>) => {
      const answer = await super.broker(...args)
      if (args[1].name === 'SyncGroup') {
        const { assignment } = answer as { assignment: Buffer }
        isShared = decodeAssignment(assignment).partitions.length === 1
      }
      return answer
    }) as Cluster['broker']
    override async refresh(names: readonly string[] | null) {
      if (isShared) await finished.promise
      return super.refresh(names)
    }
  }
  await using client = new BusyCluster({ bootstrapServers: servers.bootstrapServers, clock })
  const first = new GroupConsumer(client, {
    groupId: 'late-work',
    topics: ['late-work'],
    startAt: 'earliest',
    heartbeatMs: 20,
    rebalanceTimeoutMs,
    commitIntervalMs: 600_000,
  })
  await until(async () => {
    const records = await first.poll(20)
    // Another poll would finish the work on a record that comes alone.
    if (records.length === 1) for (const place of first.assignment) first.seek({ ...place, offset: 0 })
    return records.length === 2
  })
  await writeToEach('late-work', [0, 1])
  const second = consumerOf('late-work')
  await pollUntil(second, 2)
  await second.poll(0)
  await second.commit()
  await first.poll(0)
  await first.commit()
  const places = await admin.listConsumerGroupOffsets('late-work', second.assignment, { requireStable: true })
  assert.equal(places[0]!.offset, 2)
  finished.resolve()
  await first.close()
  await second.close()
})

test('added partitions and topics that are created later are read from their first record', async () => {
  await using watchful = new Cluster({ bootstrapServers: servers.bootstrapServers, metadataMaxAgeMs: 50 })
  await servers.createTopic('growing-a')
  const options = { groupId: 'growing', topics: [/^growing-/, 'late'], heartbeatMs: 20 }
  const consumer = new GroupConsumer(watchful, options)
  await until(async () => (await consumer.poll(1)).length === 0 && consumer.assignment.length === 1)
  const stop = new AbortController()
  const seen: string[] = []
  const reading = (async () => {
    for await (const records of readTopics(watchful, [{ topic: 'growing-a', last: Infinity }], {
      signal: stop.signal,
    }))
      seen.push(...records.map(({ value }) => `${value}`))
  })()
  await write('growing-a', ['old'])
  await until(async () => seen.length === 1)
  await grow('growing-a', 3)
  await producer.send([{ topic: 'growing-a', partition: 2, value: 'added' }])
  for (const topic of ['growing-b', 'late']) {
    await servers.createTopic(topic)
    await write(topic, [topic])
  }
  const values: string[] = []
  while (values.length < 4) values.push(...(await consumer.poll(100)).map(({ value }) => `${value}`))
  assert.deepEqual(values.sort(), ['added', 'growing-b', 'late', 'old'])
  await until(() => seen.includes('added'))
  stop.abort()
  await reading
  await consumer.close()
})

test('the first records of an added partition are read, even if a member joins before the group has noticed it', async () => {
  await servers.createTopic('grown')
  const first = consumerOf('grown', { startAt: 'latest' })
  await until(async () => (await first.poll(1)).length === 0 && first.assignment.length === 1)
  await grow('grown', 3)
  await producer.send([1, 2].map(partition => ({ topic: 'grown', partition, value: `${partition}` })))
  const second = consumerOf('grown', { startAt: 'latest' })
  const seen: string[] = []
  while (seen.length < 2)
    for (const consumer of [first, second])
      seen.push(...(await consumer.poll(20)).map(({ value }) => `${value}`))
  assert.deepEqual(seen.sort(), ['1', '2'])
  await first.close()
  await second.close()
})

/** Writes one record to each partition: its number. */
async function writeToEach(topic: string, partitions: readonly number[]): Promise<void> {
  await producer.send(partitions.map(partition => ({ topic, partition, value: `${partition}` })))
}

for (const protocol of ['classic', 'consumer'] as const)
  test(`a group that starts at the latest record reads all of partitions that were added while it was away (${protocol})`, async () => {
    const topic = `away-${protocol}`
    await servers.createTopic(topic, { partitions: 3 })
    await writeToEach(topic, [0, 1, 2])
    const before = consumerOf(topic, { startAt: 'latest', protocol })
    await until(async () => (await before.poll(1)).length === 0 && before.assignment.length === 3)
    await before.close()
    // The group has also lost the offset of an old partition, which contains records from before the group
    // began.
    await admin.deleteConsumerGroupOffsets(topic, [{ topic, partition: 1 }])
    await grow(topic, 5)
    await writeToEach(topic, [3, 4])
    const after = consumerOf(topic, { startAt: 'latest', protocol })
    assert.deepEqual((await pollUntil(after, 2)).sort(), [3, 4])
    await writeToEach(topic, [0, 1, 2])
    assert.deepEqual((await pollUntil(after, 3)).sort(), [0, 1, 2])
    await after.close()
  })

test("a group takes over from Java's client, which commits every partition, and reads added ones from their first record", async () => {
  await servers.createTopic('from-java', { partitions: 3 })
  await writeToEach('from-java', [0, 1, 2])
  const offsets = [0, 1].map(partition => ({ topic: 'from-java', partition, offset: 1 }))
  await admin.alterConsumerGroupOffsets('from-java', offsets)
  const consumer = consumerOf('from-java', { startAt: 'latest' })
  assert.deepEqual(await pollUntil(consumer, 1), [2])
  await consumer.close()
})

test('a group takes over from kafkajs, which commits no quiet partitions, and skips their old records', async () => {
  await servers.createTopic('from-kafkajs', { partitions: 3 })
  await writeToEach('from-kafkajs', [0, 1, 2])
  await admin.alterConsumerGroupOffsets('from-kafkajs', [{ topic: 'from-kafkajs', partition: 1, offset: 1 }])
  const consumer = consumerOf('from-kafkajs', { startAt: 'latest' })
  await until(async () => (await consumer.poll(1)).length === 0 && consumer.assignment.length === 3)
  await producer.send([{ topic: 'from-kafkajs', partition: 2, value: '5' }])
  assert.deepEqual(await pollUntil(consumer, 1), [5])
  await consumer.close()
})

test('a group reads a topic that was created again from its start, and commits its progress there', async () => {
  const topic = 'renewed'
  await servers.createTopic(topic)
  await write(topic, [1, 2, 3])
  const consumer = consumerOf(topic)
  await pollUntil(consumer, 3)
  await consumer.poll(0)
  await consumer.commit()
  await admin.deleteTopics([topic])
  await cluster.retry(() => admin.createTopics([{ name: topic, partitions: 1 }]))
  await write(topic, [4, 5, 6])
  assert.deepEqual(await pollUntil(consumer, 3), [4, 5, 6])
  assert.equal(await committed(topic), 0)
  await consumer.commit()
  await consumer.close()
  assert.equal(await committed(topic), 3)
})

test('leaving a block commits only records before the last poll, and `commit` commits all', async () => {
  await servers.createTopic('block')
  await write('block', [1, 2, 3, 4])
  await assert.rejects(async () => {
    await using consumer = consumerOf('block', { maxRecords: 2 })
    await pollUntil(consumer, 2)
    await pollUntil(consumer, 2)
    throw new Error('the handler fails')
  }, /the handler fails/)
  assert.equal(await committed('block'), 2)
  const consumer = consumerOf('block')
  assert.deepEqual(await pollUntil(consumer, 2), [3, 4])
  await consumer.commit()
  await consumer.close()
  assert.equal(await committed('block'), 4)
})

test('damaged records cause an error with their place, until the program skips them', async t => {
  await servers.createTopic('damaged')
  await write('damaged', [1, 2])
  await write('damaged', [3])
  const { next } = RecordCursor.prototype
  t.mock.method(RecordCursor.prototype, 'next', function (this: RecordCursor) {
    const hasNext = next.call(this)
    if (this.offset === 1) throw new Error('a number is too long')
    return hasNext
  })
  const consumer = consumerOf('damaged')
  assert.deepEqual(await pollUntil(consumer, 1), [1])
  const poll = () => pollUntil(consumer, 1)
  await assert.rejects(poll(), {
    name: 'DamagedRecordsError',
    message: 'damaged-0: offsets 1 to 1 cannot be read: a number is too long',
    nextOffset: 2,
  })
  await assert.rejects(poll(), /damaged-0: offsets 1 to 1/)
  consumer.seek({ topic: 'damaged', partition: 0, offset: 2 })
  assert.deepEqual(await poll(), [3])
  await consumer.commit()
  await consumer.close()
  assert.equal(await committed('damaged'), 3)
})

test('a program that hangs loses its partitions, and gets them back when it continues', async () => {
  await servers.createTopic('hanging')
  await write('hanging', [1, 2])
  const consumer = consumerOf('hanging', { maxPollIntervalMs: 100, maxRecords: 1 })
  await pollUntil(consumer, 1)
  await until(async () => (await servers.groups()).find(({ id }) => id === 'hanging')?.state === 'Empty')
  assert.deepEqual(consumer.assignment, [])
  assert.deepEqual(await pollUntil(consumer, 1), [2])
  await consumer.close()
})

test('a paused partition returns nothing until it is resumed, and records can be given back', async () => {
  await servers.createTopic('paused')
  await write('paused', [1, 2, 3])
  const consumer = consumerOf('paused')
  const records = await consumer.poll(10_000)
  consumer.giveBack(records.slice(1))
  consumer.pause()
  assert.deepEqual(await consumer.poll(100), [])
  consumer.resume()
  assert.deepEqual(await pollUntil(consumer, 2), [2, 3])
  await consumer.close()
})

test('records of earlier polls can be given back, too', async () => {
  await servers.createTopic('returned')
  await write('returned', [1, 2, 3])
  const consumer = consumerOf('returned', { maxRecords: 1 })
  const first = await consumer.poll(10_000)
  await consumer.poll(10_000)
  consumer.giveBack(first)
  await consumer.commit()
  assert.equal(await committed('returned'), 0)
  assert.deepEqual(await pollUntil(consumer, 3), [1, 2, 3])
  await consumer.close()
})

test('poll and commit recover by themselves when the broker returns after a crash', async () => {
  await servers.createTopic('crash')
  await write('crash', [1])
  const consumer = consumerOf('crash', { commitIntervalMs: 600_000 })
  await pollUntil(consumer, 1)
  await servers.broker(1).kill()
  const reading = pollUntil(consumer, 1)
  const committing = consumer.commit()
  await servers.broker(1).restart()
  await committing
  assert.equal(await committed('crash'), 1)
  await write('crash', [2])
  assert.deepEqual(await reading, [2])
  await consumer.close()
})

test('committing continues while a broker starts and does not know the topic yet', async () => {
  await servers.createTopic('starting')
  await write('starting', [1])
  const consumer = consumerOf('starting', { commitIntervalMs: 600_000 })
  await pollUntil(consumer, 1)
  await consumer.poll(0)
  for (const error of ['UNKNOWN_TOPIC_OR_PARTITION', 'COORDINATOR_LOAD_IN_PROGRESS', 'REQUEST_TIMED_OUT'])
    servers.broker(1).inject('OffsetCommit', { error, times: 2 })
  await consumer.commit()
  assert.equal(await committed('starting'), 1)
  await consumer.close()
})

test('a consumer that reaches no broker closes without waiting for one', async () => {
  const options = { bootstrapServers: `127.0.0.1:${await freePort()}`, retryForMs: Number.POSITIVE_INFINITY }
  await using alone = new Cluster(options)
  for (const protocol of ['classic', 'consumer'] as const) {
    const consumer = new GroupConsumer(alone, { groupId: 'alone', topics: ['orders'], protocol })
    assert.deepEqual(await consumer.poll(10), [])
    await consumer.close()
  }
})
