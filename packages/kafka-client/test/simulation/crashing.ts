import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import { Admin, type Cluster, JobQueue, Producer, readTopics } from '../../src/index.ts'
import { configure } from './site.ts'

export const jobsTopic = 'crashing-jobs'
const lettersTopic = 'dlq.crashing-jobs'
const groupId = 'crashing'
const drainMs = 300_000

/**
 * Some jobs kill each worker that runs them. With a dead-letter topic, every job must be done or be a dead
 * letter, and only one that was started may count as failed. Without one, the queue must keep the fatal jobs,
 * and all others must be done. Returns the number of jobs.
 */
export async function crash(site: BrokerSite): Promise<number> {
  const { world, cluster } = site
  const { chance } = world
  const count = chance.between(50, 400)
  const fatal = new Set(Array.from({ length: chance.pick([1, 1, 2]) }, () => `${chance.below(count)}`))
  const keeper = chance.pick(['client', 'broker', 'nobody'] as const)
  const [started, done] = [new Set<string>(), new Set<string>()]
  const [longestJobMs, crashAfterMs] = [chance.pick([5, 100, 500]), chance.pick([0, 0, 30, 300])]
  site.note('job crashed', `: ${[...fatal]} of ${count}, dead letters by ${keeper}`)

  const working: Program = async process => {
    await using client = process.connect()
    const queue = new JobQueue(client, { groupId, topics: [jobsTopic] })
    void process.stopping.then(() => queue.close())
    await queue.eachJob(
      async ({ value, deliveries }) => {
        const name = `${value}`
        // The handlers of a killed process would otherwise run until their first timer.
        if (process.isKilled) return process.hang()
        started.add(name)
        if (deliveries > 2)
          site.note('job redelivered', `: ${name} to ${process.name}, delivery ${deliveries}`)
        if (!fatal.has(name)) return process.pause(chance.between(1, longestJobMs)).then(() => done.add(name))
        if (crashAfterMs > 0) await process.pause(crashAfterMs)
        const host = workers.find(({ address }) => address === process.address)!
        host.kill()
        world.timeline.after(chance.between(1, 1_000), () => host.start())
        return process.hang()
      },
      { concurrency: chance.between(1, 20), ...(keeper === 'client' && { deadLetters: lettersTopic }) },
    )
  }
  const workers = Array.from(
    { length: chance.between(1, 6) },
    (_, i): Host => new Host(`w${i + 1}`, `10.0.5.${10 + i}`, site, working),
  )

  // A dead member keeps its partitions until its session ends.
  const times = [
    'min.session.timeout.ms=4000',
    'session.timeout.ms=4000',
    'min.heartbeat.interval.ms=1000',
    'heartbeat.interval.ms=1000',
  ]
  configure(site, () => times.map(line => `group.share.${line}`))
  await start(cluster)
  const client = new Process('writer', '10.0.5.1', site).connect()
  const admin = new Admin(client)
  const prepare = async () => {
    await admin.createTopics([
      { name: jobsTopic, partitions: chance.between(1, 4) },
      { name: lettersTopic, partitions: 1, configs: { 'errors.deadletterqueue.group.enable': 'true' } },
    ])
    const configs = {
      'errors.deadletterqueue.topic.name': lettersTopic,
      'errors.deadletterqueue.copy.record.enable': 'true',
    }
    if (keeper === 'broker') await admin.alterConfigs({ type: 'group', name: groupId }, configs)
    await new Producer(client).send(names.map(value => ({ topic: jobsTopic, key: value, value })))
  }
  const names = Array.from({ length: count }, (_, i) => `${i}`)
  await during(world, 'the jobs are written', prepare())
  for (const worker of workers) worker.start()
  await world.until('the work has begun', drainMs, () => started.size > 0)
  for (const deadlineMs = world.nowMs + drainMs; world.nowMs < deadlineMs; await world.pass(1_000)) {
    const progress = await during(world, 'the lag is known', admin.listShareGroupOffsets(groupId))
    if (progress.every(({ lag }) => lag === 0)) break
  }
  await world.pass(1_500)
  await ended(site, workers)

  const progress = await during(world, 'the lag is known', admin.listShareGroupOffsets(groupId))
  const waiting = progress.reduce((sum, { lag }) => sum + (lag ?? 0), 0)
  const letters = await during(world, 'the dead letters are read', lettersOf(client))
  const counts = cluster.brokers.flatMap(({ broker }) => [...broker!.metrics.shareGroups.dropped.values()])
  const dropped = counts.reduce((sum, { count }) => sum + count, 0)
  const vanished = names.filter(name => !done.has(name) && !letters.has(name))
  const failed = names.filter(name => !done.has(name) || letters.has(name))
  const complain = (list: readonly string[], problem: string) =>
    list.length > 0 && site.problems.push(`jobs ${list} ${problem}`)
  if (keeper === 'nobody') {
    if (dropped > 0 || waiting < vanished.length) complain(vanished, 'have vanished')
    complain(
      failed.filter(name => !fatal.has(name)),
      'were held up by a fatal one',
    )
    return count
  }
  complain(vanished, 'have vanished')
  complain(
    failed.filter(name => !started.has(name)),
    'count as failed, but were never started',
  )
  // A job can share some crashes with one fatal job, and the rest with another.
  if (fatal.size === 1)
    complain(
      failed.filter(name => !fatal.has(name)),
      'have failed with the fatal one',
    )
  return count
}

async function lettersOf(client: Cluster): Promise<Set<string>> {
  const letters = new Set<string>()
  const from = [{ topic: lettersTopic, last: Number.POSITIVE_INFINITY }]
  for await (const records of readTopics(client, from, { untilEnd: true }))
    for (const { value } of records) letters.add(`${value}`)
  return letters
}
