import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  BatchCursor,
  buildBatch,
  createTopics,
  deleteTopics,
  encodeStored,
  errorCode,
  findCoordinator,
  offsetCommit,
  offsetCommitKey,
  offsetCommitValue,
  offsetFetch,
} from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { replayAll } from '../../src/coordination/coordinator-runtime.ts'
import { CommittedOffsets } from '../../src/groups/committed-offsets.ts'
import type { LiveGroup } from '../../src/groups/consumer/live-group.ts'
import type { Group } from '../../src/groups/group.ts'
import { GroupsOfPartition } from '../../src/groups/groups-of-partition.ts'
import type { LiveShareGroup } from '../../src/groups/share/membership/live-share-group.ts'

const timeoutMs = 15_000

/** Starts a broker with the topic `orders` and the consumer group `readers`. */
async function clusterWithGroup(): Promise<InspectableCluster> {
  const cluster = await InspectableCluster.start(1, ['offsets.topic.num.partitions=1'])
  await createOrders(cluster)
  await until(
    async () => (await hasCoordinator(cluster)) && (await committed(cluster, 'readers')) === -1,
    () => `the group has no coordinator:\n${cluster.log()}`,
  )
  return cluster
}

async function hasCoordinator(cluster: InspectableCluster): Promise<boolean> {
  const request = { key: 'readers', keyType: 0 }
  const found = await cluster.client.requestTo(cluster.address(0), findCoordinator, 2, request, { timeoutMs })
  return found.errorCode === errorCode.NONE
}

async function createOrders(cluster: InspectableCluster): Promise<void> {
  const assignments = [{ partitionIndex: 0, brokerIds: [0] }]
  const topic = { name: 'orders', numPartitions: -1, replicationFactor: -1, assignments, configs: [] }
  const request = { topics: [topic], timeoutMs }
  const create = () => cluster.client.requestTo(cluster.address(0), createTopics, 5, request, { timeoutMs })
  // The name cannot be used again until the deleted topic has been removed completely.
  await until(
    async () => (await create()).topics[0]!.errorCode === errorCode.NONE,
    () => `orders cannot be created:\n${cluster.log()}`,
  )
  await until(
    () => cluster.brokers.get(0)!.replicas.partition('orders', 0)?.isLeader === true,
    () => `orders has no leader:\n${cluster.log()}`,
  )
}

async function commit(cluster: InspectableCluster, groupId: string, committedOffset: number): Promise<void> {
  const partitions = [{ partitionIndex: 0, committedOffset, committedMetadata: null }]
  const { topics } = await cluster.client.requestTo(
    cluster.address(0),
    offsetCommit,
    7,
    { groupId, generationIdOrMemberEpoch: -1, memberId: '', topics: [{ name: 'orders', partitions }] },
    { timeoutMs },
  )
  assert.equal(topics[0]!.partitions[0]!.errorCode, errorCode.NONE)
}

/** The committed offset; −1 if there is none, null while the group has no coordinator. */
async function committed(cluster: InspectableCluster, groupId: string): Promise<number | null> {
  const topics = [{ name: 'orders', partitionIndexes: [0] }]
  const answer = await cluster.client.requestTo(
    cluster.address(0),
    offsetFetch,
    5,
    { groupId, topics },
    { timeoutMs },
  )
  return answer.errorCode === errorCode.NONE ? answer.topics[0]!.partitions[0]!.committedOffset : null
}

async function restart(cluster: InspectableCluster): Promise<void> {
  await cluster.stopBroker(0)
  await cluster.startBroker(0)
  await until(
    async () => (await committed(cluster, 'readers')) !== null,
    () => `the groups are not loaded:\n${cluster.log()}`,
  )
}

test('deleting a topic deletes its committed offsets, so a new topic of that name is read from the start', async () => {
  await using cluster = await clusterWithGroup()
  await commit(cluster, 'readers', 50)
  assert.equal(await committed(cluster, 'readers'), 50)
  const names = { topics: [], topicNames: ['orders'], timeoutMs }
  await cluster.client.requestTo(cluster.address(0), deleteTopics, 5, names, { timeoutMs })
  await until(
    () => cluster.brokers.get(0)!.metadata.topic('orders') === null,
    () => `orders is not deleted:\n${cluster.log()}`,
  )
  await createOrders(cluster)
  assert.equal(await committed(cluster, 'readers'), -1)
  await restart(cluster)
  assert.equal(await committed(cluster, 'readers'), -1)
})

test('offsets are compressed, and acknowledged by one broker alone, if the settings ask for it', async () => {
  const zstd = 4
  await using cluster = await InspectableCluster.start(2, [
    'offsets.topic.num.partitions=1',
    'offsets.topic.replication.factor=2',
    'min.insync.replicas=2',
    'offsets.commit.required.acks=1',
    `offsets.topic.compression.codec=${zstd}`,
  ])
  await createOrders(cluster)
  await until(
    () => hasCoordinator(cluster),
    () => `the group has no coordinator:\n${cluster.log()}`,
  )
  await cluster.stopBroker(1)
  await restart(cluster)
  await commit(cluster, 'readers', 50)
  const { log } = cluster.brokers.get(0)!.replicas.partition('__consumer_offsets', 0)!
  const [stored] = await log.read(0, 10_000, log.logEndOffset)
  const batch = new BatchCursor(stored!)
  assert.ok(batch.next())
  assert.equal(batch.compression, zstd)
  await restart(cluster)
  assert.equal(await committed(cluster, 'readers'), 50)
})

function offsetRecord(group: string, offset: number) {
  return {
    key: encodeStored(offsetCommitKey, 1, { group, topic: 'orders', partition: 0 }),
    value: encodeStored(offsetCommitValue, 3, {
      offset,
      leaderEpoch: -1,
      metadata: '',
      commitTimestamp: 1_000,
    }),
    timestampMs: 1_000,
  }
}

function marker(producerId: number, isCommit: boolean): Buffer {
  const key = Buffer.from([0, 0, 0, isCommit ? 1 : 0])
  const value = Buffer.alloc(6)
  const records = [{ key, value, timestampMs: 1_000 }]
  return buildBatch({ records, producerId, producerEpoch: 0, isTransactional: true, isControl: true })
}

function transactional(producerId: number, group: string, offset: number): Buffer {
  const records = [offsetRecord(group, offset)]
  return buildBatch({ records, producerId, producerEpoch: 0, baseSequence: 0, isTransactional: true })
}

test('when groups are loaded, offsets of aborted and open transactions are ignored', async () => {
  await using cluster = await clusterWithGroup()
  await commit(cluster, 'readers', 50)
  // Appends to the log directly, because this broker starts no transactions in __consumer_offsets.
  const { log } = cluster.brokers.get(0)!.replicas.partition('__consumer_offsets', 0)!
  const batches = [
    transactional(7, 'committed', 3),
    transactional(8, 'aborted', 4),
    marker(7, true),
    marker(8, false),
    transactional(9, 'open', 5),
  ]
  for (const batch of batches) {
    batch.writeBigInt64BE(BigInt(log.logEndOffset))
    log.appendAsFollower(batch)
  }
  await log.written()
  await restart(cluster)
  const groups = ['readers', 'committed', 'aborted', 'open']
  assert.deepEqual(await Promise.all(groups.map(group => committed(cluster, group))), [50, 3, -1, -1])
})

/** A partition of `__consumer_offsets` with groups that have no members. */
function emptyPartition(): GroupsOfPartition {
  return new GroupsOfPartition({
    newGroup: id => ({ id, state: 'Empty' }) as Group,
    newConsumerGroup: id => ({ id, state: 'Empty' }) as LiveGroup,
    newShareGroup: id => ({ id, state: 'Empty' }) as LiveShareGroup,
    onUnknownRecord: () => {},
    resignedError: errorCode.NOT_COORDINATOR,
  })
}

function replayed(...batches: Buffer[]): { nextOffset: number; committed: number | undefined } {
  const state = emptyPartition()
  const nextOffset = replayAll(Buffer.concat(batches), state)
  return { nextOffset, committed: state.offsets.of('readers').get('orders 0')?.offset }
}

test('a commit without a transaction replaces an older one in a transaction that ends later', () => {
  const plain = buildBatch({ records: [offsetRecord('readers', 9)], baseOffset: 1 })
  assert.equal(replayed(transactional(7, 'readers', 3), plain, marker(7, true)).committed, 9)
})

test('a batch that compaction has emptied is skipped', () => {
  const emptied = buildBatch({ baseOffset: 5, records: [offsetRecord('readers', 9)] })
  emptied.writeInt32BE(3, 23)
  emptied.writeInt32BE(0, 57)
  assert.deepEqual(replayed(emptied), { nextOffset: 9, committed: undefined })
})

test('an offset is unstable until the last of its commits is replicated', () => {
  const offsets = new CommittedOffsets()
  const endFirst = offsets.begin('readers', ['orders 0'])
  const endSecond = offsets.begin('readers', ['orders 0', 'orders 1'])
  endFirst()
  assert.equal(offsets.isUnstable('readers', 'orders 0'), true)
  assert.equal(offsets.isUnstable('others', 'orders 0'), false)
  endSecond()
  assert.equal(offsets.isUnstable('readers', 'orders 0'), false)
})

test('a group does not expire if it commits while others are being deleted, or if it has a pending commit', () => {
  const state = emptyPartition()
  for (const groupId of ['unused', 'late', 'starting']) state.getOrCreate(groupId)
  const end = state.offsets.begin('starting', ['orders 0'])
  const expired = state.expired(0, (_, unusedMs) => unusedMs >= 1_000).filter(({ isLast }) => isLast)
  assert.equal(expired.next().value?.groupId, 'unused')
  state.offsets.begin('late', ['orders 0'])
  assert.equal(expired.next().done, true)
  end()
  assert.deepEqual(
    Array.from(
      state.expired(0, (_, unusedMs) => unusedMs >= 1_000).filter(({ isLast }) => isLast),
      ({ groupId }) => groupId,
    ),
    ['unused', 'starting'],
  )
})
