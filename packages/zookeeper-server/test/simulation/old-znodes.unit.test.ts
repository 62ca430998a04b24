import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { acquireLock } from '@vivarium/zookeeper-client/recipes'
import { ageZnode } from '../../../test-support/src/aged-znodes.ts'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf } from '../../../test-support/src/simulation/ensemble.ts'

const last = 2 ** 31 - 1
const sequential = { mode: 'persistent-sequential' } as const

/** Starts three servers whose znode `/old` has these counters. */
async function ensembleWith(counters: Parameters<typeof ageZnode>[2]) {
  const world = new World(1)
  const { members, connect } = ensembleOf(3, world)
  for (const member of members) member.boot()
  const zk = clientOn('10.0.1.1', world, connect)
  await during(world, zk.connected())
  await during(world, zk.create('/old'))
  await world.pass(1_000)
  for (const { server } of members) await during(world, ageZnode(server!, '/old', counters))
  for (const member of members) member.kill()
  for (const member of members) member.boot()
  await world.pass(2_000)
  await during(world, zk.connected())
  const log = () => members.map(member => member.log).join('')
  return { world, members, connect, zk, log }
}

test('after 2³¹ children, sequential children all get the last number, as on Apache’s servers', async () => {
  const { world, zk } = await ensembleWith({ cversion: last - 1 })
  const create = async (prefix: string) => (await during(world, zk.create(prefix, '', sequential))).path
  assert.equal(await create('/old/a'), '/old/a2147483646')
  const before = (await during(world, zk.exists('/old')))!
  assert.equal(await create('/old/a'), '/old/a2147483647')
  assert.equal(await create('/old/b'), '/old/b2147483647')
  await assert.rejects(create('/old/a'), /NODEEXISTS/)
  assert.equal((await during(world, zk.exists('/old')))!.pzxid, before.pzxid)
})

test('the digests agree beyond 2³¹ children, also after restarts', async () => {
  const { world, members, zk, log } = await ensembleWith({ cversion: last - 3 })
  for (const [round, member] of members.entries()) {
    const paths = Array.from({ length: 5 }, (_, i) => `/old/${round}-${i}`)
    await during(world, Promise.all(paths.map(path => zk.create(path))))
    await during(world, zk.delete(paths[0]!))
    await during(world, member.shutDown())
    member.boot()
    await world.pass(5_000)
  }
  assert.equal(new Set(members.map(({ server }) => server!.tree.digest)).size, 1)
  assert.doesNotMatch(log(), /Digests are not matching|[rR]equesting a snapshot|Sending snapshot/)
})

test('a watch of children fires for a create that it missed while disconnected, even beyond 2³¹ children', async () => {
  const { world, members, connect, zk } = await ensembleWith({ cversion: last })
  const watcher = clientOn('10.0.1.2', world, connect)
  const events: unknown[] = []
  await during(world, watcher.getChildren('/old', { watch: event => void events.push(event) }))
  world.partition(
    ['10.0.1.2'],
    members.map(({ host }) => host),
    false,
  )
  watcher.leaveServer('the test breaks the connection')
  await during(world, zk.create('/old/child'))
  world.network.heal()
  await world.until('the watch fires', 5_000, () => events.length > 0)
})

test('the leader warns once of a znode that has used half of its sequence numbers, and names the remedy', async () => {
  const { world, zk, log } = await ensembleWith({ cversion: 2 ** 30 - 1 })
  await during(world, zk.create('/old/a', '', sequential))
  await during(world, zk.create('/old/not-sequential'))
  assert.doesNotMatch(log(), /sequence numbers/)
  for (let i = 0; i < 3; i++) await during(world, zk.create('/old/a', '', sequential))
  assert.equal(
    log().match(/\/old has used 50 % of its sequence numbers.*Fix: let its clients use a new/g)?.length,
    1,
  )
})

test('a lock is refused, rather than given to two clients, once its sequence numbers have run out', async () => {
  const { world, zk } = await ensembleWith({ cversion: last - 1 })
  const lock = await during(world, acquireLock(zk, '/old'))
  await during(world, lock.release())
  await assert.rejects(during(world, acquireLock(zk, '/old')), /run out of sequence numbers.*Fix:/)
  assert.deepEqual((await during(world, zk.getChildren('/old'))).children, [])
})

for (const [version, next] of [
  [last, -(2 ** 31)],
  [-2, 0],
] as const)
  test(`the version ${version} of a znode is followed by ${next}, and conditional writes go on`, async () => {
    const { world, zk, log } = await ensembleWith({ version })
    assert.equal((await during(world, zk.setData('/old', 'a', version))).version, next)
    await assert.rejects(during(world, zk.setData('/old', 'b', version)), /BADVERSION/)
    assert.equal((await during(world, zk.setData('/old', 'b', next))).version, next + 1)
    assert.doesNotMatch(log(), /Digests are not matching|[rR]equesting a snapshot|Sending snapshot/)
  })
