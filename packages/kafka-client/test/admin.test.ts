import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { nodeClock } from '@vivarium/platform/node'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { until } from '../../test-support/src/until.ts'
import { startCluster } from '../../testing/src/index.ts'
import { missingMs } from '../src/cluster/log-offsets.ts'
import {
  type Acl,
  addPartitions,
  Cluster,
  changeConfigs,
  changeQuotas,
  commitOffsets,
  committedOffsets,
  createAcls,
  createTopics,
  deleteAcls,
  deleteGroup,
  deleteOffsets,
  deletePassword,
  deleteRecordsBefore,
  describeConfigs,
  describeGroup,
  describeProducers,
  describeTopicConfigs,
  describeTransaction,
  electPreferredLeaders,
  findGroups,
  GroupConsumer,
  listAcls,
  listGroups,
  listOffsets,
  listQuotas,
  listTransactions,
  listUsers,
  moveReplicas,
  offsetsOf,
  PartitionsError,
  Producer,
  removeMembers,
  runningMoves,
  setPassword,
  TransactionalProducer,
} from '../src/index.ts'

let servers: InspectableCluster
let cluster: Cluster

before(async () => {
  servers = await InspectableCluster.start(2, [
    'authorizer.class.name=kafka.security.authorizer.AclAuthorizer',
    'super.users=User:ANONYMOUS',
    'replica.fetch.wait.max.ms=100',
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
  ])
  cluster = new Cluster({ bootstrapServers: servers.bootstrap })
})
after(async () => {
  await cluster?.close()
  await servers?.[Symbol.asyncDispose]()
})

test('a topic is created on chosen brokers, once', async () => {
  const topic = { name: 'placed', partitions: -1, replicas: [[1], [0]] }
  await assert.rejects(
    createTopics(cluster, [{ ...topic, partitions: 3 }]),
    /topic placed: `replicas` has 2 partitions, not 3/,
  )
  await createTopics(cluster, [topic], { mustBeNew: true })
  await assert.rejects(createTopics(cluster, [topic], { mustBeNew: true }), /placed: TOPIC_ALREADY_EXISTS/)
  await createTopics(cluster, [topic])
  await addPartitions(cluster, 'placed', 3, { replicas: [[1]] })
  const [placed] = await cluster.refresh(['placed'])
  assert.deepEqual(
    placed!.partitions.map(({ replicas }) => replicas),
    [[1], [0], [1]],
  )
})

test('configurations of topics and brokers are changed, described and removed', async () => {
  await createTopics(cluster, [{ name: 'set', partitions: 1 }])
  for (const [owner, key, value] of [
    [{ type: 'topic', name: 'set' }, 'retention.ms', '1000'],
    [{ type: 'broker', name: '1' }, 'log.cleaner.threads', '2'],
    [{ type: 'broker', name: '' }, 'log.retention.ms', '5000'],
  ] as const) {
    const own = async () => (await describeConfigs(cluster, owner, [key])).filter(({ isOwn }) => isOwn)
    await changeConfigs(cluster, owner, { [key]: value })
    assert.equal((await own())[0]?.value, value)
    await changeConfigs(cluster, owner, { [key]: null })
    assert.deepEqual(await own(), [])
  }
  await assert.rejects(
    changeConfigs(cluster, { type: 'topic', name: 'set' }, { 'retention.ms': 'long' }),
    /configuration of topic set: INVALID_CONFIG/,
  )
  const ofTopics = await describeTopicConfigs(cluster, ['set', 'absent'], ['segment.ms'])
  assert.deepEqual(
    [...ofTopics].map(([topic, [entry]]) => [topic, entry!.source, entry!.isOwn]),
    [['set', 'DEFAULT_CONFIG', false]],
  )
})

test('a topic gets more partitions, and these move to other brokers', async () => {
  await createTopics(cluster, [{ name: 'moved', partitions: 1 }])
  await addPartitions(cluster, 'moved', 2)
  await assert.rejects(addPartitions(cluster, 'moved', 1), /partitions of moved: INVALID_PARTITIONS/)
  const moves = [0, 1].map(partition => ({ topic: 'moved', partition, replicas: [1 - partition, partition] }))
  await moveReplicas(cluster, moves)
  await until(
    async () => (await runningMoves(cluster)).length === 0,
    () => `the moves do not end:\n${servers.log()}`,
  )
  await electPreferredLeaders(cluster, moves)
  const leaders = async () => (await cluster.refresh(['moved']))[0]!.partitions.map(({ leader }) => leader)
  await until(
    async () => `${await leaders()}` === '1,0',
    () => `other brokers lead:\n${servers.log()}`,
  )
})

test('records are deleted by a client that does not know the leader yet, or only a former one', async () => {
  await createTopics(cluster, [{ name: 'shortened', partitions: 1, replicationFactor: 2 }])
  await using producer = new Producer(cluster)
  await producer.send(['a', 'b', 'c'].map(value => ({ topic: 'shortened', value })))
  let aheadMs = 0
  const clock = { ...nodeClock, monotonicMs: () => nodeClock.monotonicMs() + aheadMs }
  await using other = new Cluster({ bootstrapServers: servers.bootstrap, retryForMs: 10_000, clock })
  const place = { topic: 'shortened', partition: 0 }
  await deleteRecordsBefore(other, [{ ...place, offset: 1 }])
  const [topic] = await cluster.refresh(['shortened'])
  const replicas = topic!.partitions[0]!.replicas.toReversed()
  await moveReplicas(cluster, [{ ...place, replicas }])
  await electPreferredLeaders(cluster, [place])
  await until(
    async () => (await cluster.refresh(['shortened']))[0]!.partitions[0]!.leader === replicas[0],
    () => `another broker leads:\n${servers.log()}`,
  )
  await deleteRecordsBefore(other, [{ ...place, offset: 2 }])
  assert.deepEqual(await offsetsOf(cluster, [place], 'earliest'), [{ ...place, offset: 2 }])
  // Records of the other partitions are deleted nevertheless.
  const missing = { topic: 'shortened', partition: 7, offset: 0 }
  const deleting = deleteRecordsBefore(other, [missing, { ...place, offset: 3 }])
  aheadMs += missingMs
  await assert.rejects(deleting, error => {
    assert.ok(error instanceof PartitionsError)
    assert.match(error.message, /no partition 7 of topic shortened, which has 1/)
    assert.deepEqual(
      error.refusals.map(({ topic, partition }) => [topic, partition]),
      [['shortened', 7]],
    )
    return true
  })
  assert.deepEqual(await listOffsets(cluster, [place], 'earliest'), [{ ...place, offset: 3 }])
  assert.deepEqual(await listOffsets(cluster, [place], Date.now() + 1_000_000), [])
})

test('transactions are listed and described, with the producers of each partition', async () => {
  await createTopics(cluster, [{ name: 'paid', partitions: 1 }])
  const place = { topic: 'paid', partition: 0 }
  const producer = new TransactionalProducer(cluster, { transactionalId: 'till' })
  await producer.send([{ ...place, value: 'a' }])
  const [listed] = await listTransactions(cluster, { states: ['Ongoing'] })
  const { partitions, ...described } = await describeTransaction(cluster, 'till')
  assert.deepEqual([listed!.transactionalId, partitions], ['till', [place]])
  assert.ok(described.startedMs !== null && described.coordinator === listed!.coordinator)
  const [active] = await describeProducers(cluster, [place])
  assert.deepEqual([active!.producerId, active!.openSince], [described.producerId, 0])
  await producer.commit()
  // The coordinator confirms a commit before it writes the markers.
  await until(async () => (await describeProducers(cluster, [place]))[0]!.openSince === null)
  await assert.rejects(describeTransaction(cluster, 'none'), /TRANSACTIONAL_ID_NOT_FOUND/)
})

test('members of a group are described with their partitions, and can be removed', async () => {
  await createTopics(cluster, [{ name: 'watched', partitions: 2 }])
  await using consumer = new GroupConsumer(cluster, {
    groupId: 'watchers',
    topics: ['watched'],
    groupInstanceId: 'first',
  })
  const reading = consumer.poll(60_000)
  const partitionsOf = async () => (await describeGroup(cluster, 'watchers')).members[0]?.partitions ?? []
  await until(
    async () => (await partitionsOf()).length === 2,
    () => 'the member has no partitions',
  )
  const { type, protocolType, members } = await describeGroup(cluster, 'watchers')
  assert.deepEqual([type, protocolType, members[0]!.instanceId], ['classic', 'consumer', 'first'])
  assert.deepEqual(
    (await findGroups(cluster, { states: ['Stable'] })).map(({ groupId, state }) => [groupId, state]),
    [['watchers', 'Stable']],
  )
  await consumer.close()
  await reading
  // A member with an id of its own stays in the group, to get the same partitions again.
  await removeMembers(cluster, 'watchers', members)
  assert.deepEqual((await describeGroup(cluster, 'watchers')).members, [])
  await deleteGroup(cluster, 'watchers')
})

test('offsets of groups are deleted, and then the groups', async () => {
  await createTopics(cluster, [{ name: 'read', partitions: 2 }])
  const places = [0, 1].map(partition => ({ topic: 'read', partition, offset: 0 }))
  await commitOffsets(cluster, places, { groupId: 'readers' })
  await deleteOffsets(cluster, 'readers', [places[0]!])
  const left = await committedOffsets(cluster, 'readers', places)
  assert.deepEqual(
    left.filter(({ offset }) => offset >= 0).map(({ partition }) => partition),
    [1],
  )
  await deleteGroup(cluster, 'readers')
  assert.deepEqual(await listGroups(cluster), [])
  await assert.rejects(deleteGroup(cluster, 'readers'), /deleting group readers: GROUP_ID_NOT_FOUND/)
})

test('the list of groups is complete while brokers load them, and after one was killed', async () => {
  await using embedded = await startCluster({ brokers: 2 })
  await using client = new Cluster({ bootstrapServers: embedded.bootstrapServers, retryForMs: 30_000 })
  await embedded.createTopic('seen')
  await commitOffsets(client, [{ topic: 'seen', partition: 0, offset: 0 }], { groupId: 'seen' })
  for (const id of [1, 2])
    embedded.broker(id).inject('ListGroups', { error: 'COORDINATOR_LOAD_IN_PROGRESS', times: 1 })
  assert.deepEqual(await listGroups(client), ['seen'])
  // The hardest case: a new controller drops its dead predecessor from the metadata before it moves that broker's groups.
  const { controllerId } = client
  if ((await client.coordinatorOf('group', 'seen')).id !== controllerId)
    await embedded.moveCoordinator('seen')
  await embedded.broker(controllerId).kill()
  assert.deepEqual(await listGroups(client), ['seen'])
})

test('ACLs are created, and found and deleted by any of their fields', async () => {
  const acl: Acl = {
    resourceType: 'TOPIC',
    resourceName: 'pay',
    patternType: 'PREFIXED',
    principal: 'User:anna',
    host: '*',
    operation: 'DESCRIBE_CONFIGS',
    permissionType: 'ALLOW',
  }
  const other: Acl = { ...acl, resourceName: 'other', patternType: 'LITERAL', permissionType: 'DENY' }
  await createAcls(cluster, [acl, other])
  await until(
    async () => (await listAcls(cluster)).length === 2,
    () => 'the ACLs are not there',
  )
  assert.deepEqual(
    await listAcls(cluster, { resourceType: 'TOPIC', resourceName: 'payments', patternType: 'MATCH' }),
    [acl],
  )
  assert.deepEqual(await deleteAcls(cluster, { permissionType: 'DENY' }), [other])
  const wrong = { operation: 'EAT' } as unknown as Acl
  await assert.rejects(listAcls(cluster, wrong), /operation 'EAT' does not exist; use ANY, ALL, READ/)
})

test('quotas and passwords are set, listed and removed', async () => {
  const entity = { user: 'anna', 'client-id': null }
  await changeQuotas(cluster, entity, { producer_byte_rate: 1000, consumer_byte_rate: 2000 })
  await changeQuotas(cluster, entity, { consumer_byte_rate: null })
  await until(
    async () => (await listQuotas(cluster, { user: 'anna' })).length === 1,
    () => 'the quota is not there',
  )
  assert.deepEqual(await listQuotas(cluster, entity), [{ entity, limits: { producer_byte_rate: 1000 } }])
  await setPassword(cluster, 'anna', 'secret')
  await until(
    async () => (await listUsers(cluster)).length === 1,
    () => 'the user is not there',
  )
  assert.deepEqual(await listUsers(cluster), [
    { name: 'anna', mechanisms: ['SCRAM-SHA-512'], iterations: { 'SCRAM-SHA-512': 4096 } },
  ])
  assert.deepEqual(await listUsers(cluster, ['bert']), [])
  await deletePassword(cluster, 'anna', 'SCRAM-SHA-512')
  await until(
    async () => (await listUsers(cluster)).length === 0,
    () => 'the user is still there',
  )
  await assert.rejects(setPassword(cluster, 'anna', 'x', { iterations: 1 }), /needs 4096 to 16384 iterations/)
})
