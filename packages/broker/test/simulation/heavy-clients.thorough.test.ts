// The protections against careless clients must not hurt a client that is merely heavy. The simulator charges
// virtual time for offsets and tombstones, so a long turn fails these tests on any machine.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { FrameDecoder } from '@vivarium/bytes'
import {
  type Api,
  buildBatch,
  createTopics,
  decodeResponse,
  deleteGroups,
  describeConfigs,
  type Encodable,
  encodeRequest,
  errorCode,
  type Fields,
  fetch,
  findCoordinator,
  type Infer,
  incrementalAlterConfigs,
  offsetFetch,
  produce,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import { World } from '@vivarium/simulator'
import { brokerPort, clusterOf, during, start } from '../../../test-support/src/simulation/cluster.ts'
import { workloadOf } from '../../src/requests/workload.ts'
import { loneBroker, StoredWorker } from './stored-share-groups.ts'

const range = (length: number) => Array.from({ length }, (_, at) => at)

/** Starts brokers, and creates the topic `large`, which the first of them leads. */
async function clusterWith(brokerCount: number) {
  const world = new World(1)
  const cluster = clusterOf(brokerCount, world, {
    settings: {
      'offsets.topic.num.partitions': 1,
      'offsets.topic.replication.factor': 1,
      'log.segment.bytes': 2 ** 26,
    },
  })
  await start(cluster)
  await world.pass(1_000)
  const first = cluster.brokers[0]!
  const { network } = world.machine('10.0.9.1').start()

  /** Sends a request on a new connection. */
  async function send<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    body: Encodable<Infer<Q>>,
    host = first.host,
  ): Promise<Infer<R>> {
    const connection = await network.connect({ host, port: brokerPort }, { timeoutMs: 1_000 })
    const { promise, resolve, reject } = Promise.withResolvers<Buffer>()
    const decoder = new FrameDecoder(2 ** 30)
    connection.onData = chunk => decoder.push(chunk, resolve)
    connection.onClose = () => reject(new Error('the broker has closed the connection'))
    connection.write(encodeRequest(api, version, { correlationId: 1, clientId: 'heavy' }, body))
    return decodeResponse(api, version, await promise).body
  }
  const ask: typeof send = (...request) => during(world, 'it is answered', send(...request))

  const assignments = [{ partitionIndex: 0, brokerIds: cluster.brokers.map(({ id }) => id) }]
  const topics = [{ name: 'large', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }]
  for (const { host } of cluster.brokers) await ask(createTopics, 5, { topics, timeoutMs: 10_000 }, host)
  await world.pass(1_000)
  const write = async (sizeBytes: number) => {
    const records = buildBatch({ records: [{ key: null, value: Buffer.alloc(sizeBytes), timestampMs: 0 }] })
    const topicData = [{ name: 'large', partitionData: [{ index: 0, records }] }]
    const { responses } = await ask(produce, 9, { acks: -1, timeoutMs: 5_000, topicData })
    assert.equal(responses[0]!.partitionResponses[0]!.errorCode, errorCode.NONE)
  }
  /** Resolves to the size of the fetched records. */
  const read = async (fetchOffset: number, maxWaitMs: number) => {
    const partitions = [{ partition: 0, fetchOffset, partitionMaxBytes: 1_000 }]
    const { responses } = await send(fetch, 11, {
      maxWaitMs,
      minBytes: 1,
      maxBytes: 1_000,
      topics: [{ topic: 'large', partitions }],
    })
    return responses[0]!.partitions[0]!.records?.length ?? 0
  }
  return { world, broker: first.broker!, send, ask, write, read }
}

test('without room, large responses wait, while small ones and replication go on', async () => {
  const { world, broker, send, write, read } = await clusterWith(2)
  const { unsent } = workloadOf(broker)
  const takenBytes = 2 ** 30
  unsent.reservedBytes += takenBytes
  await write(900_000)
  await write(5_000)
  assert.equal(broker.replicas.partition('large', 0)!.isr.length, 2)
  assert.ok((await during(world, 'a small batch is read', read(1, 500))) > 5_000)
  assert.equal(await during(world, 'a fetch ends empty', read(0, 500)), 0)

  const resources = range(50).map(() => ({ resourceType: 2, resourceName: 'large', configurationKeys: null }))
  const sizes: number[] = []
  const waiting = [
    read(0, 60_000),
    send(describeConfigs, 4, { resources, includeDocumentation: true }).then(({ results }) => results.length),
  ].map(async response => sizes.push(await response))
  await world.pass(10_000)
  assert.deepEqual(sizes, [])
  unsent.reservedBytes -= takenBytes
  await during(world, 'both are answered', Promise.all(waiting))
  assert.deepEqual([Math.min(...sizes), Math.max(...sizes) > 900_000], [50, true])
  await world.pass(1_000)
  assert.equal(unsent.reservedBytes, 0)
})

test('without room, a share fetch leaves a large batch alone, and gets small ones at once', async () => {
  const cluster = loneBroker()
  const { world } = cluster
  await start(cluster)
  const worker = new StoredWorker(cluster)
  const prepare = async () => {
    await worker.create('jobs', 2, 1, { 'retention.ms': '-1', 'segment.bytes': String(2 ** 26) })
    await worker.ask(1, findCoordinator, 1, { key: 'workers', keyType: 0 })
    const configs = [{ name: 'share.auto.offset.reset', configOperation: 0, value: 'earliest' }]
    await worker.ask(1, incrementalAlterConfigs, 1, {
      resources: [{ resourceType: 32, resourceName: 'workers', configs }],
    })
    await worker.write(1, 'jobs', 0, 'x'.repeat(900_000))
    await worker.beat()
  }
  await during(world, 'the worker has joined', prepare())
  const { unsent } = workloadOf(cluster.brokers[0]!.broker!)
  const takenBytes = 2 ** 30
  unsent.reservedBytes += takenBytes
  assert.deepEqual(await during(world, 'a fetch ends empty', worker.take()), [])

  /** Returns the records that a waiting fetch gets long before its `maxWaitMs` of 500. */
  const takenAfter = async (event: () => unknown) => {
    let taken: string[] = []
    const taking = worker.take().then(records => (taken = records))
    await world.pass(100)
    event()
    await world.pass(200)
    const early = taken
    await during(world, 'the fetch ends', taking)
    return early
  }
  const producer = new StoredWorker(cluster, '10.0.4.2')
  assert.deepEqual(await takenAfter(() => producer.write(1, 'jobs', 1, 'job')), ['1:0×1'])
  assert.deepEqual(await takenAfter(() => (unsent.reservedBytes -= takenBytes)), ['0:0×1'])
  await world.pass(1_000)
  assert.equal(unsent.reservedBytes, 0)
})

test('150 waiting consumers all get a large batch, within the bound', async () => {
  const { world, broker, write, read } = await clusterWith(1)
  const sizes = Promise.all(range(150).map(() => read(0, 60_000)))
  await world.pass(1_000)
  const { unsent } = workloadOf(broker)
  let peakBytes = 0
  const { wrote } = unsent
  unsent.wrote = (...args) => {
    wrote.apply(unsent, args)
    peakBytes = Math.max(peakBytes, unsent.bytes)
  }
  await write(900_000)
  assert.ok((await during(world, 'all are answered', sizes)).every(size => size > 900_000))
  assert.ok(peakBytes < 102e6, `${peakBytes} bytes`)
})

const groupIds = range(250).map(at => `group-${at}`)
const partitions = range(1_000).map(at => ({ topic: `topic-${at}`, partition: 0 }))

async function clusterWithOffsets() {
  const cluster = await clusterWith(1)
  const { world, broker, ask } = cluster
  await ask(findCoordinator, 2, { key: 'any' })
  await world.until('the coordinator is loaded', 10_000, () => broker.groups.group('any', 0) === 0)
  for (const [offset, groupId] of groupIds.entries()) {
    const commit = { offset, leaderEpoch: -1, metadata: '', topicId: ZERO_UUID, isRestored: true }
    const offsets = partitions.map(partition => ({ ...partition, ...commit }))
    assert.equal(await during(world, 'it commits', broker.groups.commit(groupId, offsets)), errorCode.NONE)
  }
  return cluster
}

test('the offsets of many groups are fetched and deleted in short turns', async () => {
  const { world, broker, ask } = await clusterWithOffsets()
  const { groups } = await ask(offsetFetch, 8, {
    groups: groupIds.map(groupId => ({ groupId, topics: null })),
  })
  assert.deepEqual(
    groups.map(({ groupId, topics }) => [
      groupId,
      topics.length,
      topics[999]!.partitions[0]!.committedOffset,
    ]),
    groupIds.map((groupId, at) => [groupId, partitions.length, at]),
  )
  const { results } = await ask(deleteGroups, 2, { groupsNames: groupIds.slice(0, 100) })
  assert.deepEqual(
    results,
    groupIds.slice(0, 100).map(groupId => ({ groupId, errorCode: errorCode.NONE, errorMessage: null })),
  )
  broker.groups.partitionsDeleted(partitions)
  assert.equal(broker.groups.offsetCount, 0, 'a recreated topic inherits nothing')
  await world.until('the groups are gone', 10_000, () => (broker.groups.groups() as unknown[]).length === 0)
  world.checkTurns()
})
