import assert from 'node:assert/strict'
import { healthyDisk } from '@vivarium/simulator'
import type { ZooKeeper } from '@vivarium/zookeeper-client'
import { during } from '../../../test-support/src/simulation/during.ts'
import type { Member } from '../../../test-support/src/simulation/ensemble.ts'
import { FailoverSite, shippedTimeouts, silentFaults } from './failover-site.ts'

/**
 * The longest pause of writes while one machine is affected. A cut in one direction takes longest to notice.
 */
const maxPauseMs = 2_000
const syncLimitMs = shippedTimeouts.syncLimit * shippedTimeouts.tickTime
const sessionTimeoutMs = 4_000

interface Run {
  readonly site: FailoverSite
  readonly clients: readonly ZooKeeper[]
}

/**
 * Runs an ensemble with the shipped timeouts through one fault at a time, and checks the promises of fast
 * failover: the failure of a machine pauses writes only briefly, harmless trouble causes no election, and no
 * session expires early.
 */
export async function runLiveness(seed: number): Promise<{ steps: number; events: Set<string> }> {
  const site = await FailoverSite.start(seed, {
    voters: seed % 4 === 3 ? 5 : 3,
    observers: seed % 3 === 0 ? 1 : 0,
  })
  const clients: ZooKeeper[] = []
  for (const member of site.members) clients.push(await site.clientAt(member))
  const sessions = clients.map(({ sessionId }) => sessionId)
  const { world } = site
  const events = new Set<string>()
  for (let round = 0; round < 4; round++) {
    const name = world.chance.pick(Object.keys(episodes))
    events.add(name)
    try {
      await episodes[name]!({ site, clients })
      await recover(site)
    } catch (error) {
      if (process.env.LOGS !== undefined)
        console.error(site.members.map(({ id, log }) => `---- server ${id}\n${log}`).join('\n'))
      throw new Error(`replay with SEED=${seed}: round ${round}, ${name}`, { cause: error })
    }
  }
  await site.msUntilWritten(...clients)
  assert.deepEqual(
    clients.map(({ sessionId, state }) => state === 'connected' && sessionId),
    sessions,
  )
  return { steps: world.steps, events }
}

const faults: typeof silentFaults = {
  ...silentFaults,
  'cannot receive': (site, member) => site.cutOff(member, 'incoming'),
  'is killed': (_site, member) => member.kill(),
}

const episodes: Record<string, (run: Run) => Promise<void>> = {
  'a machine fails': async run => {
    const { world, members, leader } = run.site
    const victim = world.chance.happens(0.6) ? leader : world.chance.pick(members)
    world.chance.pick(Object.values(faults))(run.site, victim)
    await assertWritesResume(run)
    // A shorter outage would count as a false suspicion.
    await world.pass(syncLimitMs)
  },

  'the leader fails while a restarted server is unreachable': async run => {
    const { site } = run
    // The server with the largest id connects to the others itself, and wins every tie.
    const restarted = site.members.findLast(({ server }) => server!.role !== 'observer')!
    restarted.kill()
    site.world.network.makeUnreachable(restarted.host, 30_000)
    await assertWritesResume(run)
    restarted.boot()
    await site.serving([restarted], 3_000)
    await site.world.pass(1_000)
    assert.notDeepEqual(restarted.server!.view.notReadyBecause(), [], 'an unreachable server is not ready')
    // Sometimes the restarted server gets a write that the other followers miss.
    const { leader } = site
    if (site.world.chance.happens(0.5)) {
      const missing = site.except(leader, restarted).map(({ host }) => host)
      site.world.partition([leader.host], missing, true)
      for (const client of run.clients) void client.setData('/', 'last').catch(() => {})
      await site.world.pass(20)
    }
    leader.losePower()
    await assertWritesResume(run)
  },

  'a client is as silent as the leader': async run => {
    const { site } = run
    const { leader, world } = site
    const client = await site.clientAt(leader, { sessionTimeoutMs })
    const { path } = await during(world, client.create('/held-', '', { mode: 'ephemeral-sequential' }))
    await world.pass(100)
    world.machine(site.newestClientHost).losePower()
    leader.losePower()
    await world.pass(syncLimitMs + sessionTimeoutMs)
    assert.ok(
      site.leader.server!.tree.nodes.has(path),
      'no session expires earlier than with Apache’s timeouts',
    )
  },

  'the leader pauses, and then once more': async ({ site }) => {
    const { leader, world } = site
    await site.pause([leader], 1_600)
    await site.serving(site.members, 3_000)
    await world.pass(1_000)
    await site.pause([leader], 1_600)
    const suspicions = (member: Member) => member.log.split(`Server ${leader.id} was replaced`).at(-1)!
    const wary = site.except(leader).filter(({ log }) => log.includes(`Server ${leader.id} was replaced`))
    assert.ok(wary.length > 0, 'a false suspicion is noticed')
    assert.ok(
      wary.some(member => !suspicions(member).includes(`Server ${leader.id} misses heartbeats`)),
      'a false suspicion backs off',
    )
    // Each false suspicion doubles the backoff. Restarting the leader resets it.
    leader.kill()
  },

  'the followers pause': run =>
    assertHarmless(run, ({ site }) =>
      site.pause(site.except(site.leader), site.world.chance.between(500, 8_000)),
    ),

  'all servers pause': async run => {
    const { site } = run
    const suspicions = () => site.members.map(({ log }) => log.split('and may have failed').length)
    const before = suspicions()
    await assertHarmless(run, () => site.pause(site.members, site.world.chance.between(500, 8_000)))
    // Other guards would prevent the election, so check the suspicions too.
    assert.deepEqual(suspicions(), before, 'no server suspects another because of its own pause')
  },

  'the leader pauses briefly': run =>
    assertHarmless(run, ({ site }) => site.pause([site.leader], site.world.chance.between(100, 750))),

  'one follower is cut off from the leader': run =>
    assertHarmless(run, async ({ site }) => {
      const { chance } = site.world
      site.world.partition([site.leader.host], [chance.pick(site.followers).host], chance.happens(0.5))
      await site.world.pass(chance.between(1_000, 6_000))
    }),

  'every fsync is slow': run =>
    assertHarmless(run, async ({ site, clients }) => {
      const disks = site.members.map(({ host }) => site.world.machine(host).disk)
      // A stall takes a hundred times as long, and would outlast this episode by minutes.
      for (const disk of disks) disk.faults = { ...healthyDisk, stallRate: 0, latencyMs: [800, 1_500] }
      await site.msUntilWritten(clients[0]!)
      for (const disk of disks) disk.faults = { ...healthyDisk }
      await site.world.pass(2_000)
    }),
}

async function assertWritesResume({ site, clients }: Run): Promise<void> {
  const pauseMs = await site.msUntilWritten(...clients)
  assert.ok(pauseMs <= maxPauseMs, `writes paused for ${Math.round(pauseMs)} ms`)
}

async function assertHarmless(run: Run, trouble: (run: Run) => Promise<void>): Promise<void> {
  const { site } = run
  const { elections } = site
  await trouble(run)
  site.world.network.heal()
  await site.world.pass(1_500)
  assert.equal(site.elections, elections, 'harmless trouble causes no election')
}

/** Ends all faults, and waits until every member is ready. */
async function recover(site: FailoverSite): Promise<void> {
  const { world, members } = site
  world.network.heal()
  for (const member of members) {
    world.machine(member.host).thaw()
    if (!member.isUp) member.boot()
  }
  await world.pass(2_500)
  const isReady = ({ isServing, server }: Member) => isServing && server!.view.notReadyBecause().length === 0
  await world.until('every member is ready', 5_000, () => members.every(isReady))
  // For 4 s after a member has reconnected, its suspicions do not count. The next one takes 1 s to arise.
  await world.pass(world.chance.between(3_500, 4_000))
}
