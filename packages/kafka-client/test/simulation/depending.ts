import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import { Admin, GroupConsumer, Producer, type ReceivedRecord, readTopics } from '../../src/index.ts'

export const dependentTopic = 'rows'
const topic = dependentTopic
const deadLetters = 'bad-rows'
const keys = 7

/**
 * Consumers with a circuit breaker save records in a database that is down for hundreds of times as long as
 * their retries last, while members are killed. Exactly the bad records must become dead letters, and each
 * key's records must be saved in order. Returns the number of records.
 */
export async function depend(site: BrokerSite): Promise<number> {
  const { world } = site
  const { chance } = world
  await start(site.cluster)
  const client = new Process('writer', '10.0.5.1', site).connect()
  const created = [topic, deadLetters].map(name => ({ name, partitions: chance.between(1, 4) }))
  await during(world, 'the topics are there', new Admin(client).createTopics(created))
  const [bad, saved, dead] = [new Set<number>(), new Set<number>(), new Set<number>()]
  let isDown = false
  let written = 0
  const hasHealthCheck = chance.happens(0.5)

  function save(records: ReceivedRecord[]): void {
    const ids = records.map(({ value }) => Number(value))
    if (isDown || ids.some(id => bad.has(id))) throw new Error('the query has failed')
    for (const id of ids) {
      const previous = id - keys
      if (previous >= 0 && !saved.has(previous) && !bad.has(previous))
        site.problems.push(`record ${id} has overtaken record ${previous}, which has the same key`)
      saved.add(id)
    }
  }

  const saving: Program = async process => {
    await using cluster = process.connect()
    const consumer = new GroupConsumer(cluster, {
      groupId: 'savers',
      topics: [topic],
      maxRecords: chance.pick([1, 5, 500]),
      maxPollIntervalMs: 8_000,
      sessionTimeoutMs: 3_000,
      heartbeatMs: 1_000,
    })
    void process.stopping.then(() => consumer.close())
    const handle = (records: ReceivedRecord[]) =>
      process.pause(chance.between(1, 30)).then(() => save(records))
    const options = {
      concurrency: chance.between(1, 3),
      retries: 2,
      retryBackoffMs: 20,
      circuitBreaker: hasHealthCheck ? { healthCheck: () => !isDown } : true,
      deadLetters,
    }
    if (chance.happens(0.5)) await consumer.eachBatch(handle, options)
    else
      await consumer.eachRecord(record => handle([record]), {
        ...options,
        orderBy: chance.pick(['partition', 'key']),
      })
  }

  const producer = new Producer(client)
  async function write(count: number, badRate: number): Promise<void> {
    const ids = Array.from({ length: count }, () => written++)
    for (const id of ids) if (chance.happens(badRate)) bad.add(id)
    // Consecutive keys share a partition, so that each partition has a key that can probe.
    const partitionOf = (id: number) => Math.floor((id % keys) / 4) % created[0]!.partitions
    const records = ids.map(id => ({
      topic,
      partition: partitionOf(id),
      key: `${id % keys}`,
      value: `${id}`,
    }))
    await during(world, 'the records are written', producer.send(records))
  }

  async function readDeadLetters(): Promise<void> {
    for await (const letters of readTopics(client, [{ topic: deadLetters }], { untilEnd: true }))
      for (const { value } of letters) dead.add(Number(value))
  }

  const hosts = [1, 2].map(id => new Host(`s${id}`, `10.0.5.${10 + id}`, site, saving))
  for (const host of hosts) host.start()
  for (let round = chance.between(1, 2); round > 0; round--) {
    await write(40, 0.05)
    await world.pass(chance.between(3_000, 6_000))
    site.note('database down')
    isDown = true
    await write(40, 0.05)
    await world.pass(chance.between(5_000, 30_000))
    const victim = chance.pick(hosts)
    victim.kill()
    victim.start()
    await world.pass(chance.between(5_000, 30_000))
    isDown = false
  }
  // Without a health check, a bad record is recognized only when another record succeeds.
  for (let round = 0; round < 30 && saved.size + dead.size < written; round++) {
    if (!hasHealthCheck) await write(keys, 0)
    await world.pass(2_000)
    await during(world, 'the dead letters are read', readDeadLetters())
  }
  await ended(site, hosts)
  for (let id = 0; id < written; id++) {
    if (dead.has(id) && !bad.has(id)) site.problems.push(`the good record ${id} is a dead letter`)
    if (!dead.has(id) && !saved.has(id)) site.problems.push(`record ${id} is neither saved nor a dead letter`)
  }
  return written
}
