import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/kafka-protocol'
import { bugsMetric } from '@vivarium/platform/internal/base'
import { alterPartitions } from '../../src/controller/alter-partition.ts'
import { brokersChanged } from '../../src/controller/broker-changes.ts'
import { leaderAndIsrAnswered } from '../../src/controller/control-answers.ts'
import { shutDownBroker } from '../../src/controller/controlled-shutdown.ts'
import { elect } from '../../src/controller/elections.ts'
import {
  isrsChanged,
  logDirsFailed,
  preferredElectionRequested,
  takeOver,
} from '../../src/controller/failover.ts'
import { allocateProducerIds } from '../../src/controller/producer-id-blocks.ts'
import { topicsChanged } from '../../src/controller/topic-changes.ts'
import { deletionsRequested, replicasRemoved } from '../../src/controller/topic-deletion.ts'
import { suspicionPath } from '../../src/metadata/suspicion-znode.ts'
import { paths } from '../../src/metadata/zookeeper-layout.ts'
import { ask, cluster, kill, respond, start, World } from '../controller-world.ts'

test('a new partition is led by its first live replica, and all live replicas are in sync', () => {
  const { world } = cluster()
  assert.deepEqual(world.state('orders', 0), {
    leader: 1,
    leaderEpoch: 0,
    isr: [1, 2, 3],
    leaderRecoveryState: 0,
    eligibleLeaders: [],
    controllerEpoch: 1,
  })
})

test('a topic that a tool created in ZooKeeper without an id gets one, and its partitions get leaders', () => {
  const { world, context } = cluster()
  world.topic('legacy', { 0: [2, 3], 1: [3, 1] })
  world.run(topicsChanged(context))
  assert.match(world.znodes.get(paths.topic('legacy'))!.data!.toString(), /"topic_id":"topic-id-2/)
  assert.equal(world.state('legacy', 1)!.leader, 3)
  const sent = world.drain()
  assert.equal(sent[0], 'LeaderAndIsr→2 legacy-0 leader=2 isr=2,3')
  assert.equal(sent.filter(text => text.startsWith('UpdateMetadata')).length, 3)
})

test('a broker learns of thousands of new partitions in requests that it can answer in time', () => {
  const { world, context } = cluster()
  world.topic('clicks', Object.fromEntries(Array.from({ length: 1_200 }, (_, index) => [index, [1]])))
  world.run(topicsChanged(context))
  const sizes = world.sent.flatMap(({ api, body }) =>
    api === 'LeaderAndIsr' ? [body.topicStates[0]!.partitionStates.length] : [],
  )
  assert.deepEqual(sizes, [500, 500, 200])
})

test('when a leader dies, the next in-sync replica in assignment order leads with a new leader epoch', () => {
  const { world, context } = cluster()
  const sent = kill(world, context, 1)
  const { leader, isr, leaderEpoch } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr, leaderEpoch }, { leader: 2, isr: [2, 3], leaderEpoch: 1 })
  assert.ok(sent.includes('LeaderAndIsr→2 orders-0 leader=2 isr=2,3'))
  assert.ok(!sent.some(text => text.includes('→1')), 'nothing is sent to the dead')
})

test('when the last in-sync replica dies, no other replica may lead until it returns', () => {
  const { world, context } = cluster()
  kill(world, context, 3)
  kill(world, context, 2)
  kill(world, context, 1)
  const { leader, isr } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: -1, isr: [1] })
  start(world, context, 2)
  assert.equal(world.state('orders', 0)!.leader, -1, 'a replica that lacks records does not lead')
  start(world, context, 1)
  assert.equal(world.state('orders', 0)!.leader, 1)
})

test('an unclean election chooses any live replica, and marks the partition as recovering', () => {
  const { world, context } = cluster()
  kill(world, context, 2, 3)
  kill(world, context, 1)
  start(world, context, 2)
  const codes = world.run(elect(context, [context.partition('orders', 0)!], 'unclean'))
  assert.deepEqual([...codes.values()], [errorCode.NONE])
  const { leader, isr, leaderRecoveryState } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr, leaderRecoveryState }, { leader: 2, isr: [2], leaderRecoveryState: 1 })
})

test('under the protocol version of Kafka 2.8, an unclean election stores no recovery state', () => {
  const { world, context } = cluster({ protocol: '2.8', minIsr: 2 })
  kill(world, context, 2, 3)
  kill(world, context, 1)
  start(world, context, 2)
  world.run(elect(context, [context.partition('orders', 0)!], 'unclean'))
  const { leader, leaderRecoveryState, eligibleLeaders } = world.state('orders', 0)!
  assert.deepEqual(
    { leader, leaderRecoveryState, eligibleLeaders },
    { leader: 2, leaderRecoveryState: 0, eligibleLeaders: [] },
  )
})

test('a leader of Kafka 2.8 that proposes a dead broker gets the present ISR instead of an error', () => {
  const { world, context } = cluster()
  kill(world, context, 3)
  const { leaderEpoch, partitionEpoch } = context.partition('orders', 0)!.leadership!
  const partitions = [
    {
      partitionIndex: 0,
      leaderEpoch,
      partitionEpoch,
      newIsr: [1, 2, 3],
      newIsrWithEpochs: [],
      leaderRecoveryState: 0,
    },
  ]
  const request = {
    brokerId: 1,
    brokerEpoch: context.brokers.get(1)!.epoch,
    topics: [{ topicName: 'orders', topicId: '', partitions }],
  }
  const [outcome] = world.run(alterPartitions(context, request, 0)).outcomes
  assert.deepEqual([outcome!.errorCode, outcome!.leadership?.isr], [errorCode.NONE, [1, 2]])
  assert.deepEqual(world.state('orders', 0)!.isr, [1, 2])
})

test('a topic with unclean.leader.election.enable elects any live replica without being asked', () => {
  const { world, context } = cluster()
  world.put(
    paths.config('topics', 'orders'),
    '{"version":1,"config":{"unclean.leader.election.enable":"true"}}',
  )
  kill(world, context, 2, 3)
  kill(world, context, 1)
  start(world, context, 3)
  assert.equal(world.state('orders', 0)!.leader, 3)
})

test('a broker that restarted before its failure was noticed is treated as failed, then as new', () => {
  const { world, context } = cluster()
  world.broker(1)
  world.run(brokersChanged(context))
  const { leader, isr } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: 2, isr: [2, 3] })
  assert.ok(world.drain().includes('LeaderAndIsr→1 orders-0 leader=2 isr=2,3'))
})

test('clients are never told that a broker is gone if it has already registered again', () => {
  const { world, context } = cluster()
  world.broker(2)
  world.run(brokersChanged(context))
  const lists = world.sent.flatMap(({ api, body }) =>
    api === 'UpdateMetadata' ? [body.liveBrokers.map(({ id }) => id).sort()] : [],
  )
  assert.ok(lists.length > 0)
  for (const list of lists) assert.deepEqual(list, [1, 2, 3])
})

test('brokers get the list of live brokers before LeaderAndIsr names a leader', () => {
  const world = new World()
  for (const id of [1, 2]) world.broker(id)
  world.topic('orders', { 0: [1, 2] })
  world.run(takeOver(world.context()))
  const ofBroker2 = world.drain().filter(text => text.includes('→2'))
  assert.equal(ofBroker2[0], 'UpdateMetadata→2')
  // The broker may still have replicas that it lost while it was unreachable.
  assert.equal(ofBroker2[1], 'LeaderAndIsr→2')
  assert.match(ofBroker2[2]!, /^LeaderAndIsr→2 orders-0/)
})

test('a partition state written by a newer controller is not overwritten', () => {
  const { world, context } = cluster()
  world.put(
    paths.partitionState('orders', 0),
    '{"version":1,"leader":1,"leader_epoch":5,"controller_epoch":9,"isr":[1,2,3]}',
  )
  kill(world, context, 1)
  assert.equal(world.state('orders', 0)!.leaderEpoch, 5)
  assert.match(world.notes.join(), /Could not elect a leader for orders-0: the newer controller of epoch 9/)
})

test('an election that conflicts with another write starts again from the new state', () => {
  const { world, context } = cluster()
  let isFirst = true
  world.beforeWrite = write => {
    if (!isFirst || write.op !== 'set') return
    isFirst = false
    world.put(
      paths.partitionState('orders', 0),
      '{"version":1,"leader":1,"leader_epoch":0,"controller_epoch":1,"isr":[1,3]}',
    )
  }
  kill(world, context, 1)
  const { leader, isr } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: 3, isr: [3] })
})

test('AlterPartition changes the ISR if the leader is up to date and all members are alive', () => {
  const { world, context } = cluster()
  const answer = world.run(ask(context, [1, 2]))
  assert.equal(answer.outcomes[0]!.errorCode, errorCode.NONE)
  assert.deepEqual(world.state('orders', 0)!.isr, [1, 2])
  assert.equal(world.state('orders', 0)!.leaderEpoch, 0, 'the epoch stays')
  assert.equal(answer.outcomes[0]!.leadership!.partitionEpoch, 1)
  assert.ok(world.drain().every(text => text.startsWith('UpdateMetadata')))
})

test('AlterPartition is refused with an old or future epoch, and for an ISR with dead brokers', () => {
  const { world, context } = cluster()
  const code = (isr: number[], change: object) => world.run(ask(context, isr, change)).outcomes[0]!.errorCode
  world.run(ask(context, [1, 2]))
  assert.equal(code([1], { partitionEpoch: 0 }), errorCode.INVALID_UPDATE_VERSION)
  assert.equal(code([1, 2], { partitionEpoch: 0 }), errorCode.NONE, 'the same content again is no conflict')
  assert.equal(code([1], { partitionEpoch: 7 }), errorCode.NOT_CONTROLLER)
  assert.equal(code([1], { leaderEpoch: 1 }), errorCode.NOT_CONTROLLER)
  assert.equal(code([1], { leaderRecoveryState: 1 }), errorCode.INVALID_REQUEST)
  assert.equal(code([1, 9], {}), errorCode.INVALID_REQUEST)
  kill(world, context, 3)
  assert.equal(code([1, 2, 3], {}), errorCode.INELIGIBLE_REPLICA)
  const stale = {
    brokerId: 1,
    brokerEpoch: -5,
    topics: [],
  }
  assert.equal(world.run(alterPartitions(context, stale, 3)).errorCode, errorCode.STALE_BROKER_EPOCH)
})

test('after a controlled shutdown request, a broker leads and follows no partition', () => {
  const { world, context } = cluster()
  world.topic('other', { 0: [2, 1] })
  world.run(topicsChanged(context))
  const answer = world.run(shutDownBroker(context, 1, context.brokers.get(1)!.epoch))
  assert.deepEqual(answer, { errorCode: errorCode.NONE, remaining: [] })
  assert.equal(world.state('orders', 0)!.leader, 2)
  assert.deepEqual(world.state('orders', 0)!.isr, [2, 3])
  assert.deepEqual(world.state('other', 0)!.isr, [2])
})

test('a broker that shuts down as the last in-sync replica hands over once another has caught up', () => {
  const { world, context } = cluster()
  kill(world, context, 2, 3)
  world.broker(2)
  world.run(brokersChanged(context))
  const shutDown = () => world.run(shutDownBroker(context, 1, context.brokers.get(1)!.epoch))
  assert.equal(shutDown().remaining.length, 1)
  assert.equal(world.run(ask(context, [1, 2])).outcomes[0]!.errorCode, errorCode.NONE)
  assert.deepEqual(shutDown(), { errorCode: errorCode.NONE, remaining: [] })
  assert.equal(world.state('orders', 0)!.leader, 2)
})

test('a topic is deleted once every replica is, and leaves no znode', () => {
  const { world, context } = cluster()
  world.put(paths.config('topics', 'orders'), '{"version":1,"config":{}}')
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  const sent = world.drain()
  assert.ok(sent.includes('UpdateMetadata→2 orders-0 leader=-2 isr=1,2,3'))
  assert.ok(sent.includes('StopReplica→2 orders-0 delete'))
  const partition = context.partition('orders', 0)!
  world.run(replicasRemoved(context, 1, [partition], []))
  world.run(replicasRemoved(context, 2, [partition], []))
  assert.ok(world.znodes.has(paths.topic('orders')), 'one replica is still there')
  world.run(replicasRemoved(context, 3, [partition], []))
  assert.deepEqual(
    [...world.znodes.keys()].filter(path => path.includes('orders')),
    [],
  )
  assert.equal(context.topics.size, 0)
})

test('deleting a topic waits for a dead broker, and continues when it returns', () => {
  const { world, context } = cluster()
  kill(world, context, 3)
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  const partition = context.partition('orders', 0)!
  for (const broker of [1, 2]) world.run(replicasRemoved(context, broker, [partition], []))
  assert.ok(world.znodes.has(paths.topic('orders')))
  world.drain()
  world.broker(3)
  world.run(brokersChanged(context))
  assert.ok(world.drain().includes('StopReplica→3 orders-0 delete'))
  world.run(replicasRemoved(context, 3, [partition], []))
  assert.ok(!world.znodes.has(paths.topic('orders')))
})

test('brokers that have deleted their replicas get no role in the topic again while it waits for others', () => {
  const { world, context } = cluster({ minIsr: 2 })
  kill(world, context, 2, 3)
  world.put(paths.deleteTopic('orders'), null)
  world.run(deletionsRequested(context))
  world.run(replicasRemoved(context, 1, [context.partition('orders', 0)!], []))
  world.drain()
  world.broker(3, { mayLackRecords: true })
  world.run(brokersChanged(context))
  const roles = world.drain().filter(text => text.startsWith('LeaderAndIsr'))
  assert.deepEqual(roles, ['LeaderAndIsr→3'])
})

test('a response from before a broker’s restart does not affect its current roles', () => {
  const { world, context } = cluster()
  const earlier = context.brokers.get(2)!
  world.broker(2)
  world.run(brokersChanged(context))
  const { topicId } = context.topics.get('orders')!
  const partitionErrors = [{ topicName: '', partitionIndex: 0, errorCode: errorCode.KAFKA_STORAGE_ERROR }]
  const answer = { errorCode: 0, partitionErrors: [], topics: [{ topicId, partitionErrors, logEnds: [] }] }
  const roles = { type: 0, topicStates: [], liveLeaders: [] }
  world.drain()
  world.run(leaderAndIsrAnswered(context, earlier, roles, answer))
  assert.deepEqual(world.drain(), [])
  world.run(leaderAndIsrAnswered(context, context.brokers.get(2)!, roles, answer))
  assert.ok(world.drain().includes('StopReplica→2 orders-0'))
})

test('of the last two in-sync replicas, the restarted one leaves the ISR first if it may have lost records', () => {
  const { world, context } = cluster()
  kill(world, context, 3)
  assert.deepEqual(world.state('orders', 0)!.isr, [1, 2])
  // The leader dies while the machine of broker 2 restarts, faster than its session ends.
  world.broker(2, { mayLackRecords: true })
  kill(world, context, 1)
  assert.deepEqual(world.state('orders', 0)!.isr, [1])
  assert.equal(world.state('orders', 0)!.leader, -1)
  start(world, context, 1)
  assert.equal(world.state('orders', 0)!.leader, 1)
})

test('a replica that has lost nothing leads as soon as it answers, even if other in-sync replicas stay down', () => {
  for (const id of [1, 2, 3]) {
    const { world, context } = cluster()
    for (const other of [1, 2, 3]) if (other !== id) world.znodes.delete(paths.broker(other))
    // Before its session ended.
    start(world, context, id)
    assert.equal(world.state('orders', 0)!.leader, id)
  }
  for (const id of [1, 2, 3]) {
    const { world } = cluster()
    for (const other of [1, 2, 3]) world.znodes.delete(paths.broker(other))
    // The only broker becomes the controller.
    world.broker(id)
    const next = world.context({ epoch: 2 })
    world.run(takeOver(next))
    respond(world, next, id)
    assert.equal(world.state('orders', 0)!.leader, id)
  }
})

test('a new controller notices a broker that restarted while there was no controller', () => {
  const { world } = cluster()
  const before = world.state('orders', 0)!
  // Broker 1 was controller and leader, and is back before another broker is elected.
  world.broker(1)
  const context = world.context({ epoch: 2 })
  world.run(takeOver(context))
  const { leader, isr, leaderEpoch } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr }, { leader: 2, isr: [2, 3] })
  assert.ok(leaderEpoch > before.leaderEpoch)
})

test('a new controller does not report a partition without a leader if another replica can lead', () => {
  for (const isBack of [true, false]) {
    const { world } = cluster()
    if (isBack) world.broker(1)
    else world.znodes.delete(paths.broker(1))
    world.run(takeOver(world.context({ epoch: 2 })))
    const told = world.drain().filter(text => text.includes('orders-0'))
    assert.ok(told.length > 0)
    for (const text of told) assert.match(text, /leader=2/)
  }
})

test('brokers get consecutive blocks of producer ids, even when another broker takes one in between', () => {
  const { world, context } = cluster()
  world.put('/latest_producer_id_block', null)
  const epochOf = (id: number) => context.brokers.get(id)!.epoch
  assert.deepEqual(world.run(allocateProducerIds(context, 2, epochOf(2))).block, {
    broker: 2,
    start: 1_000_000,
    end: 1_000_999,
  })
  world.beforeWrite = () => {
    world.beforeWrite = null
    world.put(
      '/latest_producer_id_block',
      '{"version":1,"broker":3,"block_start":"1001000","block_end":"1001999"}',
    )
  }
  assert.equal(world.run(allocateProducerIds(context, 2, epochOf(2))).block!.start, 1_002_000)
  assert.equal(world.run(allocateProducerIds(context, 2, 0)).errorCode, errorCode.STALE_BROKER_EPOCH)
  assert.equal(world.run(allocateProducerIds(context, 9, 1)).errorCode, errorCode.BROKER_ID_NOT_REGISTERED)
})

test('a controller skips producer ids in its first block, and if their counter has gone back', () => {
  const { world, context } = cluster()
  const nextStart = () =>
    world.run(allocateProducerIds(context, 2, context.brokers.get(2)!.epoch)).block!.start
  const olderCopy = '{"version":1,"broker":3,"block_start":"0","block_end":"999"}'
  world.put('/latest_producer_id_block', olderCopy)
  assert.deepEqual([nextStart(), nextStart()], [1_001_000, 1_002_000])
  world.put('/latest_producer_id_block', olderCopy)
  assert.notEqual(nextStart(), 1_000)
})

test('the last in-sync replica does not lead if its machine went down while another has every committed record (KIP-966)', () => {
  const { world, context } = cluster({ minIsr: 2 })
  kill(world, context, 3)
  kill(world, context, 2)
  assert.deepEqual(world.state('orders', 0)!.eligibleLeaders, [2])
  kill(world, context, 1)
  assert.deepEqual([world.state('orders', 0)!.isr, world.state('orders', 0)!.leader], [[1], -1])
  start(world, context, 1, { mayLackRecords: true })
  assert.deepEqual([world.state('orders', 0)!.isr, world.state('orders', 0)!.leader], [[2], -1])
  start(world, context, 2)
  const { leader, isr, eligibleLeaders } = world.state('orders', 0)!
  assert.deepEqual({ leader, isr, eligibleLeaders }, { leader: 2, isr: [2], eligibleLeaders: [] })
})

test('the last in-sync replica leads immediately if it has lost nothing, and another complete replica leads if it stays down', () => {
  const { world, context } = cluster({ minIsr: 2 })
  kill(world, context, 3, 2)
  kill(world, context, 1)
  start(world, context, 1)
  assert.equal(world.state('orders', 0)!.leader, 1)
  kill(world, context, 1)
  const [other] = world.state('orders', 0)!.eligibleLeaders
  start(world, context, other!)
  assert.equal(world.state('orders', 0)!.leader, other)
})

test('a leader is told that a follower has left the ISR, even if the connection broke after that was stored', () => {
  const { world, context } = cluster()
  world.znodes.delete(paths.broker(3))
  world.beforeWrite = write => {
    // The first attempt has succeeded, and the same write is retried.
    world.beforeWrite = null
    if (write.op === 'set') world.put(write.path, write.data)
  }
  world.run(brokersChanged(context))
  assert.deepEqual(world.state('orders', 0)!.isr, [1, 2])
  assert.ok(world.drain().includes('LeaderAndIsr→1 orders-0 leader=1 isr=1,2'))
})

test('a bug in reading a znode is counted, but invalid data in the znode is not', t => {
  t.mock.method(process, 'emitWarning', () => {})
  const notices = [`${paths.isrChanges}/1`, `${paths.logDirEvents}/1`, paths.preferredReplicaElection]
  for (const path of [paths.topic('odd'), paths.broker(4), suspicionPath(1), ...notices]) {
    for (const isPlanted of [false, true]) {
      const { world, context } = cluster()
      world.put(path, '{}')
      if (isPlanted)
        Object.defineProperty(world.znodes.get(path)!.data, 'length', {
          get: () => assert.fail(new TypeError('planted')),
        })
      const before = bugsMetric.read()
      for (const decide of [
        topicsChanged,
        brokersChanged,
        isrsChanged,
        logDirsFailed,
        preferredElectionRequested,
      ])
        world.run(decide(context))
      assert.equal(bugsMetric.read() > before, isPlanted, path)
    }
  }
})
