import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode, ZooKeeper, type ZooKeeperError } from '../src/index.ts'
import { acquireLease, acquireLock, addToCounter, joinGroup, SharedConfig } from '../src/recipes/index.ts'
import { SimulatedClients } from './simulated-clients.ts'

/** Passes a value as a JavaScript program would, without a type check. */
const untyped = (value: unknown) => value as never

test('an option of another client library is ignored, with one warning that names our equivalent', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    for (const path of ['/a', '/b'])
      assert.equal((await zk.create(path, null, untyped({ ephemeral: true }))).stat.ephemeralOwner, 0n)
    await zk.create('/c', null, untyped(1))
    await zk.getData('/a', untyped({ watcher: () => {} }))
    await zk.getChildren(
      '/a',
      untyped(() => {}),
    )
    await zk.multi([untyped({ op: 'create', path: '/d', sequential: true })])
    await acquireLock(zk, '/lock', untyped({ timeout: 5 }))
    const expected = [
      /create has no option ephemeral and ignores it; did you mean mode: 'ephemeral'\? .*Curator.*node-zookeeper-client/,
      /create ignores 1 in the place of its options/,
      /getData has no option watcher .* did you mean watch\?/,
      /getChildren ignores a function .* takes no callback/,
      /create of multi has no option sequential .*'persistent-sequential'/,
      /no option timeout .* did you mean timeoutMs\?/,
    ]
    assert.equal(clients.warnings.length, expected.length, clients.warnings.join('\n'))
    for (const [index, pattern] of expected.entries()) assert.match(clients.warnings[index]!, pattern)
  }))

test('the error for an argument of the wrong type names the argument and its valid values', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const calls: [Promise<unknown>, RegExp][] = [
      [
        zk.create('/a', null, untyped({ mode: 'EPHEMERAL' })),
        /mode is 'EPHEMERAL'; it takes one of 'persistent'/,
      ],
      [zk.create('/a', untyped({ mode: 'ephemeral' })), /data for \/a is an object/],
      [zk.create('/a', null, untyped({ acl: [{ permission: 31 }] })), /acl for \/a takes a list/],
      [zk.create('/a', null, { ttlMs: 1.5 }), /ttlMs is 1.5/],
      [zk.setData('/a', untyped(5)), /data for \/a is 5/],
      [zk.delete('/a', untyped({ version: 1 })), /version for \/a is an object.*withVersion in Curator/],
      [zk.exists(untyped(undefined)), /path is undefined/],
      [zk.getData('/a', untyped({ watch: true })), /watch of getData is true/],
      [zk.multi([untyped({ type: 'create', path: '/a' })]), /op of operation 1 is undefined/],
      [zk.addAuth('digest', untyped(undefined)), /credentials are/],
      [zk.childrenPages('/', 0).next(), /size of a page is 0/],
      [addToCounter(zk, '/n', untyped(1)), /takes a bigint/],
      [acquireLease(zk, '/l', untyped({ timeoutMs: 5 })), /count of leases is an object/],
      [acquireLock(zk, '/l', untyped({ signal: new AbortController() })), /controller.signal/],
      [joinGroup(zk, '/g', untyped(undefined)), /name of a member is undefined/],
      [SharedConfig.open(zk, '/c', untyped(undefined)), /takes settings such as/],
    ]
    await Promise.all(calls.map(([call, message]) => assert.rejects(call, { name: 'TypeError', message })))
    assert.throws(() => new ZooKeeper(untyped('host:2181')), /takes options such as/)
    assert.throws(
      () => new ZooKeeper(untyped({ connectString: 'host' })),
      /connect is undefined.*connectString in Curator/,
    )
  }))

test('an oversized request fails with an error about its size, and is not retried for long', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const data = 'x'.repeat(1_100_000)
    const explained = { code: errorCode.CONNECTIONLOSS, message: /has 11000\d\d bytes.*jute.maxbuffer/ }
    await assert.rejects(
      zk.retry(() => zk.create('/large', data), 3_600_000),
      explained,
    )
    await assert.rejects(joinGroup(zk, '/group', 'a', data), explained)
    const config = await SharedConfig.open(zk, '/config', { text: '' })
    await assert.rejects(config.set({ text: data }), { message: /jute.maxbuffer/ })

    const limited = await clients.connect({ maxRequestBytes: 1_000 })
    await assert.rejects(limited.create('/large', data), {
      codeName: 'BADARGUMENTS',
      message: /maxRequestBytes is 1000/,
    })
    assert.equal(limited.state, 'connected')
  }))

test('an error carries the znode path, the name of the error code and the caller’s stack trace', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    async function readSettings() {
      await zk.getData('/missing')
    }
    const error = (await readSettings().catch(error => error)) as ZooKeeperError
    assert.deepEqual([error.path, error.codeName], ['/missing', 'NONODE'])
    assert.match(error.stack!, /readSettings/)
  }))

test('paths are confined to the chroot, and the error for a missing chroot says that the chroot is missing', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect({}, '/app')
    await assert.rejects(zk.create('relative'), { codeName: 'BADARGUMENTS', path: 'relative' })
    await assert.rejects(acquireLock(zk, '/locks/a'), /chroot of the connect string does not exist/)
    await assert.rejects(addToCounter(zk, '/counter', 1n), /chroot of the connect string does not exist/)
    await (await clients.connect()).create('/app')
    assert.equal((await zk.create('/', null, { mode: 'persistent-sequential' })).path, '/0000000000')
  }))

test('create makes missing parents, and deleteRecursive removes a subtree', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const { path, stat } = await zk.create('/a/b/c-', 'x', { mode: 'ephemeral-sequential', parents: true })
    assert.deepEqual([path, stat.ephemeralOwner], ['/a/b/c-0000000000', zk.sessionId])
    assert.equal((await zk.exists('/a/b'))?.ephemeralOwner, 0n)
    await Promise.all(
      Array.from({ length: 600 }, (_, i) => zk.create(`/a/wide/${i}`, null, { parents: true })),
    )
    const other = await clients.connect()
    await Promise.all([zk.deleteRecursive('/a'), other.deleteRecursive('/a')])
    assert.equal(await zk.exists('/a'), null)
    await zk.deleteRecursive('/a')
    await assert.rejects(zk.deleteRecursive('/'), /root cannot be deleted/)
  }))
