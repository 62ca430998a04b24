import assert from 'node:assert/strict'
import { test } from 'node:test'
import { World } from '@vivarium/simulator'
import { errorCode } from '@vivarium/zookeeper-client'
import { clientOn, during } from '../../../test-support/src/simulation/during.ts'
import { ensembleOf } from '../../../test-support/src/simulation/ensemble.ts'

/** Starts three members, writes `/a`, and then keeps only one of them running. */
async function withoutQuorum(more: Record<string, string | number> = { 'readonlymode.enabled': 'true' }) {
  const world = new World(11)
  const ensemble = ensembleOf(3, world, more)
  for (const member of ensemble.members) member.boot()
  await world.until('all serve', 10_000, () => ensemble.members.every(({ isServing }) => isServing))
  const writer = clientOn('10.0.1.1', world, ensemble.connect)
  await during(world, writer.create('/a', 'data'))
  await world.pass(1_000)
  const [alone, ...others] = ensemble.members
  for (const member of others) member.losePower()
  await world.pass(10_000)
  return { world, ensemble, alone: alone!, others, writer }
}

test('a member without a quorum serves clients that accept read-only mode, and tells them so', async () => {
  const { world, ensemble, alone } = await withoutQuorum()
  assert.equal(alone.server!.role, 'read-only')
  const reader = clientOn('10.0.1.1', world, ensemble.connect, { readOnly: true })
  await during(world, reader.connected(30_000))
  assert.equal(reader.isReadOnly, true)
  assert.equal((await during(world, reader.getData('/a'))).data?.toString(), 'data')
  const writes: (() => Promise<unknown>)[] = [
    () => reader.create('/b'),
    () => reader.setData('/a', 'x'),
    () => reader.sync('/'),
  ]
  for (const write of writes) await assert.rejects(during(world, write()), { code: errorCode.NOTREADONLY })
  assert.equal((await during(world, reader.exists('/a')))!.version, 0)
  await during(world, reader.close())
  await world.pass(1_000)
  assert.equal(alone.server!.view.connections().length, 0)
})

test('a member without a quorum refuses clients that want to write, and all clients if the mode is disabled', async () => {
  const { world, ensemble } = await withoutQuorum()
  await assert.rejects(
    during(world, clientOn('10.0.1.1', world, ensemble.connect).connected(20_000)),
    /CONNECTIONLOSS/,
  )
  const off = await withoutQuorum({})
  assert.equal(off.alone.server!.role, null)
  const reader = clientOn('10.0.1.1', off.world, off.ensemble.connect, { readOnly: true })
  await assert.rejects(during(off.world, reader.connected(20_000)), /CONNECTIONLOSS/)
})

test('when the quorum returns, the member serves all clients, and its read-only clients get a normal session', async () => {
  const { world, ensemble, others } = await withoutQuorum()
  const reader = clientOn('10.0.1.1', world, ensemble.connect, { readOnly: true })
  await during(world, reader.connected(30_000))
  for (const member of others) member.boot()
  await world.until('all serve', 30_000, () =>
    ensemble.members.every(({ server }) => server!.role !== 'read-only' && server!.role !== null),
  )
  await world.until(
    'the client is served in full',
    30_000,
    () => reader.state === 'connected' && !reader.isReadOnly,
  )
  await during(world, reader.setData('/a', 'new'))
})

test('a member without a quorum reports which servers are missing', async () => {
  const world = new World(12)
  const [alone] = ensembleOf(3, world).members
  alone!.boot()
  await world.pass(10_000)
  assert.deepEqual(alone!.server!.view.notReadyBecause(), [
    'No leader can be elected: 1 of 3 servers is up, 2 are needed. Start server 2 or server 3, or check the network',
  ])
})
