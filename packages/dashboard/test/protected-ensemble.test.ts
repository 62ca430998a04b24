import assert from 'node:assert/strict'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { silentLog } from '@vivarium/platform'
import { nodeClock, nodeDisk, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { startProtectedServer } from '../../test-support/src/protected-server.ts'
import { Dashboard } from '../src/index.ts'
import { readConfig } from '../src/server/config.ts'

const world = { clock: nodeClock, disk: nodeDisk, network: nodeNetwork, random: nodeRandom, log: silentLog }

test('the dashboard shows the znodes of an ensemble that requires TLS and a login', async () => {
  await using server = await startProtectedServer()
  const { folder, address, secureAddress, login: sasl, tls } = server
  const file = join(folder, 'dashboard.json')
  const ask = async (zookeeper: unknown, at: string) => {
    const servers = [{ name: 'server-1', address: at }]
    await writeFile(
      file,
      JSON.stringify({ port: 0, asksForToken: false, servers, bootstrapServers: ['127.0.0.1:1'], zookeeper }),
    )
    const dashboard = new Dashboard(await readConfig(nodeDisk, file), world)
    try {
      const response = await fetch(`http://127.0.0.1:${await dashboard.start()}/api/znodes?path=/`)
      return await response.text()
    } finally {
      await dashboard.stop()
    }
  }
  assert.match(await ask({ tls, sasl }, secureAddress), /"name":"zookeeper"/)
  assert.match(await ask({ sasl }, address), /"name":"zookeeper"/)
  assert.match(await ask(undefined, address), /the server requires authentication/)
})
