// Shows the results that Flink has committed, and the leader that Flink has recorded in ZooKeeper.
import { Cluster, readTopics } from 'vivarium/kafka'
import { ZooKeeper } from 'vivarium/zookeeper'
import { bootstrapServers, portOr, zookeeperConnect } from '../shared/environment.ts'
import { servePage } from '../shared/page.ts'
import { shutdown } from '../shared/shutdown.ts'
import { bar, figures, table } from '../shared/widgets.ts'
import { type Revenue, revenue } from './topics.ts'

const port = portOr(8100)
const latest = new Map<string, Revenue>()
let leader = 'none'

await using zk = await ZooKeeper.connect(zookeeperConnect)
await using cluster = new Cluster({ bootstrapServers, clientId: 'results' })
using _page = await servePage({
  title: 'Revenue, computed by Apache Flink',
  port,
  load: async () => ({ leader, stores: [...latest.values()].sort((a, b) => b.cents - a.cents) }),
  render: ({ stores }) => [
    figures({ Sales: stores.reduce((sum, store) => sum + store.sales, 0), 'Leader in ZooKeeper': leader }),
    table(
      'Stores',
      stores.map(({ store, sales, cents }) => ({
        Store: store,
        Sales: sales,
        Revenue: bar(Math.round(cents / 100)),
      })),
    ),
  ],
})
await Promise.all([followResults(), followLeader()])

async function followResults(): Promise<void> {
  const options = { signal: shutdown }
  for await (const records of readTopics(cluster, [{ topic: revenue, last: 1_000 }], options))
    for (const { value } of records) if (value !== null) latest.set(value.store, value)
}

async function followLeader(): Promise<void> {
  for await (const znode of zk.followData('/flink/default/leader/rest_server/connection_info', {
    signal: shutdown,
  })) {
    // The znode has Java's serialization format, in which the leader's URL is plain text.
    const [, leaderPort] = /http:\/\/[\w.]+:(\d+)/.exec(`${znode?.data}`) ?? []
    leader = leaderPort === undefined ? 'none' : `jobmanager-${Number(leaderPort) - port}`
    if (leaderPort !== undefined) console.log(`${leader} leads`)
  }
}
