import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import { type BrokerSite, recoveryMs } from '../../../test-support/src/simulation/site.ts'
import { Admin, GroupConsumer, Producer } from '../../src/index.ts'

export const keyedTopic = 'accounts'
const topic = keyedTopic

/**
 * Consumers with `orderBy: 'key'` handle hot, slow and failing keys, while they pause, restart and, in half of the
 * seeds, are killed. Each record must be handled after the previous one with its key, and only a crash may repeat it.
 * Returns the number of records.
 */
export async function order(site: BrokerSite): Promise<number> {
  const { world } = site
  const { chance } = world
  await start(site.cluster)
  const client = new Process('writer', '10.0.5.1', site).connect()
  const created = [{ name: topic, partitions: chance.between(1, 3) }]
  await during(world, 'the topic is there', new Admin(client).createTopics(created))
  const hasCrashes = chance.happens(0.5)
  const terms = chance.pick([{}, { assignor: 'cooperative-sticky' }, { protocol: 'consumer' }] as const)
  /** For each record, the previous one with its key. */
  const predecessors: (number | undefined)[] = []
  const handled = new Set<number>()

  const handling: Program = async process => {
    await using cluster = process.connect()
    const consumer = new GroupConsumer(cluster, {
      ...terms,
      groupId: 'bookers',
      topics: [topic],
      commitIntervalMs: 200,
      sessionTimeoutMs: 3_000,
      heartbeatMs: 300,
    })
    void process.stopping.then(() => consumer.close())
    await consumer.eachRecord(
      async ({ value }) => {
        const id = Number(value)
        const predecessor = predecessors[id]
        if (predecessor !== undefined && !handled.has(predecessor))
          site.problems.push(`record ${id} has overtaken record ${predecessor}, which has the same key`)
        await process.pause(chance.happens(0.03) ? chance.between(500, 2_000) : chance.between(1, 40))
        if (chance.happens(0.05)) throw new Error('the booking has failed')
        if (chance.happens(0.01)) {
          consumer.pause()
          void process.pause(chance.between(1, 500)).then(() => consumer.resume())
        }
        if (handled.has(id) && !hasCrashes)
          site.problems.push(`record ${id} was handled twice without a crash`)
        handled.add(id)
      },
      { orderBy: 'key', concurrency: chance.pick([1, 4, 50]), retries: 20, retryBackoffMs: 200 },
    )
  }

  const producer = new Producer(client)
  const lastOfKey = new Map<string | null, number>()
  const newRecord = () => {
    const key = chance.pick([null, 'hot', `${chance.below(20)}`, `${chance.below(20)}`])
    const id = predecessors.push(key === null ? undefined : lastOfKey.get(key)) - 1
    lastOfKey.set(key, id)
    return { topic, key, value: `${id}` }
  }

  const hosts = [1, 2].map(id => new Host(`b${id}`, `10.0.5.${10 + id}`, site, handling))
  for (const host of hosts) host.start()
  site.note('concurrency by key')
  for (let round = chance.between(2, 5); round > 0; round--) {
    await during(world, 'the records are written', producer.send(Array.from({ length: 60 }, newRecord)))
    await world.pass(chance.between(100, 3_000))
    const host = chance.pick(hosts)
    if (hasCrashes && chance.happens(0.7)) host.kill()
    else await ended(site, [host])
    host.start()
  }
  const isComplete = () => handled.size === predecessors.length
  // If this fails, the check below names the missing records.
  await world.until('all records are handled', 60_000 + recoveryMs, isComplete).catch(() => {})
  await ended(site, hosts)
  for (const id of predecessors.keys())
    if (!handled.has(id)) site.problems.push(`nobody handled record ${id}`)
  return predecessors.length
}
