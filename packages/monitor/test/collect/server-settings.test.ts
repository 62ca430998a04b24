import assert from 'node:assert/strict'
import { test } from 'node:test'
import { startCluster } from '@vivarium/testing'
import { parseConnectString } from '@vivarium/zookeeper-client'
import { readSettings, SettingsReader } from '../../src/collect/zookeeper/server-settings.ts'
import { clock, network } from '../stall-proof-world.ts'

test('the members of an ensemble report their tickTime and voters', async () => {
  await using cluster = await startCluster({ servers: 3, brokers: 0 })
  const reader = new SettingsReader({ network, clock })
  for (const { address } of cluster.servers) {
    const settings = await reader.of(parseConnectString(address).hosts[0]!)
    assert.deepEqual(settings?.voters, [1, 2, 3])
    assert.ok(settings.tickTime > 0)
    assert.match(`${settings.dataDir} ${settings.dataLogDir}`, /version-2 .*version-2$/)
  }
})

test('observers do not vote, a single server has no members, and a disallowed four-letter word yields nothing', () => {
  const lines = [
    'tickTime=2000',
    'membership: ',
    'server.10=a:2888:3888:participant;0.0.0.0:2181',
    'server.2=b:2888:3888:participant',
    'server.3=c:2888:3888:observer;0.0.0.0:2181',
    'version=100000000',
  ]
  assert.deepEqual(readSettings(lines.join('\n')), { tickTime: 2_000, voters: [2, 10], observers: [3] })
  assert.deepEqual(readSettings('clientPort=2181\ntickTime=3000\n'), { tickTime: 3_000, voters: [] })
  assert.equal(readSettings('conf is not executed because it is not in the whitelist.\n'), null)
})
