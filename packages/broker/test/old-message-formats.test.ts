import assert from 'node:assert/strict'
import { test } from 'node:test'
import { InspectableCluster } from '../../test-support/src/inspectable-cluster.ts'
import { registerApacheBroker } from './apache-broker.ts'
import { OldApacheBroker } from './old-apache-broker.ts'

const skip = process.platform !== 'linux' && 'only Linux tells a first start from a later one'
const settingsOf = (protocol: string, format: string) => ({
  'inter.broker.protocol.version': protocol,
  'log.message.format.version': format,
})
const oldFile = ['inter.broker.protocol.version=2.8', 'log.message.format.version=0.10.2']
const complaint = /message format without leader epochs/

test('an old message format at Apache’s brokers prevents a first start, but no later one', {
  skip,
}, async () => {
  using apache = await OldApacheBroker.start('2.8')
  await using servers = await InspectableCluster.start(1)
  await using zookeeper = await registerApacheBroker(servers, apache.port)

  // A broker that hides its settings is assumed to have those of this broker.
  await assert.rejects(servers.startBroker(1, oldFile), /0\.10\.2.*Fix: remove log.message.format.version/s)
  apache.settings = settingsOf('2.8-IV1', '0.10.2-IV0')
  await assert.rejects(servers.startBroker(1), /configuration of broker 9/)

  apache.settings = settingsOf('2.8-IV1', '2.8-IV1')
  await zookeeper.create('/config/topics/old', '{"version":1,"config":{"message.format.version":"0.9.0"}}')
  await assert.rejects(servers.startBroker(1), /--topic old --delete-config message.format.version/)

  await servers.stopBroker(0)
  await servers.startBroker(0)
  assert.match(servers.log(), /WARN.*message format without leader epochs/)
})

test('a message format that is recent, or not in effect, causes no complaint', async () => {
  using apache = await OldApacheBroker.start('3.9')
  await using servers = await InspectableCluster.start(1, oldFile)
  await using _zookeeper = await registerApacheBroker(servers, apache.port)
  apache.settings = settingsOf('3.0', '0.10.2')
  await servers.startBroker(1, oldFile)
  apache.settings = settingsOf('2.8', '0.11.0')
  await servers.startBroker(2, oldFile)
  assert.doesNotMatch(servers.log(), complaint)
})
