import type { SimulatedBroker } from '../../../../test-support/src/simulation/cluster.ts'
import { type Fault, faults } from '../../../../test-support/src/simulation/faults.ts'
import type { Stage } from './stage.ts'

export type Steps = Record<string, () => void>

const internalTopics = ['__consumer_offsets', '__transaction_state', '__share_group_state']

/**
 * The faults that a story may have. None of them excuses the loss of an acknowledged record: only one broker
 * ever loses data, and only where two must have each record.
 */
export function faultsOn(stage: Stage): Steps {
  const { world, cluster, premise } = stage
  const { chance, timeline, network } = world
  const { brokers, ensemble } = cluster
  const { folders, durability } = premise
  const unlucky = chance.pick(brokers)
  const zookeeperHosts = ensemble.members.map(({ host }) => host)

  const anyVictim = () => {
    const coordinators = internalTopics.flatMap(name => stage.leaderOf(name) ?? [])
    const busy = [stage.leaderOf(), stage.controller, ...coordinators]
    return chance.pick([...busy, undefined, undefined]) ?? chance.pick(brokers)
  }
  const mayReturn = (server: { isUp: boolean; boot(): void }, name: string) => {
    if (chance.happens(0.5)) return
    timeline.after(chance.pick([0, 100, 1_000]), () => {
      if (server.isUp) return
      stage.tell(`start of ${name}`)
      server.boot()
    })
  }
  const stopping = (stop: (victim: SimulatedBroker) => void) => (victim: SimulatedBroker) => {
    stop(victim)
    mayReturn(victim, `broker ${victim.id}`)
  }
  const kill = stopping(victim => victim.kill())
  const losePower = stopping(victim => victim.losePower())
  const replaceDisk = stopping(victim => {
    victim.kill()
    victim.machine.disk.replace(chance.pick(folders))
  })
  const shutDown = (victim: SimulatedBroker) => {
    if (victim.isServing) void victim.shutDown().then(() => mayReturn(victim, `broker ${victim.id}`))
  }
  const revert = reverting(stage, unlucky, chance.pick(folders))
  const revertDisk = (victim: SimulatedBroker) => {
    const end = stopping(() => {
      victim.kill()
      revert()
    })
    if (victim.isServing && chance.happens(0.5)) void victim.shutDown().then(() => end(victim))
    else end(victim)
  }

  const ofOne = (name: string, strike: (victim: SimulatedBroker) => void, choose = anyVictim): Steps => ({
    [name]: () => {
      const victim = choose()
      stage.tell(`${name}: broker ${victim.id}`)
      strike(victim)
    },
  })
  const ofAll = (name: string, strike: (victim: SimulatedBroker) => void): Steps => ({
    [name]: () => {
      stage.tell(name)
      for (const victim of brokers) strike(victim)
    },
  })
  const powerLossOfAll = ofAll('power loss of all', losePower)
  /** Only slow syncs leave an acknowledgement enough time to overtake those of all replicas. */
  const powerLossDuringSyncs = () => {
    const extraSyncMs = 30
    stage.tell('slow syncs of all')
    for (const { machine } of brokers) machine.disk.faults = { ...machine.disk.faults, extraSyncMs }
    timeline.after(chance.below(2 * extraSyncMs), () => {
      const hasHealed = unlucky.machine.disk.faults.extraSyncMs === 0
      if (!hasHealed) powerLossOfAll['power loss of all']!()
    })
  }
  const common = (name: Fault) =>
    ofOne(name, victim => faults[name]({ world, victim, servers: brokers, folders }))

  return {
    ...ofOne('kill', kill),
    ...ofOne('shutdown', shutDown),
    ...ofOne('power loss', losePower, durability === 'no syncs' ? () => unlucky : anyVictim),
    ...(durability !== 'min.insync.replicas=1' && ofOne('new disk', replaceDisk, () => unlucky)),
    ...(durability !== 'min.insync.replicas=1' && ofOne('older snapshot', revertDisk, () => unlucky)),
    ...ofAll('kill of all', kill),
    ...ofAll('shutdown of all', shutDown),
    ...(durability !== 'no syncs' && { ...powerLossOfAll, 'power loss during syncs': powerLossDuringSyncs }),
    ...common('freeze'),
    ...common('cut off'),
    ...common('hung disk'),
    ...common('full disk'),
    ...common('failing disk'),
    ...ofOne('no ZooKeeper', ({ host }) => world.partition([host], zookeeperHosts, false)),
    ...ofOne('late requests', ({ host }) => network.delayRequestsOf(host, { rate: 0.1, maxMs: 2_000 })),
    'kill of a ZooKeeper server': () => {
      const member = chance.pick(ensemble.members)
      stage.tell(`kill: ZooKeeper server ${member.id}`)
      member.kill()
      timeline.after(chance.pick([0, 300]), () => member.isUp || member.boot())
    },
  }
}

/**
 * Takes a snapshot of a log directory, and returns a function that reverts the stopped broker to it. That does
 * nothing until ZooKeeper has a later generation. Before that, only a replica that has the missing records can
 * tell, and other faults may keep it away. `revertAfterCrash` covers such snapshots.
 */
function reverting(stage: Stage, { id, machine: { disk } }: SimulatedBroker, folder: string): () => void {
  const revert = disk.snapshot(folder)
  const mark = JSON.parse(disk.textOf(`${folder}/.generation`) ?? '{}')
  return () => {
    const stored = JSON.parse(String(stage.znode(`/brokers/generations/${id}`)?.data ?? '{}'))
    if (!(stored.directories?.[mark.id] > mark.generation)) return
    stage.tell(`${folder} of broker ${id} is reverted`)
    revert()
  }
}

/**
 * Reverts a broker of a healthy cluster to a snapshot that is a moment old, after a crash of all brokers, and
 * starts it first. `work` sends requests.
 */
export async function revertAfterCrash(stage: Stage, work: () => void): Promise<void> {
  const { world, cluster, premise } = stage
  const { chance } = world
  const victim = chance.pick(cluster.brokers)
  const folder = chance.pick(premise.folders)
  work()
  await world.pass(chance.below(20))
  stage.tell(`snapshot of ${folder} of broker ${victim.id}`)
  const revert = victim.machine.disk.snapshot(folder)
  for (let left = chance.between(1, 4); left > 0; left--) {
    work()
    await world.pass(chance.pick([5, 50]))
  }
  stage.tell(`power loss of all; broker ${victim.id} is reverted, and starts`)
  for (const broker of cluster.brokers) broker.losePower()
  revert()
  victim.boot()
  await world.pass(chance.pick([0, 3_000]))
}

/** Lets a follower of the ensemble fall behind for a moment, so that its clients read outdated znodes. */
export function delayZooKeeperFollower(stage: Stage): void {
  const { world, cluster } = stage
  const { members } = cluster.ensemble
  const followers = members.filter(({ server }) => server?.role === 'follower')
  if (followers.length === 0) return
  const { id, host } = world.chance.pick(followers)
  stage.tell(`lag: ZooKeeper server ${id}`)
  const hosts = members.map(member => member.host)
  world.partition(hosts, [host], true)
  world.timeline.after(world.chance.pick([20, 200, 600]), () => world.network.heal())
}
