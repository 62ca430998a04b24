import assert from 'node:assert/strict'
import { test } from 'node:test'
import { errorCode } from '@vivarium/zookeeper-protocol'
import { failoverTerms, failoverXid } from '@vivarium/zookeeper-protocol/internal'
import { outcome, scripted, settled } from './scripted-server.ts'

test('if a slow server lacks fast failover, its client does not ask other servers whether it has failed', async () => {
  const { zk, clock, network, join } = scripted()
  const visit = await join()
  const reading = outcome(zk.exists('/a'))
  await settled()
  // Apache's server answers every ping with the usual xid.
  visit.reply(-2, 0n)
  await clock.elapse(15_000)
  assert.equal(network.visits.length, 1)
  visit.hangUp()
  assert.equal(await reading, errorCode.CONNECTIONLOSS)
  await zk.close()
})

test('a client pings as often as its server asks, down to a minimum interval', async () => {
  const { zk, clock, join } = scripted()
  const visit = await join()
  await clock.elapse(10_000)
  assert.equal(visit.requests[0]!.xid, failoverXid)
  visit.reply(failoverXid, 0n, 0, [
    failoverTerms as never,
    { serverId: 1n, timeoutMs: 60_000, pingIntervalMs: -5 },
  ])
  const before = visit.pingCount
  await clock.elapse(999)
  assert.equal(visit.pingCount - before, 10)
  await Promise.all([zk.close(), clock.elapse(20_000)])
  assert.equal(clock.timerCount, 0)
})

test('a client that resumes a session skips an unresponsive server if another server replies', async () => {
  const { zk, clock, network } = scripted({ session: { id: 7n, password: Buffer.alloc(16) } })
  await clock.elapse(260)
  const [attempt, ...rollCall] = network.visits
  assert.deepEqual(
    rollCall.map(({ word }) => word),
    ['isro', 'isro', 'isro'],
  )
  const running = rollCall.findLast(({ host }) => host !== attempt!.host)!
  running.say('isro is not executed because it is not in the whitelist.\n')
  await clock.elapse(200)
  assert.equal(attempt!.isOpen, false)
  assert.deepEqual([network.last.host, network.last.hello?.sessionId], [running.host, 7n])
  await zk.close()
  assert.ok(network.visits.every(({ isOpen }) => !isOpen))
  assert.equal(clock.timerCount, 0)
})

test('a client keeps waiting for a slow handshake as long as the server answers probes', async () => {
  const { zk, clock, network } = scripted({ session: { id: 7n, password: Buffer.alloc(16) } })
  await clock.elapse(260)
  const [attempt, ...rollCall] = network.visits
  for (const visit of rollCall) visit.say('rw')
  await clock.elapse(5_000)
  assert.ok(attempt!.isOpen)
  await zk.close()
})

test('a client soon asks further servers about its silent server, and still hears the answer of the first ones', async () => {
  const { zk, clock, network, join } = scripted({ connect: 'a,b,c,d,e' })
  const visit = await join()
  await clock.elapse(10_000)
  const terms = { serverId: 1n, timeoutMs: 1_000, pingIntervalMs: 200 }
  visit.reply(failoverXid, 0n, 0, [failoverTerms as never, terms])
  const asked = () => network.visits.filter(other => other !== visit && other.isOpen)
  await clock.elapse(1_000)
  assert.equal(asked().length, 2)
  await clock.elapse(terms.timeoutMs)
  assert.equal(new Set(asked().map(({ host }) => host)).size, 4)
  await Promise.all([zk.close(), clock.elapse(30_000)])
})
