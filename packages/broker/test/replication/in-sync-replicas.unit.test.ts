import assert from 'node:assert/strict'
import { test } from 'node:test'
import { type AlterPartitionRequest, errorCode } from '@vivarium/kafka-protocol'
import { silentLog } from '@vivarium/platform'
import { World } from '@vivarium/simulator'
import { IsrChanges, type IsrChangesOptions } from '../../src/replication/isr-changes.ts'
import { LedPartitions, type LedPartitionsOptions } from '../../src/replication/led-partitions.ts'
import { Partition, type PartitionOptions } from '../../src/replication/partition.ts'

const lagLimitMs = 1_000

/** Broker 1 leads an idle partition that has ten records; broker 2 is in sync. */
function ledPartition(replicas: number[], topicId: string | null = null, index = 0) {
  const log = {
    name: `orders-${index}`,
    topicId,
    highWatermark: 10,
    logEndOffset: 10,
    safeOffset: 10,
    readableOffset: 10,
    noteEpoch: () => {},
  }
  const options = {
    brokerId: 1,
    topic: 'orders',
    partition: index,
    lagLimitMs,
    minIsr: () => 1,
    isAlive: () => true,
  }
  const partition = new Partition(log as unknown as Partition['log'], options as unknown as PartitionOptions)
  const lists = { isr: [1, 2], replicas, adding: [], removing: [] }
  partition.become({ leader: 1, leaderEpoch: 1, partitionEpoch: 1, ...lists }, 0)
  return { log, partition }
}

/** The leader of such a partition. `proposals` are the in-sync replicas that it asks the controller for. */
function leader(replicas = [1, 2]) {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const { log, partition } = ledPartition(replicas)
  const proposals: string[] = []
  const isrChanges: Pick<IsrChanges, 'propose' | 'stop'> = {
    propose: (of, isr) => {
      of.propose(isr)
      proposals.push(isr.join())
    },
    stop: () => {},
  }
  const metadata = { isAlive: () => true, onUpdate: () => {} }
  const host = { broker: { id: 1 }, clock, log: { info: () => {} }, metadata, isrChanges, lagLimitMs }
  const led = new LedPartitions(host as unknown as LedPartitionsOptions)
  led.start()
  led.add(partition)
  const fetch = (fetchOffset: number) =>
    led.followerFetched(partition, 2, { fetchOffset, logStartOffset: 0, brokerEpoch: -1 })
  const append = () => {
    led.beforeAppend(partition)
    Object.assign(log, { logEndOffset: 11, safeOffset: 11, readableOffset: 11 })
  }
  return { world, partition, led, proposals, fetch, append }
}

test('a replica that had lost records rejoins the ISR, even if it catches up before the controller has answered', async () => {
  const { world, partition, proposals, fetch } = leader()
  fetch(10)
  await world.pass(lagLimitMs)
  fetch(5)
  assert.deepEqual(proposals, ['1'])
  fetch(10)
  await world.pass(lagLimitMs)
  partition.settle({ isr: [1], partitionEpoch: 2, leaderEpoch: 1 }, world.nowMs)
  await world.pass(lagLimitMs)
  assert.deepEqual(proposals, ['1', '1,2'])
})

test('a caught-up replica stays in sync when a record comes after a long time, even while another replica is down', async () => {
  const { world, proposals, fetch, append } = leader([1, 2, 3])
  fetch(10)
  await world.pass(10.25 * lagLimitMs)
  append()
  await world.pass(lagLimitMs / 2)
  assert.deepEqual(proposals, [])
})

test('a delayed fetch from before a follower’s restart does not count as replicating records', () => {
  const { partition, led, append } = leader()
  append()
  led.followerFetched(partition, 2, { fetchOffset: 10, logStartOffset: 0, brokerEpoch: 8 })
  led.followerFetched(partition, 2, { fetchOffset: 11, logStartOffset: 0, brokerEpoch: 7 })
  assert.equal(partition.highWatermark, 10)
})

test('a follower that returns without its records does not hold back the high watermark', () => {
  const { partition, led, fetch, append } = leader([1, 2, 3])
  led.followerFetched(partition, 3, { fetchOffset: 10, logStartOffset: 0, brokerEpoch: 7 })
  partition.settle(null, 0)
  led.followerFetched(partition, 3, { fetchOffset: 0, logStartOffset: 0, brokerEpoch: 8 })
  append()
  fetch(11)
  assert.equal(partition.highWatermark, 11)
})

interface SentRequest extends AlterPartitionRequest {
  to: number
  version: number
  options: object
  resolve(response: object): void
}

/** A leader with broker epoch 5, whose AlterPartition requests wait until the test answers them. */
function proposer({ topicId = 'orders-id' as string | null, sendsBrokerEpoch = true } = {}) {
  const world = new World(1)
  const { clock } = world.machine('10.0.0.1').start()
  const { partition } = ledPartition([1, 2, 3, 4], topicId)
  const sent: SentRequest[] = []
  const channels = {
    request: (
      to: number,
      _api: unknown,
      [, version]: [number, number],
      bodyIn: (version: number) => AlterPartitionRequest,
      options: object,
    ) => new Promise<object>(resolve => sent.push({ ...bodyIn(version), to, version, options, resolve })),
  }
  const listeners: (() => void)[] = []
  const metadata = { controllerId: 8, onUpdate: (listener: () => void) => listeners.push(listener) }
  const metrics = { isrShrinks: 0, isrExpands: 0 }
  const host = {
    broker: { id: 1, epoch: 5 },
    channels,
    clock,
    log: silentLog,
    metadata,
    metrics,
    sendsBrokerEpoch,
    timeoutMs: 30_000,
  }
  const changes = new IsrChanges(host as unknown as IsrChangesOptions)
  /** Answers the latest request for its first partition, and leaves time for a retry. */
  const answer = (partitionError: number, requestError: number = errorCode.NONE) => {
    const { topics, version, resolve } = sent.at(-1)!
    const { partitionIndex, leaderEpoch, partitionEpoch, newIsr, newIsrWithEpochs } =
      topics[0]!.partitions[0]!
    const isr = version < 3 ? newIsr : newIsrWithEpochs.map(({ brokerId }) => brokerId)
    const result = {
      partitionIndex,
      leaderEpoch,
      partitionEpoch: partitionEpoch + 1,
      isr,
      errorCode: partitionError,
    }
    const topic = version < 2 ? { topicName: 'orders' } : { topicId }
    resolve({ errorCode: requestError, topics: [{ ...topic, partitions: [result] }] })
    return world.pass(1_000)
  }
  const announceController = (id: number) => {
    metadata.controllerId = id
    for (const listener of listeners) listener()
    return world.pass(1_000)
  }
  return { partition, changes, sent, metrics, answer, announceController }
}

for (const [version, cluster] of [
  [1, { topicId: null }],
  [2, { sendsBrokerEpoch: false }],
  [3, {}],
] as const)
  test(`the ISR changes only when the controller has accepted it (AlterPartition version ${version})`, async () => {
    const { partition, changes, sent, metrics, answer } = proposer(cluster)
    changes.propose(partition, [1])
    assert.deepEqual(partition.isr, [1, 2])
    await answer(errorCode.NONE)
    assert.deepEqual([partition.isr, metrics], [[1], { isrShrinks: 1, isrExpands: 0 }])
    assert.deepEqual(
      sent.map(request => request.version),
      [version],
    )
  })

test('a proposal has the known broker epochs, so that the controller can refuse a restarted replica (KIP-903)', () => {
  const { partition, changes, sent } = proposer()
  partition.followerFetched(3, { fetchOffset: 10, logStartOffset: 0, brokerEpoch: 7 }, 0)
  changes.propose(partition, [1, 2, 3])
  const { newIsrWithEpochs } = sent[0]!.topics[0]!.partitions[0]!
  assert.deepEqual(
    newIsrWithEpochs.map(({ brokerEpoch }) => brokerEpoch),
    [5, -1, 7],
  )
})

test('a follower that catches up during another’s admission joins the ISR without a further fetch', async () => {
  const { partition, changes, metrics, answer } = proposer()
  changes.propose(partition, [1, 2, 3])
  partition.followerFetched(4, { fetchOffset: 10, logStartOffset: 0, brokerEpoch: 7 }, 0)
  await answer(errorCode.NONE)
  await answer(errorCode.NONE)
  assert.deepEqual([partition.isr, metrics], [[1, 2, 3, 4], { isrShrinks: 0, isrExpands: 2 }])
})

test('a proposal that the controller refuses is dropped, and the next proposal is sent', async () => {
  const { partition, changes, sent, answer } = proposer()
  for (const refusal of [errorCode.INELIGIBLE_REPLICA, errorCode.OPERATION_NOT_ATTEMPTED]) {
    const isr = [1, 2, 3]
    changes.propose(partition, isr)
    await answer(refusal)
    assert.deepEqual([partition.isr, partition.isProposed(isr)], [[1, 2], false])
  }
  assert.equal(sent.length, 2)
})

test('a proposal that the controller may have stored is retried until a newer state arrives', async () => {
  const { partition, changes, sent, answer } = proposer()
  const isr = [1, 2, 3]
  changes.propose(partition, isr)
  await answer(errorCode.NONE, errorCode.NOT_CONTROLLER)
  await answer(errorCode.INVALID_UPDATE_VERSION)
  assert.deepEqual([sent.length, partition.isProposed(isr)], [3, true])
  partition.become({ ...partition.state, partitionEpoch: 2 }, 0)
  await answer(errorCode.NONE, errorCode.NOT_CONTROLLER)
  assert.equal(sent.length, 3)
})

test('a late answer to an earlier proposal does not end the current one', async () => {
  const { partition, changes, answer } = proposer()
  changes.propose(partition, [1, 2, 3])
  partition.become({ ...partition.state, partitionEpoch: 2 }, 0)
  const current = [1, 2, 4]
  changes.propose(partition, current)
  await answer(errorCode.INELIGIBLE_REPLICA)
  assert.ok(partition.isProposed(current))
})

test('an unanswered proposal goes to a new controller at once, unless the broker is stopping', async () => {
  const { partition, changes, sent, announceController } = proposer()
  await announceController(8)
  changes.propose(partition, [1])
  await announceController(8)
  await announceController(9)
  changes.stop()
  await announceController(10)
  assert.deepEqual(
    sent.map(({ to }) => to),
    [8, 9],
  )
})

test('proposals wait for the request in flight, and those that a response omits are sent again', async () => {
  const { changes, sent, answer } = proposer()
  for (const index of [0, 1, 2]) changes.propose(ledPartition([1, 2], 'orders-id', index).partition, [1])
  await answer(errorCode.NONE)
  await answer(errorCode.NONE)
  const indexes = sent.map(({ topics }) => topics[0]!.partitions.map(({ partitionIndex }) => partitionIndex))
  assert.deepEqual(indexes, [[0], [1, 2], [2]])
})

test('a request has a timeout, so that a lost response does not block all later ISR changes', () => {
  const { partition, changes, sent } = proposer()
  changes.propose(partition, [1])
  assert.deepEqual(sent[0]!.options, { timeoutMs: 30_000 })
})
