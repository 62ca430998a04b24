import assert from 'node:assert/strict'
import { test } from 'node:test'
import { acquireLock, SharedConfig } from '../src/recipes/index.ts'
import { all, SimulatedClients } from './simulated-clients.ts'

test('a client whose credentials are rejected warns, and its loops throw', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    await using _config = await SharedConfig.open(zk, '/config', { size: 1 })
    const following = assert.rejects(all(zk.followData('/a')), { codeName: 'AUTHFAILED' })
    await clients.pass(100)
    await assert.rejects(zk.addAuth('unknown-scheme', 'secret'), { codeName: 'AUTHFAILED' })
    await following
    await clients.pass(100)
    assert.match(clients.warnings.join('\n'), /stopped for good.*the copy of \/config is no longer updated/s)
  }))

test('closing a client ends its loops quietly, and later calls settle', () =>
  SimulatedClients.run(async clients => {
    const zk = await clients.connect()
    const following = all(zk.followData('/a'))
    await clients.pass(100)
    await zk.close()
    assert.deepEqual([await following, clients.warnings], [[null], []])
    await assert.rejects(zk.addAuth('digest', 'anna:secret'), { codeName: 'SESSIONEXPIRED' })
  }))

test("releasing a lock aborts its holder's tasks before the next holder starts, but is no loss", () =>
  SimulatedClients.run(async clients => {
    const [one, other] = [await clients.connect(), await clients.connect()]
    const lock = await acquireLock(one, '/lock')
    const next = acquireLock(other, '/lock').then(() => lock.workSignal.aborted)
    await clients.pass(100)
    assert.equal(lock.workSignal.aborted, false)
    await lock.release()
    assert.deepEqual([await next, lock.signal.aborted, lock.earlySignal.aborted], [true, false, false])
  }))
