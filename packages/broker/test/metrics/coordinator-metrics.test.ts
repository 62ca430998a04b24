import assert from 'node:assert/strict'
import { test } from 'node:test'
import { offsetDelete } from '@vivarium/kafka-protocol'
import { Admin, Cluster, GroupConsumer, TransactionalProducer } from '../../../kafka-client/src/index.ts'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { RecentTimes } from '../../src/metrics/recent-times.ts'
import { Member, settle, start, timeoutMs } from '../groups/group-members.ts'
import { metricOf } from '../measured.ts'

// The metrics of a broker that coordinates groups and transactions.

test('a coordinator counts rebalances, and offsets that are committed, deleted or expire', async () => {
  await using servers = await start([
    'offsets.retention.minutes=60',
    'offsets.retention.check.interval.ms=50',
    'metrics.num.samples=3',
    'metrics.sample.window.ms=5000',
  ])
  const groups = (name: string) =>
    metricOf(servers.brokers.get(0)!, `kafka_server_group_coordinator_metrics_${name}`)
  assert.ok(groups('partition_load_time_max') >= 0)
  const { clock, metrics } = servers.brokers.get(0)!
  assert.equal(metrics.groupLoads.longestMs(clock.monotonicMs() + 3 * 5_000), Number.NaN)
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  const places = [0, 1, 2].map(partition => ({ topic: 'orders', partition, offset: 5 }))
  await new Admin(cluster).alterConsumerGroupOffsets('copier', places)
  assert.equal(groups('offset_commit_count'), 3)
  assert.equal(
    metricOf(servers.brokers.get(0)!, 'kafka_coordinator_group_groupmetadatamanager_numoffsets'),
    3,
  )
  // Nothing has been committed for partition 3.
  const partitions = [{ partitionIndex: 0 }, { partitionIndex: 3 }]
  const request = { groupId: 'copier', topics: [{ name: 'orders', partitions }] }
  await servers.client.requestTo(servers.address(0), offsetDelete, 0, request, { timeoutMs })
  assert.equal(groups('offset_deletion_count'), 1)
  assert.equal(groups('offset_expiration_count'), 0)
  servers.aheadMs = 61 * 60_000
  await until(
    () => groups('offset_expiration_count') === 2,
    () => `the offsets do not expire:\n${servers.log()}`,
  )
  assert.equal(groups('offset_deletion_count'), 1)

  assert.equal(groups('group_completed_rebalance_count'), 0)
  await using consumer = new GroupConsumer(cluster, { groupId: 'classic', topics: ['orders'] })
  await until(
    async () => {
      await consumer.poll(10)
      return groups('group_completed_rebalance_count') === 1
    },
    () => `the group is not stable:\n${servers.log()}`,
  )
  assert.equal(groups('consumer_group_rebalance_count'), 0)
  await settle(servers, new Member(servers, 'a'), new Member(servers, 'b'))
  assert.equal(groups('consumer_group_rebalance_count'), 2)
})

test('load times include only partitions that a coordinator has loaded recently', () => {
  const loads = new RecentTimes(60_000)
  const at = (nowMs: number) => [loads.longestMs(nowMs), loads.averageMs(nowMs)]
  loads.record(30, 0)
  loads.record(10, 5_000)
  assert.deepEqual(at(59_000), [30, 20])
  assert.deepEqual(at(61_000), [10, 10])
  assert.deepEqual(at(66_000), [Number.NaN, Number.NaN])
})

test('transactions are counted while they delay consumers, and while they cannot be completed', async () => {
  await using servers = await InspectableCluster.start(3, [
    'transaction.state.log.num.partitions=1',
    'transaction.state.log.replication.factor=2',
    'transaction.state.log.min.isr=2',
  ])
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  const producer = new TransactionalProducer(cluster, { transactionalId: 'copy' })
  await producer.start()
  const { leader, replicas } = servers.brokers.get(0)!.metadata.partition('__transaction_state', 0)!
  const follower = replicas.find(id => id !== leader)!
  const other = [0, 1, 2].find(id => !replicas.includes(id))!
  const waiting = () =>
    ['unknowndestinationqueuesize', 'logappendretryqueuesize'].map(name =>
      metricOf(
        servers.brokers.get(leader)!,
        `kafka_coordinator_transaction_transactionmarkerchannelmanager_${name}`,
      ),
    )
  const reach = (expected: readonly number[]) =>
    until(
      () => `${waiting()}` === `${expected}`,
      () => `${waiting()} instead of ${expected}:\n${servers.log()}`,
    )
  await servers.createTopic('copies', other)
  // A replay writes old records, which do not make its transaction late.
  await producer.send([{ topic: 'copies', value: 'x', timestampMs: Date.now() - 86_400_000 }])
  const stored = (name: string) => metricOf(servers.brokers.get(other)!, `kafka_server_${name}`)
  assert.equal(stored('addpartitionstotxnmanager_verificationtimems_count'), 1)
  assert.equal(stored('replicamanager_partitionswithlatetransactionscount'), 0)
  servers.aheadMs = 21 * 60_000
  assert.equal(stored('replicamanager_partitionswithlatetransactionscount'), 1)
  servers.aheadMs = 0
  await servers.stopBroker(other)
  await producer.commit()
  await reach([1, 0])
  await servers.stopBroker(follower)
  await servers.startBroker(other)
  await reach([0, 1])
  await servers.startBroker(follower)
  await reach([0, 0])
  await producer.close()
})
