// A machine of streams-machines.test.ts, in its own network namespace. The first one has the broker, starts
// the second one, and prints what both have found.
import { execFileSync, spawn } from 'node:child_process'
import { once } from 'node:events'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { app, type QueryOptions, text, topic } from '@vivarium/streams'
import { InspectableCluster } from '../../../packages/test-support/src/inspectable-cluster.ts'
import { until } from '../../../packages/test-support/src/until.ts'

const bootstrapServers = '10.9.0.1:9092'
const keyCount = 20
const ip = (command: string) => execFileSync('ip', command.split(' '))

function plugIn(device: string, address: string): void {
  for (const command of [
    'link set lo up',
    `address add ${address}/24 dev ${device}`,
    `link set ${device} up`,
  ])
    ip(command)
}

/**
 * Returns the number of entries that a query finds once each machine has one task, or its error. The instance
 * keeps running.
 */
async function ask(id: string, queries: QueryOptions) {
  const shop = app(id)
  const prices = shop.table(topic('prices', { value: text }))
  const running = await shop.start({ bootstrapServers, state: 'memory', queries, onEvent: () => {} })
  await until(() => running.status.running.length === 1 && running.status.restoring.length === 0)
  const count = async () => (await running.table(prices).entries()).length === keyCount && keyCount
  return { address: running.address, answer: await until(count).catch((error: Error) => error.message) }
}

function askBoth() {
  return Promise.all([
    ask('open', { host: '0.0.0.0', port: 8090, token: 'secret' }),
    ask('loopback', { port: 8091 }),
  ])
}

if (process.send !== undefined) {
  process.on('disconnect', () => process.exit())
  process.send('started')
  await once(process, 'message')
  plugIn('second', '10.9.0.2')
  process.send(await askBoth())
} else {
  const second = spawn('unshare', ['--net', process.execPath, ...process.execArgv, import.meta.filename], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  await once(second, 'message')
  ip(`link add first type veth peer name second netns ${second.pid}`)
  plugIn('first', '10.9.0.1')
  const servers = await InspectableCluster.start(1, [
    `listeners=PLAINTEXT://${bootstrapServers}`,
    'transaction.state.log.replication.factor=1',
    'transaction.state.log.min.isr=1',
  ])
  const cluster = new Cluster({ bootstrapServers })
  await new Admin(cluster).createTopics([{ name: 'prices', partitions: 2 }])
  await new Producer(cluster).send(
    Array.from({ length: keyCount }, (_, i) => ({ topic: 'prices', key: `${i}`, value: '' })),
  )
  second.send('plugged in')
  const [own, [others]] = await Promise.all([askBoth(), once(second, 'message')])
  console.log(JSON.stringify({ open: [own[0], others[0]], loopback: [own[1], others[1]] }))
  second.disconnect()
  await servers[Symbol.asyncDispose]()
  process.exit()
}
