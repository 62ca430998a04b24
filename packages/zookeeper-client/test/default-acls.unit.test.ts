import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { creatorAcl, errorCode, openAcl, permission } from '@vivarium/zookeeper-protocol'
import type { ZooKeeper } from '../src/index.ts'
import { acquireLock, SharedConfig } from '../src/recipes/index.ts'
import { mayHaveCertificate } from '../src/tls.ts'
import { SimulatedClients } from './simulated-clients.ts'

const as = (user: string) => ({ auth: [{ scheme: 'digest', auth: `${user}:secret` }] })
const noAuth = { code: errorCode.NOAUTH }

async function schemesOf(zk: ZooKeeper, ...paths: string[]): Promise<string> {
  const acls = await Promise.all(paths.map(path => zk.getAcl(path)))
  return acls.map(({ acl }) => acl.map(({ id }) => id.scheme).join('+')).join(' ')
}

test('below a protected znode, a stranger neither reads a shared configuration nor deletes a lock', () =>
  SimulatedClients.run(async clients => {
    const [anna, stranger] = [await clients.connect(as('anna')), await clients.connect()]
    await anna.create('/app', null, { acl: creatorAcl })
    await using config = await SharedConfig.open(anna, '/app/database', { password: '' })
    await config.set({ password: 'secret' })
    await assert.rejects(stranger.getData('/app/database/password'), noAuth)
    await using _lock = await acquireLock(anna, '/app/locks/report')
    const [held] = (await anna.getChildren('/app/locks/report')).children
    await assert.rejects(stranger.delete(`/app/locks/report/${held}`), noAuth)
    const again = await clients.connect(as('anna'))
    assert.equal(String((await again.getData('/app/database/password')).data), 'secret')
  }))

test('below an open znode, services with and without logins share a lock', () =>
  SimulatedClients.run(async clients => {
    const all = [await clients.connect(as('anna')), await clients.connect(as('ben')), await clients.connect()]
    let holders = 0
    await Promise.all(
      all.map(async zk => {
        await using _lock = await acquireLock(zk, '/locks/report')
        assert.equal(++holders, 1)
        await clients.pass(100)
        holders--
      }),
    )
  }))

test('the option acl applies to creates, parents and multis, unless the call has its own', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect({ ...as('anna'), acl: creatorAcl })
    await zk.createRecursive('/a/b')
    await zk.multi([
      { op: 'create', path: '/c' },
      { op: 'create', path: '/d', acl: openAcl },
    ])
    assert.equal(await schemesOf(zk, '/a', '/a/b', '/c', '/d'), 'digest digest digest world')
    const tool = await clients.connect({ ...as('anna'), acl: openAcl })
    await tool.create('/a/open')
    assert.equal(await schemesOf(zk, '/a/open'), 'world')
  }))

test('pipelined calls keep their order, and each create sees the ACLs that earlier calls have set', () =>
  SimulatedClients.run(async clients => {
    await (await clients.connect()).create('/root')
    const zk = await clients.connect({}, '/root')
    const data = Buffer.from('first')
    const calls = [
      zk.addAuth('digest', 'anna:secret'),
      zk.create('/a'),
      zk.create('/a/open', data),
      zk.getData('/a/open').then(read => assert.equal(String(read.data), 'first')),
      zk.setAcl('/a', creatorAcl),
      zk.create('/a/closed'),
      zk.create('/a/', null, { mode: 'persistent-sequential' }),
      zk.multi([
        { op: 'create', path: '/b', acl: creatorAcl },
        { op: 'create', path: '/b/child' },
        { op: 'create', path: '/c' },
        { op: 'create', path: '/c/child' },
      ]),
      assert.rejects(zk.create('/missing/child'), { code: errorCode.NONODE }),
      zk.create('/last'),
      zk.close(),
    ]
    data.fill(0)
    await Promise.all(calls)
    const reader = await clients.connect(as('anna'), '/root')
    assert.equal(
      await schemesOf(reader, '/a/open', '/a/closed', '/a/0000000002', '/b/child', '/c/child', '/last'),
      'world digest digest digest world world',
    )
  }))

test('creates below one parent stay pipelined', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect(as('anna'))
    const millisecondsFor = async (count: number) => {
      const startMs = zk.runtime.clock.monotonicMs()
      await Promise.all(
        Array.from({ length: count }, () => zk.create('/n', null, { mode: 'ephemeral-sequential' })),
      )
      return zk.runtime.clock.monotonicMs() - startMs
    }
    assert.ok((await millisecondsFor(200)) < 50 * (await millisecondsFor(1)))
  }))

test('a lost lookup fails the calls behind it, and applies none of them', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect(as('anna'))
    const calls = [zk.create('/a'), zk.create('/b', null, { acl: openAcl })]
    zk.leaveServer('the test says so')
    await Promise.all(calls.map(call => assert.rejects(call, { code: errorCode.CONNECTIONLOSS })))
    await zk.create('/c')
    assert.deepEqual((await zk.getChildren('/')).children.sort(), ['c', 'zookeeper'])
  }))

test('a certificate counts as a login, and TLS alone does not', () => {
  assert.deepEqual([{ cert: 'c', key: 'k' }, { ca: 'a' }, true, null].map(mayHaveCertificate), [
    true,
    false,
    false,
    false,
  ])
})

const everybodyReads = { perms: permission.READ, id: { scheme: 'world', id: 'anyone' } }
const digestOf = (user: string) => ({
  scheme: 'digest',
  id: `${user}:${createHash('sha1').update(`${user}:secret`).digest('base64')}`,
})

test('the users whom a parent names share its lock, and get no more than their permissions there', () =>
  SimulatedClients.run(async clients => {
    const [anna, ben, carl] = await Promise.all(
      ['anna', 'ben', 'carl'].map(user => clients.connect(as(user))),
    )
    const acl = [
      { perms: 31, id: digestOf('anna') },
      { perms: 31, id: digestOf('ben') },
      { perms: permission.READ, id: digestOf('carl') },
    ]
    await anna!.create('/app', null, { acl })
    let holders = 0
    await Promise.all(
      [anna!, ben!].map(async zk => {
        await using _lock = await acquireLock(zk, '/app/locks/report')
        assert.equal(++holders, 1)
        await clients.pass(100)
        holders--
      }),
    )
    await ben!.create('/app/note', 'hello')
    assert.equal(String((await carl!.getData('/app/note')).data), 'hello')
    await assert.rejects(carl!.setData('/app/note', 'changed'), noAuth)
    await assert.rejects((await clients.connect()).getData('/app/note'), noAuth)
  }))

test('a creator who cannot see the hashes of passwords still gets all permissions', () =>
  SimulatedClients.run(async clients => {
    const anna = await clients.connect(as('anna'))
    const acl = ['anna', 'ben'].map(user => ({ perms: 15, id: digestOf(user) }))
    await anna.create('/app', null, { acl })
    await anna.create('/app/note')
    assert.deepEqual((await anna.getAcl('/app/note')).acl, [{ perms: 31, id: digestOf('anna') }])
  }))

test("only recipes inherit everybody's permission to read, and not from the root", () =>
  SimulatedClients.run(async clients => {
    const [anna, service] = [await clients.connect(as('anna')), await clients.connect()]
    const acl = [...creatorAcl, everybodyReads]
    await anna.create('/config', null, { acl })
    await using running = await SharedConfig.open(service, '/config/billing', { batchSize: 10 })
    await using writer = await SharedConfig.open(anna, '/config/billing', { batchSize: 10 })
    await writer.set({ batchSize: 20 })
    await clients.pass(100)
    await using started = await SharedConfig.open(service, '/config/billing', { batchSize: 10 })
    assert.deepEqual([running.values.batchSize, started.values.batchSize], [20, 20])
    await assert.rejects(started.set({ batchSize: 30 }), noAuth)

    await anna.create('/config/plain', 'secret')
    await anna.multi([{ op: 'create', path: '/config/in-multi' }])
    await anna.setAcl('/', acl)
    await using top = await SharedConfig.open(anna, '/top', { password: '' })
    await top.set({ password: 'secret' })
    for (const path of ['/config/plain', '/config/in-multi', '/top/password'])
      await assert.rejects(service.getData(path), noAuth)
  }))

for (const [change, afterMs] of [
  ['is created for another user', 100],
  ['is created in a new directory of another user', 4_000],
  ['loses its permission to read', 31_000],
] as const)
  test(`a running reader reports a setting that ${change}`, () =>
    SimulatedClients.run(async clients => {
      const warnings: string[] = []
      const anna = await clients.connect(as('anna'))
      const service = await clients.connect({ logger: { warn: (text: string) => void warnings.push(text) } })
      const path = '/config/billing/batchSize'
      if (!change.includes('directory')) await anna.createRecursive('/config/billing')
      if (change.includes('loses')) await anna.create(path, '15')
      const config = await SharedConfig.open(service, '/config/billing', { batchSize: 10 })
      await clients.pass(100)
      assert.equal(warnings.length, 0)
      if (change.includes('loses')) await anna.setAcl(path, creatorAcl)
      else await anna.createRecursive(path, '20', creatorAcl)
      await clients.pass(afterMs)
      assert.match(warnings.join(), /the copy of \/config\/billing is no longer updated: .*NOAUTH/)
      await assert.rejects(config.close(), noAuth)
    }))
