import { decodeRecords } from '@vivarium/kafka-protocol'
import { ProgressOfPartition } from '../../../broker/src/groups/share/state/progress-of-partition.ts'
import { skipJob } from '../../../jobs/src/queue-jobs.ts'
import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, brokerFaults } from '../../../test-support/src/simulation/site.ts'
import { queueProgress } from '../../src/admin/group-progress.ts'
import { unfinishedJobs } from '../../src/admin/queue-state.ts'
import { Admin, type Cluster, JobQueue, Producer } from '../../src/index.ts'

export const keptTopic = 'kept-jobs'
const groupId = 'keeping'
const drainMs = 300_000

/**
 * A few jobs never succeed, in a queue without a delivery limit, and more jobs follow them than the brokers
 * deliver at once. Workers and brokers crash. All other jobs must be done, and the brokers must report exactly
 * the bad ones: also without workers, after an operator has dropped one, and after retention has deleted one.
 * Returns the number of jobs.
 */
export async function keep(site: BrokerSite): Promise<number> {
  const { world, cluster } = site
  const { chance } = world
  const count = chance.between(2_300, 3_000)
  const bad = new Set([chance.below(100), chance.between(100, 200), chance.between(200, count - 1)])
  const done = new Set<number>()
  site.note('job kept', `: ${[...bad]} of ${count}`)

  const working: Program = async process => {
    await using client = process.connect()
    const queue = new JobQueue(client, { groupId, topics: [keptTopic] })
    void process.stopping.then(() => queue.close())
    await queue.eachJob(
      async ({ offset, deliveries }) => {
        await process.pause(chance.between(1, 100))
        if (bad.has(offset) || (deliveries === 1 && chance.happens(0.01))) throw new Error('it fails')
        done.add(offset)
      },
      { concurrency: chance.between(10, 30) },
    )
  }
  const workers = [1, 2].map(i => new Host(`w${i}`, `10.0.5.${10 + i}`, site, working))

  await start(cluster)
  const client = new Process('operator', '10.0.5.1', site).connect()
  const admin = new Admin(client)
  await during(world, 'the jobs are written', write(client, count))
  for (const worker of workers) worker.start()
  for (let round = chance.between(1, 4); round > 0; round--) {
    await world.pass(chance.between(200, 3_000))
    const fault = chance.pick(['worker killed', ...Object.keys(brokerFaults)])
    site.trouble(fault)
    if (fault === 'worker killed') {
      const worker = chance.pick(workers)
      worker.kill()
      worker.start()
    } else brokerFaults[fault]!({ site })
    await world.pass(chance.between(1, 2_000))
    await site.recover()
  }
  await world.until('all good jobs are done', drainMs, () => done.size === count - bad.size)

  const expectOnlyBad = async (moment: string) => {
    const wanted = `${bad.size}: ${[...bad]}`
    let shown = ''
    for (const deadlineMs = world.nowMs + 90_000; world.nowMs < deadlineMs; await world.pass(1_000)) {
      const [position] = await during(world, 'the jobs are known', queueProgress(client, groupId))
      const offsets = [...unfinishedJobs(position!, 1)].map(({ offset }) => offset)
      shown = `${position!.queue.unfinished}: ${offsets}`
      if (shown === wanted) return
    }
    site.problems.push(`${moment}, the unfinished jobs are ${shown}, not ${wanted}`)
  }
  await expectOnlyBad('with workers')
  const batches = await during(world, 'the stored state is read', storedBatches(site))
  if (batches > 2 * bad.size + 1) site.problems.push(`the stored state has ${batches} batches`)

  const [oldest, , newest] = bad
  const job = { topic: keptTopic, partition: 0, offset: newest! }
  await during(world, 'a job is dropped', skipJob(client, groupId, job, { deadLetterTopic: null }))
  bad.delete(newest!)
  await expectOnlyBad('after a skip')
  if (chance.happens(0.5)) await ended(site, workers)
  await during(world, 'old jobs are deleted', admin.deleteRecords([{ ...job, offset: oldest! + 1 }]))
  bad.delete(oldest!)
  await expectOnlyBad('after a deletion')
  await ended(site, workers)
  await expectOnlyBad('without workers')
  return count
}

async function write(client: Cluster, count: number): Promise<void> {
  await new Admin(client).createTopics([{ name: keptTopic, partitions: 1 }])
  const producer = new Producer(client)
  for (let written = 0; written < count; written += 50)
    await producer.send(
      Array.from({ length: Math.min(50, count - written) }, () => ({ topic: keptTopic, value: 'job' })),
    )
}

/** The number of batches in the state that a new coordinator would load. */
async function storedBatches({ cluster }: BrokerSite): Promise<number> {
  const replicas = cluster.brokers.map(({ broker }) => broker!.replicas.partition('__share_group_state', 0))
  const { log } = replicas.find(replica => replica?.isLeader)!
  const state = new ProgressOfPartition()
  for (let offset = log.logStartOffset; offset < log.logEndOffset; ) {
    const slice = (await log.slice(offset, 1_000_000, log.logEndOffset))!
    for (const record of decodeRecords((await slice.read(Buffer.allocUnsafe))!)) state.replay(record)
    offset = slice.endOffset
    slice.release()
  }
  return [...state.all()][0]!.progress.stateBatches.length
}
