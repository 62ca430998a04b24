import assert from 'node:assert/strict'
import { subscribe } from 'node:diagnostics_channel'
import { ageOf, healthyNetwork, World } from '@vivarium/simulator'
import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ensureOneWorks, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { Admin, type Cluster, JobQueue, Producer } from '../../src/index.ts'
import { ClientSite } from './site.ts'

// Faults cause warnings, which would otherwise go to stderr.
subscribe('vivarium:kafka-client:warning', () => {})

const topic = 'jobs'
const jobCount = 150
/** After the last fault, all jobs must be done within this time. */
const recoveryMs = 120_000

/** The jobs that workers have begun and finished. */
interface Ledger {
  begun: Map<string, number>
  finished: Set<string>
}

/** A program that works on several jobs at a time. Its function is sometimes slow, and sometimes fails. */
function working({ begun, finished }: Ledger): Program {
  return async process => {
    const { site } = process
    const { chance } = site.world
    await using cluster = process.connect()
    const queue = new JobQueue(cluster, { groupId: 'workers', topics: [topic] })
    void process.stopping.then(() => queue.close())
    await queue.eachJob(
      async ({ value }) => {
        const name = `${value}`
        begun.set(name, (begun.get(name) ?? 0) + 1)
        await process.pause(chance.between(1, chance.happens(0.02) ? 4_000 : 30))
        if (chance.happens(0.02)) {
          site.trouble('job failed')
          begun.set(name, begun.get(name)! - 1)
          throw new Error('this time it fails')
        }
        finished.add(name)
      },
      { concurrency: chance.between(1, 5), retryBackoffMs: 20 },
    )
  }
}

/** Changes after which no job may be done twice. */
const changes: Readonly<Record<string, (site: ClientSite, workers: readonly Host[]) => void>> = {
  'worker joined': (_, workers) => workers.find(({ isRunning }) => !isRunning)?.start(),
  'worker left': ({ world }, workers) => {
    const running = workers.filter(({ isRunning }) => isRunning)
    if (running.length > 1) world.chance.pick(running).stop()
  },
}

const faults: typeof changes = {
  'worker killed': ({ world }, workers) => {
    const worker = world.chance.pick(workers)
    worker.kill()
    worker.start()
  },
  'worker cut off': ({ world, cluster }, workers) =>
    world.partition(
      [world.chance.pick(workers).address],
      cluster.brokers.map(({ host }) => host),
      false,
    ),
  'broker killed': ({ world, cluster }) => world.chance.pick(cluster.brokers).kill(),
  'broker shut down': ({ world, cluster }) => {
    const broker = world.chance.pick(cluster.brokers)
    if (broker.isServing) void broker.shutDown()
  },
  'slow network': ({ world }) => {
    world.network.faults = { ...healthyNetwork, latencyMs: [1, 60], resetRate: 0.001 }
  },
}

/**
 * Simulates workers that share a queue, while they come and go and, in most seeds, random faults occur. Every
 * job must be done, and in seeds without faults, only once. Returns the names of the events.
 */
export async function work(seed: number): Promise<ReadonlySet<string>> {
  const world = new World(seed, ageOf(seed))
  const { chance } = world
  const site = new ClientSite(world)
  const isCalm = seed % 3 === 0
  const ledger: Ledger = { begun: new Map(), finished: new Set() }
  try {
    await start(site.cluster)
    const admin = new Process('admin', '10.0.6.1', site).connect()
    await during(world, 'the topic is there', new Admin(admin).createTopics([{ name: topic, partitions: 2 }]))
    const workers = [1, 2, 3].map(i => new Host(`w${i}`, `10.0.6.${i + 1}`, site, working(ledger)))
    for (const worker of workers) worker.start()
    const writing = write(admin)
    for (let round = chance.between(3, 8); round > 0; round--) {
      await world.pass(chance.between(1, 2_000))
      const possible = isCalm || chance.happens(0.3) ? changes : faults
      const event = chance.pick(Object.keys(possible))
      site.note(event)
      possible[event]!(site, workers)
      if (chance.happens(0.4)) site.heal()
    }
    site.heal()
    await world.until('all brokers serve', recoveryMs, () => {
      // One that was shut down may have ended only now.
      for (const broker of site.cluster.brokers) if (!broker.isUp) broker.boot()
      return site.cluster.brokers.every(({ isServing }) => isServing)
    })
    await ensureOneWorks(site, workers)
    await during(world, 'all jobs are written', writing)
    await world.until('all jobs are done', recoveryMs, () => ledger.finished.size === jobCount)
    // A job whose lock was lost comes again, although it is finished.
    for (const deadlineMs = world.nowMs + recoveryMs; ; ) {
      const progress = await during(
        world,
        'the progress is known',
        new Admin(admin).listShareGroupOffsets('workers'),
      )
      if (progress.every(({ lag }) => lag === 0)) break
      assert.ok(world.nowMs < deadlineMs, `the brokers wait for jobs: ${JSON.stringify(progress)}`)
      await world.pass(500)
    }
    for (const worker of workers) worker.stop()
    await world.until('all workers have ended', recoveryMs, () =>
      workers.every(({ isRunning }) => !isRunning),
    )
    const repeated = [...ledger.begun].filter(([, times]) => times > 1).map(([name]) => name)
    if (isCalm) assert.deepEqual(repeated, [], 'jobs were done twice')
    assert.deepEqual(site.problems, [])
  } catch (error) {
    if (process.env.LOGS !== undefined) site.tell()
    const left = jobCount - ledger.finished.size
    throw new Error(`replay with QUEUE_SEED=${seed}; ${left} jobs are left`, { cause: error })
  }
  return site.events
}

async function write(cluster: Cluster): Promise<void> {
  const producer = new Producer(cluster)
  for (let i = 0; i < jobCount; i++) {
    await producer.send([{ topic, value: `${i}` }])
    await cluster.pause(20)
  }
  await producer.close()
}
