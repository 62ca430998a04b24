import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import { Admin, type Cluster, GroupConsumer, Producer, readTopics } from '../../src/index.ts'
import { restart } from './faults.ts'

export const uncleanTopic = 'unclean'

/** The values that a group and a reader without one have received. */
interface Seen {
  byGroup: Set<string>
  byReader: Set<string>
}

/** A program with a member of a group and a reader on one `Cluster`. */
function reading({ byGroup, byReader }: Seen): Program {
  return async process => {
    const { chance } = process.site.world
    await using cluster = process.connect()
    const consumer = new GroupConsumer(cluster, {
      groupId: 'survivors',
      topics: [uncleanTopic],
      commitIntervalMs: 100,
      ...{
        sessionTimeoutMs: 2_000,
        heartbeatMs: 300,
        rebalanceTimeoutMs: 5_000,
        maxRecords: chance.between(1, 10),
      },
    } as const)
    const stop = new AbortController()
    void process.stopping.then(() => Promise.all([stop.abort(), consumer.close()]))
    const follow = async () => {
      byReader.clear()
      for await (const records of readTopics(
        cluster,
        [{ topic: uncleanTopic, last: Number.POSITIVE_INFINITY }],
        { signal: stop.signal },
      ))
        for (const { value } of records) byReader.add(`${value}`)
    }
    await Promise.all([
      follow(),
      consumer.eachRecord(async ({ value }) => {
        if (chance.happens(0.1)) await process.pause(chance.between(1, 1_500))
        byGroup.add(`${value}`)
      }),
    ])
  }
}

/**
 * Unclean elections truncate a log behind its readers, which run on, or restart from their committed offsets.
 * Records are lost, but the readers must get every record that is in the log at the end. Returns the number
 * of acknowledged records.
 */
export async function truncate(site: BrokerSite): Promise<number> {
  const { world, cluster } = site
  const { chance } = world
  await start(cluster)
  const client = new Process('writer', '10.0.5.1', site).connect()
  const configs = { 'unclean.leader.election.enable': 'true' }
  await during(
    world,
    'the topic is there',
    new Admin(client).createTopics([{ name: uncleanTopic, partitions: 1, configs }]),
  )
  const producer = new Producer(client)
  let count = 0
  const write = async () => {
    for (let calls = chance.between(1, 3); calls > 0; calls--) {
      const records = Array.from({ length: chance.between(1, 6) }, () => ({
        topic: uncleanTopic,
        value: `${count++}`,
      }))
      await during(world, 'records are written', producer.send(records))
    }
    await world.pass(chance.between(1, 1_500))
  }
  const seen = { byGroup: new Set<string>(), byReader: new Set<string>() }
  const host = new Host('r', '10.0.5.2', site, reading(seen))
  host.start()
  await write()
  for (let round = chance.between(1, 2); round > 0; round--) {
    const [lagging, ahead] = chance.happens(0.5) ? cluster.brokers : cluster.brokers.toReversed()
    lagging!.kill()
    await write()
    ahead!.kill()
    if (chance.happens(0.5)) restart(host)
    lagging!.boot()
    site.note('unclean election')
    await write()
    await site.recover()
  }
  const log = await during(world, 'the log is read', valuesOf(client))
  if (log.length < count) site.note('log truncated')
  const missedBy = (values: ReadonlySet<string>) => log.filter(value => !values.has(value))
  // If this fails, the missing records are reported below.
  await world
    .until('all records are read', recoveryMs, () =>
      Object.values(seen).every(values => missedBy(values).length === 0),
    )
    .catch(() => {})
  for (const [who, values] of Object.entries(seen))
    if (missedBy(values).length > 0) site.problems.push(`${missedBy(values)} were not seen ${who}`)
  await ended(site, [host])
  return count
}

async function valuesOf(cluster: Cluster): Promise<string[]> {
  const values: string[] = []
  const from = [{ topic: uncleanTopic, last: Number.POSITIVE_INFINITY }]
  for await (const records of readTopics(cluster, from, { untilEnd: true }))
    values.push(...records.map(({ value }) => `${value}`))
  return values
}
