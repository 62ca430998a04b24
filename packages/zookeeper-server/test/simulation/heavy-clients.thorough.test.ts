// The protections against careless clients must not hurt a client that is merely heavy.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { healthyDisk } from '@vivarium/simulator'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { during } from '../../../test-support/src/simulation/during.ts'
import { FailoverSite } from './failover-site.ts'

const range = (length: number) => Array.from({ length }, (_, at) => at)
const settings = { maxClientCnxns: 0, maxSessionTimeout: 120_000, 'fastFailover.enabled': 'false' }

for (const znodeCount of [1, 120]) {
  test(`120 sessions behind a congested link read ${znodeCount} large znodes, and keep their connections`, async () => {
    const site = await FailoverSite.start(1, { voters: 1, settings })
    const { world } = site
    const member = site.members[0]!
    const writer = await site.clientAt(member)
    for (const at of range(znodeCount))
      await during(world, writer.create(`/${at}`, Buffer.alloc(900_000, at)))
    const readers: { client: ZooKeeper; host: string }[] = []
    for (const _ of range(120))
      readers.push({
        client: await site.clientAt(member, { sessionTimeoutMs: 60_000 }),
        host: site.newestClientHost,
      })
    const hosts = readers.map(({ host }) => host)
    world.partition([member.host], hosts, true)
    const reading = Promise.all(
      readers.map(async ({ client }, at) => {
        const { data } = await client.getData(`/${at % znodeCount}`)
        assert.ok(data!.equals(Buffer.alloc(900_000, at % znodeCount)))
      }),
    )
    // The link serves ten connections in every two seconds, and the others make no progress at all.
    for (let served = 0; served < hosts.length; served += 10) {
      world.network.heal()
      world.partition([member.host], hosts.slice(served), true)
      await world.pass(2_000)
      assert.ok(member.server!.clients.unsent.bytes < (znodeCount === 1 ? 12e6 : 70e6))
    }
    world.network.heal()
    await during(world, reading)
    assert.equal(member.server!.stats.connectionsDropped, 0)
  })
}

/** Each read returns the number of the writes that it sees. */
const reads: Record<string, (client: ZooKeeper) => Promise<number>> = {
  multiRead: async client => (await client.readAtomically(['/wide', '/parts']))![1]!.stat.numChildren,
  getEphemerals: async client => (await client.getEphemerals('/parts')).length,
  getAllChildrenNumber: client => client.getAllChildrenNumber('/parts'),
  'a large listing': async client => {
    const [, { children }] = await Promise.all([client.getChildren('/wide'), client.getChildren('/parts')])
    return children.length
  },
}

for (const [title, read] of Object.entries(reads)) {
  test(`writes stay pipelined around ${title}, which sees no later write`, async () => {
    const site = await FailoverSite.start(2)
    const { world, members } = site
    const client = await site.clientAt(site.followers[0]!)
    for (const path of ['/parts', '/wide']) await during(world, client.create(path))
    const wide = range(3_000).map(at => `/wide/${String(at).padStart(100, '0')}`)
    await during(world, client.multi(wide.map(path => ({ op: 'create', path }))))
    for (const { machine } of members) machine.disk.faults = { ...healthyDisk, latencyMs: [50, 50] }
    const startedMs = world.nowMs
    const counts = range(100).map(async at => {
      const creating = client.create(`/parts/${at}`, null, { mode: 'ephemeral' })
      return (await Promise.all([read(client), creating]))[0]
    })
    assert.deepEqual(
      await during(world, Promise.all(counts)),
      range(100).map(at => at + 1),
    )
    // One flush for each write would take at least five seconds.
    assert.ok(world.nowMs - startedMs < 2_000, `${world.nowMs - startedMs} ms`)
    assert.equal(site.followers[0]!.server!.clients.queuedReplyBytes, 0)
    world.checkTurns(40)
  })
}
