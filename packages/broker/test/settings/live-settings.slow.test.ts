import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  describeConfigs,
  errorCode,
  incrementalAlterConfigs,
  listConfigResources,
} from '@vivarium/kafka-protocol'
import { InspectableCluster } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'
import { coordinated, describe, Member, start } from '../groups/group-members.ts'

const timeoutMs = 15_000
const [topic, broker, logger, group] = [2, 4, 8, 32]
const [set, remove] = [0, 1]

async function alter(
  cluster: InspectableCluster,
  resourceType: number,
  resourceName: string,
  changes: Record<string, string | null>,
) {
  const configs = Object.entries(changes).map(([name, value]) => ({
    name,
    configOperation: value === null ? remove : set,
    value,
  }))
  const request = { resources: [{ resourceType, resourceName, configs }], validateOnly: false }
  const { responses } = await cluster.client.requestTo(
    cluster.address(0),
    incrementalAlterConfigs,
    1,
    request,
    {
      timeoutMs,
    },
  )
  return responses[0]!
}

/** Value and source of one key. */
async function described(
  cluster: InspectableCluster,
  resourceType: number,
  resourceName: string,
  name: string,
) {
  const resources = [{ resourceType, resourceName, configurationKeys: [name] }]
  const { results } = await cluster.client.requestTo(
    cluster.address(0),
    describeConfigs,
    4,
    { resources },
    {
      timeoutMs,
    },
  )
  const [found] = results[0]!.configs
  return found === undefined ? null : [found.value, found.configSource]
}

test('dynamic configs apply at runtime; per-broker values override cluster-wide ones, and both override server.properties', async () => {
  await using cluster = await InspectableCluster.start(1, ['log.retention.ms=1000'])
  const { values } = cluster.brokers.get(0)!.settings
  const key = 'log.retention.ms'
  assert.deepEqual(await described(cluster, broker, '0', key), ['1000', 4])

  assert.equal((await alter(cluster, broker, '', { [key]: '2000' })).errorCode, errorCode.NONE)
  assert.deepEqual(await described(cluster, broker, '0', key), ['2000', 3])
  assert.deepEqual(await described(cluster, broker, '', key), ['2000', 3])

  await alter(cluster, broker, '0', { [key]: '3000' })
  assert.deepEqual(await described(cluster, broker, '0', key), ['3000', 2])
  assert.equal(values[key], 3000)

  await cluster.stopBroker(0)
  const { settings } = await cluster.startBroker(0)
  assert.equal(settings.values[key], 3000)
  await alter(cluster, broker, '0', { [key]: null })
  await alter(cluster, broker, '', { [key]: null })
  assert.equal(settings.values[key], 1000)
})

test('settings of the authorizer and of single listeners are listed, as Apache’s brokers do', async () => {
  const lines = [
    'super.users=User:admin',
    'listener.name.plaintext.max.connections=50',
    'listener.name.plaintext.plain.sasl.jaas.config=secret',
  ]
  await using cluster = await InspectableCluster.start(1, lines)
  const body = { resources: [{ resourceType: broker, resourceName: '0', configurationKeys: null }] }
  const request = { ...body, includeSynonyms: true }
  const { results } = await cluster.client.requestTo(cluster.address(0), describeConfigs, 4, request, {
    timeoutMs,
  })
  const names = lines.map(line => line.split('=')[0]!)
  const found = results[0]!.configs.filter(({ name }) => names.includes(name))
  assert.deepEqual(
    found.map(({ value, configSource, isSensitive, readOnly, configType, synonyms }) => [
      ...[value, configSource, isSensitive, readOnly, configType],
      synonyms.map(one => `${one.name}=${one.value}`).join(),
    ]),
    [
      // Apache's brokers do not know whether a plugin's setting is a secret.
      [null, 4, true, true, 0, 'super.users=null'],
      ['50', 4, false, true, 3, 'listener.name.plaintext.max.connections=50,max.connections=2147483647'],
      [null, 4, true, true, 9, 'listener.name.plaintext.plain.sasl.jaas.config=null'],
    ],
  )
})

test('a topic inherits a time in its own unit, and lists the broker’s settings in theirs', async () => {
  await using cluster = await InspectableCluster.start(1, ['log.roll.hours=2'])
  await cluster.createTopic('orders')
  const resources = [{ resourceType: topic, resourceName: 'orders', configurationKeys: ['segment.ms'] }]
  const request = { resources, includeSynonyms: true }
  const { results } = await cluster.client.requestTo(cluster.address(0), describeConfigs, 4, request, {
    timeoutMs,
  })
  const { value, synonyms } = results[0]!.configs[0]!
  assert.equal(value, '7200000')
  assert.deepEqual(
    synonyms.map(one => `${one.name}=${one.value}`),
    ['log.roll.hours=2', 'log.roll.hours=168'],
  )
})

test('a running broker refuses values out of range and settings that need a restart', async () => {
  await using cluster = await InspectableCluster.start(1)
  const refused = await alter(cluster, broker, '0', { 'log.segment.bytes': '3' })
  assert.equal(refused.errorCode, errorCode.INVALID_REQUEST)
  assert.match(refused.errorMessage!, /Invalid value 3 for configuration log\.segment\.bytes/)
  const fixed = await alter(cluster, broker, '0', { 'log.dirs': '/elsewhere' })
  assert.match(fixed.errorMessage!, /log\.dirs cannot be updated dynamically: .* restart the broker/)
  const stranger = await alter(cluster, broker, '7', { 'log.segment.bytes': '3000' })
  assert.match(stranger.errorMessage!, /Unexpected broker id, expected 0/)
})

test('a running broker refuses settings that would delete all records or lock out all users', async () => {
  await using cluster = await InspectableCluster.start(1, ['log.retention.ms=1000'])
  const { values } = cluster.brokers.get(0)!.settings
  for (const entity of ['', '0']) {
    const emptying = await alter(cluster, broker, entity, { 'log.retention.ms': '0' })
    assert.match(
      emptying.errorMessage!,
      /log\.retention\.ms: it would delete all records of all topics\. Fix: /,
    )
    const closing = await alter(cluster, broker, entity, { 'max.connections.per.ip': '0' })
    assert.match(closing.errorMessage!, /max\.connections\.per\.ip: it allows no connections/)
  }
  assert.equal(values['log.retention.ms'], 1000)
  // Operators use this setting to empty a topic.
  await cluster.createTopic('orders')
  assert.equal((await alter(cluster, topic, 'orders', { 'retention.ms': '0' })).errorCode, errorCode.NONE)
})

test('compaction, idle producers and the refresh of tokens follow their settings while a broker runs', async () => {
  await using cluster = await InspectableCluster.start(1)
  const { values } = cluster.brokers.get(0)!.settings
  const changes = { 'log.cleaner.threads': '2', 'producer.id.expiration.ms': '5000' }
  assert.equal((await alter(cluster, broker, '', changes)).errorCode, errorCode.NONE)
  assert.equal(values['log.cleaner.threads'], 2)
  assert.equal(values['producer.id.expiration.ms'], 5000)
  const refresh = { 'sasl.login.refresh.buffer.seconds': '60' }
  assert.equal((await alter(cluster, broker, '0', refresh)).errorCode, errorCode.NONE)
  assert.equal(values['sasl.login.refresh.buffer.seconds'], 60)
  assert.match((await alter(cluster, broker, '', refresh)).errorMessage!, /only be updated per broker/)
  // ZooKeeper keeps them, as after a migration from Apache's brokers.
  await cluster.stopBroker(0)
  const again = (await cluster.startBroker(0)).settings.values
  for (const [key, value] of Object.entries({ ...changes, ...refresh }))
    assert.equal(String(again[key as keyof typeof again]), value, key)
})

test('log levels change while a broker runs, for one logger and for all below another', async () => {
  await using cluster = await InspectableCluster.start(1)
  const name = 'kafka.server.KafkaServer'
  const level = () => described(cluster, logger, '0', name)
  assert.deepEqual(await level(), ['INFO', 6])
  assert.equal((await alter(cluster, logger, '0', { root: 'WARN' })).errorCode, errorCode.NONE)
  assert.deepEqual(await level(), ['WARN', 6])
  await alter(cluster, logger, '0', { [name]: 'DEBUG' })
  assert.deepEqual(await level(), ['DEBUG', 6])
  await alter(cluster, logger, '0', { [name]: null })
  assert.deepEqual(await level(), ['WARN', 6])
  await alter(cluster, logger, '0', { 'kafka.server': 'ERROR' })
  assert.deepEqual(await level(), ['ERROR', 6])
  assert.match((await alter(cluster, logger, '0', { root: 'LOUD' })).errorMessage!, /not one of FATAL, ERROR/)
  assert.match((await alter(cluster, logger, '0', { nobody: 'INFO' })).errorMessage!, /does not exist/)
})

test('a topic without an override follows its broker', async () => {
  await using cluster = await InspectableCluster.start(1)
  const { replicas } = cluster.brokers.get(0)!
  await cluster.createTopic('orders')
  const segmentBytes = () => replicas.partition('orders', 0)?.log.config.segmentBytes
  await alter(cluster, broker, '0', { 'log.segment.bytes': '5000' })
  await until(
    () => segmentBytes() === 5000,
    () => `segments of orders have ${segmentBytes()} bytes:\n${cluster.log()}`,
  )
})

test('a consumer-protocol group can have its own timeouts, within the bounds of its broker', async () => {
  await using cluster = await start([
    'group.consumer.min.session.timeout.ms=1000',
    'group.consumer.min.heartbeat.interval.ms=1000',
  ])
  const [session, heartbeat] = ['consumer.session.timeout.ms', 'consumer.heartbeat.interval.ms'] as const
  assert.deepEqual(await described(cluster, group, 'readers', session), ['45000', 5])
  const changes = { [session]: '1000', [heartbeat]: '1500' }
  assert.equal((await alter(cluster, group, 'readers', changes)).errorCode, errorCode.NONE)
  const refused = await alter(cluster, group, 'readers', { [session]: '999' })
  assert.equal(refused.errorCode, errorCode.INVALID_CONFIG)
  assert.match(refused.errorMessage!, /greater than or equals to group\.consumer\.min\.session\.timeout\.ms/)
  const request = { resourceTypes: [broker, group] }
  const listed = await cluster.client.requestTo(cluster.address(0), listConfigResources, 1, request, {
    timeoutMs,
  })
  assert.deepEqual(listed.configResources, [
    { resourceName: '0', resourceType: broker },
    { resourceName: 'readers', resourceType: group },
  ])
  const unknown = await alter(cluster, group, 'readers', { 'retention.ms': '1' })
  assert.match(unknown.errorMessage!, /Unknown group config name: retention\.ms/)

  await cluster.stopBroker(0)
  await cluster.startBroker(0)
  await coordinated(cluster)
  assert.deepEqual(await described(cluster, group, 'readers', session), ['1000', 8])
  const member = new Member(cluster, 'a')
  assert.equal(await member.beat(), errorCode.NONE)
  assert.equal(member.heartbeatMs, 1500)
  await until(
    async () => (await describe(cluster)).members.length === 0,
    () => `the session does not end:\n${cluster.log()}`,
  )
  await alter(cluster, group, 'readers', { [heartbeat]: null })
  assert.equal(await member.beat({}, 0), errorCode.NONE)
  assert.equal(member.heartbeatMs, 5000)
})

test('groups have no configs while the consumer protocol is disabled', async () => {
  await using cluster = await InspectableCluster.start(1, ['group.coordinator.rebalance.protocols=classic'])
  const { errorMessage } = await alter(cluster, group, 'readers', { 'consumer.session.timeout.ms': '50000' })
  assert.match(errorMessage!, /Resource type 32 is not supported/)
  assert.equal(await described(cluster, group, 'readers', 'consumer.session.timeout.ms'), null)
})
