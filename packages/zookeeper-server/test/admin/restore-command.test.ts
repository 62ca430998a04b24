import assert from 'node:assert/strict'
import { cp, readdir, readFile } from 'node:fs/promises'
import { join } from 'node:path'
import { test } from 'node:test'
import { gzipSync } from 'node:zlib'
import type { Disk } from '@vivarium/platform'
import { nodeDisk } from '@vivarium/platform/node'
import { createMode, encode, opCode, setAclRequest } from '@vivarium/zookeeper-protocol'
import {
  type EmbeddedServer,
  startServer,
  temporaryFolder,
} from '../../../test-support/src/embedded-server.ts'
import { Processes } from '../../../test-support/src/quorum-processes.ts'
import { WireClient } from '../../../test-support/src/wire-client.ts'
import { servedCommands } from '../admin-commands.ts'

const enabled = { 'admin.snapshot.enabled': 'true', 'admin.restore.enabled': 'true' }
const often = { ...enabled, 'admin.rateLimiterIntervalInMS': 0 }

/** Returns the znodes below the root, and the data of /changed, as a client sees them. */
async function stateOf({ port }: EmbeddedServer): Promise<string> {
  await using client = await WireClient.connect(port)
  const children = ((await client.children('/')) as string[]).filter(name => name !== 'zookeeper').sort()
  return `${children} ${(await client.get('/changed')).data}`
}

const before = 'changed,gone old'
const after = 'changed,new new'

/** Writes `before`, takes a snapshot, and then writes `after`. */
async function snapshotOfThePast(
  zookeeper: EmbeddedServer,
  admin: Awaited<ReturnType<typeof servedCommands>>,
): Promise<Buffer<ArrayBuffer>> {
  await using client = await WireClient.connect(zookeeper.port)
  await client.create('/changed', 'old')
  await client.create('/gone', '')
  await client.create('/lock', '', createMode.EPHEMERAL)
  const snapshot = Buffer.from(await (await admin.snapshot()).arrayBuffer())
  await client.set('/changed', 'new')
  await client.delete('/gone')
  await client.create('/new', '')
  await client.closeSession()
  return snapshot
}

test('a restored snapshot replaces all data, even after a restart', async () => {
  await using zookeeper = await startServer({ config: often })
  await using admin = await servedCommands(zookeeper)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  assert.equal(await stateOf(zookeeper), after)
  const restored = await admin.restore(snapshot)
  assert.deepEqual([restored.status, restored.error], [200, null])
  assert.equal(await stateOf(zookeeper), before, 'without the lock of a session that is over')
  await using client = await WireClient.connect(zookeeper.port)
  await client.create('/later', '')
  await zookeeper.stop()
  await using again = await startServer({ folder: zookeeper.folder })
  assert.equal(await stateOf(again), 'changed,gone,later old')
})

test('the state before a restore stays on disk as a snapshot, which can also be restored', async () => {
  await using zookeeper = await startServer({ config: often })
  await using admin = await servedCommands(zookeeper)
  const { last_zxid } = await admin.restore(await snapshotOfThePast(zookeeper, admin))
  const path = `data/version-2/snapshot.${(last_zxid! - 1).toString(16)}`
  assert.equal((await admin.restore(await readFile(join(zookeeper.folder, path)))).status, 200)
  assert.equal(await stateOf(zookeeper), after)
})

test('after a restore, clients reconnect and learn that their sessions have ended', async () => {
  await using zookeeper = await startServer({ config: often })
  await using admin = await servedCommands(zookeeper)
  await using client = await WireClient.connect(zookeeper.port)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  const { sessionId, password } = client
  const lastZxidSeen = (await client.exists('/new')).stat!.czxid
  await admin.restore(snapshot)
  await client.closed()
  await using back = await WireClient.connect(zookeeper.port, { sessionId, password, lastZxidSeen })
  assert.deepEqual([back.sessionId, back.timeoutMs], [0n, 0], 'expired, though the snapshot has the session')
  await using fresh = await WireClient.connect(zookeeper.port, { lastZxidSeen })
  assert.notEqual(fresh.sessionId, 0n)
})

test('a compressed snapshot can be restored', async () => {
  await using zookeeper = await startServer({ config: often })
  await using admin = await servedCommands(zookeeper)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  assert.equal((await admin.restore(gzipSync(snapshot))).status, 200)
  assert.equal(await stateOf(zookeeper), before)
})

test('an incomplete snapshot is refused with the reason, and clients are not affected', async () => {
  await using zookeeper = await startServer({ config: enabled })
  await using admin = await servedCommands(zookeeper)
  await using client = await WireClient.connect(zookeeper.port)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  const damaged = Buffer.from(snapshot)
  damaged[damaged.indexOf('old')]!++
  const bodies: [Buffer<ArrayBuffer>, RegExp][] = [
    [Buffer.alloc(0), /not a ZooKeeper snapshot/],
    [Buffer.from('<html>Not Found</html>'), /not a ZooKeeper snapshot/],
    [snapshot.subarray(0, -1), /it is truncated/],
    [gzipSync(snapshot).subarray(0, -20), /unexpected end of file/],
    [damaged, /the checksum does not match/],
  ]
  for (const [body, reason] of bodies) {
    const { status, error } = await admin.restore(body)
    assert.equal(status, 400)
    assert.match(error!, reason)
  }
  assert.equal((await client.get('/changed')).data?.toString(), 'new', 'on the same connection')
  const files = await readdir(join(zookeeper.folder, 'data', 'version-2'))
  assert.ok(!files.includes('restoring'), `${files}`)
  assert.equal((await admin.restore(snapshot)).status, 200, 'the right one need not wait')
  assert.equal((await admin.restore(snapshot)).status, 429)
  const { restoreErrors, rateLimited, restoreMs } = zookeeper.server.stats
  assert.deepEqual([restoreErrors, rateLimited.restore, restoreMs.count], [bodies.length, 1, 1])
})

test('restoring needs all permissions on the root, and must be enabled', async () => {
  await using zookeeper = await startServer({ config: { 'admin.snapshot.enabled': 'true' } })
  await using admin = await servedCommands(zookeeper)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  assert.equal((await admin.restore(snapshot, {})).status, 401)
  assert.equal((await admin.restore(snapshot)).status, 503)
  await using client = await WireClient.connect(zookeeper.port)
  const acl = [{ perms: 31 - 2, id: { scheme: 'world', id: 'anyone' } }]
  await client.call(opCode.setACL, encode(setAclRequest, { path: '/', acl, version: -1 }))
  assert.equal((await admin.restore(snapshot)).status, 403)
  assert.equal(await stateOf(zookeeper), after)
})

test('a crash at any step of a restore leaves either the old state or the new one', async () => {
  await using images = await temporaryFolder()
  let watched: string | null = null
  let count = 0
  /** Keeps a copy of the disk, as a crash before the next step would leave it. */
  const photograph = async () => {
    if (watched !== null) await cp(watched, join(images.path, String(count++), 'data'), { recursive: true })
  }
  const changing = new Set(['open', 'rename', 'remove', 'removeTree', 'makeDirectory', 'syncDirectory'])
  const disk = new Proxy(nodeDisk, {
    get: (target, name: keyof Disk) => {
      const operation = target[name] as (...args: unknown[]) => unknown
      if (!changing.has(name)) return operation.bind(target)
      return async (...args: unknown[]) => {
        await photograph()
        return operation.apply(target, args)
      }
    },
  })
  await using zookeeper = await startServer({ config: often, world: { disk } })
  await using admin = await servedCommands(zookeeper)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  watched = join(zookeeper.folder, 'data')
  assert.equal((await admin.restore(snapshot)).status, 200)
  await photograph()
  watched = null
  const states: string[] = []
  for (let image = 0; image < count; image++) {
    await using restarted = await startServer({ folder: join(images.path, String(image)) })
    states.push(await stateOf(restarted))
  }
  const firstNew = states.indexOf(before)
  assert.ok(firstNew > 5 && firstNew < count - 1, `${states}`)
  assert.deepEqual(states, [...Array(firstNew).fill(after), ...Array(count - firstNew).fill(before)])
})

test('if the disk is full, the server keeps its state', async () => {
  let isFull = false
  const disk = new Proxy(nodeDisk, {
    get: (target, name: keyof Disk) => {
      const operation = target[name] as (...args: unknown[]) => unknown
      return (...args: unknown[]) =>
        isFull && name === 'open' && /restoring.snapshot/.test(String(args[0]))
          ? Promise.reject(Object.assign(new Error('ENOSPC: no space left on device'), { code: 'ENOSPC' }))
          : operation.apply(target, args)
    },
  })
  await using zookeeper = await startServer({ config: often, world: { disk } })
  await using admin = await servedCommands(zookeeper)
  const snapshot = await snapshotOfThePast(zookeeper, admin)
  isFull = true
  const { status, error } = await admin.restore(snapshot)
  assert.deepEqual([status, error], [500, 'Not restored: ENOSPC: no space left on device'])
  assert.equal(await stateOf(zookeeper), after)
  isFull = false
  assert.equal((await admin.restore(snapshot)).status, 200)
  assert.equal(await stateOf(zookeeper), before)
})

// Apache's servers restore a single member, which then differs from the others (ZOOKEEPER-4570).
test('a member of an ensemble refuses a restore, and explains how to restore all members', async () => {
  const config = {
    ...enabled,
    'admin.enableServer': 'true',
    'admin.serverAddress': '127.0.0.1',
    'admin.serverPort': 0,
  }
  await using ensemble = await Processes.configure(3, { config })
  for (const id of [1, 2, 3]) ensemble.start(id)
  const leader = await ensemble.serving([1, 2, 3])
  const [, port] = /Started AdminServer .* port (\d+)/.exec(ensemble.output(leader))!
  const url = `http://127.0.0.1:${port}/commands`
  const headers = { authorization: 'digest u:p' }
  const body = await (await fetch(`${url}/snapshot`, { headers })).arrayBuffer()
  const response = await fetch(`${url}/restore`, { method: 'POST', headers, body })
  assert.equal(response.status, 409)
  assert.match(await response.text(), /Stop all members/)
  assert.equal(await ensemble.mode(leader), 'leader')
})
