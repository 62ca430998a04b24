import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { brokerChanged, brokersChanged } from '../../src/controller/broker-changes.ts'
import { elect, rebalanceLeaders } from '../../src/controller/elections.ts'
import { takeOver } from '../../src/controller/failover.ts'
import { reassign } from '../../src/controller/reassignment.ts'
import { topicsChanged } from '../../src/controller/topic-changes.ts'
import { deletionsRequested, replicasRemoved } from '../../src/controller/topic-deletion.ts'
import { paths } from '../../src/metadata/zookeeper-layout.ts'
import { cluster, kill, start, World } from '../controller-world.ts'

function stateOf(leader: number, isr: number[]): string {
  return JSON.stringify({ version: 1, leader, leader_epoch: 3, controller_epoch: 1, isr })
}

/** Ten partitions that broker 1 should lead. Broker 2 leads the first `misplaced` of them. */
function imbalanced(misplaced: number, isr = [1, 2]) {
  const world = new World()
  for (const id of [1, 2]) world.broker(id)
  const indexes = [...Array(10).keys()]
  world.topic('orders', Object.fromEntries(indexes.map(index => [index, [1, 2]])))
  for (const index of indexes)
    world.put(paths.partitionState('orders', index), index < misplaced ? stateOf(2, isr) : stateOf(1, [1, 2]))
  const context = world.context()
  world.run(takeOver(context))
  const misplacedNow = () => indexes.filter(index => world.state('orders', index)!.leader !== 1).length
  return { world, context, misplacedNow }
}

test('a requested election says whether it was needed and possible', () => {
  const { world, context } = cluster()
  const partition = context.partition('orders', 0)!
  const ask = (kind: 'preferred' | 'unclean') => [...world.run(elect(context, [partition], kind)).values()][0]
  assert.equal(ask('preferred'), errorCode.ELECTION_NOT_NEEDED)
  assert.equal(ask('unclean'), errorCode.ELECTION_NOT_NEEDED)
  kill(world, context, 1)
  assert.equal(ask('preferred'), errorCode.PREFERRED_LEADER_NOT_AVAILABLE)
  world.broker(1)
  world.run(brokersChanged(context))
  assert.equal(ask('preferred'), errorCode.PREFERRED_LEADER_NOT_AVAILABLE, 'it is not in sync yet')
  world.put(paths.partitionState('orders', 0), stateOf(2, [1, 2, 3]))
  assert.equal(ask('preferred'), errorCode.NONE)
  assert.equal(world.state('orders', 0)!.leader, 1)
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  assert.equal(ask('preferred'), errorCode.UNKNOWN_TOPIC_OR_PARTITION)
})

test('leadership returns to preferred replicas when a broker’s leader imbalance exceeds the limit', () => {
  for (const [misplaced, left] of [
    [1, 1],
    [2, 0],
  ] as const) {
    const { world, context, misplacedNow } = imbalanced(misplaced)
    world.run(rebalanceLeaders(context))
    assert.equal(misplacedNow(), left)
  }
})

test('leadership does not return to replicas that are out of sync, being reassigned or being deleted', () => {
  const outOfSync = imbalanced(5, [2])
  outOfSync.world.run(rebalanceLeaders(outOfSync.context))
  assert.equal(outOfSync.misplacedNow(), 5)

  const moving = imbalanced(5)
  moving.world.broker(3)
  moving.world.run(brokersChanged(moving.context))
  moving.world.run(reassign(moving.context, moving.context.partition('orders', 0)!, [1, 3]))
  moving.world.run(rebalanceLeaders(moving.context))
  assert.equal(moving.misplacedNow(), 1)

  const deleted = imbalanced(5)
  deleted.world.put(paths.deleteTopic('orders'), null)
  deleted.world.run(deletionsRequested(deleted.context))
  deleted.world.drain()
  deleted.world.run(rebalanceLeaders(deleted.context))
  assert.deepEqual(deleted.world.drain(), [])
})

test('brokers learn of new addresses, but only if something has changed', () => {
  const { world, context } = cluster()
  const change = () => {
    world.run(brokerChanged(context, 2))
    return world.drain()
  }
  assert.deepEqual(change(), [])
  const moved = `${world.znodes.get(paths.broker(2))!.data}`.replace('host2', 'elsewhere')
  world.put(paths.broker(2), moved)
  assert.deepEqual(change(), ['UpdateMetadata→1', 'UpdateMetadata→2', 'UpdateMetadata→3'])
  assert.match(JSON.stringify(context.brokers.get(2)), /elsewhere/)
  // A new registration means that the broker has restarted, which is more than a new address.
  world.broker(2)
  assert.deepEqual(change(), [])
  assert.match(JSON.stringify(context.brokers.get(2)), /elsewhere/)
  world.znodes.delete(paths.broker(2))
  assert.deepEqual(change(), [])
  world.broker(9)
  world.run(brokerChanged(context, 9))
  assert.equal(context.brokers.has(9), false)
})

test('a registration that cannot be read is left out', () => {
  const { world, context } = cluster()
  world.put(paths.broker(7), null)
  world.put(paths.broker(8), 'no JSON')
  world.broker(9)
  world.run(brokersChanged(context))
  assert.deepEqual([...context.brokers.keys()].sort(), [1, 2, 3, 9])
  assert.match(world.notes.join(), /Ignoring broker 8/)
})

test('a leader stays, in the same epoch, while other brokers come and go', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  kill(world, context, 4)
  assert.equal(world.state('orders', 0)!.leaderEpoch, 0)
  kill(world, context, 3)
  const { leader, isr, leaderEpoch } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr, leaderEpoch }, { leader: 1, isr: [1, 2], leaderEpoch: 1 })
})

test('a broker that dies after it has deleted its replica does not delay the deletion of the topic', () => {
  const { world, context } = cluster()
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  const partition = context.partition('orders', 0)!
  world.run(replicasRemoved(context, 1, [partition], []))
  kill(world, context, 1)
  for (const broker of [2, 3]) world.run(replicasRemoved(context, broker, [partition], []))
  assert.equal(world.znodes.has(paths.topic('orders')), false)
})

test('a lost follower changes nothing for the last in-sync replica and for complete ones (KIP-966)', () => {
  const { world, context } = cluster({ minIsr: 2 })
  kill(world, context, 3)
  kill(world, context, 2)
  const summary = () => {
    const { leader, isr, eligibleLeaders } = world.state('orders', 0)!
    return { leader, isr, eligibleLeaders }
  }
  assert.deepEqual(summary(), { leader: 1, isr: [1], eligibleLeaders: [2] })
  world.broker(3, { mayLackRecords: true })
  world.run(brokersChanged(context))
  assert.deepEqual(summary(), { leader: 1, isr: [1], eligibleLeaders: [2] })
  world.broker(2, { mayLackRecords: true })
  world.run(brokersChanged(context))
  assert.deepEqual(summary(), { leader: 1, isr: [1], eligibleLeaders: [] })
})

test('an election gives up, and says why, if the state keeps changing concurrently', () => {
  const { world, context } = cluster()
  world.beforeWrite = write => {
    if (write.op === 'set') world.put(write.path, stateOf(1, [1, 2, 3]))
  }
  kill(world, context, 1)
  assert.match(
    world.notes.join(),
    /Could not elect a leader for orders-0: its state was changed concurrently \d+ times/,
  )
})

test('a replica that may have lost records leads if no other is known to be complete', () => {
  const { world, context } = cluster()
  kill(world, context, 3, 2)
  kill(world, context, 1)
  start(world, context, 1, { mayLackRecords: true })
  const { leader, isr } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: 1, isr: [1] })
})

test('a controller continues with the state of a new partition that it had stored before the connection broke', () => {
  const { world, context } = cluster()
  world.beforeWrite = write => {
    if (write.op === 'create' && write.path.endsWith('/state')) world.put(write.path, write.data)
  }
  world.topic('new', { 0: [2, 3] })
  world.run(topicsChanged(context))
  assert.deepEqual([world.state('new', 0)!.leader, world.state('new', 0)!.isr], [2, [2, 3]])
  assert.doesNotMatch(world.notes.join(), /Could not elect/)
  assert.ok(world.drain().some(text => text.startsWith('LeaderAndIsr→2 new-0 leader=2')))
})

test('a replica is eligible under the derived minimum only while all brokers apply that', () => {
  const world = new World()
  for (const id of [1, 2, 3]) world.broker(id, { derivesMinIsr: true })
  world.topic('orders', { 0: [1, 2, 3], 1: [1, 2] })
  const context = world.context()
  world.run(takeOver(context))
  const eligible = () => [0, 1].map(index => world.state('orders', index)!.eligibleLeaders)
  kill(world, context, 3)
  kill(world, context, 2)
  assert.deepEqual(eligible(), [[2], []])
  world.broker(4)
  world.run(brokersChanged(context))
  assert.deepEqual(eligible(), [[], []])
})
