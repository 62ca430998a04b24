import assert from 'node:assert/strict'
import { test } from 'node:test'
import { creatorAcl, errorCode, openAcl } from '@vivarium/zookeeper-protocol'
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
