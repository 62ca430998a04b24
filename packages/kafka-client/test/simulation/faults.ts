import { alterPartitionReassignments, createPartitions, electLeaders } from '@vivarium/kafka-protocol'
import { healthyNetwork } from '@vivarium/simulator'
import type { CachedTopic } from '../../../broker/src/metadata/metadata-cache.ts'
import type { Host } from '../../../test-support/src/simulation/host.ts'
import { brokerFaults } from '../../../test-support/src/simulation/site.ts'
import { Admin, type Cluster } from '../../src/index.ts'
import { replaceTopic } from './replacing.ts'
import { type ClientSite, fleetingTopic, topics } from './site.ts'

/** The programs and brokers on which a scenario can act. */
export interface Scene {
  readonly site: ClientSite
  readonly producers: readonly Host[]
  /** Members of the group, which start and stop. */
  readonly members: readonly Host[]
  /** Programs with the same transactional id. The one that starts last takes it over. */
  readonly rivals: readonly Host[]
  /** Programs that copy records, exactly once. */
  readonly copiers: readonly Host[]
  /** Programs with several readers on one `Cluster`. */
  readonly followers: readonly Host[]
  readonly admin: Cluster
}

const mostPartitions = 4
const timeoutMs = 2_000
/** Time after which clients assume that a missing topic is deleted. */
const noticeMs = 7_000

/** Events after which no record may be handled twice. */
const changes: Readonly<Record<string, (scene: Scene) => void>> = {
  'member joined': ({ members }) => members.find(({ isRunning }) => !isRunning)?.start(),
  'member left': ({ site, members }) => {
    const running = members.filter(({ isRunning }) => isRunning)
    if (running.length > 1) site.world.chance.pick(running).stop()
  },
  'producer replaced': ({ rivals }) => rivals.find(({ isRunning }) => !isRunning)?.start(),
  'topic grown': scene => request(scene, grow),
  'leader moved': scene => request(scene, moveLeader),
  'topic created again': scene => {
    if (scene.site.era % 2 === 0) request(scene, recreate)
  },
}

/** Events of seeds without faults. */
const calmChanges: typeof changes = {
  ...changes,
  'topic replaced': scene => request(scene, replaceTopic),
}

/** Starts a request of the administrator. It may fail because of other faults. */
function request({ site, admin }: Scene, task: (site: ClientSite, admin: Cluster) => Promise<void>): void {
  site.requests++
  task(site, admin)
    .catch((error: Error) => site.note('request failed', `: ${error.message}`))
    .finally(() => site.requests--)
}

async function grow(site: ClientSite, admin: Cluster): Promise<void> {
  const name = site.world.chance.pick(topics)
  const count = site.partitionsOf(name) + 1
  if (count > mostPartitions || name === fleetingTopic) return
  const growth = { topics: [{ name, count, assignments: null }], timeoutMs, validateOnly: false }
  await admin.controller(createPartitions, growth, answer => answer.results.map(result => result.errorCode))
}

async function recreate(site: ClientSite, admin: Cluster): Promise<void> {
  site.era++
  const { brokers } = site.cluster
  const until = async (isSo: (topic: CachedTopic | null) => boolean) => {
    while (!brokers.every(({ broker }) => broker !== null && isSo(broker.metadata.topic(fleetingTopic))))
      await admin.pause(10)
  }
  await new Admin(admin).deleteTopics([fleetingTopic])
  await until(topic => topic === null)
  // A commit names its topic without the id. So a member that has not noticed the deletion would commit its
  // old offset for the new topic.
  await admin.pause(noticeMs)
  // There may be too few brokers for the replicas, so this repeats the attempt.
  while (!(await succeeds(new Admin(admin).createTopics([{ name: fleetingTopic, partitions: 1 }]))))
    await admin.pause(100)
  await until(topic => topic !== null && topic.partitions.get(0)!.leader >= 0)
  site.era++
}

async function succeeds(task: Promise<unknown>): Promise<boolean> {
  const [{ status }] = await Promise.allSettled([task])
  return status === 'fulfilled'
}

async function moveLeader({ world: { chance } }: ClientSite, admin: Cluster): Promise<void> {
  const name = chance.pick([...topics, '__consumer_offsets', '__transaction_state'])
  const { partitions } = await admin.topic(name)
  const partition = chance.below(partitions.length)
  const { leader, replicas } = partitions[partition]!
  const order = [...replicas.filter(id => id !== leader), leader]
  await admin.controller(
    alterPartitionReassignments,
    { topics: [{ name, partitions: [{ partitionIndex: partition, replicas: order }] }], timeoutMs },
    answer => [answer.errorCode],
  )
  await admin.controller(
    electLeaders,
    { electionType: 0, topicPartitions: [{ topic: name, partitions: [partition] }], timeoutMs },
    answer => [answer.errorCode],
  )
}

/** Events after which records may be handled twice. */
const faults: Readonly<Record<string, (scene: Scene) => void>> = {
  'answers lost': scene => {
    const program = anyProgram(scene)
    scene.site.world.network.dropResponsesTo(program.address)
    // That must not affect the records whose answers are lost.
    program.err()
  },
  'slow network': ({ site }) => {
    site.world.network.faults = { ...healthyNetwork, latencyMs: [1, 60], resetRate: 0.001 }
  },
  'records damaged': scene => damageNextRecords(scene.site, anyProgram(scene).address),
  'program killed': scene => restart(anyProgram(scene)),
  'program cut off': scene => {
    const { world, cluster } = scene.site
    const brokers = cluster.brokers.map(({ host }) => host)
    world.partition([anyProgram(scene).address], brokers, world.chance.happens(0.3))
  },
  'follower lags': ({ site: { world, cluster } }) => {
    const [one, ...others] = cluster.brokers.map(({ host }) => host)
    world.partition([one!], others, false)
  },
  ...brokerFaults,
}

function anyProgram({ site, producers, rivals, members, copiers, followers }: Scene): Host {
  return site.world.chance.pick([...producers, ...rivals, ...members, ...copiers, ...followers])
}

/** Kills a program, and starts it again. */
export function restart(host: Host): void {
  if (!host.isRunning) return
  host.kill()
  host.start()
}

/**
 * Kills all members of the group at once. The records that they handled before the last interval must be
 * committed.
 */
export function killMembers({ site, members }: Scene): void {
  site.trouble('all members killed')
  for (const member of members) restart(member)
}

/** Changes a letter in the next records that a host receives, as faulty hardware does. */
function damageNextRecords({ world }: ClientSite, address: string): void {
  world.network.inTransit = (bytes, to) => {
    const at = to === address ? bytes.toString('latin1').search(/[pt]\d\.\d+:\d/) : -1
    if (at < 0) return bytes
    world.network.inTransit = null
    const damaged = Buffer.from(bytes)
    damaged[at + 1]! ^= 1
    return damaged
  }
}

/** Causes a random event, and ends some of the earlier faults. */
export function disturb(scene: Scene, isCalm: boolean): void {
  const { site } = scene
  const { chance } = site.world
  if (isCalm || chance.happens(0.4)) {
    const possible = isCalm ? calmChanges : changes
    const change = chance.pick(Object.keys(possible))
    site.note(change)
    possible[change]!(scene)
    return
  }
  const fault = chance.pick(Object.keys(faults))
  site.trouble(fault)
  faults[fault]!(scene)
  if (chance.happens(0.4)) site.heal()
}
