import assert from 'node:assert/strict'
import { Admin } from '@vivarium/kafka-client'
import { ageOf, type Chance, World } from '@vivarium/simulator'
import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process } from '../../../test-support/src/simulation/host.ts'
import { BrokerSite, promptExpiry, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import { electForUncreatedLogs } from '../../../test-support/src/simulation/uncreated-logs.ts'
import { BatchModel } from './batch-model.ts'
import { Books } from './books.ts'
import { checkLevels, takeHoliday } from './calendar.ts'
import { changeTopology, reset, startIncompatible } from './deployments.ts'
import { Disk } from './disk.ts'
import './equal-sizes.ts'
import { disturb, leaveDuringOutage, type Scene } from './faults.ts'
import { running, type Service, type Variant } from './instances.ts'
import { OldData, promptCleaning } from './old-data.ts'
import { keptForEver } from './stage.ts'
import { type Demand, type Workload, writerAddress } from './workload.ts'

export interface Outcome {
  steps: number
  /** Names of the faults and other events that occurred, so that the test can check that all kinds do. */
  events: ReadonlySet<string>
  acknowledged: number
}

/** A group that has not rebalanced for this long is stable. */
const settledMs = 2_000
const limitedClient = 'limited'
/**
 * Small caches make tasks read their stores through the key filters, and write their waiting changes often. The
 * number of sizes is a prime that no other choice by seed uses.
 */
const cacheSizes = [32e6, 10e3, 100e3, 32e6, 30e3, 300e3, 32e6, 10e3, 100e3, 32e6, 30e3]

/**
 * Simulates a stream application. Its instances start and stop, and in most seeds random faults occur. Then
 * all faults end, and the results must be complete; with exactly once, or without faults, they must be exact.
 */
export async function live(seed: number): Promise<Outcome> {
  const world = new World(seed, ageOf(seed))
  const { chance } = world
  const isBatch = process.env.ONLY === 'batch' || seed % 7 >= 4
  const isCalm = seed % 5 === 0
  const untilEnd = process.env.ONLY === 'end' || (isBatch && seed % 23 < 7)
  const hasOldData = process.env.ONLY === 'old' || (!isBatch && !untilEnd && seed % 23 >= 18)
  const hasQuota = seed % 19 >= 15
  const books = workloadOf(chance, isCalm, { isBatch, untilEnd, hasOldData, hasQuota })
  const changing = books instanceof BatchModel && books.version !== null ? books : null
  const hasHoliday =
    seed % 17 < 6 && !untilEnd && !hasOldData && !books.hasWrongClocks && !books.closesWhenIdle
  const site = new BrokerSite(
    world,
    books.topics.map(({ name }) => name),
    { ...(hasHoliday && promptExpiry), ...(hasOldData && promptCleaning) },
  )
  const commitEvery = chance.pick([100, 300, 1_000])
  const variant: Variant = {
    ...(seed % 3 === 0 && { guarantee: 'at-least-once' }),
    ...(untilEnd && { untilEnd }),
    ...(hasQuota && { clientId: limitedClient }),
    standbys: chance.between(0, 1),
    ...(seed % 3 !== 1 && seed % 2 === 0 && { commitEvery }),
    // Short, so that faults outlast it.
    retryForMs: isCalm ? 30_000 : chance.pick([2_000, 30_000]),
    maxCacheBytes: cacheSizes[seed % cacheSizes.length]!,
    hasCalls: chance.happens(0.4),
    hasBreaker: chance.happens(0.7),
    isStatic: chance.happens(0.2),
    diskMs: chance.pick([10, 300, 1_500]),
  }
  site.note('variant', `: ${JSON.stringify(variant)}`)
  if (books instanceof BatchModel) site.note('workload', `: ${books.summary}`)
  await using cleanup = new AsyncDisposableStack()
  const disks = [1, 2, 3].map(() => cleanup.use(new Disk(seed % 4 === 0 ? 'rocksdb' : 'memory')))
  try {
    const scene = await begin(site, books, variant, disks)
    const writer = new Host('writer', writerAddress, site, books.writing)
    writer.start()
    for (let round = chance.between(4, 12); round > 0; round--) {
      await world.pass(chance.between(1, chance.pick([100, 1_000, 5_000])))
      if (chance.happens(0.4)) site.heal()
      if (changing !== null && chance.happens(0.3)) await changeTopology(scene, changing, isCalm)
      else disturb(scene, isCalm)
    }
    await world.pass(chance.between(1, 3_000))
    if (!isCalm && seed % 13 < 4) await leaveDuringOutage(scene)
    for (const disk of disks) disk.tear = null
    await site.recover()
    await electForUncreatedLogs(site)
    const holidayMs = hasHoliday ? await takeHoliday(scene, books, isCalm) : null
    await ended(site, [writer])
    if (books instanceof OldData) {
      await ended(
        site,
        scene.instances.map(({ host }) => host),
      )
      await books.outlastTombstones(site)
    }
    if (changing !== null && chance.happens(0.3)) await reset(scene, changing)
    await finish(
      scene,
      books,
      isCalm || variant.guarantee !== 'at-least-once' ? 'exact' : 'complete',
      async () => {
        // Only the shop's event time follows the calendar.
        if (holidayMs !== null && books instanceof Books) await checkLevels(scene, books, holidayMs)
      },
    )
    if (changing?.hasSales && site.problems.length === 0) await startIncompatible(scene, changing)
    assert.deepEqual(site.problems, [])
  } catch (error) {
    if (process.env.LOGS !== undefined) site.tell()
    const [problem = ''] = site.problems
    throw new Error(`replay with SEED=${seed} (LOGS=1 shows what happened) ${problem}`, { cause: error })
  }
  return { steps: world.steps, events: site.events, acknowledged: books.acknowledged }
}

function workloadOf(
  chance: Chance,
  isCalm: boolean,
  kind: Record<'isBatch' | 'untilEnd' | 'hasOldData' | 'hasQuota', boolean>,
): Workload {
  if (kind.hasOldData) return new OldData(chance)
  return kind.isBatch || kind.untilEnd ? new BatchModel(chance, isCalm, kind) : new Books()
}

/** Gives the instances together a write quota, which their backlog exceeds. */
async function limitWrites(site: BrokerSite): Promise<void> {
  site.note('write quota')
  const cluster = new Process('limiter', '10.0.5.25', site).connect()
  const quota = { producer_byte_rate: site.world.chance.pick([10_000, 30_000]) }
  await during(
    site.world,
    'the quota',
    new Admin(cluster).alterClientQuotas({ 'client-id': limitedClient }, quota),
  )
  await during(site.world, 'the limiter has left', cluster.close())
}

/** Starts the brokers, and creates the topics of a workload. */
export async function startWithTopics(site: BrokerSite, { topics }: Workload = new Books()): Promise<void> {
  const { world, cluster } = site
  await start(cluster)
  const admin = new Process('admin', '10.0.5.1', site).connect()
  const kept = topics.map(topic => ({ ...topic, configs: keptForEver }))
  await during(world, 'the topics are there', new Admin(admin).createTopics(kept))
}

/** Starts the brokers, and one or two of three instances. */
async function begin(
  site: BrokerSite,
  workload: Workload,
  variant: Variant,
  disks: readonly Disk[],
): Promise<Scene> {
  await startWithTopics(site, workload)
  if (variant.clientId === limitedClient) await limitWrites(site)
  if (workload.filling)
    await during(
      site.world,
      'the backlog is written',
      workload.filling(new Process('filler', '10.0.5.4', site)),
    )
  const assigned = { atMs: 0, tasks: new Map<Disk, readonly string[]>() }
  const onAssignedTo = (disk: Disk) => (tasks: readonly string[]) => {
    assigned.atMs = site.world.nowMs
    assigned.tasks.set(disk, tasks)
  }
  const service: Service = { downUntilMs: null }
  const instances = disks.map((disk, i) => ({
    disk,
    host: new Host(
      `i${i + 1}`,
      `10.0.5.${11 + i}`,
      site,
      running(variant, disk, service, onAssignedTo(disk), workload.build),
    ),
  }))
  for (const { host } of instances.slice(0, site.world.chance.between(1, 2))) host.start()
  return { site, instances, service, assigned }
}

/**
 * Waits for the correct results and a stable group, stops the instances, and checks that nothing was added to
 * them meanwhile.
 */
async function finish(
  { site, instances, assigned }: Scene,
  books: Workload,
  demand: Demand,
  beforeStop: () => Promise<void>,
): Promise<void> {
  const { world } = site
  const hosts = instances.map(({ host }) => host)
  const reader = new Host('reader', '10.0.5.3', site, books.reading)
  reader.start()
  const deadlineMs = world.nowMs + recoveryMs
  const isFinished = () => books.untilEnd === true && site.events.has('run finished')
  const isSettled = () => (books.untilEnd ? isFinished() : world.nowMs > assigned.atMs + settledMs)
  while ((books.mistakes(demand).length > 0 || !isSettled()) && world.nowMs < deadlineMs) {
    if (!isFinished() && hosts.every(({ isRunning }) => !isRunning)) world.chance.pick(hosts).start()
    await world.pass(500)
  }
  if (!isSettled()) site.problems.push(books.untilEnd ? 'the run does not end' : 'the tasks keep moving')
  site.problems.push(...books.mistakes(demand).slice(0, 5))
  await beforeStop()
  await ended(site, hosts)
  await world.pass(500)
  await ended(site, [reader])
  site.problems.push(...books.mistakes(demand).slice(0, 5))
}
