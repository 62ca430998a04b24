import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import {
  addPartitionsToTxn,
  apiVersions,
  buildBatch,
  describeProducers,
  describeTransactions,
  endTxn,
  errorCode,
  initProducerId,
  listTransactions,
  offsetFetch,
  produce,
  writeTxnMarkers,
} from '@vivarium/kafka-protocol'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { Admin, Cluster, readTopics, TransactionalProducer } from '../../../kafka-client/src/index.ts'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { BrokerChannels } from '../../src/cluster/broker-channels.ts'
import type { ProducerIdentity } from '../../src/transactions/transaction.ts'

const transactionTimeoutMs = 60_000
const member = { groupId: 'copier', generationId: -1, memberId: '', groupInstanceId: null }

let servers: InspectableCluster
let cluster: Cluster
let admin: Admin

before(async () => {
  servers = await InspectableCluster.start(2, [
    'default.replication.factor=2',
    'offsets.topic.replication.factor=2',
    'transaction.state.log.num.partitions=3',
    'transaction.state.log.replication.factor=2',
    'transaction.state.log.min.isr=1',
    'transaction.abort.timed.out.transaction.cleanup.interval.ms=100',
  ])
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  admin = new Admin(cluster)
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
})

async function start(transactionalId: string): Promise<TransactionalProducer> {
  const producer = new TransactionalProducer(cluster, { transactionalId, transactionTimeoutMs })
  await producer.start()
  return producer
}

async function valuesOf(topic: string, isReadCommitted: boolean): Promise<string[]> {
  const values: string[] = []
  const options = { untilEnd: true, isReadCommitted }
  for await (const records of readTopics(cluster, [{ topic, last: Infinity }], options))
    values.push(...records.map(({ value }) => `${value}`))
  return values
}

/** The last stable offset advances when the markers have arrived. */
async function committed(topic: string, values: readonly string[]): Promise<void> {
  await until(
    async () => `${await valuesOf(topic, true)}` === `${values}`,
    () => `the records do not become visible:\n${servers.log()}`,
  )
}

test('records and offsets of a transaction take effect with its commit, and those of an aborted one never do', async () => {
  await admin.createTopics([
    { name: 'input', partitions: 1 },
    { name: 'output', partitions: 1 },
  ])
  const producer = await start('copy')
  await producer.send([{ topic: 'output', value: 'aborted' }])
  await producer.sendOffsets([{ topic: 'input', partition: 0, offset: 3 }], member)
  await producer.abort()
  assert.deepEqual(
    await admin.listConsumerGroupOffsets('copier', [{ topic: 'input', partition: 0 }], {
      requireStable: true,
    }),
    [],
  )
  await producer.send([{ topic: 'output', value: 'committed' }])
  await producer.sendOffsets([{ topic: 'input', partition: 0, offset: 5 }], member)
  assert.deepEqual(await valuesOf('output', true), [])
  assert.deepEqual(await valuesOf('output', false), ['aborted', 'committed'])
  const topics = [{ name: 'input', partitionIndexes: [0] }]
  const stable = await cluster.coordinator(
    'group',
    'copier',
    offsetFetch,
    { groupId: 'copier', topics, requireStable: true },
    a => a.errorCode,
  )
  const [partition] = stable.topics[0]!.partitions
  assert.equal(partition!.errorCode, errorCode.UNSTABLE_OFFSET_COMMIT)
  await producer.commit()
  await committed('output', ['committed'])
  const [place] = await admin.listConsumerGroupOffsets('copier', [{ topic: 'input', partition: 0 }], {
    requireStable: true,
  })
  assert.equal(place!.offset, 5)
  await producer.close()
})

test('a stable listing of all offsets includes a partition whose first offset is in a transaction', async () => {
  await admin.createTopics([{ name: 'fresh', partitions: 1 }])
  const groupId = 'beginner'
  const listAll = async (requireStable: boolean) => {
    const request = { groupId, topics: null, requireStable }
    const { topics } = await cluster.coordinator('group', groupId, offsetFetch, request, a => a.errorCode)
    return topics.flatMap(({ name, partitions }) => partitions.map(found => [name, found.errorCode]))
  }
  const listStable = async () => {
    const offsets = await admin.listConsumerGroupOffsets(groupId, null, { requireStable: true })
    return offsets.map(({ offset }) => offset)
  }
  await using producer = await start('beginning')
  await producer.sendOffsets([{ topic: 'fresh', partition: 0, offset: 3 }], { ...member, groupId })
  assert.deepEqual(await listAll(true), [['fresh', errorCode.UNSTABLE_OFFSET_COMMIT]])
  assert.deepEqual(await listAll(false), [])
  await producer.abort()
  assert.deepEqual(await listStable(), [])
  await producer.sendOffsets([{ topic: 'fresh', partition: 0, offset: 5 }], { ...member, groupId })
  await producer.commit()
  assert.deepEqual(await listStable(), [5])
})

test('a new producer aborts the open transaction of its predecessor and fences it', async () => {
  await admin.createTopics([{ name: 'fenced', partitions: 1 }])
  const old = await start('single')
  await old.send([{ topic: 'fenced', value: 'old' }])
  const successor = await start('single')
  await successor.send([{ topic: 'fenced', value: 'new' }])
  await assert.rejects(old.commit(), /PRODUCER_FENCED/)
  await assert.rejects(old.send([{ topic: 'fenced', value: 'late' }]), /PRODUCER|EPOCH/)
  await successor.commit()
  await committed('fenced', ['new'])
  old.stop()
  await successor.close()
})

test('a transaction that is open for longer than its timeout is aborted', async () => {
  await admin.createTopics([{ name: 'slow', partitions: 1 }])
  const producer = await start('sleeper')
  await producer.send([{ topic: 'slow', value: 'forgotten' }])
  servers.aheadMs += transactionTimeoutMs
  await until(
    async () =>
      (await admin.listOffsets([{ topic: 'slow', partition: 0 }], 'latest', { isReadCommitted: true }))[0]!
        .offset === 2,
    () => `the transaction is not aborted:\n${servers.log()}`,
  )
  await assert.rejects(producer.commit(), /INVALID_TXN_STATE/)
  producer.stop()
})

async function identify(transactionalId: string): Promise<ProducerIdentity> {
  const body = { transactionalId, transactionTimeoutMs: 60_000 }
  return cluster.retry(async () => {
    const found = await cluster.coordinator(
      'transaction',
      transactionalId,
      initProducerId,
      body,
      a => a.errorCode,
    )
    return { producerId: found.producerId, producerEpoch: found.producerEpoch }
  })
}

/**
 * Writes a producer's first batch to partition 0 and returns the error code. Without an id, it belongs to no
 * transaction.
 */
async function write(
  topic: string,
  transactionalId: string | null,
  producer: ProducerIdentity,
): Promise<number> {
  const records = buildBatch({
    records: [{ key: null, value: Buffer.from('x'), timestampMs: Date.now() }],
    ...producer,
    baseSequence: 0,
    isTransactional: transactionalId !== null,
  })
  const topicData = [{ name: topic, partitionData: [{ index: 0, records }] }]
  await cluster.refresh([topic])
  const request = { transactionalId, acks: -1, timeoutMs: 10_000, topicData }
  const { UNKNOWN_TOPIC_OR_PARTITION } = errorCode
  let code: number = UNKNOWN_TOPIC_OR_PARTITION
  const isAnswered = async () => {
    const answer = await cluster.broker(cluster.leaderOf(topic, 0)!, produce, request)
    code = answer.responses[0]!.partitionResponses[0]!.errorCode
    return code !== UNKNOWN_TOPIC_OR_PARTITION
  }
  await until(isAnswered, () => `the brokers do not learn of ${topic}`)
  return code
}

test('a batch that belongs to no open transaction is refused, so that it cannot block consumers forever', async () => {
  await admin.createTopics([{ name: 'guarded', partitions: 1 }])
  const identity = await identify('stray')
  assert.equal(await write('guarded', 'stray', identity), errorCode.TRANSACTION_ABORTABLE)
  assert.deepEqual(await valuesOf('guarded', false), [])
})

test('tools see open transactions and their producers', async () => {
  await admin.createTopics([{ name: 'watched', partitions: 1 }])
  const producer = await start('observed')
  await producer.send([{ topic: 'watched', value: 'x' }])
  const described = await cluster.coordinator(
    'transaction',
    'observed',
    describeTransactions,
    { transactionalIds: ['observed'] },
    a => a.transactionStates[0]!.errorCode,
  )
  const [state] = described.transactionStates
  assert.equal(state!.transactionState, 'Ongoing')
  assert.deepEqual(state!.topics, [{ topic: 'watched', partitions: [0] }])
  const asked = { topics: [{ name: 'watched', partitionIndexes: [0] }] }
  const active = await cluster.broker(cluster.leaderOf('watched', 0)!, describeProducers, asked)
  const [writer] = active.topics[0]!.partitions[0]!.activeProducers
  assert.equal(writer!.producerId, state!.producerId)
  assert.equal(writer!.currentTxnStartOffset, 0)
  const filter = { stateFilters: ['Ongoing', 'Asleep'], producerIdFilters: [writer!.producerId] }
  const lists = await Promise.all(
    [...servers.brokers.keys()].map(id => cluster.broker(id, listTransactions, filter)),
  )
  assert.deepEqual(
    lists.flatMap(list => list.transactionStates.map(found => found.transactionalId)),
    ['observed'],
  )
  assert.deepEqual(lists[0]!.unknownStateFilters, ['Asleep'])
  await producer.commit()
  await producer.close()
})

test('tools see which partitions delay the end of a transaction', async () => {
  await admin.createTopics([{ name: 'held', partitions: 2 }])
  const producer = await identify('held')
  // A newer epoch in the log makes the partition refuse the marker.
  const newer = { ...producer, producerEpoch: producer.producerEpoch + 1 }
  assert.equal(await write('held', null, newer), errorCode.NONE)
  const request = {
    v3AndBelowTransactionalId: 'held',
    v3AndBelowProducerId: producer.producerId,
    v3AndBelowProducerEpoch: producer.producerEpoch,
    v3AndBelowTopics: [{ name: 'held', partitions: [0, 1] }],
  }
  const end = { transactionalId: 'held', ...producer, committed: true }
  await cluster.coordinator('transaction', 'held', addPartitionsToTxn, request, () => 0)
  assert.equal(
    (await cluster.coordinator('transaction', 'held', endTxn, end, a => a.errorCode)).errorCode,
    errorCode.NONE,
  )
  const asked = { transactionalIds: ['held'] }
  await until(
    async () => {
      const found = await cluster.coordinator('transaction', 'held', describeTransactions, asked, () => 0)
      const [state] = found.transactionStates
      return state!.transactionState === 'PrepareCommit' && `${state!.topics[0]!.partitions}` === '0'
    },
    () => `partition 1 has not got its marker:\n${servers.log()}`,
  )
})

test('a transaction survives its coordinator, and a commit may be retried', async () => {
  await admin.createTopics([{ name: 'moved', partitions: 2 }])
  const producer = await start('traveller')
  await producer.send([{ topic: 'moved', partition: 0, value: 'a' }])
  const isInSync = (topic: string) => {
    const partitions = servers.brokers.get(1)!.metadata.topic(topic)?.partitions
    return partitions !== undefined && [...partitions.values()].every(({ isr }) => isr.length === 2)
  }
  await until(
    () => ['moved', '__transaction_state'].every(isInSync),
    () => `a replica is not in sync:\n${servers.log()}`,
  )
  await servers.stopBroker(0)
  await producer.send([{ topic: 'moved', partition: 1, value: 'b' }])
  await servers.startBroker(0)
  await producer.commit()
  await committed('moved', ['a', 'b'])
  const found = await cluster.coordinator(
    'transaction',
    'traveller',
    describeTransactions,
    { transactionalIds: ['traveller'] },
    a => a.transactionStates[0]!.errorCode,
  )
  const { producerId, producerEpoch } = found.transactionStates[0]!
  const request = { transactionalId: 'traveller', producerId, producerEpoch }
  const end = (isCommit: boolean) =>
    cluster.coordinator(
      'transaction',
      'traveller',
      endTxn,
      { ...request, committed: isCommit },
      a => a.errorCode,
    )
  // Until every marker is written, the coordinator answers CONCURRENT_TRANSACTIONS.
  await until(
    async () => (await end(true)).errorCode === errorCode.NONE,
    () => 'the commit cannot be repeated',
  )
  assert.equal((await end(false)).errorCode, errorCode.INVALID_TXN_STATE)
  await producer.close()
})

test('a marker that arrives late, over a connection that its coordinator has abandoned, ends no transaction', async () => {
  await admin.createTopics([{ name: 'late', partitions: 1 }])
  const producer = await start('late')
  await producer.send([{ topic: 'late', value: 'open' }])
  const [leader] = [...servers.brokers.values()].filter(
    ({ replicas }) => replicas.partition('late', 0)?.isLeader,
  )
  const { log } = leader!.replicas.partition('late', 0)!
  const [open] = log.producers.active()
  const markers = (producerId: number) => [
    { producerId, producerEpoch: open!.epoch, topics: [{ name: 'late', partitionIndexes: [0] }] },
  ]
  const connection = () =>
    new BrokerChannels({ network: nodeNetwork, clock: nodeClock }, 'coordinator', () => null)
  const [old, newer] = [connection(), connection()]
  const address = servers.address(leader!.id)
  await old.requestTo(address, apiVersions, 0, {}, { timeoutMs: 10_000 })
  await newer.requestTo(address, writeTxnMarkers, 1, { markers: markers(4711) }, { timeoutMs: 10_000 })
  await assert.rejects(
    old.requestTo(address, writeTxnMarkers, 1, { markers: markers(open!.id) }, { timeoutMs: 10_000 }),
  )
  assert.equal(log.producers.hasOpenTransaction(open!.id, open!.epoch), true)
  old.close()
  newer.close()
  await producer.commit()
  await committed('late', ['open'])
  await producer.close()
})
