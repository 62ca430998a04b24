import assert from 'node:assert/strict'
import { test } from 'node:test'
import { deleteGroups, errorCode, joinGroup, listGroups, offsetFetch } from '@vivarium/kafka-protocol'
import { until } from '../../../test-support/src/until.ts'
import { registerApacheBroker } from '../apache-broker.ts'
import { all, coordinated, createTopic, describe, Member, settle, start, timeoutMs } from './group-members.ts'

// The consumer protocol (KIP-848), as clients see it.

test('members share the partitions, commit, and continue at their offsets after a restart of the coordinator', async () => {
  await using cluster = await start()
  const [a, b] = [new Member(cluster, 'a'), new Member(cluster, 'b')]
  assert.equal(await a.beat(), errorCode.NONE)
  assert.deepEqual(a.partitions, all)
  await settle(cluster, a, b)
  assert.deepEqual([a.partitions.length, b.partitions.length], [2, 2])
  assert.deepEqual([...a.partitions, ...b.partitions].sort(), all)
  assert.equal(await a.commit(7), errorCode.NONE)

  await cluster.stopBroker(0)
  await cluster.startBroker(0)
  await coordinated(cluster)
  const before = [a.epoch, b.epoch, a.partitions]
  await settle(cluster, a, b)
  assert.deepEqual([a.epoch, b.epoch, a.partitions], before)
  const groups = [{ groupId: 'readers', memberId: 'a', memberEpoch: a.epoch, topics: null }]
  const fetched = await cluster.client.requestTo(
    cluster.address(0),
    offsetFetch,
    9,
    { groups, requireStable: true },
    { timeoutMs },
  )
  assert.equal(fetched.groups[0]!.topics[0]!.partitions[0]!.committedOffset, 7)
})

test('commits with an old epoch are refused, and so are those of clients that do not know epochs', async () => {
  await using cluster = await start()
  const [a, b] = [new Member(cluster, 'a'), new Member(cluster, 'b')]
  await settle(cluster, a, b)
  assert.equal(await a.commit(1, { epoch: a.epoch - 1 }), errorCode.STALE_MEMBER_EPOCH)
  assert.equal(await a.commit(1, { version: 8 }), errorCode.UNSUPPORTED_VERSION)
  assert.equal(await new Member(cluster, '').commit(1, { epoch: -1 }), errorCode.UNKNOWN_MEMBER_ID)
})

test('the partitions of a member that leaves or falls silent go to the others', async () => {
  await using cluster = await start(
    ['group.consumer.session.timeout.ms=16000', 'group.consumer.min.session.timeout.ms=16000'],
    { hasMovableClock: true },
  )
  const [a, b, c] = [new Member(cluster, 'a'), new Member(cluster, 'b'), new Member(cluster, 'c')]
  await settle(cluster, a, b, c)
  assert.equal(await c.beat({}, -1), errorCode.NONE)
  // Member a sends a heartbeat within the session timeout, and b does not.
  cluster.advanceClock(8_000)
  assert.equal(await a.beat(), errorCode.NONE)
  cluster.advanceClock(8_000)
  await until(
    async () => {
      await a.beat()
      return a.partitions.length === 4
    },
    () => `a has only ${a.partitions}:\n${cluster.log()}`,
  )
  assert.equal(await b.beat(), errorCode.UNKNOWN_MEMBER_ID)
})

test('a static member that leaves temporarily gets its partitions back', async () => {
  await using cluster = await start()
  const [a, b] = [new Member(cluster, 'a', { instanceId: 'one' }), new Member(cluster, 'b')]
  await settle(cluster, a, b)
  const { epoch, partitions } = a
  const successor = new Member(cluster, 'a2', { instanceId: 'one' })
  assert.equal(await successor.beat(), errorCode.UNRELEASED_INSTANCE_ID)
  assert.equal(await a.beat({}, -2), errorCode.NONE)
  assert.equal(await successor.beat(), errorCode.NONE)
  assert.deepEqual([successor.epoch, successor.partitions], [epoch, partitions])
})

test('a regular expression finds topics that are created later', async () => {
  await using cluster = await start()
  const topics = { subscribedTopicNames: null, subscribedTopicRegex: 'ord.*' }
  const a = new Member(cluster, 'a')
  assert.equal(
    await a.beat({ ...topics, subscribedTopicRegex: 'ord(' }),
    errorCode.INVALID_REGULAR_EXPRESSION,
  )
  assert.equal(await a.beat(topics), errorCode.NONE)
  assert.deepEqual(a.partitions, all)
  await createTopic(cluster, 'ordinary', 1)
  await until(
    async () => {
      await a.beat()
      return a.partitions.length === 5
    },
    () => `a has only ${a.partitions}:\n${cluster.log()}`,
  )
  assert.equal((await describe(cluster)).members[0]!.subscribedTopicRegex, 'ord.*')
})

test('an empty group takes the protocol of the next member, and keeps its offsets', async () => {
  await using cluster = await start()
  const a = new Member(cluster, 'a')
  const typeOf = async () => {
    const { groups } = await cluster.client.requestTo(cluster.address(0), listGroups, 5, {}, { timeoutMs })
    return groups.map(({ groupType, groupState }) => `${groupType} ${groupState}`)
  }
  const join = async () => {
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const request = { groupId: 'readers', sessionTimeoutMs: 10_000, protocolType: 'consumer', protocols }
    const answer = await cluster.client.requestTo(cluster.address(0), joinGroup, 3, request, { timeoutMs })
    return answer.errorCode
  }
  assert.equal(await a.commit(3, { epoch: -1 }), errorCode.NONE)
  assert.deepEqual(await typeOf(), ['classic Empty'])
  assert.equal(await a.beat(), errorCode.NONE)
  assert.deepEqual(await typeOf(), ['consumer Stable'])
  assert.equal(await join(), errorCode.INCONSISTENT_GROUP_PROTOCOL)
  assert.equal(await a.beat({}, -1), errorCode.NONE)
  assert.equal(await join(), errorCode.NONE)
  assert.deepEqual(await typeOf(), ['classic CompletingRebalance'])
  const request = { groupId: 'readers', topics: null }
  const { topics } = await cluster.client.requestTo(cluster.address(0), offsetFetch, 5, request, {
    timeoutMs,
  })
  assert.equal(topics[0]!.partitions[0]!.committedOffset, 3)
})

test('a group can be deleted once it is empty, and does not come back after a restart', async () => {
  await using cluster = await start()
  const a = new Member(cluster, 'a')
  const ask = async () => {
    const request = { groupsNames: ['readers'] }
    const answer = await cluster.client.requestTo(cluster.address(0), deleteGroups, 2, request, { timeoutMs })
    return answer.results[0]!.errorCode
  }
  assert.equal(await a.beat({ subscribedTopicNames: null, subscribedTopicRegex: 'ord.*' }), errorCode.NONE)
  assert.equal(await a.commit(3), errorCode.NONE)
  assert.equal(await ask(), errorCode.NON_EMPTY_GROUP)
  assert.equal(await a.beat({}, -1), errorCode.NONE)
  assert.equal(await ask(), errorCode.NONE)
  await cluster.stopBroker(0)
  await cluster.startBroker(0)
  await coordinated(cluster)
  assert.deepEqual(cluster.brokers.get(0)!.groups.groups(), [])
})

test('when an Apache Kafka broker joins, existing members stay, but no new ones can join', async () => {
  await using cluster = await start()
  const a = new Member(cluster, 'a')
  await settle(cluster, a)
  const apache = await registerApacheBroker(cluster)
  try {
    await until(
      () => cluster.brokers.get(0)!.features.level('group.version') === 0,
      () => `the feature stays on:\n${cluster.log()}`,
    )
    assert.equal(await a.beat(), errorCode.NONE)
    assert.equal(await a.commit(5), errorCode.NONE)
    assert.equal(await new Member(cluster, 'b').beat(), errorCode.UNSUPPORTED_VERSION)
  } finally {
    await apache.close()
  }
})
