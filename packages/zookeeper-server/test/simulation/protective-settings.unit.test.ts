import assert from 'node:assert/strict'
import { createHash } from 'node:crypto'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { errorCode } from '@vivarium/zookeeper-protocol'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import {
  configFor,
  ensembleOf,
  type Member,
  serverLine,
} from '../../../test-support/src/simulation/ensemble.ts'
import { isAllowed } from '../../src/access/acl.ts'
import { ownerKind } from '../../src/tree/ephemeral-owner.ts'

function serving(world: World, members: readonly Member[]): Promise<void> {
  return world.until('all serve', 30_000, () => members.every(({ isServing }) => isServing))
}

async function started(settings: Record<string, string>) {
  const world = new World(61)
  const { members, connect } = ensembleOf(3, world, settings)
  for (const member of members) member.boot()
  await serving(world, members)
  return { world, members, zk: clientOn('10.0.1.1', world, connect) }
}

test('with db.autocreate=false, a member that has lost its data does not help to elect a leader that lacks writes', async () => {
  const world = new World(62)
  const settings = { 'db.autocreate': 'false' }
  const { members, connect } = ensembleOf(3, world, settings)
  const [first, second, third] = members as [Member, Member, Member]
  for (const member of members) member.boot()
  await world.pass(10_000)
  assert.ok(!members.some(({ isServing }) => isServing), 'a new ensemble needs the file initialize')
  assert.match(first.log, /Unexpected empty data tree.*create the file initialize in \/data/)
  for (const member of members) {
    member.kill()
    world.machine(member.host).disk.install('/data/initialize', '')
    member.boot()
  }
  await serving(world, members)
  third.kill()
  await serving(world, [first, second])
  await during(world, clientOn('10.0.1.1', world, connect).create('/acknowledged'))
  first.kill()
  second.kill()

  world.machine(second.host).disk.install('/empty/myid', '2')
  second.configure(configFor(2, [1, 2, 3].map(serverLine), { ...settings, dataDir: '/empty' }))
  for (const member of [second, third]) member.boot()
  await world.pass(20_000)
  assert.ok(!second.isServing && !third.isServing)
  first.boot()
  await serving(world, members)
  for (const { server } of members) assert.ok(server!.tree.nodes.get('/acknowledged'))
  first.kill()
  await world.pass(5_000)
  await serving(world, [second, third])
})

test('with datadir.autocreate=false, a server starts only in a prepared directory', async () => {
  const world = new World(63)
  const [member] = ensembleOf(1, world, { 'datadir.autocreate': 'false' }).members as [Member]
  member.boot()
  await world.pass(1_000)
  assert.match(member.failure!.message, /dataDir=\/data has no data.*create \/data\/version-2/)
  world.machine(member.host).disk.install('/data/version-2/README', '')
  member.boot()
  await serving(world, [member])
})

test('with ensembleAuthName, a client of another ensemble is disconnected', async () => {
  const { world, members, zk } = await started({ ensembleAuthName: 'east, west' })
  await during(world, zk.addAuth('ensemble', 'west'))
  await during(world, zk.create('/right'))
  const stranger = clientOn('10.0.1.2', world, `${members[0]!.host}:2181`)
  stranger.addAuth('ensemble', 'north').catch(() => {})
  await during(world, assert.rejects(stranger.create('/wrong')))
  assert.equal(await during(world, zk.exists('/wrong')), null)
  assert.match(members[0]!.log, /Unexpected ensemble name: ensemble name: "north"/)
})

test('DigestAuthenticationProvider.digestAlg chooses the hash in ACLs', async () => {
  const { world, zk } = await started({ 'DigestAuthenticationProvider.digestAlg': 'SHA3-256' })
  await during(world, zk.addAuth('digest', 'anna:secret'))
  await during(world, zk.create('/a', '', { acl: [{ perms: 31, id: { scheme: 'auth', id: '' } }] }))
  const { acl } = await during(world, zk.getAcl('/a'))
  assert.equal(acl[0]!.id.id, `anna:${createHash('sha3-256').update('anna:secret').digest('base64')}`)
})

test('with enableEagerACLCheck, a forbidden write takes no transaction, unless an earlier write may allow it', async () => {
  const { world, members, zk } = await started({ enableEagerACLCheck: 'true' })
  const anyone = { scheme: 'world', id: 'anyone' }
  await during(world, zk.create('/a', '', { acl: [{ perms: 17, id: anyone }] }))
  await world.pass(1_000)
  const zxid = members[0]!.server!.tree.lastProcessedZxid
  await during(world, assert.rejects(zk.setData('/a', 'x'), { code: errorCode.NOAUTH }))
  await during(world, assert.rejects(zk.create('/a/b'), { code: errorCode.NOAUTH }))
  await world.pass(1_000)
  assert.equal(members[0]!.server!.tree.lastProcessedZxid, zxid)
  await during(world, Promise.all([zk.setAcl('/a', [{ perms: 31, id: anyone }]), zk.setData('/a', 'x')]))
})

test('with forceSnapshotSync, even a follower that is up to date gets a snapshot', async () => {
  const { world, members, zk } = await started({ forceSnapshotSync: 'true' })
  await during(world, zk.create('/a'))
  const follower = members.find(({ server }) => server!.role === 'follower')!
  follower.kill()
  follower.boot()
  await serving(world, members)
  assert.match(follower.log.split('LOOKING').at(-1)!, /Getting a snapshot/)
  assert.ok(follower.server!.tree.nodes.get('/a'))
})

test('letAnySaslUserDoX names the ACL entry that applies to every SASL user', () => {
  const acl = [{ perms: 1, id: { scheme: 'sasl', id: 'readers' } }]
  const anna = [{ scheme: 'sasl', id: 'anna' }]
  assert.deepEqual(
    [isAllowed(acl, 1, anna, 'readers'), isAllowed(acl, 2, anna, 'readers'), isAllowed(acl, 1, anna, null)],
    [true, false, false],
  )
  assert.equal(isAllowed(acl, 1, [{ scheme: 'ip', id: '10.0.0.1' }], 'readers'), false)
})

test('with emulate353TTLNodes, a TTL znode of 3.5.3 does not pass for an ephemeral without a session', () => {
  const owner = -(2n ** 63n) + 60_000n
  assert.deepEqual([ownerKind(owner, true), ownerKind(owner, '3.5.3')], ['session', 'ttl'])
})
