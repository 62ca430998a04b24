import assert from 'node:assert/strict'
import { test } from 'node:test'
import { followsFrom, isSilencedBy, leftOutBy, maintenanceKey, notifiedDespite } from '../../src/silencing.ts'
import { Story } from '../scenes.ts'

test('maintenance of a broker silences what follows from its absence, and nothing else', () => {
  const story = new Story()
  const trouble = { count: 4, names: ['orders-1'] }
  story.play(60, { logs: [{ message: 'Started' }] })
  const [other, away] = [0, 1].map(id => ({
    id,
    address: `h:${9092 + id}`,
    isUp: id === 0,
    isController: id === 0,
    leads: 10,
    holds: 30,
    disk: { totalBytes: 100, freeBytes: 5 },
    produceMs: 4,
    lostLogs: 0,
    offlineLogDirs: 0,
  }))
  story.play(120, { brokers: { brokers: [other!, away!], underReplicated: trouble, offline: trouble } })
  const loud = (key: string) =>
    story.engine.firing
      .filter(alert => !isSilencedBy(key, alert))
      .map(({ rule, labels }) => `${rule} ${labels.broker ?? ''}`.trim())
      .sort()
  assert.deepEqual(loud('nothing'), [
    'BrokerDiskFull broker-0',
    'BrokerDiskFull broker-1',
    'BrokerDown broker-1',
    'OfflinePartitions',
    'UnderReplicated',
  ])
  assert.deepEqual(loud(maintenanceKey('broker-1')), ['BrokerDiskFull broker-0', 'OfflinePartitions'])
  assert.deepEqual(loud('BrokerDiskFull'), ['BrokerDown broker-1', 'OfflinePartitions', 'UnderReplicated'])
})

test('alerts follow from the failure of the server or broker that explains them', () => {
  const alert = (rule: string, labels = {}) => ({ rule, fingerprint: 'f', labels })
  assert.ok(followsFrom('broker-1', alert('UnderReplicated')))
  assert.ok(followsFrom('broker-1', alert('OfflinePartitions')), 'though planned work does not silence it')
  assert.ok(followsFrom('server-1', alert('LeaderChanged')))
  assert.ok(!followsFrom('server-1', alert('UnderReplicated')))
  assert.ok(!followsFrom('broker-1', alert('BrokerDown', { broker: 'broker-2' })))
  assert.ok(!followsFrom('broker-1', alert('ConsumerStuck', { group: 'shop' })))
})

test('a silence leaves out the critical effects of any cause, not only those of a process that is down', () => {
  const alert = (rule: string, labels = {}, value = 1) =>
    ({ rule, fingerprint: rule, labels, value, severity: 'critical' }) as const
  const leftOut = (key: string, ...firing: ReturnType<typeof alert>[]) =>
    leftOutBy(key, firing).map(({ rule }) => rule)
  const stuck = alert('ConsumerStuck', { group: 'shop' })
  const ensemble = [
    alert('ServerDown', { server: 'server-1' }),
    alert('NoLeader'),
    alert('QuorumLost', { server: 'server-3' }),
    stuck,
  ]
  assert.deepEqual(leftOut('NoLeader', ...ensemble), ['QuorumLost'])
  assert.deepEqual(leftOut(maintenanceKey('server-1'), ...ensemble), ['NoLeader', 'QuorumLost'])
  assert.deepEqual(leftOut('ConsumerStuck', ...ensemble), [])
  const broker = { broker: 'broker-1' }
  const down = alert('BrokerDown', broker)
  assert.deepEqual(leftOut('BrokerDiskFull', alert('BrokerDiskFull', broker), down, stuck), ['BrokerDown'])
  assert.deepEqual(leftOut('BrokerDiskFull', alert('BrokerDiskFull', broker, 0.9), down), [])
})

test('maintenance of a ZooKeeper server names the outages of Kafka that it can cause', () => {
  assert.deepEqual(notifiedDespite('server-1'), [
    'NoLeader',
    'NoController',
    'WritesStalled',
    'PublishingStalled',
  ])
})
