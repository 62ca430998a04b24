import assert from 'node:assert/strict'
import { test } from 'node:test'
import { SharedConfig, setting, TreeCache } from '../src/recipes/index.ts'
import type { Schema } from '../src/recipes/settings.ts'
import { SimulatedClients } from './simulated-clients.ts'

const credentials = { user: '0', password: '0' }

const ports: Schema<number[]> = {
  '~standard': {
    version: 1,
    vendor: 'test',
    validate: value =>
      Array.isArray(value) && value.every(Number.isInteger)
        ? { value }
        : { issues: [{ message: 'expected a port', path: [0] }] },
  },
}

test('readers never see a mixture of two updates, whatever the order of the keys in each update', () =>
  SimulatedClients.run(async clients => {
    const open = async () => SharedConfig.open(await clients.connect(), '/config', credentials)
    const [a, b, reader] = [await open(), await open(), await open()]
    const seen: { user: string; password: string }[] = []
    reader.onChange(values => seen.push(values))
    for (let i = 1; i <= 50; i++)
      await Promise.all([
        a.set({ user: `a${i}`, password: `a${i}` }),
        b.set({ password: `b${i}`, user: `b${i}` }),
      ])
    assert.ok(seen.length >= 25)
    assert.deepEqual(
      seen.filter(({ user, password }) => user !== password),
      [],
    )
  }))

test('a reader makes progress while another client writes without a pause', () =>
  SimulatedClients.run(async clients => {
    const [zk, writer] = [await clients.connect(), await clients.connect()]
    const names = Array.from({ length: 20 }, (_, i) => `setting${i}`)
    await Promise.all(names.map(name => writer.createRecursive(`/config/${name}`, '0')))
    // Each read takes so long that the writer changes all settings meanwhile.
    const { getData } = zk
    let generation = 0
    zk.getData = async (path, options) => {
      const znode = await getData.call(zk, path, options)
      const data = String(++generation)
      await writer.multi(names.map(name => ({ op: 'setData', path: `/config/${name}`, data })))
      await zk.sync()
      return znode
    }
    await using config = await SharedConfig.open(
      zk,
      '/config',
      Object.fromEntries(names.map(name => [name, 0])),
    )
    assert.equal(new Set(Object.values(config.values)).size, 1)
    assert.notEqual(config.values.setting0, 0)
  }))

test('when one setting changes, the other settings are not read again', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const defaults = Object.fromEntries(Array.from({ length: 600 }, (_, i) => [`setting${i}`, 0]))
    const config = await SharedConfig.open(zk, '/config', defaults)
    await config.set(defaults)
    const reads = test.mock.method(zk, 'getData')
    await config.set({ setting7: 7 })
    assert.deepEqual([config.values.setting7, reads.mock.callCount()], [7, 1])
  }))

test('an invalid value is reported, and all settings written in the same transaction keep their old values', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const config = await SharedConfig.open(zk, '/config', { host: 'a', port: 1, isOpen: false })
    await config.set({ host: 'b', port: 2 })
    await zk.multi([
      { op: 'setData', path: '/config/host', data: 'c' },
      { op: 'setData', path: '/config/port', data: 'three' },
    ])
    await config.set({ isOpen: true })
    assert.deepEqual(config.values, { host: 'b', port: 2, isOpen: true })
    assert.match(clients.warnings.join(), /\/config\/port is not a number/)
    await config.set({ port: 3 })
    assert.deepEqual(config.values, { host: 'c', port: 3, isOpen: true })
  }))

test('a program that starts refuses an invalid value, unless it asks for the default', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await zk.createRecursive('/config/isOpen', 'False')
    await assert.rejects(SharedConfig.open(zk, '/config', { isOpen: true }), {
      message:
        '/config/isOpen is neither true nor false. Fix: correct the value with vivarium zk settings /config',
    })
    assert.deepEqual(clients.warnings, [])
    const config = await SharedConfig.open(zk, '/config', { isOpen: true, size: 1 }, { ignoresInvalid: true })
    assert.deepEqual(config.values, { isOpen: true, size: 1 })
    assert.match(clients.warnings.join(), /isOpen is neither true nor false/)
    await assert.rejects(config.set({ size: Number.NaN }), /size is not a number/)
  }))

test('programs describe their settings together, beside the configuration, and without their secrets', () =>
  SimulatedClients.run(async clients => {
    const [a, b] = [await clients.connect(), await clients.connect()]
    await Promise.all([
      SharedConfig.open(a, '/app/config', { password: 'hunter2', size: 5 }),
      SharedConfig.open(b, '/app/config', { hosts: ['secret'], ports: setting(ports, [80]) }),
    ])
    const { data, stat } = await a.getData('/app/config.setting-types')
    assert.deepEqual(JSON.parse(String(data)), {
      password: { type: 'string' },
      size: { type: 'number', default: 5 },
      hosts: { type: 'list' },
      ports: { type: 'json', hasSchema: true },
    })
    await SharedConfig.open(a, '/app/config', { size: 5 })
    assert.equal((await a.exists('/app/config.setting-types'))?.mzxid, stat.mzxid, 'a restart writes nothing')
    assert.equal((await TreeCache.open(a, '/app')).childrenOf('/app').size, 0)
    assert.deepEqual(clients.warnings, [])
  }))

test('a program that may not describe its settings starts with a warning', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await zk.create('/app', null, { acl: [{ perms: 1, id: { scheme: 'world', id: 'anyone' } }] })
    const config = await SharedConfig.open(zk, '/app/config', { size: 5 })
    assert.equal(config.values.size, 5)
    assert.match(clients.warnings.join(), /cannot check new values: .*NOAUTH/)
  }))

test('lists and objects are stored as JSON, and a schema refuses invalid values', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const config = await SharedConfig.open(zk, '/config', {
      ports: setting(ports, [80]),
      limits: { rate: 1 },
    })
    await config.set({ ports: [80, 443], limits: { rate: 2 } })
    assert.equal(String((await zk.getData('/config/ports')).data), '[80,443]')
    await assert.rejects(
      config.set({ ports: [1.5], limits: { rate: 3 } }),
      /ports does not match its schema: expected a port at 0/,
    )
    await zk.setData('/config/ports', '["http"]')
    await zk.delete('/config/limits')
    await config.set({})
    assert.deepEqual(config.values, { ports: [80, 443], limits: { rate: 1 } })
    await assert.rejects(SharedConfig.open(zk, '/config', { ports }), /write setting\(schema, default\)/)
  }))

test('compareAndSet writes only if the expected values still hold at that moment', () =>
  SimulatedClients.run(async clients => {
    const [zk, other] = [await clients.connect(), await clients.connect()]
    const config = await SharedConfig.open(zk, '/config', { primary: 'a', epoch: 0, isFrozen: false })
    assert.equal(await config.compareAndSet({ primary: 'b' }, { epoch: 1 }), false)
    assert.equal(await config.compareAndSet({ primary: 'a' }, { epoch: 1 }), true)
    clients.beforeNextMulti(zk, () => other.create('/config/isFrozen', 'true'))
    assert.equal(await config.compareAndSet({ isFrozen: false }, { epoch: 2 }), false)
    assert.deepEqual(config.values, { primary: 'a', epoch: 1, isFrozen: true })
    assert.deepEqual((await zk.getChildren('/config')).children.sort(), ['epoch', 'isFrozen'])
  }))

test('a write whose reply is lost is not retried in a way that overwrites a later write', () =>
  SimulatedClients.run(async clients => {
    const [zk, other] = [await clients.connect(), await clients.connect()]
    const config = await SharedConfig.open(zk, '/config', { size: 0 })
    await config.set({ size: 1 })
    clients.loseReplyToNextMulti(zk)
    await Promise.all([
      config.set({ size: 2 }),
      clients.pass(20).then(() => other.setData('/config/size', '10')),
    ])
    assert.equal(config.values.size, 10)
    clients.loseReplyToNextMulti(zk)
    await config.update(({ size }) => ({ size: size + 1 }))
    assert.equal(config.values.size, 11)
    assert.deepEqual((await zk.getChildren('/')).children.sort(), [
      'config',
      'config.setting-types',
      'zookeeper',
    ])
  }))
