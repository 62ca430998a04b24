import assert from 'node:assert/strict'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { SchemaRegistryServer, settingsFor } from '@vivarium/registry'
import { startCluster } from '@vivarium/testing'
import { cub } from '../src/health-checks.ts'

test('cub sr-ready takes a registry that demands a login for ready', async () => {
  await using cluster = await startCluster()
  const settings = settingsFor({ bootstrapServers: cluster.bootstrapServers }, [
    { host: '127.0.0.1', port: 0, tls: null },
  ])
  const world = { clock: nodeClock, network: nodeNetwork, random: nodeRandom, log: silentLog }
  await using registry = new SchemaRegistryServer({ ...settings, asksForLogin: true }, world)
  const url = new URL((await registry.start())[0]!)
  assert.equal((await fetch(new URL('/config', url))).status, 401)
  await cub(['sr-ready', url.hostname, url.port, '30'])
})
