import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { Chance } from '@vivarium/simulator'
import { assignors, type Partitions } from '../../src/groups/consumer/assignors.ts'
import {
  checkOffsetsAccess,
  type Heartbeat,
  heartbeat,
  pause,
  without,
} from '../../src/groups/consumer/consumer-group.ts'
import { type ConsumerGroup, emptyGroup, joining, stateOf } from '../../src/groups/consumer/group-state.ts'
import { changesBetween, replayed } from '../../src/groups/consumer/stored-group.ts'

/** Makes a topic's id from its name. */
const idOf = (topic: string) => topic.padEnd(22, 'A')

/** A group and its topics. */
function world(partitionCounts: Record<string, number>) {
  let group: ConsumerGroup = emptyGroup
  const beat = (memberId: string, memberEpoch: number, fields: Partial<Heartbeat> = {}) => {
    const decision = heartbeat(
      group,
      {
        memberId,
        memberEpoch,
        instanceId: null,
        rackId: null,
        clientId: memberId,
        clientHost: '/127.0.0.1',
        rebalanceTimeoutMs: null,
        topicNames: memberEpoch === joining ? Object.keys(partitionCounts) : null,
        assignor: null,
        topicRegex: null,
        owned: memberEpoch === joining ? new Set() : null,
        classic: null,
        ...fields,
      },
      {
        hasChanged: true,
        find: name =>
          name in partitionCounts ? { id: idOf(name), partitionCount: partitionCounts[name]! } : null,
        matching: regex => Object.keys(partitionCounts).filter(name => new RegExp(`^${regex}$`).test(name)),
      },
      { assignors: ['uniform', 'range'], maxSize: 100 },
    )
    if (typeof decision === 'number') return decision
    group = decision.group
    return decision.member
  }
  const member = (...request: Parameters<typeof beat>) => {
    const found = beat(...request)
    assert.ok(typeof found === 'object', `error ${found}`)
    return found
  }
  const change = (next: (group: ConsumerGroup) => ConsumerGroup) => {
    group = next(group)
  }
  return { beat, member, change, state: () => stateOf(group), group: () => group }
}

/** For example `t 0`. */
const partitions = (...names: string[]): Partitions => new Set(names.map(name => name.replace(/^\w+/, idOf)))

test('a partition moves to a new member only after its owner has revoked it', () => {
  const { member, state } = world({ t: 2 })
  const first = member('a', joining)
  assert.deepEqual(first.assigned, partitions('t 0', 't 1'))
  const second = member('b', joining)
  assert.deepEqual([second.state, second.assigned], ['unreleased', partitions()])
  const asked = member('a', first.epoch, { owned: first.assigned })
  assert.deepEqual([asked.state, asked.epoch, asked.assigned.size], ['unrevoked', first.epoch, 1])
  assert.equal(member('b', second.epoch).assigned.size, 0)
  assert.equal(state(), 'Reconciling')
  assert.equal(member('a', asked.epoch, { owned: asked.assigned }).epoch, second.epoch)
  assert.equal(member('b', second.epoch).assigned.size, 1)
  assert.equal(state(), 'Stable')
})

test('a member that missed the last response may retry its heartbeat; one with an unknown epoch is fenced', () => {
  const { beat, member } = world({ t: 1 })
  const first = member('a', joining)
  member('b', joining)
  const moved = member('a', first.epoch, { owned: first.assigned })
  assert.equal(member('a', first.epoch, { owned: first.assigned }).epoch, moved.epoch)
  assert.equal(beat('a', moved.epoch + 1), errorCode.FENCED_MEMBER_EPOCH)
  assert.equal(beat('stranger', 3), errorCode.UNKNOWN_MEMBER_ID)
})

test('a static member that returns gets its partitions back, without effect on the others', () => {
  const { beat, member, change, group } = world({ t: 4 })
  const before = member('a1', joining, { instanceId: 'i' })
  assert.equal(beat('a2', joining, { instanceId: 'i' }), errorCode.UNRELEASED_INSTANCE_ID)
  const { epoch } = group()
  change(now => pause(now, before))
  const returned = member('a2', joining, { instanceId: 'i' })
  assert.deepEqual([returned.assigned, group().epoch], [before.assigned, epoch])
  assert.equal(beat('a1', before.epoch, { instanceId: 'i' }), errorCode.FENCED_INSTANCE_ID)
})

test('only the members of the current epoch commit offsets', () => {
  const { member, group } = world({ t: 1 })
  assert.equal(checkOffsetsAccess(group(), '', -1), errorCode.NONE)
  const { epoch } = member('a', joining)
  assert.equal(checkOffsetsAccess(group(), 'a', epoch), errorCode.NONE)
  assert.equal(checkOffsetsAccess(group(), 'a', epoch - 1), errorCode.STALE_MEMBER_EPOCH)
  assert.equal(checkOffsetsAccess(group(), '', -1), errorCode.UNKNOWN_MEMBER_ID)
})

test('the uniform assignor moves no more partitions than needed', () => {
  const counts = new Map([[idOf('t'), 10]])
  const subscriber = (id: string, target: Partitions) => ({
    id,
    instanceId: null,
    topicIds: new Set([idOf('t')]),
    target,
  })
  const before = assignors.uniform!([subscriber('a', partitions()), subscriber('b', partitions())], counts)
  const after = assignors.uniform!(
    ['a', 'b', 'c'].map(id => subscriber(id, before.get(id) ?? partitions())),
    counts,
  )
  assert.deepEqual([...after.values()].map(({ size }) => size).sort(), [3, 3, 4])
  for (const id of ['a', 'b']) assert.ok(after.get(id)!.isSubsetOf(before.get(id)!))
})

test('the range assignor co-partitions topics of the same size', () => {
  const counts = new Map([
    [idOf('orders'), 3],
    [idOf('payments'), 3],
  ])
  const members = ['a', 'b'].map(id => ({
    id,
    instanceId: null,
    topicIds: new Set(counts.keys()),
    target: partitions(),
  }))
  const [first] = assignors.range!(members, counts).values()
  assert.deepEqual(first, partitions('orders 0', 'orders 1', 'payments 0', 'payments 1'))
})

test('no partition ever has two owners, and in the end each has one', () => {
  for (let seed = 1; seed <= 60; seed++) {
    const chance = new Chance(seed)
    const counts: Record<string, number> = { t: chance.between(1, 8), u: chance.between(1, 8) }
    const { beat, change, state, group } = world(counts)
    let stored = emptyGroup
    const store = (before: ConsumerGroup) => {
      for (const { key, value } of changesBetween('g', before, group())) stored = replayed(stored, key, value)
    }
    /** The epoch and the partitions that each client believes it has. */
    const clients = new Map<string, { epoch: number; owned: Partitions }>()
    const act = (id: string, lossRate: number) => {
      const client = clients.get(id)!
      const before = group()
      const answer = beat(id, client.epoch, {
        owned: client.owned,
        ...(client.epoch === joining && { topicNames: chance.pick([['t'], ['t', 'u'], ['u']]) }),
      })
      store(before)
      if (chance.happens(lossRate)) return
      if (typeof answer === 'number') clients.set(id, { epoch: joining, owned: partitions() })
      else clients.set(id, { epoch: answer.epoch, owned: answer.assigned })
      const all = [...clients.values()].flatMap(({ owned }) => [...owned])
      assert.equal(new Set(all).size, all.length, `seed ${seed}: ${all}`)
    }
    for (let step = 0; step < 150; step++) {
      const id = chance.pick(['a', 'b', 'c', 'd'])
      if (!clients.has(id)) clients.set(id, { epoch: joining, owned: partitions() })
      else if (chance.happens(0.05)) {
        clients.delete(id)
        const before = group()
        change(now => without(now, id))
        store(before)
        continue
      } else if (chance.happens(0.02)) counts.t!++
      act(id, 0.1)
    }
    for (let round = 0; round < 10; round++) for (const id of clients.keys()) act(id, 0)
    if (clients.size > 0) assert.equal(state(), 'Stable', `seed ${seed}`)
    // Another coordinator restores the group from the records.
    assert.deepEqual(stored, group(), `seed ${seed}`)
  }
})
