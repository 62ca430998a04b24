import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, promptExpiry, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import {
  Admin,
  GroupConsumer,
  JobQueue,
  Producer,
  readTopics,
  TransactionalProducer,
} from '../../src/index.ts'
import { configure } from './site.ts'

export const quietTopic = 'quiet'
const copiesTopic = 'quiet-copies'
const dayMs = 24 * 60 * 60_000
/** After a jump of the calendar, the brokers have expired everything within this time. */
const expiryMs = 5_000

/**
 * Bursts of records alternate with quiet days or weeks, in which each reader is idle or stopped. Producer ids and
 * transactional ids expire meanwhile. No program may fail, and each reader must handle each record once. Returns
 * the number of records.
 */
export async function rest(site: BrokerSite): Promise<number> {
  const { world, cluster } = site
  const { chance } = world
  // With a retention of a week, a group that is empty for longer loses its offsets, and rightly reads everything again.
  const keepsOffsets = chance.happens(0.5)
  const settings = { ...promptExpiry, ...(!keepsOffsets && { 'offsets.retention.minutes': 7 * 24 * 60 }) }
  configure(site, () => Object.entries(settings).map(([key, value]) => `${key}=${value}`))
  await start(cluster)
  const client = new Process('writer', '10.0.5.1', site).connect()
  const run = <T>(task: Promise<T>) => during(world, 'the writer is done', task)
  const configs = { 'retention.ms': '-1' }
  const topics = [quietTopic, copiesTopic].map(name => ({ name, partitions: chance.between(1, 3), configs }))
  await run(new Admin(client).createTopics(topics))

  const handled = { consumer: [] as string[], queue: [] as string[], copier: [] as string[] }
  const hosts = [consuming(handled.consumer), working(handled.queue), copying].map(
    (program, i) => new Host(`r${i + 1}`, `10.0.5.${10 + i}`, site, program),
  )
  async function readCopies(): Promise<string[]> {
    const copies: string[] = []
    for await (const records of readTopics(client, [{ topic: copiesTopic }], {
      untilEnd: true,
    }))
      copies.push(...records.map(({ value }) => `${value}`))
    return copies
  }

  const producer = new Producer(client)
  const values: string[] = []
  async function writeAndCheck(): Promise<void> {
    for (const host of hosts) if (!host.isRunning) host.start()
    const burst = Array.from({ length: chance.between(1, 30) }, (_, i) => `${values.length + i}`)
    values.push(...burst)
    await run(producer.send(burst.map(value => ({ topic: quietTopic, key: value, value }))))
    const isBehind = () => Object.values(handled).some(({ length }) => length < values.length)
    for (const deadlineMs = world.nowMs + recoveryMs; isBehind() && world.nowMs < deadlineMs; ) {
      await world.pass(1_000)
      handled.copier = await run(readCopies())
    }
    for (const [reader, seen] of Object.entries(handled))
      if (`${seen.toSorted()}` !== `${values.toSorted()}`)
        site.problems.push(`of the records 0 to ${values.length - 1}, the ${reader} has handled ${seen}`)
  }

  await writeAndCheck()
  for (let round = chance.between(2, 4); round > 0 && site.problems.length === 0; round--) {
    const days = chance.pick([2, 8, 8, 30])
    const stopped = hosts.filter(() => (keepsOffsets || days < 7) && chance.happens(0.4))
    await ended(site, stopped)
    site.note('quiet days', `: ${days}, with ${stopped.length} programs stopped`)
    world.skipCalendar(days * dayMs)
    await world.pass(expiryMs)
    await writeAndCheck()
  }
  await ended(site, hosts)
  return values.length
}

const source = { topics: [quietTopic] } as const

function consumerOf(
  process: Process,
  cluster: ReturnType<Process['connect']>,
  groupId: string,
): GroupConsumer {
  const protocol = process.site.world.seed % 40 < 20 ? 'classic' : 'consumer'
  const consumer = new GroupConsumer(cluster, { ...source, groupId, protocol })
  void process.stopping.then(() => consumer.close())
  return consumer
}

function consuming(handled: string[]): Program {
  return async process => {
    await using cluster = process.connect()
    await consumerOf(process, cluster, 'readers').eachRecord(({ value }) => handled.push(`${value}`))
  }
}

function working(handled: string[]): Program {
  return async process => {
    await using cluster = process.connect()
    const queue = new JobQueue(cluster, { ...source, groupId: 'workers' })
    void process.stopping.then(() => queue.close())
    await queue.eachJob(({ value }) => handled.push(`${value}`))
  }
}

const copying: Program = async process => {
  await using cluster = process.connect()
  await using producer = new TransactionalProducer(cluster, { transactionalId: 'copier' })
  await consumerOf(process, cluster, 'copiers').eachRecord(
    ({ key, value }) => producer.send({ topic: copiesTopic, key, value }),
    { exactlyOnce: producer, retries: 0 },
  )
}
