import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { brokersChanged } from '../../src/controller/broker-changes.ts'
import type { ControllerContext } from '../../src/controller/controller-context.ts'
import type { ControlRequest, Deciding } from '../../src/controller/effects.ts'
import { takeOver } from '../../src/controller/failover.ts'
import { alterReassignment, reassign, reassignmentRequested } from '../../src/controller/reassignment.ts'
import { deletionsRequested, replicasRemoved } from '../../src/controller/topic-deletion.ts'
import {
  paths,
  readTopic,
  writeConfig,
  writePartitionState,
  writeTopic,
} from '../../src/metadata/zookeeper-layout.ts'
import { ask, cluster, kill } from '../controller-world.ts'

test('a reassigned partition keeps its old replicas until the new ones are in sync', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  const partition = context.partition('orders', 0)!
  assert.equal(world.run(reassign(context, partition, [4, 2])).errorCode, errorCode.NONE)
  const assignment = () =>
    readTopic('orders', world.znodes.get(paths.topic('orders'))!.data).partitions.get(0)
  assert.deepEqual(assignment(), { replicas: [4, 2, 1, 3], adding: [4], removing: [1, 3] })
  assert.ok(world.drain().includes('LeaderAndIsr→4 orders-0 leader=1 isr=1,2,3'))
  world.run(ask(context, [1, 2, 3, 4]))
  assert.deepEqual(assignment(), { replicas: [4, 2], adding: [], removing: [] })
  assert.equal(world.state('orders', 0)!.leader, 4)
  assert.deepEqual([...world.state('orders', 0)!.isr].sort(), [2, 4])
  const sent = world.drain()
  assert.ok(sent.includes('StopReplica→1 orders-0 delete') && sent.includes('StopReplica→3 orders-0 delete'))
})

test('a new controller continues a reassignment that another one started', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  world.run(reassign(context, context.partition('orders', 0)!, [4]))
  const successor = world.context({ epoch: 2 })
  world.run(takeOver(successor))
  assert.deepEqual(successor.partition('orders', 0)!.adding, [4])
  world.run(ask(successor, [1, 2, 3, 4]))
  assert.deepEqual(successor.partition('orders', 0)!.replicas, [4])
})

/**
 * The replicas that broker 1 knows after these requests. It ignores a state whose leader epoch it has
 * already.
 */
function replicasKnownAfter(requests: readonly ControlRequest[]): readonly number[] {
  let known: { leaderEpoch: number; replicas: readonly number[] } = { leaderEpoch: 0, replicas: [1, 2, 3] }
  for (const request of requests) {
    if (request.api !== 'LeaderAndIsr' || request.broker !== 1) continue
    for (const { partitionStates } of request.body.topicStates)
      for (const state of partitionStates) if (state.leaderEpoch > known.leaderEpoch) known = state
  }
  return known.replicas
}

type Step = (context: ControllerContext) => Deciding<unknown>

const moveTo =
  (target: readonly number[] | null): Step =>
  context =>
    reassign(context, context.partition('orders', 0), target)

test('wherever a controller stops while it reassigns a partition, the next one tells the leader which replicas there are', () => {
  const changes: Record<string, Step[]> = {
    start: [moveTo([4, 1, 2])],
    'other target': [moveTo([4, 1, 2]), moveTo([5, 1, 2])],
    cancellation: [moveTo([4, 1, 2]), moveTo(null)],
    completion: [moveTo([4, 1, 2]), context => ask(context, [1, 2, 3, 4])],
  }
  for (const [name, steps] of Object.entries(changes))
    for (const areRequestsLost of [false, true])
      for (let count = 0, isOver = false; !isOver; count++) {
        const { world, context } = cluster()
        for (const id of [4, 5]) world.broker(id)
        world.run(brokersChanged(context))
        for (const step of steps.slice(0, -1)) world.run(step(context))
        const delivered = [...world.sent]
        isOver = world.runPart(steps.at(-1)!(context), count)
        if (areRequestsLost) world.sent = delivered
        world.run(takeOver(world.context({ epoch: 2 })))
        const stored = readTopic('orders', world.znodes.get(paths.topic('orders'))!.data)
        const { replicas } = stored.partitions.get(0)!
        assert.deepEqual(replicasKnownAfter(world.sent), replicas, `${name}, stopped after ${count} effects`)
      }
})

test('a new controller tells the leader of a reassignment that an Apache controller had only stored when it stopped', () => {
  const { world, context } = cluster()
  world.broker(4)
  const { topicId } = context.topics.get('orders')!
  const partitions = new Map([[0, { replicas: [4, 1, 2, 3], adding: [4], removing: [3] }]])
  world.put(paths.topic('orders'), writeTopic({ topicId, partitions }))
  world.run(takeOver(world.context({ epoch: 2 })))
  assert.deepEqual(replicasKnownAfter(world.sent), [4, 1, 2, 3])
})

test('a reassignment keeps an eligible replica while the new one is the only in-sync replica', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  world.put(paths.config('topics', 'orders'), writeConfig({ 'min.insync.replicas': '2' }))
  world.run(alterReassignment(context, 'orders', 0, [4, 1, 2]))
  const replicasWith = (isr: number[], eligibleLeaders: number[], epoch: number) => {
    const state = { ...world.state('orders', 0)!, leader: 4, isr, eligibleLeaders }
    world.put(paths.partitionState('orders', 0), writePartitionState(state))
    const successor = world.context({ epoch })
    world.run(takeOver(successor))
    return successor.partition('orders', 0)!.replicas
  }
  assert.deepEqual(replicasWith([4], [3], 2), [4, 1, 2, 3])
  assert.deepEqual(replicasWith([4, 1], [], 3), [4, 1, 2])
})

test('a reassignment through the API replaces the one that an old tool has written to ZooKeeper, for the next controller too', () => {
  const { world, context } = cluster()
  for (const id of [4, 5]) world.broker(id)
  world.run(brokersChanged(context))
  const partitions = [{ topic: 'orders', partition: 0, replicas: [1, 4] }]
  world.put(paths.reassignPartitions, JSON.stringify({ version: 1, partitions }))
  world.run(reassignmentRequested(context))
  world.run(alterReassignment(context, 'orders', 0, [1, 5]))
  const successor = world.context({ epoch: 2 })
  world.run(takeOver(successor))
  world.run(reassignmentRequested(successor))
  assert.deepEqual(successor.partition('orders', 0)!.target, [1, 5])
})

test('a reassignment continues undisturbed when its target is submitted again', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  world.run(alterReassignment(context, 'orders', 0, [1, 4]))
  const { leaderEpoch } = world.state('orders', 0)!
  world.run(alterReassignment(context, 'orders', 0, [1, 4]))
  assert.equal(world.state('orders', 0)!.leaderEpoch, leaderEpoch)
})

/** A cluster in which `orders` is being reassigned from brokers 1,2,3 to 4,5,1, and only 4 has caught up. */
function movingCluster(): ReturnType<typeof cluster> {
  const { world, context } = cluster()
  for (const id of [4, 5]) world.broker(id)
  world.run(brokersChanged(context))
  world.run(reassign(context, context.partition('orders', 0), [4, 5, 1]))
  world.run(ask(context, [1, 2, 3, 4]))
  return { world, context }
}

test('another replica leads when the cancellation of a reassignment takes the leader away', () => {
  const { world, context } = movingCluster()
  kill(world, context, 1)
  assert.equal(world.state('orders', 0)!.leader, 4)
  world.run(reassign(context, context.partition('orders', 0), null))
  const { leader, isr } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: 2, isr: [2, 3] })
  assert.ok(world.drain().includes('StopReplica→4 orders-0 delete'))
})

test('if a controller stops while it cancels a reassignment, the next one replaces a leader that is no longer a replica', () => {
  const { world, context } = movingCluster()
  kill(world, context, 1)
  world.topic('orders', { 0: [1, 2, 3] })
  world.run(takeOver(world.context({ epoch: 2 })))
  const { leader, isr } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: 2, isr: [2, 3] })
})

test('a reassignment cannot be cancelled while only its new replicas are in sync', () => {
  const { world, context } = movingCluster()
  kill(world, context, 1, 2, 3)
  const { errorCode: code } = world.run(reassign(context, context.partition('orders', 0), null))
  assert.equal(code, errorCode.INVALID_REPLICA_ASSIGNMENT)
  assert.ok(!world.drain().includes('StopReplica→4 orders-0 delete'))
  assert.equal(world.state('orders', 0)!.leader, 4)
})

test('deleting a topic during a reassignment deletes both the old and the new replicas', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  world.run(reassign(context, context.partition('orders', 0), [2, 3, 4]))
  world.drain()
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  const deletions = world.drain().filter(text => text.endsWith('orders-0 delete'))
  assert.deepEqual(
    deletions.map(text => text.split(' ')[0]).sort(),
    [1, 2, 3, 4].map(id => `StopReplica→${id}`),
  )
  const partition = context.partition('orders', 0)!
  for (const id of [1, 2, 3, 4]) world.run(replicasRemoved(context, id, [partition], []))
  assert.equal(world.znodes.has(paths.topic('orders')), false)
})
