import assert from 'node:assert/strict'
import { test } from 'node:test'
import { Admin, Cluster, TransactionalProducer } from '@vivarium/kafka-client'
import { addPartitionsToTxn, alterPartition, endTxn, fetch, leaderAndIsr } from '@vivarium/kafka-protocol'
import { ConfigError } from '@vivarium/platform'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { readAll } from '../../../test-support/src/simulation/backup-stage.ts'
import { until } from '../../../test-support/src/until.ts'
import { BrokerChannels } from '../../src/cluster/broker-channels.ts'
import { ProtocolVersion, UnsupportedRequestError } from '../../src/metadata/protocol-version.ts'
import { readToken, writeToken } from '../../src/security/tokens/token-znode.ts'
import { registerApacheBroker } from '../apache-broker.ts'
import { OldApacheBroker } from '../old-apache-broker.ts'

test('a release stands for its last protocol version, and those before 2.8 for that of 2.8', () => {
  const versions = (text: string) =>
    [fetch, leaderAndIsr].map(api => new ProtocolVersion(text).maxVersionOf(api))
  for (const text of ['0.10.2-IV0', '2.6', '2.8-IV0', '2.8.2', '3.0'])
    assert.deepEqual(versions(text), [12, 5], text)
  assert.deepEqual(versions('3.3-IV3'), [13, 6])
  assert.deepEqual(versions('3.5-IV0'), [14, 7])
  assert.deepEqual(versions('3.5'), [15, 7])
})

for (const [release, setting, expected] of [
  ['2.8', '2.8', 'Fetch v12, LeaderAndIsr v5, StopReplica v3, UpdateMetadata v7'],
  ['3.9', '2.8', 'Fetch v12, LeaderAndIsr v5, StopReplica v3, UpdateMetadata v7'],
  ['2.8', '3.9', 'Fetch v12, LeaderAndIsr v5, StopReplica v3, UpdateMetadata v7'],
  ['3.2', '3.9', 'Fetch v13, LeaderAndIsr v6, StopReplica v3, UpdateMetadata v7'],
  ['3.9', '3.9', 'Fetch v15, LeaderAndIsr v7, StopReplica v4, UpdateMetadata v8'],
] as const)
  test(`with inter.broker.protocol.version=${setting}, Kafka ${release} gets ${expected}`, async () => {
    using apache = await OldApacheBroker.start(release)
    await using servers = await InspectableCluster.start(1, [`inter.broker.protocol.version=${setting}`])
    await using zookeeper = await registerApacheBroker(servers, apache.port)
    const ours = servers.brokers.get(0)!
    await until(() => ours.metadata.isAlive(9) && ours.features.peers.has(9), 'broker 9 stays unknown')
    const partitions = { 0: [9, 0] }
    await zookeeper.create('/brokers/topics/orders', JSON.stringify({ version: 1, partitions }))
    await until(() => [...apache.requests].some(name => name.startsWith('Fetch')), 'broker 0 does not follow')
    await zookeeper.create('/admin/delete_topics/orders', '')
    await until(async () => (await zookeeper.exists('/brokers/topics/orders')) === null, 'the topic stays')
    apache.requests.delete('ApiVersions v0')
    assert.equal([...apache.requests].sort().join(', '), expected)
    assert.equal(
      JSON.parse(String((await zookeeper.getData('/feature')).data)).version,
      setting === '2.8' ? 1 : 2,
    )
  })

test('versions are negotiated for each connection, and a request that is too new is not sent', async () => {
  using apache = await OldApacheBroker.start('2.8')
  const world = { network: nodeNetwork, clock: nodeClock, protocolFor: () => new ProtocolVersion('3.9') }
  const channels = new BrokerChannels(world, 'test', () => ({ host: '127.0.0.1', port: apache.port }))
  using _closing = { [Symbol.dispose]: () => channels.close() }
  const options = { timeoutMs: 30_000 }
  const alter = () => channels.request(9, alterPartition, [0, 3], {}, options)
  await assert.rejects(channels.request(9, addPartitionsToTxn, 4, {}, options), UnsupportedRequestError)
  await alter()
  apache.release = '3.9'
  apache.disconnect()
  await alter().catch(alter)
  assert.deepEqual([...apache.requests], ['ApiVersions v0', 'AlterPartition v0', 'AlterPartition v3'])
})

test('a broker refuses to join a live broker older than Kafka 2.8, but never because of the setting', async () => {
  using apache = await OldApacheBroker.start('2.7')
  await using servers = await InspectableCluster.start(1)
  await servers.stopBroker(0)
  await using zookeeper = await registerApacheBroker(servers, apache.port)
  await assert.rejects(
    servers.startBroker(0),
    error =>
      error instanceof ConfigError && /older than 2\.8 runs on broker 9.*first upgrade/s.test(error.message),
  )
  assert.deepEqual((await zookeeper.getChildren('/brokers/ids')).children, ['9'])

  apache.release = '2.8'
  await servers.startBroker(0, ['inter.broker.protocol.version=2.6'])
  assert.match(servers.log(), /inter.broker.protocol.version=2.6 is treated as 2.8/)
  await servers.stopBroker(0)
  await servers.startBroker(0)
  assert.match(servers.log(), /an older Kafka runs on broker 9/)
  await servers.stopBroker(0)

  apache[Symbol.dispose]()
  await servers.startBroker(0)
  assert.match(servers.log(), /Could not check that broker 9 runs Kafka 2.8 or later/)
})

test('Vivarium’s brokers keep their features under the protocol version of Kafka 2.8', async () => {
  await using servers = await InspectableCluster.start(2, ['inter.broker.protocol.version=2.8'])
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await new Admin(cluster).createTopics([{ name: 'orders', replicationFactor: 2 }])
  for (const { features } of servers.brokers.values())
    assert.deepEqual(
      features.inForce().map(({ level }) => level),
      [1, 1, 2],
    )
})

test('transactions go on when the last of Apache’s brokers has left, also over connections from before', async () => {
  await using servers = await InspectableCluster.start(1, [
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
    'transaction.state.log.num.partitions=1',
  ])
  await servers.createTopic('orders')
  // Created later, this topic could be placed on the broker that is only a registration.
  await servers.createTopic('__transaction_state')
  await using cluster = new Cluster({ bootstrapServers: servers.bootstrap })
  await using producer = new TransactionalProducer(cluster, { transactionalId: 'shop' })
  const sell = () => producer.transaction(transaction => transaction.send({ topic: 'orders', value: 'one' }))
  const { features } = servers.brokers.get(0)!
  await using apache = await registerApacheBroker(servers)
  await until(() => features.level('transaction.version') === 0, 'the feature stays on')
  await sell()
  await apache.close()
  await until(() => features.level('transaction.version') === 2, 'the feature stays off')
  // A fetch opens another connection, on which the client learns of the feature. There is nothing to fetch
  // until the transaction's marker is written.
  await until(async () => (await readAll(cluster, 'orders')).length === 1, 'the transaction is missing')
  assert.equal(cluster.levelOf('transaction.version'), 2)
  for (let count = 0; count < 3; count++) await sell()
  await until(async () => (await readAll(cluster, 'orders')).length === 4, 'a transaction is missing')
  // A retry of EndTxn in an older version than its first attempt would fence the producer.
  assert.equal((await cluster.connection(0)).versionOf(endTxn, [0, 5]), 5)
})

test('a delegation token has the format of Kafka 2.8 under that version, unless it is for another user', () => {
  const times = { issuedMs: 1, maxMs: 3, expiryMs: 2 }
  for (const [setting, requester, version] of [
    ['2.8', 'User:anna', 1],
    ['2.8', 'User:ben', 3],
    ['3.3', 'User:anna', 3],
  ] as const) {
    const token = { id: 'one', owner: 'User:anna', requester, renewers: [], ...times }
    const data = writeToken(token, new ProtocolVersion(setting))
    assert.equal(JSON.parse(data).version, version)
    assert.deepEqual(readToken('/one', Buffer.from(data)), token)
  }
})
