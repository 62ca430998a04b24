import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AlterPartitionRequest, errorCode } from '@vivarium/kafka-protocol'
import { alterPartitions } from '../../src/controller/alter-partition.ts'
import { brokersChanged } from '../../src/controller/broker-changes.ts'
import { replicasStopped } from '../../src/controller/control-answers.ts'
import { shutDownBroker } from '../../src/controller/controlled-shutdown.ts'
import type { ControllerContext } from '../../src/controller/controller-context.ts'
import { reassign, reassignmentRequested } from '../../src/controller/reassignment.ts'
import { topicChanged, topicsChanged } from '../../src/controller/topic-changes.ts'
import { deletionsRequested } from '../../src/controller/topic-deletion.ts'
import { paths, readTopic } from '../../src/metadata/zookeeper-layout.ts'
import { cluster, kill, type World } from '../controller-world.ts'

/** Asks for another ISR of orders-0, as its leader does. */
function askFor(
  context: ControllerContext,
  isr: readonly { brokerId: number; brokerEpoch?: number }[],
  { version = 3, topicName = 'orders' } = {},
) {
  const { leadership } = context.partition('orders', 0)!
  const request: AlterPartitionRequest = {
    brokerId: leadership!.leader,
    brokerEpoch: context.brokers.get(leadership!.leader)!.epoch,
    topics: [
      {
        topicName,
        topicId: context.topics.get(topicName)?.topicId ?? 'unknown'.padEnd(22, 'A'),
        partitions: [
          {
            partitionIndex: 0,
            leaderEpoch: leadership!.leaderEpoch,
            newIsr: isr.map(({ brokerId }) => brokerId),
            newIsrWithEpochs: isr.map(({ brokerId, brokerEpoch = -1 }) => ({ brokerId, brokerEpoch })),
            leaderRecoveryState: 0,
            partitionEpoch: leadership!.partitionEpoch,
          },
        ],
      },
    ],
  }
  return alterPartitions(context, request, version)
}

/** Answers all StopReplica requests that were sent. `codes` are errors by broker. */
function answerStops(world: World, context: ControllerContext, codes: Record<number, number> = {}): void {
  const sent = world.sent
  world.sent = []
  for (const request of sent)
    if (request.api === 'StopReplica')
      world.run(
        replicasStopped(context, context.brokers.get(request.broker)!, request, {
          errorCode: codes[request.broker] ?? errorCode.NONE,
          partitionErrors: [],
        }),
      )
}

test('reassignments that an old tool has written to ZooKeeper are executed, and leave its list when they are done', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  const move = (topic: string, replicas: number[]) => ({ topic, partition: 0, replicas })
  const partitions = [move('orders', [1, 4]), move('missing', [1])]
  world.put(paths.reassignPartitions, JSON.stringify({ version: 1, partitions }))
  world.run(reassignmentRequested(context))
  assert.match(world.notes.join(), /Refused to reassign missing-0/)
  const list = JSON.parse(`${world.znodes.get(paths.reassignPartitions)!.data}`)
  assert.deepEqual(list.partitions, [move('orders', [1, 4])])
  world.run(
    askFor(
      context,
      [1, 2, 3, 4].map(brokerId => ({ brokerId })),
    ),
  )
  assert.deepEqual(context.partition('orders', 0)!.replicas, [1, 4])
  assert.equal(world.znodes.has(paths.reassignPartitions), false)
})

test('added partitions get leaders, unless their topic is being deleted', () => {
  const { world, context } = cluster()
  const add = (partitions: Record<string, number[]>) => {
    const topic = JSON.parse(`${world.znodes.get(paths.topic('orders'))!.data}`)
    world.put(
      paths.topic('orders'),
      JSON.stringify({ ...topic, partitions: { ...topic.partitions, ...partitions } }),
    )
    world.run(topicChanged(context, 'orders'))
    return world.drain()
  }
  assert.deepEqual(add({}), [])
  add({ 1: [2, 3], 2: [9] })
  assert.equal(world.state('orders', 1)!.leader, 2)
  assert.equal(world.state('orders', 2), null)
  assert.match(world.notes.join(), /orders-2 has no live replica among 9/)
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  add({ 3: [1] })
  const stored = readTopic('orders', world.znodes.get(paths.topic('orders'))!.data)
  assert.deepEqual([...stored.partitions.keys()], [0, 1, 2])
})

test('a topic is gone when all brokers have answered that their replicas are, and is kept while one fails', () => {
  for (const code of [errorCode.NONE, errorCode.KAFKA_STORAGE_ERROR]) {
    const { world, context } = cluster()
    world.put(paths.deleteTopic('orders'), null)
    world.run(deletionsRequested(context))
    answerStops(world, context, { 3: code })
    assert.equal(world.znodes.has(paths.topic('orders')), code !== errorCode.NONE)
  }
})

test('a replica joins the ISR only if its broker has not restarted since the leader saw it (KIP-903)', () => {
  const { world, context } = cluster()
  world.run(askFor(context, [{ brokerId: 1 }]))
  const code = (brokerEpoch: number, version: number) =>
    world.run(askFor(context, [{ brokerId: 1 }, { brokerId: 2, brokerEpoch }], { version })).outcomes[0]!
      .errorCode
  const { epoch } = context.brokers.get(2)!
  assert.equal(code(epoch - 1, 3), errorCode.INELIGIBLE_REPLICA)
  assert.equal(code(epoch, 3), errorCode.NONE)
  kill(world, context, 3)
  const withDead = (version: number) =>
    world.run(askFor(context, [{ brokerId: 1 }, { brokerId: 3 }], { version })).outcomes[0]!
  assert.equal(withDead(2).errorCode, errorCode.INELIGIBLE_REPLICA)
  assert.equal(withDead(1).errorCode, errorCode.OPERATION_NOT_ATTEMPTED)
  assert.equal(withDead(1).leadership, null)
})

test('a leader that asks about an unknown topic gets the error of its version', () => {
  const { world, context } = cluster()
  const code = (version: number) =>
    world.run(askFor(context, [{ brokerId: 1 }], { version, topicName: 'missing' })).outcomes[0]!.errorCode
  assert.equal(code(1), errorCode.UNKNOWN_TOPIC_OR_PARTITION)
  assert.equal(code(2), errorCode.UNKNOWN_TOPIC_ID)
})

test('if another client has changed a partition’s state, its leader must retry, and all brokers learn the state', () => {
  const { world, context } = cluster()
  world.beforeWrite = write => {
    world.beforeWrite = null
    world.put(write.path, '{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[1,3]}')
  }
  const [outcome] = world.run(askFor(context, [{ brokerId: 1 }, { brokerId: 2 }])).outcomes
  assert.deepEqual([outcome!.errorCode, outcome!.leadership], [errorCode.INVALID_UPDATE_VERSION, null])
  assert.deepEqual(
    world.drain(),
    [1, 2, 3].map(id => `UpdateMetadata→${id} orders-0 leader=1 isr=1,3`),
  )
})

test('a reassignment completes although the response to the write of its last ISR was lost', () => {
  const { world, context } = cluster()
  world.broker(4)
  world.run(brokersChanged(context))
  const partition = context.partition('orders', 0)!
  world.run(reassign(context, partition, [1, 2, 4]))
  world.beforeWrite = write => {
    world.beforeWrite = null
    if ('data' in write) world.put(write.path, write.data)
  }
  const isr = [1, 2, 3, 4].map(brokerId => ({ brokerId }))
  assert.equal(world.run(askFor(context, isr)).outcomes[0]!.errorCode, errorCode.NONE)
  assert.deepEqual(partition.replicas, [1, 2, 4])
})

test('a controlled shutdown does not wait for partitions without another replica', () => {
  const { world, context } = cluster()
  world.topic('single', { 0: [1] })
  world.run(topicsChanged(context))
  const { epoch } = context.brokers.get(1)!
  const stop = (broker: number, brokerEpoch: number) =>
    world.run(shutDownBroker(context, broker, brokerEpoch))
  assert.equal(stop(1, epoch - 1).errorCode, errorCode.STALE_BROKER_EPOCH)
  assert.equal(stop(9, -1).errorCode, errorCode.BROKER_NOT_AVAILABLE)
  assert.deepEqual(stop(1, -1), { errorCode: errorCode.NONE, remaining: [] })
  assert.equal(world.state('single', 0)!.leader, 1)
})
