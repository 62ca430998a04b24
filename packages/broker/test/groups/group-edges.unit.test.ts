import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { group, twoMembers } from './group-in-virtual-time.ts'

// Edge cases of classic consumer groups.

test('an empty group takes no member without a protocol', () => {
  const g = group()
  assert.equal(g.join('a', { protocols: [] }).result!.errorCode, errorCode.INCONSISTENT_GROUP_PROTOCOL)
  assert.equal(g.join('a', { protocolType: '' }).result!.errorCode, errorCode.INCONSISTENT_GROUP_PROTOCOL)
  assert.equal(g.machine.members.size, 0)
})

test('each new member extends the initial rebalance delay, up to the rebalance timeout', () => {
  const g = group({ initialDelayMs: 3000 })
  const first = g.join('a', { rebalanceTimeoutMs: 5000 })
  g.elapse(2000)
  g.join('b', { rebalanceTimeoutMs: 5000 })
  g.elapse(2000)
  assert.equal(first.result, null, 'two more seconds are too short')
  g.join('c', { rebalanceTimeoutMs: 5000 })
  g.elapse(900)
  assert.equal(first.result, null)
  g.elapse(100)
  assert.equal(first.result!.members.length, 3)
})

test('a follower that rejoins unchanged gets its assignment again, without a rebalance', () => {
  const g = twoMembers()
  const again = g.join('b', { memberId: g.follower.memberId }).result!
  assert.deepEqual([again.errorCode, again.generationId], [errorCode.NONE, 2])
  assert.equal(g.machine.state, 'Stable')
})

test('a follower that rejoins with another subscription starts a rebalance; so does the leader in any case', () => {
  const changed = twoMembers()
  const protocols = [{ name: 'range', metadata: Buffer.from('b, with more topics') }]
  assert.equal(changed.join('b', { memberId: changed.follower.memberId, protocols }).result, null)
  assert.equal(changed.heartbeat(changed.leader), errorCode.REBALANCE_IN_PROGRESS)
  const led = twoMembers()
  assert.equal(led.join('a', { memberId: led.leader.memberId }).result, null)
  assert.equal(led.heartbeat(led.follower), errorCode.REBALANCE_IN_PROGRESS)
})

test('an assignment that is not complete is forgotten when a rebalance begins', () => {
  const g = group()
  const first = g.join('a').result!
  g.join('b')
  const leader = g.join('a', { memberId: first.memberId }).result!
  const waiting = g.sync(leader, {}, 1)
  assert.equal(waiting.result!.errorCode, errorCode.ILLEGAL_GENERATION)
  g.machine.rebalance(g.now())
  assert.ok([...g.machine.members].every(({ assignment }) => assignment.length === 0))
})

test('members that do not ask for their assignment in time are removed', () => {
  const g = group()
  const first = g.join('a', { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 20_000 }).result!
  const second = g.join('b', { sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 20_000 })
  const leader = g.join('a', {
    memberId: first.memberId,
    sessionTimeoutMs: 60_000,
    rebalanceTimeoutMs: 20_000,
  }).result!
  const waiting = g.sync(second.result!)
  g.elapse(19_900)
  assert.equal(g.machine.members.size, 2)
  g.elapse(200)
  assert.deepEqual(
    [...g.machine.members].map(({ id }) => id),
    [second.result!.memberId],
  )
  assert.equal(waiting.result!.errorCode, errorCode.REBALANCE_IN_PROGRESS)
  assert.equal(g.heartbeat(leader), errorCode.UNKNOWN_MEMBER_ID)
})

test('a static member that is down stays in the group during a rebalance, until its session expires', () => {
  const g = group()
  const fixed = g.join('a', { groupInstanceId: 'one', sessionTimeoutMs: 60_000, rebalanceTimeoutMs: 5000 })
    .result!
  g.sync(fixed, { [fixed.memberId]: 'all' })
  g.machine.rebalance(g.now())
  g.elapse(20_000)
  assert.deepEqual([g.machine.state, g.machine.members.size], ['PreparingRebalance', 1])
  g.elapse(300_000)
  assert.deepEqual([g.machine.state, g.machine.members.size], ['Empty', 0])
})

test('a static member can be removed by its instance id alone, and a member by its own id', () => {
  const g = group()
  const fixed = g.join('a', { groupInstanceId: 'one' }).result!
  g.sync(fixed)
  assert.equal(g.machine.leave('', 'two', g.now()), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(g.machine.leave('other', 'one', g.now()), errorCode.FENCED_INSTANCE_ID)
  assert.equal(g.machine.leave('', 'one', g.now()), errorCode.NONE)
  assert.equal(g.machine.members.size, 0)
  assert.equal(g.machine.leave('', null, g.now()), errorCode.UNKNOWN_MEMBER_ID)
})

test('when the leader leaves, another member leads', () => {
  const g = twoMembers()
  g.machine.leave(g.follower.memberId, null, g.now())
  assert.equal(g.machine.leader, g.leader.memberId)
  const other = twoMembers()
  other.machine.leave(other.leader.memberId, null, other.now())
  assert.equal(other.machine.leader, other.follower.memberId)
})

test('non-members can commit offsets only while the group is empty', () => {
  const empty = group()
  const busy = twoMembers()
  const check = (
    g: { machine: typeof empty.machine },
    id: string,
    instance: string | null,
    generation: number,
  ) => g.machine.checkCommit(id, instance, generation, 0)
  assert.equal(check(empty, 'tool', null, -1), errorCode.NONE)
  assert.equal(check(empty, 'tool', null, 0), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(check(busy, 'tool', null, -1), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(check(busy, busy.leader.memberId, null, -1), errorCode.ILLEGAL_GENERATION)
  const transactional = (g: { machine: typeof empty.machine }, id: string, generation: number) =>
    g.machine.checkTransactionalCommit(id, null, generation)
  assert.equal(transactional(empty, 'tool', -1), errorCode.NONE)
  assert.equal(transactional(busy, 'tool', -1), errorCode.UNKNOWN_MEMBER_ID)
  assert.equal(transactional(busy, '', 1), errorCode.UNKNOWN_MEMBER_ID)
})

test('an assignment that is stored after the next rebalance has begun is not given out', () => {
  const g = group()
  const stored: ((code: number) => void)[] = []
  g.persistLater(stored)
  const first = g.join('a').result!
  const waiting = g.sync(first, { [first.memberId]: 'all' })
  g.join('b')
  const again = g.join('a', { memberId: first.memberId }).result!
  assert.equal(waiting.result!.errorCode, errorCode.REBALANCE_IN_PROGRESS)
  stored.shift()!(errorCode.NONE)
  assert.deepEqual([g.machine.state, again.generationId], ['CompletingRebalance', 2])
})

test('a restored group continues with its members, and knows which topics they read', () => {
  const { machine, leader, follower } = twoMembers()
  const restored = group().machine
  const { generation, protocol, leader: led } = machine
  const saved = {
    generation,
    protocol,
    leader: led,
    protocolType: 'consumer',
    stateSinceMs: 7,
    members: [...machine.members],
  }
  restored.restore(saved)
  restored.resume(0)
  assert.deepEqual([restored.state, restored.protocolType, restored.stateSinceMs], ['Stable', 'consumer', 7])
  for (const { memberId } of [leader, follower])
    assert.equal(restored.heartbeat(memberId, null, 2, 0), errorCode.NONE)
  const offsetsOnly = group().machine
  offsetsOnly.restore({ ...saved, protocolType: '', protocol: null, leader: null, members: [] })
  assert.deepEqual(
    [offsetsOnly.state, offsetsOnly.protocolType, offsetsOnly.subscribedTopics()],
    ['Empty', null, null],
  )
})
