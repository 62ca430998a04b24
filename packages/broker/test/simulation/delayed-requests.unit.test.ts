import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  addOffsetsToTxn,
  addPartitionsToTxn,
  buildBatch,
  endTxn,
  errorCode,
  findCoordinator,
  initProducerId,
  joinGroup,
  offsetCommit,
  offsetFetch,
  produce,
  syncGroup,
  txnOffsetCommit,
} from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'
import { Administrator } from './administrator.ts'
import { ClusterClient } from './client.ts'
import { createTopic } from './orders.ts'

const { NONE } = errorCode
const transactionalId = 't'
const groupId = 'g'
const settings = {
  'min.insync.replicas': 1,
  'offsets.topic.replication.factor': 1,
  'transaction.state.log.replication.factor': 1,
  'transaction.state.log.min.isr': 1,
  'transaction.state.log.num.partitions': 1,
  'group.initial.rebalance.delay.ms': 0,
}

const offsets = (committedOffset: number) => [
  { name: 'orders', partitions: [{ partitionIndex: 0, committedOffset }] },
]

/**
 * One connection of a client without KIP-890. Requests return the error code, or undefined if the broker
 * closed the connection.
 */
class Connection extends ClusterClient {
  producer = { transactionalId, producerId: -1, producerEpoch: -1 }

  async addPartition() {
    const answer = await this.ask(1, addPartitionsToTxn, 3, {
      v3AndBelowTransactionalId: transactionalId,
      v3AndBelowProducerId: this.producer.producerId,
      v3AndBelowProducerEpoch: this.producer.producerEpoch,
      v3AndBelowTopics: [{ name: 'orders', partitions: [0] }],
    })
    return answer?.resultsByTopicV3AndBelow[0]?.resultsByPartition[0]?.partitionErrorCode
  }

  async addOffsets() {
    return (await this.ask(1, addOffsetsToTxn, 3, { ...this.producer, groupId }))?.errorCode
  }

  async produce(baseSequence: number) {
    const { producerId, producerEpoch } = this.producer
    const record = { key: null, value: Buffer.from('v'), timestampMs: this.clock.wallMs() }
    const records = buildBatch({
      records: [record],
      producerId,
      producerEpoch,
      baseSequence,
      isTransactional: true,
    })
    const topicData = [{ name: 'orders', partitionData: [{ index: 0, records }] }]
    const answer = await this.ask(1, produce, 9, { transactionalId, acks: -1, timeoutMs: 1_000, topicData })
    return answer?.responses[0]?.partitionResponses[0]?.errorCode
  }

  async sendOffset(offset: number) {
    const answer = await this.ask(1, txnOffsetCommit, 3, {
      ...this.producer,
      groupId,
      topics: offsets(offset),
    })
    return answer?.topics[0]?.partitions[0]?.errorCode
  }

  async end(committed: boolean) {
    const answer = await this.ask(1, endTxn, 3, { ...this.producer, committed })
    // The markers are written after the response.
    await this.pause(100)
    return answer?.errorCode
  }

  async commit(offset: number, member = {}) {
    const answer = await this.ask(1, offsetCommit, 7, { groupId, ...member, topics: offsets(offset) })
    return answer?.topics[0]?.partitions[0]?.errorCode
  }

  async committed() {
    const topics = [{ name: 'orders', partitionIndexes: [0] }]
    return (await this.ask(1, offsetFetch, 7, { groupId, topics }))?.topics[0]?.partitions[0]?.committedOffset
  }
}

/**
 * Runs `body` with two open connections of one producer. What it sends over the older one stands for a
 * delayed request.
 */
function withConnections(body: (older: Connection, newer: Connection) => Promise<void>) {
  return async () => {
    const world = new World(1)
    const cluster = clusterOf(1, world, { settings })
    await start(cluster)
    await createTopic(
      { world, cluster, client: new Administrator('10.0.4.1', cluster, new Set()) },
      'orders',
      [[1]],
    )
    const run = async () => {
      // A client may come back from another address.
      const older = new Connection('client', '10.0.4.2', cluster)
      const newer = new Connection('client', '10.0.4.3', cluster)
      for (const keyType of [0, 1]) await older.ask(1, findCoordinator, 1, { key: 'any', keyType })
      await older.pause(2_000)
      const identity = await newer.ask(1, initProducerId, 4, {
        transactionalId,
        transactionTimeoutMs: 60_000,
      })
      const { producerId, producerEpoch } = identity!
      older.producer = newer.producer = { transactionalId, producerId, producerEpoch }
      await body(older, newer)
    }
    await during(world, 'the test has ended', run())
  }
}

test(
  'a delayed commit does not commit the next transaction',
  withConnections(async (older, newer) => {
    assert.deepEqual([await older.addPartition(), await newer.end(true)], [NONE, NONE])
    assert.equal(await newer.addPartition(), NONE)
    assert.equal(await older.end(true), undefined)
    assert.equal(await newer.end(false), NONE)
  }),
)

for (const add of ['addPartition', 'addOffsets'] as const)
  test(
    `a delayed ${add} does not begin a transaction`,
    withConnections(async (older, newer) => {
      assert.deepEqual([await newer[add](), await newer.end(true)], [NONE, NONE])
      assert.equal(await older[add](), undefined)
      assert.equal(await newer.end(false), errorCode.INVALID_TXN_STATE)
    }),
  )

test(
  'a delayed batch of an aborted transaction does not become part of the next transaction',
  withConnections(async (older, newer) => {
    assert.deepEqual(
      [await newer.addPartition(), await newer.produce(0), await newer.end(false)],
      [NONE, NONE, NONE],
    )
    assert.equal(await newer.addPartition(), NONE)
    assert.equal(await older.produce(1), undefined)
    assert.equal(newer.cluster.brokers[0]!.broker!.replicas.partition('orders', 0)!.log.logEndOffset, 2)
  }),
)

test(
  'a delayed transactional offset commit does not overwrite a newer offset',
  withConnections(async (older, newer) => {
    assert.deepEqual([await newer.addOffsets(), await newer.sendOffset(2)], [NONE, NONE])
    assert.equal(await older.sendOffset(1), undefined)
    assert.deepEqual([await newer.end(true), await newer.committed()], [NONE, 2])
  }),
)

test(
  "a member's delayed commit does not rewind its group",
  withConnections(async (older, newer) => {
    const protocols = [{ name: 'range', metadata: Buffer.alloc(0) }]
    const timeouts = { sessionTimeoutMs: 30_000, rebalanceTimeoutMs: 30_000 }
    const joined = await older.ask(1, joinGroup, 3, {
      groupId,
      ...timeouts,
      memberId: '',
      protocolType: 'other',
      protocols,
    })
    const { memberId, generationId } = joined!
    await older.ask(1, syncGroup, 2, { groupId, memberId, generationId, assignments: [] })
    const member = { memberId, generationIdOrMemberEpoch: generationId }
    assert.equal(await newer.commit(2, member), NONE)
    assert.equal(await older.commit(1, member), undefined)
    assert.equal(await newer.committed(), 2)
    assert.equal(await older.commit(3, member), NONE, 'a client that still used the connection reconnects')
  }),
)

test(
  'consumers that are not group members may commit offsets over any connection',
  withConnections(async (older, newer) => {
    assert.deepEqual([await newer.commit(1), await older.commit(2)], [NONE, NONE])
  }),
)

test(
  'a producer may reach its coordinator and its partitions over different connections',
  withConnections(async (older, newer) => {
    assert.deepEqual([await newer.addPartition(), await older.produce(0)], [NONE, NONE])
    assert.deepEqual(
      [await newer.addOffsets(), await older.sendOffset(1), await newer.end(true)],
      [NONE, NONE, NONE],
    )
  }),
)

test(
  'a fenced producer’s request on a newer connection does not make the broker close the current producer’s connection',
  withConnections(async (older, newer) => {
    const identity = await older.ask(1, initProducerId, 4, { transactionalId, transactionTimeoutMs: 60_000 })
    older.producer = { ...older.producer, producerEpoch: identity!.producerEpoch }
    assert.deepEqual(
      [await newer.addPartition(), await older.addPartition()],
      [errorCode.PRODUCER_FENCED, NONE],
    )
  }),
)

test(
  'clients with different client ids may share a producer id, and an unknown producer gets the usual error',
  withConnections(async (older, newer) => {
    const other = new Connection('other', '10.0.4.4', older.cluster)
    other.producer = older.producer
    assert.deepEqual([await other.addPartition(), await older.end(true)], [NONE, NONE])
    older.producer = newer.producer = { ...older.producer, producerId: 4711 }
    assert.deepEqual(
      [await newer.end(true), await older.end(true)],
      Array(2).fill(errorCode.INVALID_PRODUCER_ID_MAPPING),
    )
  }),
)
