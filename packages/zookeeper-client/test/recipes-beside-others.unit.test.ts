// Recipes beside the clients of other libraries, and service discovery through an outage.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ZooKeeper } from '../src/index.ts'
import {
  acquireLock,
  acquireReadLock,
  acquireWriteLock,
  leadershipOf,
  ServiceDirectory,
} from '../src/recipes/index.ts'
import { SimulatedClients } from './simulated-clients.ts'

const hex = '0123456789abcdef0123456789abcdef'
const lead = (zk: ZooKeeper, path: string) => leadershipOf(zk, path, 'ann').next()
const contests = [
  ["a lock waits for kazoo's lock", acquireLock, `${hex}__lock__`],
  ["a reader waits for kazoo's writer", acquireReadLock, `${hex}__lock__`],
  ["a writer waits for kazoo's reader", acquireWriteLock, `${hex}__rlock__`],
  ["a candidate waits for kazoo's leader", lead, `${hex}__lock__`],
  ["a candidate waits for Curator's LeaderSelector", lead, `_c_${hex}-lock-`],
] as const

for (const [title, contend, prefix] of contests)
  test(`${title}, and warns that the other may not wait`, () =>
    SimulatedClients.run(async clients => {
      const zk = await clients.connect()
      await zk.create('/report', null)
      const foreign = await zk.create(`/report/${prefix}`, null, { mode: 'ephemeral-sequential' })
      const won = contend(zk, '/report').then(() => 'won')
      assert.equal(await Promise.race([won, clients.pass(5_000)]), undefined)
      await zk.delete(foreign.path)
      await won
      assert.match(clients.warnings.join(), /may not wait for this client/)
    }))

async function directoryWith(clients: SimulatedClients, ids: readonly string[]) {
  const zk = await clients.connect()
  const services = new ServiceDirectory(zk, '/services')
  const registry = new ServiceDirectory(await clients.connect(), '/services')
  const register = (id: string, through = registry, payload: unknown = null) =>
    through.register({ name: 'billing', id, address: id, port: 80, payload })
  for (const id of ids) await register(id)
  const found = async (count: number) => {
    const instances = await Promise.all(
      Array.from({ length: count }, () => services.find('billing', { timeoutMs: 100 })),
    )
    return instances
      .map(({ id }) => id)
      .sort()
      .join('')
  }
  return { zk, services, register, found }
}

test('find takes turns among the last known instances while ZooKeeper is down, and catches up afterwards', () =>
  SimulatedClients.run(async clients => {
    const { zk, register, found } = await directoryWith(clients, ['a', 'b', 'c'])
    assert.equal(await found(3), 'abc')
    const outage = clients.isolate(zk, 40_000)
    await register('d')
    for (const ms of [0, 3_000, 30_000]) {
      await clients.pass(ms)
      assert.equal(await found(6), 'aabbcc')
    }
    await outage
    await clients.pass(15_000)
    assert.equal(await found(4), 'abcd')
  }))

test('find sees at once what its own client has registered or withdrawn', () =>
  SimulatedClients.run(async clients => {
    const { zk, services, register, found } = await directoryWith(clients, ['a'])
    assert.equal(await found(1), 'a')
    const registration = await register('b', services)
    assert.equal(await found(2), 'ab')
    await registration.close()
    assert.equal(await found(2), 'aa')
    await zk.close()
    await assert.rejects(found(1), /before the client was closed/)
  }))

test('find avoids a failed instance for a while, unless all have failed', () =>
  SimulatedClients.run(async clients => {
    const { services, found } = await directoryWith(clients, ['a', 'b'])
    await found(1)
    services.noteError({ name: 'billing', id: 'a' })
    assert.equal(await found(2), 'bb')
    await clients.pass(20_000)
    services.noteError({ name: 'billing', id: 'b' })
    assert.equal(await found(2), 'ab')
    await clients.pass(11_000)
    assert.equal(await found(2), 'aa')
  }))

test('find leaves out an instance that Spring Cloud has taken out of service', () =>
  SimulatedClients.run(async clients => {
    const { services, register, found } = await directoryWith(clients, [])
    await register('a', services, { metadata: { instance_status: 'OUT_OF_SERVICE' } })
    await register('b', services, { metadata: { instance_status: 'UP' } })
    assert.equal(await found(2), 'bb')
  }))
