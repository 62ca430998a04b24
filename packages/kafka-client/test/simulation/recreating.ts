import { during, type SimulatedCluster, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import { Admin, Cluster, GroupConsumer, JobQueue, Producer, readTopics } from '../../src/index.ts'

export const recreatedTopic = 'recreated'
const topic = recreatedTopic
/** Less than any periodic refresh of metadata would take. */
const noticeMs = 20_000

/** Stops all servers and deletes their data, as `docker compose down -v` does. */
export function emptyServers({ world, ensemble, brokers }: SimulatedCluster): void {
  for (const server of [...brokers, ...ensemble.members]) server.kill()
  for (const { host } of brokers) world.machine(host).disk.replace('/kafka')
  for (const { host } of ensemble.members) world.machine(host).disk.replace('/data/version-2')
}

type Seen = Record<'reader' | 'group' | 'queue', Set<string>>

/**
 * Each kind of reader has a `Cluster` of its own, with the default age of metadata, so that none learns from
 * another.
 */
function reading(seen: Seen): Program {
  return async process => {
    const { chance } = process.site.world
    const connect = () => new Cluster({ ...process.clusterOptions, metadataMaxAgeMs: 300_000 })
    await using forReader = connect()
    await using forGroup = connect()
    await using forQueue = connect()
    const consumer = new GroupConsumer(forGroup, {
      groupId: 'survivors',
      topics: [chance.happens(0.3) ? /^recreated$/ : topic],
      protocol: chance.pick(['classic', 'consumer'] as const),
      commits: chance.happens(0.7),
    })
    const queue = new JobQueue(forQueue, { groupId: 'workers', topics: [topic] })
    const stop = new AbortController()
    void process.stopping.then(() => Promise.all([stop.abort(), consumer.close(), queue.close()]))
    const follow = async () => {
      const from = [{ topic, last: Number.POSITIVE_INFINITY }]
      for await (const records of readTopics(forReader, from, { signal: stop.signal })) {
        for (const { value } of records) seen.reader.add(`${value}`)
        await process.pause(chance.between(0, 2_000))
      }
    }
    await Promise.all([
      follow(),
      consumer.eachRecord(({ value }) => seen.group.add(`${value}`)),
      queue.eachJob(({ value }) => seen.queue.add(`${value}`)),
    ])
  }
}

/**
 * Recreates the cluster under running readers, which must get every record of each one. Returns the number of
 * records.
 */
export async function recreate(site: BrokerSite): Promise<number> {
  const { world, cluster } = site
  const { chance } = world
  const seen: Seen = { reader: new Set(), group: new Set(), queue: new Set() }
  const host = new Host('r', '10.0.5.2', site, reading(seen))
  let acknowledged = 0
  await start(cluster)
  for (let era = 0; era < 3 && site.problems.length === 0; era++) {
    if (era > 0) {
      site.note('cluster recreated')
      emptyServers(cluster)
      await world.pass(chance.between(0, 3_000))
      await start(cluster)
      await world.pass(chance.pick([0, 0, 2_000, 8_000]))
    }
    const client = new Process('writer', `10.0.5.${10 + era}`, site).connect()
    const partitions = chance.between(1, 3)
    await during(world, 'the topic is there', new Admin(client).createTopics([{ name: topic, partitions }]))
    const values = Array.from({ length: chance.between(1, 20) }, (_, i) => `${era}:${i}`)
    const records = values.map((value, i) => ({ topic, partition: i % partitions, value }))
    await during(world, 'the records are written', new Producer(client).send(records))
    await during(world, 'the writer has ended', client.close())
    acknowledged += values.length
    if (era === 0) host.start()
    const lacking = () =>
      Object.entries(seen).flatMap(([name, set]) => {
        const missed = values.filter(value => !set.has(value))
        return missed.length === 0 ? [] : [`the ${name} has not received ${missed}`]
      })
    // If this fails, the next line reports the missing records.
    await world
      .until('all is read', era === 0 ? recoveryMs : noticeMs, () => lacking().length === 0)
      .catch(() => {})
    site.problems.push(...lacking())
    await world.pass(chance.between(0, 2_000))
  }
  await ended(site, [host])
  return acknowledged
}
