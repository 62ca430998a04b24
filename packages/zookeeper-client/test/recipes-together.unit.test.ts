// Recipes beside each other, with restricted permissions, and with many calls at once.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import {
  addToCounter,
  addToQueue,
  joinGroup,
  readCounter,
  ServiceDirectory,
  SharedConfig,
  TreeCache,
  takeFromQueue,
} from '../src/recipes/index.ts'
import { first, SimulatedClients } from './simulated-clients.ts'

const [read, create] = [1, 4]
const anyoneMay = (perms: number) => [{ perms, id: { scheme: 'world', id: 'anyone' } }]
const many = Array.from({ length: 30 }, (_, i) => i)

test('queues, counters and configurations work in a local session, which cannot create ephemeral receipt znodes', () =>
  SimulatedClients.run(
    async clients => {
      const zk = await clients.connect()
      await assert.rejects(zk.create('/ephemeral', null, { mode: 'ephemeral' }), {
        codeName: 'EPHEMERALONLOCALSESSION',
      })
      await addToQueue(zk, '/queue', 'hello')
      assert.equal(String(await first(takeFromQueue(zk, '/queue'))), 'hello')
      assert.equal(await addToCounter(zk, '/counter', 2n), 2n)
      const config = await SharedConfig.open(zk, '/config', { size: 0 })
      await config.set({ size: 1 })
      assert.equal(config.values.size, 1)
    },
    { localSessionsEnabled: 'true', standaloneEnabled: 'false' },
  ))

test('receipt znodes do not accumulate if the ACL lets the client create them but not delete them', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await zk.create('/counters', null, { acl: anyoneMay(read | create) })
    for (const _ of many) await addToCounter(zk, '/counters/invoices', 1n)
    assert.equal(await readCounter(zk, '/counters/invoices'), 30n)
    // The second addition begins before the first receipt's deletion is refused.
    assert.equal((await zk.getEphemerals()).length, 2)
    assert.equal(clients.warnings.length, 1)
    assert.match(clients.warnings[0]!, /Grant it DELETE on \/counters/)
  }))

test('caches, service directories and queues do not see the receipts of other recipes', () =>
  SimulatedClients.run(async clients => {
    await (await clients.connect()).create('/app')
    const [zk, writer] = [await clients.connect({}, '/app'), await clients.connect({}, '/app')]
    await using cache = await TreeCache.open(zk, '/')
    const paths = new Set<string>()
    cache.onChange(({ path }) => paths.add(path))
    // The receipt stays until the writer is back.
    clients.loseReplyToNextMulti(writer, 1_000)
    const adding = addToQueue(writer, '', 'hello')
    await clients.pass(100)
    assert.equal((await zk.getChildren('/')).children.length, 2)
    assert.deepEqual(await new ServiceDirectory(zk, '/').names(), ['qn-0000000000'])
    assert.equal(String(await first(takeFromQueue(zk, '/'))), 'hello')
    await adding
    assert.deepEqual([...paths], ['/qn-0000000000'])
    assert.doesNotMatch(clients.warnings.join(), /receipt/)
  }))

test('compareAndSet on a setting without a znode explains that the client needs create and delete permissions', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await zk.createRecursive('/app/config/size', '1')
    for (const path of ['/app', '/app/config']) await zk.setAcl(path, anyoneMay(read))
    const config = await SharedConfig.open(zk, '/app/config', { size: 0, isOpen: true })
    await config.set({ size: 2 })
    assert.ok(await config.compareAndSet({ size: 2 }, { size: 3 }))
    await assert.rejects(
      config.update(({ size }) => ({ size: size + 1 })),
      {
        codeName: 'NOAUTH',
        path: '/app/config/isOpen',
        message: /first write the setting from a client/,
      },
    )
  }))

test('concurrent counter increments from one client do not cause version conflicts', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const writes = test.mock.method(zk, 'multi')
    const values = await Promise.all(many.map(() => addToCounter(zk, '/counter', 1n)))
    assert.deepEqual(
      values,
      many.map(i => BigInt(i + 1)),
    )
    assert.equal(writes.mock.callCount(), many.length)
  }))

test('concurrent updates through one SharedConfig do not force each other to retry', () =>
  SimulatedClients.run(async clients => {
    const config = await SharedConfig.open(await clients.connect(), '/config', { size: 0 })
    const change = test.mock.fn(({ size }: { size: number }) => ({ size: size + 1 }))
    await Promise.all(many.map(() => config.update(change)))
    assert.deepEqual([config.values.size, change.mock.callCount()], [many.length, many.length])
    await assert.rejects(config.update((async () => ({})) as never), /update is an async function/)
  }))

test('a process that takes over many group members at once needs only one transaction per member', () =>
  SimulatedClients.run(async clients => {
    const [old, zk] = [await clients.connect(), await clients.connect()]
    await Promise.all(many.map(i => joinGroup(old, '/group', `worker-${i}`)))
    const writes = test.mock.method(zk, 'multi')
    await Promise.all(many.map(i => joinGroup(zk, '/group', `worker-${i}`)))
    assert.deepEqual([(await zk.getEphemerals()).length, writes.mock.callCount()], [many.length, many.length])
  }))

test('with payloadClass null, an array payload of a service instance is stored as plain JSON, which the first Vivarium release can read', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const services = new ServiceDirectory(zk, '/services', { payloadClass: null })
    const payload = ['eu', 'us']
    const { path } = await services.register({ name: 'billing', address: 'host', port: 1, payload })
    assert.deepEqual(JSON.parse(String((await zk.getData(path)).data)).payload, payload)
    assert.deepEqual((await services.find('billing')).payload, payload)
  }))

test('a slow consumer does not delete an unread item that was added after the queue became empty', () =>
  SimulatedClients.run(
    async clients => {
      const [slow, other] = [await clients.connect(), await clients.connect()]
      await addToQueue(other, '/queue', 'first')
      clients.beforeNextMulti(slow, async () => {
        assert.equal(String(await first(takeFromQueue(other, '/queue'))), 'first')
        await clients.pass(1_000)
        await addToQueue(other, '/queue', 'second')
      })
      assert.equal(String(await first(takeFromQueue(slow, '/queue'))), 'second')
    },
    { 'znode.container.checkIntervalMs': '100' },
  ))
