import assert from 'node:assert/strict'
import {
  type Acl,
  addPartitions,
  type Cluster,
  changeConfigs,
  changeFeature,
  changeQuotas,
  createAcls,
  createTopics,
  deleteAcls,
  deleteGroup,
  deletePassword,
  deleteRecordsBefore,
  deleteTopics,
  describeConfigs,
  describeFeatures,
  describeGroup,
  describeProducers,
  electPreferredLeaders,
  findGroups,
  listAcls,
  listGroups,
  listQuotas,
  listTransactions,
  listUsers,
  logDirectories,
  moveReplicas,
  offsetsOf,
  Producer,
  runningMoves,
  setPassword,
} from '@vivarium/kafka-client'
import { until } from '../../packages/test-support/src/until.ts'

const partition = { topic: 'managed', partition: 0 } as const

/** Calls each admin function. `version` is that of the brokers, e.g. 208 for 2.8. `group` must exist without members. */
export async function administer(cluster: Cluster, version: number, group: string): Promise<void> {
  await manageTopic(cluster, version)
  await manageGroup(cluster, version, group)
  await manageRights(cluster, version)
  await manageReplicas(cluster, version)
  await manageFeatures(cluster)
  await deleteTopics(cluster, ['managed'])
  assert.deepEqual(await cluster.refresh(['managed']), [])
}

/** If the brokers lack a request, the error must name it. */
async function since(
  first: number,
  version: number,
  request: string,
  use: () => Promise<unknown>,
): Promise<void> {
  if (version >= first) await use()
  else await assert.rejects(use, new RegExp(`does not support ${request}`))
}

async function manageTopic(cluster: Cluster, version: number): Promise<void> {
  const topic = { type: 'topic', name: 'managed' } as const
  const retention = async () => (await describeConfigs(cluster, topic, ['retention.ms']))[0]!.value
  await createTopics(cluster, [{ name: 'managed', partitions: 3, configs: { 'retention.ms': '-1' } }])
  assert.equal(await retention(), '-1')
  await addPartitions(cluster, 'managed', 4)
  assert.equal(cluster.known('managed')?.partitions.length, 4)
  await since(203, version, 'IncrementalAlterConfigs', async () => {
    await changeConfigs(cluster, topic, { 'retention.ms': '5000000' })
    assert.equal(await retention(), '5000000')
  })
  assert.ok((await describeConfigs(cluster, { type: 'broker', name: '1' })).length > 100)

  await using producer = new Producer(cluster)
  await producer.send([{ ...partition, value: 'a' }])
  const ends = await offsetsOf(cluster, [partition], 'latest')
  assert.equal(ends[0]!.offset, 1)
  await deleteRecordsBefore(cluster, ends)
  assert.deepEqual(await offsetsOf(cluster, [partition], 'earliest'), ends)
  const [directory] = await logDirectories(cluster, 1, [partition])
  assert.deepEqual([directory!.error, directory!.replicas.length], [null, 1])
  await since(300, version, 'ListTransactions', () => listTransactions(cluster))
  await since(208, version, 'DescribeProducers', () => describeProducers(cluster, [partition]))
}

async function manageGroup(cluster: Cluster, version: number, group: string): Promise<void> {
  assert.ok((await findGroups(cluster)).some(({ groupId, type }) => groupId === group && type === 'classic'))
  await since(206, version, 'statesFilter', async () => {
    const found = await findGroups(cluster, { states: ['Empty'] })
    assert.ok(found.some(({ groupId, state }) => groupId === group && state === 'Empty'))
  })
  assert.ok((await listGroups(cluster)).includes(group))
  assert.equal((await describeGroup(cluster, group)).state, 'Empty')
  await deleteGroup(cluster, group)
  assert.ok(!(await listGroups(cluster)).includes(group))
}

async function manageRights(cluster: Cluster, version: number): Promise<void> {
  const acl: Acl = {
    ...{ resourceType: 'TOPIC', resourceName: 'pay', patternType: 'PREFIXED' },
    ...{ principal: 'User:anna', host: '*', operation: 'READ', permissionType: 'ALLOW' },
  } as const
  await createAcls(cluster, [acl])
  await until(async () => (await listAcls(cluster)).length === 1)
  assert.deepEqual(await deleteAcls(cluster, { principal: 'User:anna' }), [acl])

  await since(206, version, '(Alter|Describe)ClientQuotas', async () => {
    await changeQuotas(cluster, { user: 'anna' }, { producer_byte_rate: 1000 })
    await until(async () => (await listQuotas(cluster)).length === 1)
  })
  await since(207, version, '(Alter|Describe)UserScramCredentials', async () => {
    await setPassword(cluster, 'anna', 'secret')
    await until(async () => (await listUsers(cluster)).length === 1)
    await deletePassword(cluster, 'anna', 'SCRAM-SHA-512')
    await until(async () => (await listUsers(cluster)).length === 0)
  })
}

/** Lowers the level of a feature and raises it again. With ZooKeeper, brokers choose the levels themselves. */
async function manageFeatures(cluster: Cluster): Promise<void> {
  const levelOf = async (wanted: string) =>
    (await describeFeatures(cluster)).find(({ name }) => name === wanted)?.level ?? 0
  const isWithoutZooKeeper = (await levelOf('metadata.version')) > 0
  const name = 'transaction.version'
  const before = await levelOf(name)
  if (!isWithoutZooKeeper || before === 0) return
  await assert.rejects(
    changeFeature(cluster, name, before - 1),
    /feature transaction.version: INVALID_UPDATE_VERSION/,
  )
  await changeFeature(cluster, name, before - 1, { isDowngrade: true })
  await until(async () => (await levelOf(name)) === before - 1)
  await changeFeature(cluster, name, before)
  await until(async () => (await levelOf(name)) === before)
}

async function manageReplicas(cluster: Cluster, version: number): Promise<void> {
  await since(204, version, 'AlterPartitionReassignments', async () => {
    await moveReplicas(cluster, [{ ...partition, replicas: [1] }])
    await until(async () => (await runningMoves(cluster)).length === 0)
  })
  await since(202, version, 'ElectLeaders', () => electPreferredLeaders(cluster, [partition]))
}
