// Behaviour of the consumer that depends on faults or on the order of events, so that it cannot be recorded
// from kafkajs.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  AssignerProtocol,
  type Consumer,
  type ConsumerEvents,
  KafkaJSNonRetriableError,
  PartitionAssigners,
} from '../src/index.ts'
import type { Untyped } from '../src/types/helpers.ts'
import { cluster, numbered, scene, waitFor } from './scene.ts'

function payloadsOf(consumer: Consumer, key: keyof ConsumerEvents): Untyped[] {
  const seen: unknown[] = []
  consumer.on(consumer.events[key], ({ payload }: Untyped) => void seen.push(payload))
  return seen
}

const offsetsIn = (commits: Untyped[]) => commits.map(({ topics }) => topics[0].partitions[0].offset).join()

test('autoCommitThreshold and autoCommitInterval commit within a batch', async t => {
  const { topic, producer, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(5) })
  for (const [config, expected] of [
    [{ autoCommitThreshold: 2 }, '2,4,5'],
    [{ autoCommitInterval: 0 }, '1,2,3,4,5'],
    [{ autoCommitInterval: 3_600_000 }, '5'],
  ] as const)
    for (const handler of [
      { eachMessage: async () => {} },
      {
        eachBatch: async ({ batch, resolveOffset, commitOffsetsIfNecessary }: Untyped) => {
          for (const { offset } of batch.messages) {
            resolveOffset(offset)
            await commitOffsetsIfNecessary()
          }
        },
      },
    ]) {
      const consumer = await subscribe({ groupId: `${topic} ${expected} ${Object.keys(handler)}` })
      const commits = payloadsOf(consumer, 'COMMIT_OFFSETS')
      await consumer.run({ ...config, ...handler })
      await waitFor(() => offsetsIn(commits).endsWith('5'))
      assert.equal(offsetsIn(commits), expected)
      await consumer.disconnect()
    }
})

test('resolveOffset can move the offset in either direction inside eachBatch, but only forward after eachBatch has returned', async t => {
  const { topic, producer, subscribe, committed } = await scene(t)
  await producer.send({ topic, messages: numbered(3) })
  const consumer = await subscribe()
  const starts: unknown[] = []
  let resolveLate = (_: string) => {}
  await consumer.run({
    eachBatchAutoResolve: false,
    eachBatch: async ({ batch, resolveOffset, pause }) => {
      resolveOffset(['1', '-1', '0', '1'][starts.push(batch.firstOffset()) - 1]!)
      resolveLate = resolveOffset
      if (starts.length === 4) pause()
    },
  })
  await waitFor(async () => starts.length === 4 && `${await committed()}` === '2')
  const commits = payloadsOf(consumer, 'COMMIT_OFFSETS')
  resolveLate('2')
  await waitFor(() => offsetsIn(commits).endsWith('3'))
  resolveLate('0')
  await consumer.stop()
  assert.deepEqual([starts, await committed()], [['0', '2', '0', '1'], ['3']])
})

test('retries are counted per message, and a handler that pauses before it throws does not use up a retry', async t => {
  const { topic, producer, subscribe, logged } = await scene(t)
  await producer.send({ topic, messages: numbered(3) })
  const consumer = await subscribe({ retry: { retries: 1, initialRetryTime: 1 } })
  const crashes = payloadsOf(consumer, 'CRASH')
  const seen: string[] = []
  let resume = () => {}
  await consumer.run({
    eachMessage: async ({ message: { offset }, pause }) => {
      const attempt = seen.push(offset) - seen.indexOf(offset)
      if (seen.length === 6) resume = pause()
      if (attempt === 1 || seen.length === 6) throw 'not an Error'
    },
  })
  const failures = () => logged.filter(({ message }) => message === 'Error when calling eachMessage')
  await waitFor(() => failures().length === 4)
  // Commits run in order, so the handler's failure has been dealt with after this one.
  await consumer.commitOffsets([{ topic, partition: 0, offset: '2' }])
  resume()
  await waitFor(() => seen.length === 7)
  assert.deepEqual([seen.join(''), crashes], ['0011222', []])
  assert.deepEqual(
    failures().map(one => `${one.offset} ${one.error.message}`),
    [0, 1, 2, 2].map(n => `${n} 'not an Error'`),
  )
})

test('programming errors and non-retriable errors crash a consumer without a restart', async t => {
  const { topic, producer, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(1) })
  for (const error of [
    new RangeError(),
    new ReferenceError(),
    new SyntaxError(),
    new KafkaJSNonRetriableError(),
  ]) {
    const consumer = await subscribe({ retry: { retries: 0 } })
    const crashes = payloadsOf(consumer, 'CRASH')
    await consumer.run({ eachBatch: () => Promise.reject(error) })
    await waitFor(() => crashes.length > 0)
    assert.deepEqual([crashes[0].restart, crashes[0].error.cause], [false, error])
  }
})

test('the consumer restarts if restartOnFailure throws, but not if restartOnFailure stops the consumer', async t => {
  const { topic, producer, subscribe, logged } = await scene(t)
  await producer.send({ topic, messages: numbered(1) })
  const restartOnFailure = (): Promise<boolean> =>
    crashes.length === 0 ? Promise.reject(new Error('undecided')) : consumer.stop().then(() => true)
  const consumer = await subscribe({
    retry: { retries: 0, initialRetryTime: 1, factor: 0, restartOnFailure },
  })
  const crashes = payloadsOf(consumer, 'CRASH')
  await consumer.run({ eachBatch: () => Promise.reject(new Error('down')) })
  await waitFor(() => crashes.length === 2)
  assert.deepEqual(
    crashes.map(({ restart }) => restart),
    [true, false],
  )
  assert.partialDeepStrictEqual(logged, [
    ...['Starting', 'Consumer has joined the group'].map(message => ({ message, groupId: topic })),
    { message: 'Error when calling eachBatch', topic },
    ...['Stopped', 'Crash: KafkaJSNumberOfRetriesExceeded: down'].map(message => ({
      message,
      groupId: topic,
    })),
    { message: 'restartOnFailure has failed, so the consumer restarts', error: 'undecided' },
    { message: 'Restarting the consumer in 1ms', retryTime: 1 },
  ])
})

test('an unauthorized commit crashes the consumer, and a commit for an unassigned partition is refused', async t => {
  const { topic, producer, subscribe, logged } = await scene(t)
  cluster.broker(1).inject('OffsetCommit', { error: 'GROUP_AUTHORIZATION_FAILED', times: 2 })
  const consumer = await subscribe({}, false)
  const crashes = payloadsOf(consumer, 'CRASH')
  await consumer.run({ eachMessage: async () => {} })
  await assert.rejects(consumer.subscribe({ topics: [topic] }), /while consumer is running/)
  await assert.rejects(consumer.commitOffsets([{ topic, partition: 9, offset: '0' }]), ({ cause }: Untyped) =>
    /committing .*-9: ILLEGAL_GENERATION .*not assigned/.test(cause),
  )
  assert.ok(
    logged.some(
      ({ message, error }) =>
        /^Failed to commit the start offsets/.test(message) && /Not authorized/.test(error),
    ),
  )
  await producer.send({ topic, messages: numbered(1) })
  await waitFor(() => crashes.length > 0)
  assert.deepEqual([crashes[0].error.type, crashes[0].restart], ['GROUP_AUTHORIZATION_FAILED', false])
})

test('a consumer emits heartbeat, fetch and rebalance events, and emits fetch events even while all partitions are paused', async t => {
  const { topic, producer, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(1) })
  const consumer = await subscribe()
  const keys = [
    'GROUP_JOIN',
    'HEARTBEAT',
    'FETCH_START',
    'FETCH',
    'REBALANCING',
    'RECEIVED_UNSUBSCRIBED_TOPICS',
  ] as const
  const [joins, beats, starts, fetches, rebalances, unsubscribed] = keys.map(key =>
    payloadsOf(consumer, key),
  ) as Untyped
  await consumer.run({ eachMessage: async ({ pause }) => void pause() })
  await waitFor(() => beats.length > 0 && starts.length > 3 && fetches.length > 3)
  const member = { groupId: topic, memberId: joins[0].memberId }
  assert.deepEqual([beats[0], starts.at(-1)], [{ ...member, groupGenerationId: 1 }, { nodeId: '1' }])
  assert.partialDeepStrictEqual(fetches, [
    { numberOfBatches: 1, nodeId: '1' },
    { numberOfBatches: 0, duration: 0 },
  ])
  const second = await subscribe()
  const others = payloadsOf(second, 'GROUP_JOIN')
  await second.run({ eachMessage: async () => {} })
  assert.deepEqual([rebalances[0], others[0].isLeader, unsubscribed], [member, false, []])
})

test('a consumer that is assigned a topic outside its subscription ignores the topic and emits RECEIVED_UNSUBSCRIBED_TOPICS', async t => {
  const { topic, subscribe } = await scene(t)
  const assignment = { [topic]: [0], other: [0] }
  const memberAssignment = AssignerProtocol.MemberAssignment.encode({
    version: 0,
    assignment,
    userData: Buffer.of(),
  })
  const assign = async ({ members }: Untyped) => [{ memberId: members[0].memberId, memberAssignment }]
  const consumer = await subscribe({
    partitionAssigners: [args => ({ ...PartitionAssigners.roundRobin(args), assign })],
  })
  const [events, joins] = [
    payloadsOf(consumer, 'RECEIVED_UNSUBSCRIBED_TOPICS'),
    payloadsOf(consumer, 'GROUP_JOIN'),
  ]
  await consumer.run({ eachMessage: async () => {} })
  assert.partialDeepStrictEqual(events, [
    { assignedTopics: [topic, 'other'], topicsSubscribed: [topic], topicsNotSubscribed: ['other'] },
  ])
  assert.deepEqual(joins[0].memberAssignment, { [topic]: [0] })
})

test('uncommittedOffsets omits offsets committed by a transaction, and a transaction whose commit failed must be aborted', async t => {
  const { topic, kafka, producer, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(1) })
  const batch = Promise.withResolvers<Untyped>()
  const consumer = await subscribe()
  await consumer.run({ autoCommit: false, eachBatch: async payload => batch.resolve(payload) })
  const { uncommittedOffsets } = await batch.promise
  const transactional = kafka.producer({ transactionalId: topic })
  t.after(transactional.disconnect)
  await transactional.connect()
  for (const [consumerGroupId, left] of [
    ['another', 1],
    [topic, 0],
  ] as const) {
    const transaction = await transactional.transaction()
    await transaction.sendOffsets({ consumerGroupId, ...uncommittedOffsets() })
    await transaction.commit()
    assert.equal(uncommittedOffsets().topics.length, left)
    await assert.rejects(transaction.abort(), /once ended/)
  }
  const failing = await transactional.transaction()
  await assert.rejects(failing.send({ topic, messages: numbered(1), acks: 1 }), /EoS guarantees/)
  await assert.rejects(failing.send({ topic, messages: [{ value: Buffer.alloc(2_000_000) }] }))
  await assert.rejects(failing.commit(), { name: /^KafkaJS/ })
  await assert.rejects(failing.send({ topic, messages: [] }), /once ended/)
  assert.equal(failing.isActive(), true)
  await failing.abort()
  const disconnecting = transactional.disconnect()
  await assert.rejects(transactional.transaction(), { message: /is disconnecting/, retriable: false })
  await disconnecting
})

test('without autoCommit, a consumer that starts at the end commits nothing', async t => {
  const { topic, producer, subscribe, committed } = await scene(t)
  const consumer = await subscribe({}, false)
  let count = 0
  await consumer.run({ autoCommit: false, eachMessage: async () => void count++ })
  await waitFor(() => producer.send({ topic, messages: numbered(1) }).then(() => count > 0))
  await consumer.stop()
  assert.deepEqual(await committed(), ['-1'])
})

test('a seek before the first assignment overrides the committed offset', async t => {
  const { topic, producer, admin, subscribe } = await scene(t)
  await producer.send({ topic, messages: numbered(5) })
  await admin.setOffsets({ groupId: topic, topic, partitions: [{ partition: 0, offset: '1' }] })
  const consumer = await subscribe()
  const seen: string[] = []
  const running = consumer.run({ eachMessage: async ({ message }) => void seen.push(message.offset) })
  consumer.seek({ topic, partition: 0, offset: '3' })
  await running
  await waitFor(() => seen.includes('4'))
  assert.deepEqual(seen, ['3', '4'])
})

test('alterConfigs keeps the entries that it does not name', async t => {
  const { topic, admin } = await scene(t)
  const resource = { type: 2, name: topic } as const
  for (const [name, value] of [
    ['cleanup.policy', 'compact'],
    ['segment.ms', '600000'],
  ] as const)
    await admin.alterConfigs({ resources: [{ ...resource, configEntries: [{ name, value }] }] })
  const { resources } = await admin.describeConfigs({
    resources: [{ ...resource, configNames: ['cleanup.policy'] }],
  })
  assert.equal(resources[0]!.configEntries[0]!.configValue, 'compact')
})
