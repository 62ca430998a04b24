import { during, start } from '../../../test-support/src/simulation/cluster.ts'
import { ended, Host, Process, type Program } from '../../../test-support/src/simulation/host.ts'
import type { BrokerSite } from '../../../test-support/src/simulation/site.ts'
import { Admin, Cluster, GroupConsumer, Producer } from '../../src/index.ts'
import { configure } from './site.ts'

export const rackedTopic = 'racked'
const topic = rackedTopic
/** Time for the ISR to shrink and for the consumer to return to the leader. */
const returnMs = 20_000

/**
 * A consumer reads from the follower in its rack, which repeatedly loses contact with the leader. It must get
 * every record once and in order, while the follower still lags. Returns the number of records.
 */
export async function lag(site: BrokerSite): Promise<number> {
  const { world, cluster } = site
  const { chance } = world
  configure(site, id => [
    `broker.rack=rack-${id}`,
    'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector',
  ])
  await start(cluster)
  const client = new Process('writer', '10.0.5.1', site).connect()
  const admin = new Admin(client)
  // The leader needs the controller to shrink the ISR.
  const { controllerId } = await during(world, 'the controller is known', admin.describeCluster())
  const leader = cluster.brokers.find(({ id }) => id === controllerId)!
  const follower = cluster.brokers.find(broker => broker !== leader)!
  const created = { name: topic, partitions: 1, replicas: [[leader.id, follower.id]] }
  await during(world, 'the topic is there', admin.createTopics([created]))
  await site.recover()
  const [written, read]: [string[], string[]] = [[], []]
  const sources = new Set<number>()
  const reading: Program = async process => {
    await using own = new Cluster({ ...process.clusterOptions, metadataMaxAgeMs: 300_000 })
    const consumer = new GroupConsumer(own, {
      groupId: 'nearby',
      topics: [topic],
      rackId: `rack-${follower.id}`,
      onEvent: event => event.type === 'fetched' && event.partitions > 0 && sources.add(event.brokerId),
    })
    void process.stopping.then(() => consumer.close())
    await consumer.eachRecord(({ value }) => read.push(`${value}`))
  }
  const host = new Host('r', '10.0.5.2', site, reading)
  host.start()
  const producer = new Producer(client)
  const write = async () => {
    const values = Array.from({ length: chance.between(1, 10) }, (_, i) => `${written.length + i}`)
    written.push(...values)
    await during(world, 'the records are written', producer.send(values.map(value => ({ topic, value }))))
    await world.until('the records are read', returnMs, () => read.length >= written.length)
  }
  for (let round = chance.between(1, 3); round > 0; round--) {
    await write()
    await world.pass(chance.between(0, 7_000))
    site.trouble('preferred replica lags')
    world.partition([follower.host], [leader.host], false)
    await write()
    await site.recover()
  }
  await ended(site, [host])
  if (sources.has(follower.id)) site.note('read from a follower')
  if (`${read}` !== `${written}`) site.problems.push(`the consumer has read ${read} instead of ${written}`)
  return written.length
}
