import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readTopics } from '@vivarium/kafka-client'
import { zookeeperClients } from '@vivarium/kafka-client/monitoring'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { noActivity } from '../../src/collect/zookeeper/merge-activity.ts'
import { clientRecordsOf } from '../../src/publish/client-records.ts'
import { collected } from '../collected.ts'
import { MonitoredSite } from './site.ts'

const address = '10.0.9.7'

// Without the probe, the monitor asks with four-letter words, as it does on Apache's servers.
for (const probesWrites of [true, false])
  test(`the load of each client is published, without its paths, ${probesWrites ? 'from the servers’ counts' : 'from cons'}`, async () => {
    const site = new MonitoredSite(2, { isPaired: false, probesWrites })
    await site.start()
    const { clock, network } = site.world.machine(address).start()
    const sessions = site.servers
      .slice(0, 2)
      .map(({ host }) => new ZooKeeper({ connect: `${host}:2181`, clock, network, logger: false }))
    await site.during('the znode is created', sessions[0]!.create('/secret'))
    clock.every(100, () => void sessions[1]!.exists('/secret'))
    await site.world.pass(120_000)

    const reading = readTopics(site.client('10.0.9.1'), [{ topic: zookeeperClients }], { untilEnd: true })
    const records = await site.during('the samples are read', collected(reading))
    assert.doesNotMatch(JSON.stringify(records), /secret|0x/)
    const samples = records.filter(({ key }) => key === address).map(({ value }) => value!)
    assert.ok(samples.length >= 5 && samples.length <= 9, `${samples.length} samples`)
    const { connections, requestsPerSecond, watches } = samples.at(-1)!
    assert.deepEqual([connections, watches], [2, probesWrites ? 0 : null])
    assert.ok(requestsPerSecond > 7 && requestsPerSecond < 14, `${requestsPerSecond} requests/s`)
  })

test('each session that ends is published once, with its address, also across a restart of the monitor', async () => {
  const site = new MonitoredSite(2, { isPaired: false })
  await site.start()
  await site.world.pass(10_000)
  const { clock, network } = site.world.machine(address).start()
  const sessions = [...site.servers, ...site.servers].map(
    ({ host }) =>
      new ZooKeeper({ connect: `${host}:2181`, clock, network, logger: false, sessionTimeoutMs: 6_000 }),
  )
  const creations = sessions.map((zk, index) => zk.create(`/member-${index}`, null, { mode: 'ephemeral' }))
  await site.during('the znodes are created', Promise.all(creations))
  await site.during('a session is closed', sessions[0]!.close())
  site.world.partition(
    [address],
    site.servers.map(({ host }) => host),
    false,
  )
  await site.world.pass(60_000)
  site.monitor.stop()
  await site.world.pass(5_000)
  site.monitor.boot()
  await site.world.pass(60_000)

  const reading = readTopics(site.client('10.0.9.1'), [{ topic: zookeeperClients }], { untilEnd: true })
  const records = await site.during('the samples are read', collected(reading))
  const ends = records.flatMap(({ key, value }) =>
    value!.endedSessions!.map(
      ({ isExpired, timeoutMs, ephemerals }) => `${key} ${isExpired} ${timeoutMs} ${ephemerals}`,
    ),
  )
  assert.deepEqual(ends.sort(), [`${address} false 6000 1`, ...Array(5).fill(`${address} true 6000 1`)])
})

test('the topic can be read before the first sample', async () => {
  const site = new MonitoredSite(2, { isPaired: false })
  await site.start()
  await site.world.pass(3_000)
  const reading = readTopics(site.client('10.0.9.1'), [{ topic: zookeeperClients }], { untilEnd: true })
  assert.deepEqual(await site.during('the topic is read', collected(reading)), [])
})

test('a sample has only the busiest clients', () => {
  const idle = { connections: 1, bytes: 0, errors: 0, watches: 0, ephemerals: 0, path: null }
  const clients = Array.from({ length: 500 }, (_, requests) => ({ ...idle, client: `${requests}`, requests }))
  const records = clientRecordsOf({ ...noActivity, clients }, null, 'c', 0)
  assert.deepEqual([records.length, records.at(-1)!.client], [100, '400'])
})
