import assert from 'node:assert/strict'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { encode, opCode, setAclRequest } from '@vivarium/zookeeper-protocol'
import { startServer, temporaryFolder } from '../../../test-support/src/embedded-server.ts'
import { WireClient } from '../../../test-support/src/wire-client.ts'
import { servedCommands } from '../admin-commands.ts'

const digest = { scheme: 'digest', id: 'u:Jq7wMyA/w2Vd5WIDAKdu4OIIFEQ=' }
const enabled = { 'admin.snapshot.enabled': 'true' }

test('by default, a made-up password neither downloads nor replaces the znodes', async () => {
  await using zookeeper = await startServer()
  await using admin = await servedCommands(zookeeper)
  const refused = await admin.snapshot()
  assert.equal(refused.status, 503)
  assert.match(await refused.text(), /admin\.snapshot\.enabled is false/)
  assert.match((await admin.restore(Buffer.alloc(0))).error!, /admin\.restore\.enabled is false/)
})

test('a new server can start from a snapshot of the AdminServer', async () => {
  await using zookeeper = await startServer({ config: enabled })
  await using client = await WireClient.connect(zookeeper.port)
  await client.create('/kept', 'x')
  await using admin = await servedCommands(zookeeper)
  const response = await admin.snapshot()
  const bytes = Buffer.from(await response.arrayBuffer())
  assert.equal(response.headers.get('snapshot_size'), String(bytes.length))
  const zxid = response.headers.get('last_zxid')!
  assert.equal((await admin.snapshot()).status, 429, 'a second one would have to wait')

  await using folder = await temporaryFolder()
  const data = join(folder.path, 'data', 'version-2')
  await mkdir(data, { recursive: true })
  await writeFile(join(data, `snapshot.${zxid.slice(2)}`), bytes)
  await using restored = await startServer({ folder: folder.path })
  await using reader = await WireClient.connect(restored.port)
  assert.equal((await reader.get('/kept')).data?.toString(), 'x')
})

// CVE-2025-58457: one permission on the root was enough.
test('only a user with all permissions on the root gets a snapshot', async () => {
  await using zookeeper = await startServer({ config: { ...enabled, 'admin.rateLimiterIntervalInMS': 0 } })
  await using admin = await servedCommands(zookeeper)
  await using client = await WireClient.connect(zookeeper.port)
  const allow = async (perms: number) => {
    const acl = [{ perms, id: digest }]
    await client.authenticate('digest', 'u:p')
    await client.call(opCode.setACL, encode(setAclRequest, { path: '/', acl, version: -1 }))
  }
  for (const headers of [{}, { authorization: 'x509 CN=root' }])
    assert.equal((await admin.snapshot(headers as Record<string, string>)).status, 401)
  await allow(31)
  assert.equal((await admin.snapshot()).status, 200)
  assert.equal((await admin.snapshot({ authorization: 'digest u:guess' })).status, 403)
  const forged = { authorization: 'ip', 'x-forwarded-for': '10.0.0.1', forwarded: 'for=10.0.0.1' }
  assert.equal((await admin.snapshot(forged)).status, 403)
  await allow(31 - 2)
  assert.equal((await admin.snapshot()).status, 403, 'four of five permissions')
})
