import assert from 'node:assert/strict'
import { test } from 'node:test'
import { consumerProtocolSubscription, encodeStored, errorCode } from '@vivarium/kafka-protocol'
import { group, twoMembers } from './group-in-virtual-time.ts'

test('the first member becomes leader, gets everyone’s subscriptions and assigns the partitions', () => {
  const { leader, follower, share, machine } = twoMembers()
  assert.equal(leader.generationId, 2)
  assert.equal(leader.leader, leader.memberId)
  assert.deepEqual(leader.members.map(m => m.metadata.toString()).sort(), ['a', 'b'])
  assert.deepEqual(follower.members, [])
  assert.equal(share, 'p1')
  assert.equal(machine.state, 'Stable')
})

test('a new member must first request its member id, and then join with it', () => {
  const g = group()
  const refused = g.join('a', { canLearnId: true }).result!
  assert.equal(refused.errorCode, errorCode.MEMBER_ID_REQUIRED)
  assert.equal(
    g.join('a', { memberId: refused.memberId, canLearnId: true }).result!.errorCode,
    errorCode.NONE,
  )
  assert.equal(g.join('b', { memberId: 'made-up' }).result!.errorCode, errorCode.UNKNOWN_MEMBER_ID)
})

test('a member that sends no heartbeats is removed, and the others rebalance', () => {
  const g = twoMembers()
  for (let i = 0; i < 11; i++) {
    g.elapse(1000)
    g.heartbeat(g.leader)
  }
  assert.equal(g.machine.members.size, 1)
  assert.equal(g.heartbeat(g.leader), errorCode.REBALANCE_IN_PROGRESS)
  const alone = g.join('a', { memberId: g.leader.memberId }).result!
  assert.equal(alone.generationId, 3)
  assert.equal(alone.members.length, 1)
})

test('a member that does not rejoin in time is removed from the group', () => {
  const g = twoMembers()
  const third = g.join('c')
  assert.equal(third.result, null)
  const rejoined = g.join('b', { memberId: g.follower.memberId })
  for (let i = 0; i < 31; i++) {
    g.elapse(1000)
    g.heartbeat(g.leader)
  }
  assert.equal(third.result!.generationId, 3)
  assert.equal(rejoined.result!.leader, g.follower.memberId)
  assert.equal(g.heartbeat(g.leader), errorCode.UNKNOWN_MEMBER_ID)
})

test('when a member leaves, the others rebalance immediately', () => {
  const g = twoMembers()
  assert.equal(g.machine.leave(g.follower.memberId, null, g.now()), errorCode.NONE)
  assert.equal(g.heartbeat(g.leader), errorCode.REBALANCE_IN_PROGRESS)
  assert.equal(g.machine.leave(g.follower.memberId, null, g.now()), errorCode.UNKNOWN_MEMBER_ID)
})

test('an offset commit with an old generation or an unknown member id is refused', () => {
  const g = twoMembers()
  const check = (memberId: string, generation: number) =>
    g.machine.checkCommit(memberId, null, generation, g.now())
  assert.equal(check(g.leader.memberId, 2), errorCode.NONE)
  assert.equal(check(g.leader.memberId, 1), errorCode.ILLEGAL_GENERATION)
  assert.equal(check('', -1), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(check('stranger', 2), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(group().machine.checkCommit('', null, -1, 0), errorCode.NONE)
})

test('a restarted static member keeps its assignment without a rebalance, and its old member id is fenced', () => {
  const g = group()
  const first = g.join('a', { groupInstanceId: 'one' }).result!
  g.sync(first, { [first.memberId]: 'all' })
  assert.equal(g.machine.state, 'Stable')
  const back = g.join('a', { groupInstanceId: 'one' }).result!
  assert.equal(back.generationId, first.generationId)
  assert.notEqual(back.memberId, first.memberId)
  assert.equal(back.skipAssignment, true)
  assert.equal(g.sync(back).result!.assignment.toString(), 'all')
  assert.equal(g.machine.heartbeat(first.memberId, 'one', 1, g.now()), errorCode.FENCED_INSTANCE_ID)
})

test('a member without a common protocol, or with too short a session timeout, cannot join', () => {
  const g = twoMembers()
  assert.equal(
    g.join('c', { protocols: [{ name: 'other', metadata: Buffer.alloc(0) }] }).result!.errorCode,
    errorCode.INCONSISTENT_GROUP_PROTOCOL,
  )
  assert.equal(
    g.join('c', { protocolType: 'connect' }).result!.errorCode,
    errorCode.INCONSISTENT_GROUP_PROTOCOL,
  )
  assert.equal(g.join('c', { sessionTimeoutMs: 10 }).result!.errorCode, errorCode.INVALID_SESSION_TIMEOUT)
})

test('an assignment that cannot be stored is discarded, and the group rebalances', () => {
  const g = group()
  const first = g.join('a').result!
  g.failPersisting(errorCode.NOT_COORDINATOR)
  assert.equal(g.sync(first, { [first.memberId]: 'all' }).result!.errorCode, errorCode.NOT_COORDINATOR)
  assert.equal(g.machine.state, 'PreparingRebalance')
})

test('the first members of an empty group wait for others before they start', () => {
  const g = group({ initialDelayMs: 3000 })
  const first = g.join('a')
  g.elapse(2000)
  assert.equal(first.result, null)
  const second = g.join('b')
  g.elapse(3100)
  assert.equal(first.result!.generationId, 1)
  assert.equal(second.result!.generationId, 1)
  assert.equal(first.result!.members.length, 2)
})

test('when the coordinator moves, waiting members are told to look for the new one', () => {
  const g = twoMembers()
  const waiting = g.join('c')
  g.machine.end(errorCode.NOT_COORDINATOR)
  assert.equal(waiting.result!.errorCode, errorCode.NOT_COORDINATOR)
})

test('offsets expire for topics that the members of an active group do not read', () => {
  const g = group()
  const metadata = encodeStored(consumerProtocolSubscription, 1, { topics: ['read'] })
  const member = g.join('a', { protocols: [{ name: 'range', metadata }] }).result!
  g.sync(member, { [member.memberId]: 'all' })
  assert.deepEqual([...g.machine.subscribedTopics()!], ['read'])
  assert.equal(g.machine.unusedSinceMs('read', 5), Number.POSITIVE_INFINITY)
  assert.equal(g.machine.unusedSinceMs('left', 5), 5)
})

test('a transactional commit of an older generation is refused, unless the producer names no member', () => {
  const { machine, leader } = twoMembers()
  const commit = (memberId: string, generation: number) =>
    machine.checkTransactionalCommit(memberId, null, generation)
  assert.equal(commit(leader.memberId, 2), errorCode.NONE)
  assert.equal(commit(leader.memberId, 1), errorCode.ILLEGAL_GENERATION)
  assert.equal(commit('stranger', 2), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(commit('', -1), errorCode.NONE)
})

test('a static member that returns with another subscription causes no rebalance', () => {
  const g = group()
  const leader = g.join('a', { groupInstanceId: 'i1' }).result!
  g.sync(leader, { [leader.memberId]: 'all' })
  const returned = g.join('a', {
    groupInstanceId: 'i1',
    protocols: [{ name: 'range', metadata: Buffer.from('more topics') }],
  }).result!
  assert.equal(returned.generationId, leader.generationId)
  assert.equal(returned.skipAssignment, true)
  assert.equal(g.machine.state, 'Stable')
})

test('a static leader that returns with an old client is not told that it leads', () => {
  const g = group()
  const leader = g.join('a', { groupInstanceId: 'i1' }).result!
  g.sync(leader, { [leader.memberId]: 'all' })
  const returned = g.join('a', { groupInstanceId: 'i1', canSkipAssignment: false }).result!
  assert.equal(returned.leader, leader.memberId)
  assert.notEqual(returned.memberId, leader.memberId)
  assert.deepEqual(returned.members, [])
})

test('the first rebalance does not wait for members that have only got their id', () => {
  const g = group()
  const first = g.join('a', { canLearnId: true }).result!
  assert.equal(g.join('b', { canLearnId: true }).result!.errorCode, errorCode.MEMBER_ID_REQUIRED)
  assert.equal(g.join('a', { memberId: first.memberId }).result!.errorCode, errorCode.NONE)
})

test('a member that has got its id as a dynamic one cannot join as a static one', () => {
  const g = group()
  const { memberId } = g.join('a', { canLearnId: true }).result!
  const refused = g.join('a', { memberId, groupInstanceId: 'i' }).result!
  assert.equal(refused.errorCode, errorCode.UNKNOWN_MEMBER_ID)
  // The id can still be used as intended.
  const joined = g.join('a', { memberId }).result!
  assert.deepEqual(
    joined.members.map(({ groupInstanceId }) => groupInstanceId),
    [null],
  )
})

test('offsets stay in use until the generation that reads them has ended, even if its members ask for other topics', () => {
  const g = group()
  const protocols = (topic: string) => [
    { name: 'range', metadata: encodeStored(consumerProtocolSubscription, 1, { topics: [topic] }) },
  ]
  const first = g.join('a', { protocols: protocols('old') }).result!
  g.sync(first)
  g.join('b', { protocols: protocols('old') })
  assert.deepEqual([...g.machine.subscribedTopics()!], ['old'])
  g.join('a', { memberId: first.memberId, protocols: protocols('new') })
  assert.deepEqual([...g.machine.subscribedTopics()!].sort(), ['new', 'old'])
})
