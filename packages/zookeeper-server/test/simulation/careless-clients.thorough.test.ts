// The simulator charges virtual time for listings and for the end of a session, so a long turn fails these
// tests on any machine.
import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { during } from '../../../test-support/src/simulation/during.ts'
import type { Member } from '../../../test-support/src/simulation/ensemble.ts'
import { decodeEntry } from '../../src/tree/txn.ts'
import { FailoverSite } from './failover-site.ts'

const range = (length: number) => Array.from({ length }, (_, at) => at)

async function fill(
  { world }: FailoverSite,
  client: ZooKeeper,
  parent: string,
  count: number,
  mode: 'persistent' | 'ephemeral' = 'persistent',
): Promise<void> {
  await during(world, client.create(parent))
  for (let first = 0; first < count; first += 1_000) {
    const paths = range(1_000).map(at => `${parent}/item-${String(first + at).padStart(20, '0')}`)
    await during(world, client.multi(paths.map(path => ({ op: 'create', path, mode }))))
  }
}

/** Runs `task` beside a client that keeps writing and reading, and returns that client's longest wait. */
async function besideNeighbour(site: FailoverSite, member: Member, task: () => Promise<unknown>) {
  const { world, elections } = site
  const neighbour = await site.clientAt(member)
  let isOver = false
  let longestMs = 0
  const work = async () => {
    while (!isOver) {
      const startedMs = world.nowMs
      await neighbour.setData('/', 'written')
      await neighbour.getData('/')
      longestMs = Math.max(longestMs, world.nowMs - startedMs)
      await new Promise<void>(resolve => world.timeline.after(20, resolve))
    }
  }
  const working = work()
  await task()
  isOver = true
  await during(world, working)
  assert.equal(site.elections, elections)
  world.checkTurns()
  for (const { server } of site.members) assert.equal(server!.stats.digestMismatches, 0)
  return longestMs
}

for (const first of ['exists', 'sync', 'setData'] as const) {
  test(`a burst of listings behind ${first} delays only its own client, which keeps its session`, async () => {
    const site = await FailoverSite.start(1, { settings: { tickTime: 200, syncLimit: 50, initLimit: 50 } })
    const careless = await site.clientAt(site.leader, { sessionTimeoutMs: 500 })
    await fill(site, careless, '/queue', 10_000)
    const { sessionId } = careless
    const burst = async () => {
      const ahead = first === 'setData' ? careless.setData('/queue', 'x') : careless[first]('/queue')
      const counts = range(300).map(async () => (await careless.getChildren('/queue')).children.length)
      const behind = careless.create('/queue/last')
      await Promise.all([ahead, behind])
      assert.deepEqual(new Set(await Promise.all(counts)), new Set([10_000]))
    }
    const waitMs = await besideNeighbour(site, site.leader, () => during(site.world, burst()))
    assert.ok(waitMs < 200, `${waitMs} ms`)
    assert.ok(site.leader.server!.database.sessions.has(sessionId))
  })
}

test('the end of a large session deposes nobody, and no client or snapshot sees a part of it', async () => {
  const site = await FailoverSite.start(2)
  const { world, leader, members } = site
  const readers = [await site.clientAt(leader), await site.clientAt(site.followers[0]!)]
  const bystander = await site.clientAt(leader)
  const leaking = await site.clientAt(site.followers[1]!, { sessionTimeoutMs: 4_000 })
  const leakingHost = site.newestClientHost
  await fill(site, leaking, '/locks', 50_000, 'ephemeral')
  await fill(site, leaking, '/members', 10_000, 'ephemeral')
  const { sessionId } = leaking
  const counts = new Set<number>()
  const countUntilGone = async (reader: ZooKeeper) => {
    for (let count = -1; count !== 0; counts.add(count)) {
      count = (await reader.exists('/locks'))!.numChildren
      await new Promise<void>(resolve => world.timeline.after(5, resolve))
    }
  }
  await besideNeighbour(site, leader, async () => {
    world.machine(leakingHost).kill()
    const counting = Promise.all(readers.map(countUntilGone))
    await world.until('the deletion begins', 20_000, () => leader.server!.tree.isPartial)
    const { database } = leader.server!
    const firstChunk = database.serialize().next()
    await during(world, bystander.exists('/'))
    assert.ok(database.tree.isPartial, 'a znode that the session does not concern can be read meanwhile')
    assert.equal(
      await during(
        world,
        firstChunk.then(() => database.tree.ephemeralCount),
      ),
      0,
    )
    await during(world, counting)
  })
  assert.deepEqual(counts, new Set([50_000, 0]))
  await world.pass(1_000)
  for (const { server } of members) assert.equal(server!.tree.digest, leader.server!.tree.digest)
  const ends = leader
    .server!.database.committedLog.map(({ entry }) => decodeEntry(entry))
    .filter(({ header, txn }) => header.clientId === sessionId && txn.type === 'closeSession')
  const first = 'item-00000000000000000000'
  assert.deepEqual(
    ends.map(({ txn }) => txn),
    [{ type: 'closeSession', paths: [`/locks/${first}`, `/members/${first}`] }],
    'one transaction, which is small enough for the servers of Apache',
  )
})

const interruptions: Record<string, (site: FailoverSite, leader: Member) => void> = {
  'the leader loses power': (_site, leader) => leader.losePower(),
  'a follower restarts': ({ followers: [follower] }) => {
    follower!.kill()
    follower!.boot()
  },
  'the leader loses its followers': ({ followers }) => {
    for (const follower of followers) follower.kill()
  },
}

for (const [title, interrupt] of Object.entries(interruptions)) {
  test(`all servers agree after ${title} in the middle of a large session's end`, async () => {
    const site = await FailoverSite.start(3)
    const { world, leader, members } = site
    const leaking = await site.clientAt(leader)
    await fill(site, leaking, '/locks', 30_000, 'ephemeral')
    leader.server!.database.beginSnapshot()
    void leaking.close()
    await world.until('the deletion begins', 20_000, () => leader.server!.tree.isPartial)
    interrupt(site, leader)
    await world.pass(3_000)
    for (const member of members) if (!member.isUp) member.boot()
    await site.serving(members, 30_000)
    await site.msUntilWritten(site.newClient())
    await world.pass(1_000)
    for (const { server } of members) {
      const { tree, stats } = server!
      assert.deepEqual([tree.ephemeralCount, stats.digestMismatches], [0, 0])
      assert.equal(tree.digest, site.leader.server!.tree.digest)
    }
    world.checkTurns()
  })
}

test('clients that do not read hold a bounded amount of memory, stall nobody for long, and expire', async () => {
  const site = await FailoverSite.start(4, { voters: 1, settings: { maxClientCnxns: 0, snapCount: 100_000 } })
  const { world } = site
  const leader = site.members[0]!
  const { clients, database } = leader.server!
  const writer = await site.clientAt(leader)
  for (const at of range(100)) await during(world, writer.create(`/large-${at}`, Buffer.alloc(900_000, at)))
  const deaf: [ZooKeeper, string][] = []
  for (const _ of range(100)) deaf.push([await site.clientAt(leader), site.newestClientHost])
  let mostBytes = 0
  let readMs = Number.POSITIVE_INFINITY
  const waitMs = await besideNeighbour(site, leader, async () => {
    for (const [at, [client, host]] of deaf.entries()) {
      world.partition([leader.host], [host], true)
      for (const _ of range(100)) client.getData(`/large-${at}`).catch(() => {})
    }
    await world.pass(500)
    const askedMs = world.nowMs
    void writer.getData('/large-0').then(() => {
      readMs = world.nowMs - askedMs
    })
    for (let passedMs = 0; passedMs < 8_000; passedMs += 50) {
      await world.pass(50)
      mostBytes = Math.max(mostBytes, clients.unsent.bytes)
    }
  })
  assert.ok(mostBytes > 60e6 && mostBytes < 70e6, `${mostBytes} bytes`)
  assert.ok(readMs < 6_000 && waitMs < 1_000, `${readMs} ms for a large reply, ${waitMs} ms for a small one`)
  const ids = deaf.map(([{ sessionId }]) => sessionId)
  for (const [, host] of deaf) world.machine(host).losePower()
  await world.until('their sessions expire', 40_000, () => !ids.some(id => database.sessions.has(id)))
})
