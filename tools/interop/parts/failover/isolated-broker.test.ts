// A network partition separates one of three machines from the other two, while clients can still reach every
// broker. Servers and clients have their default timeouts. The test prints times, but does not assert them.
import { test } from 'node:test'
import { Cluster, Producer } from '@vivarium/kafka-client'
import { shortLived } from '../../../../packages/test-support/src/java.ts'
import { until } from '../../../../packages/test-support/src/until.ts'
import { clients, Load } from '../../load/load.ts'
import { classpath, program, without } from '../../peers.ts'
import { pathOf, Worker } from '../../programs.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'
import { ThreeMachines } from '../../site/three-machines.ts'

const skip = becomeOperator() || without('apache-3.9', 'python')

const topic = 'orders'
const partitions = [0, 1, 2]
/** Writes per second of each client. At this rate, a client writes to every partition within `exposureMs`. */
const rate = 25
const exposureMs = 1_000
const timeoutMs = 120_000

function javaConsumer(bootstrapServers: string): Worker {
  const args = [pathOf('programs/Reader.java'), bootstrapServers, topic, 'billing']
  return new Worker('java', [...shortLived, '-cp', classpath('apache-3.9'), ...args])
}

function librdkafkaConsumer(bootstrapServers: string): Worker {
  const args = [
    pathOf('programs/consume.py'),
    'confluent-kafka',
    bootstrapServers,
    topic,
    `${Number.MAX_SAFE_INTEGER}`,
  ]
  return new Worker(program('python', 'bin', 'python'), ['-u', ...args])
}

test('clients keep writing and reading while a broker is isolated, and afterwards', { skip }, async t => {
  await using site = await NamespaceSite.start()
  const cluster = await ThreeMachines.start(site, 'ours')
  const { bootstrapServers } = cluster
  await using load = new Load(bootstrapServers, topic, rate)
  await using java = javaConsumer(bootstrapServers)
  await using librdkafka = librdkafkaConsumer(bootstrapServers)
  await using connections = new Cluster({ bootstrapServers, logger: false })
  await using producer = new Producer(connections)

  /** Waits until every producer has written, and every consumer has read a new record from each partition. */
  async function assertClientsWork(phase: string): Promise<void> {
    const fromMs = Date.now()
    const markers = partitions.map(partition => ({ topic, partition, value: `${phase}: ${partition}` }))
    await producer.send(markers)
    const reads = Object.entries({ Java: java, librdkafka }).map(async ([client, { lines }]) => {
      await until(
        () => markers.every(({ value }) => lines.some(line => line.startsWith(value))),
        () => `${phase}: the ${client} consumer has not received the new records`,
        timeoutMs,
      )
      return `${client} consumer ${Date.now() - fromMs} ms`
    })
    const writes = clients.map(async client => {
      const longestMs = await load.longestWriteMs(client, fromMs, fromMs + exposureMs)
      return `${client} producer ${Math.round(longestMs)} ms`
    })
    t.diagnostic(`${phase}: ${(await Promise.all([...reads, ...writes])).join(', ')}`)
  }

  await load.take()
  await assertClientsWork('at startup')
  // Isolating each machine in turn covers the ZooKeeper leader, the controller, and the group coordinators.
  for (const { host } of cluster.machines) {
    const heal = host.firewall({ peers: site.hosts.filter(other => other !== host) })
    await assertClientsWork(`${host.name} is isolated`)
    heal()
    await cluster.untilWhole()
    await cluster.spreadLeaders()
    await assertClientsWork(`${host.name} leads again`)
  }
})
