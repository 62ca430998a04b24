import assert from 'node:assert/strict'
import { execFile } from 'node:child_process'
import { after, before, test } from 'node:test'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import {
  consumerGroupHeartbeat,
  consumerProtocolAssignment,
  decodeStored,
  describeProducers,
} from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import { Admin, Cluster, GroupConsumer, Producer, readTopics, TransactionalProducer } from '../src/index.ts'

let servers: InspectableCluster
let cluster: Cluster
let admin: Admin

before(async () => {
  servers = await InspectableCluster.start(2, [
    'default.replication.factor=2',
    'offsets.topic.replication.factor=2',
    'transaction.state.log.replication.factor=2',
    'transaction.state.log.num.partitions=1',
  ])
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  admin = new Admin(cluster)
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
})

async function valuesOf(topic: string, isReadCommitted = false): Promise<string[]> {
  const values: string[] = []
  const options = { untilEnd: true, isReadCommitted }
  for await (const records of readTopics(cluster, [{ topic, last: Infinity }], options))
    values.push(...records.map(({ value }) => `${value}`))
  return values
}

test('records with the same key arrive once and in order', async () => {
  await admin.createTopics([{ name: 'orders', partitions: 3 }])
  const producer = new Producer(cluster)
  const sent = Array.from({ length: 2_000 }, (_, i) => `${i}`)
  for (let i = 0; i < sent.length; i += 100)
    void producer.send(sent.slice(i, i + 100).map(value => ({ topic: 'orders', key: 'k', value })))
  await producer.send([{ topic: 'orders', key: 'k', value: 'last' }])
  await producer.close()
  assert.deepEqual(await valuesOf('orders'), [...sent, 'last'])
})

test('writing and reading continue at the new leader when a broker stops and returns', async () => {
  await admin.createTopics([{ name: 'moving', partitions: 4 }])
  const producer = new Producer(cluster)
  const stop = new AbortController()
  const seen: number[] = []
  const reading = (async () => {
    for await (const records of readTopics(cluster, [{ topic: 'moving', last: Infinity }], {
      signal: stop.signal,
    }))
      seen.push(...records.map(({ value }) => Number(value)))
  })()
  let next = 0
  const send = async (count: number) => {
    for (let i = 0; i < count; i++)
      await producer.send([{ topic: 'moving', key: `${next}`, value: `${next++}` }])
  }
  await send(20)
  await servers.stopBroker(1)
  await send(20)
  await servers.startBroker(1)
  await send(20)
  await until(
    () => new Set(seen).size === next,
    () => `${seen.length} of ${next} records came:\n${servers.log()}`,
  )
  assert.equal(seen.length, next, 'no record comes twice')
  stop.abort()
  await reading
  await producer.close()
})

test('members of a group share the partitions, and one continues where another stopped', async () => {
  await admin.createTopics([{ name: 'jobs', partitions: 4 }])
  const options = { groupId: 'workers', topics: ['jobs'], startAt: 'earliest' as const, heartbeatMs: 100 }
  const producer = new Producer(cluster)
  const send = (from: number) =>
    producer.send(
      Array.from({ length: 40 }, (_, i) => ({ topic: 'jobs', key: `${i}`, value: `${from + i}` })),
    )
  const take = async (consumer: GroupConsumer, into: number[]) =>
    into.push(...(await consumer.poll(100)).map(({ value }) => Number(value)))

  const first = new GroupConsumer(cluster, options)
  const second = new GroupConsumer(cluster, options)
  const byFirst: number[] = []
  const bySecond: number[] = []
  for (let from = 0; byFirst.length === 0 || bySecond.length === 0; from += 40) {
    await send(from)
    await take(first, byFirst)
    await take(second, bySecond)
  }
  await first.close()
  const handedOver = bySecond.length
  await send(10_000)
  await until(
    async () => {
      await take(second, bySecond)
      return new Set(bySecond.filter(value => value >= 10_000)).size === 40
    },
    () => `the second member took ${bySecond.length - handedOver} records`,
  )
  await second.close()
  assert.ok((await admin.listGroups()).map(({ groupId }) => groupId).includes('workers'))
  const committed = await admin.listConsumerGroupOffsets('workers', null, { requireStable: true })
  assert.equal(committed.length, 4)
  await producer.close()
})

test('a group with the consumer protocol is described like a classic one', async () => {
  await admin.createTopics([{ name: 'letters', partitions: 2 }])
  // The group's coordinator may be the last broker to know the topic.
  await until(
    () =>
      [...servers.brokers.values()].every(({ metadata }) => metadata.topic('letters')?.partitions.size === 2),
    () => 'a broker does not know the topic',
  )
  const join = {
    groupId: 'modern',
    memberId: 'm',
    memberEpoch: 0,
    rebalanceTimeoutMs: 10_000,
    subscribedTopicNames: ['letters'],
    topicPartitions: [],
  }
  const joined = await cluster.coordinator('group', 'modern', consumerGroupHeartbeat, join, a => a.errorCode)
  assert.equal(joined.errorCode, 0, joined.errorMessage ?? '')
  const [{ state, protocol, members }] = await admin.describeConsumerGroups(['modern'])
  const { assignedPartitions } = decodeStored(consumerProtocolAssignment, members[0]!.assignment).value
  assert.deepEqual([state, protocol], ['Stable', 'uniform'])
  assert.deepEqual(assignedPartitions, [{ topic: 'letters', partitions: [0, 1] }])
  assert.equal((await admin.describeConsumerGroups(['nobody']))[0].state, 'Dead')
})

test('a transactional producer writes to several topics at once, or to none of them', async () => {
  await admin.createTopics([
    { name: 'paid', partitions: 1 },
    { name: 'shipped', partitions: 1 },
  ])
  const producer = new TransactionalProducer(cluster, { transactionalId: 'shop' })
  await producer.start()
  const send = (value: string) =>
    producer.send([
      { topic: 'paid', value },
      { topic: 'shipped', value },
    ])
  await send('lost')
  await producer.abort()
  await send('kept')
  await producer.commit()
  for (const topic of ['paid', 'shipped'])
    await until(
      async () => `${await valuesOf(topic, true)}` === 'kept',
      () => `${topic} has other records:\n${servers.log()}`,
    )
  await producer.close()
})

// Otherwise such a record would become part of the next transaction, or of one that never ends (KIP-890).
test('each transaction has its own epoch, so that a late record of an earlier one is refused', async () => {
  await admin.createTopics([{ name: 'epochs', partitions: 1 }])
  const producer = new TransactionalProducer(cluster, { transactionalId: 'epochs' })
  await producer.start()
  const epochs: number[] = []
  for (const value of ['a', 'b', 'c']) {
    await producer.send([{ topic: 'epochs', value }])
    const topics = [{ name: 'epochs', partitionIndexes: [0] }]
    const answer = await cluster.broker(cluster.leaderOf('epochs', 0)!, describeProducers, { topics })
    epochs.push(answer.topics[0]!.partitions[0]!.activeProducers[0]!.producerEpoch)
    await producer.commit()
  }
  assert.deepEqual(epochs, [0, 1, 2])
  await producer.close()
})

test('a topic that does not exist causes an error at once', async () => {
  await admin.createTopics([{ name: 'gone', partitions: 1 }])
  await admin.deleteTopics(['gone'])
  await cluster.refresh(['gone'])
  const producer = new Producer(cluster)
  await assert.rejects(producer.send([{ topic: 'gone', value: 'x' }]), /UNKNOWN_TOPIC_OR_PARTITION/)
})

test('after closing all clients, the process ends by itself', async () => {
  const program = fileURLToPath(new URL('use-and-close.ts', import.meta.url))
  const args = [program, servers.bootstrap.join(), 'orders']
  const { stdout } = await promisify(execFile)(process.execPath, args, { timeout: 60_000 })
  assert.equal(stdout, 'closed\n')
})
