// Real processes for the scenarios that lose data and get it back.
import { randomBytes } from 'node:crypto'
import { loadavg } from 'node:os'
import { Admin, Cluster, Producer, readTopics } from '@vivarium/kafka-client'
import { Processes } from '../../packages/test-support/src/quorum-processes.ts'
import { BrokerProcess } from './brokers.ts'
import { linesOf, pathOf, runProgram } from './programs.ts'

export const megabytes = Number(process.env.MEGABYTES ?? 1_000)
export const cli = [pathOf('../../packages/cli/src/main.ts')]
export const env = {
  ...process.env,
  AWS_ACCESS_KEY_ID: 'key',
  AWS_SECRET_ACCESS_KEY: 'secret',
  AWS_REGION: 'us-east-1',
  AWS_EC2_METADATA_DISABLED: 'true',
}
const reportMemory =
  "data:text/javascript,process.on('exit',()=>console.error('maxRSS',process.resourceUsage().maxRSS))"

/** Runs a command, and returns its first result with its time and memory. */
export async function vivarium(...words: string[]) {
  const startMs = performance.now()
  const outcome = await runProgram(process.execPath, ['--import', reportMemory, ...cli, ...words, '--json'], {
    env,
    timeoutMs: 600_000,
  })
  const memory = Number(/maxRSS (\d+)/.exec(outcome.stderr)?.[1]) / 1024
  const seconds = (performance.now() - startMs) / 1000
  const cost = `${seconds.toFixed(1)} s, ${memory.toFixed()} MiB, load ${loadavg()[0]}`
  return { ...JSON.parse(linesOf(outcome).join(''))[0], cost, seconds, memoryMib: memory }
}

/** A ZooKeeper server and brokers. Disposing of them erases their disks. */
export async function startSite(
  ids: readonly number[],
  start: 'startOurs' | 'startApache' = 'startOurs',
  more: readonly string[] = [],
) {
  await using parts = new AsyncDisposableStack()
  const zookeeper = parts.use(await Processes.configure(1))
  zookeeper.start(1)
  const settings = [
    ...['default', 'offsets.topic', 'transaction.state.log'].map(
      name => `${name}.replication.factor=${ids.length}`,
    ),
    ...[
      'transaction.state.log.num.partitions=3',
      'transaction.state.log.min.isr=1',
      'log.cleaner.backoff.ms=500',
    ],
    ...more,
  ]
  const brokers: BrokerProcess[] = []
  for (const id of ids)
    brokers.push(parts.use(await BrokerProcess.configure(id, zookeeper.connect, settings)))
  await Promise.all(brokers.map(broker => broker[start]()))
  const options = { bootstrapServers: brokers.map(({ address }) => address).join() }
  const cluster = parts.use(new Cluster(options))
  const countRecords = async () => {
    let count = 0
    for await (const records of readTopics(cluster, [{ topic: 'big', last: Number.POSITIVE_INFINITY }], {
      untilEnd: true,
    }))
      count += records.length
    return count
  }
  const addresses = ['--bootstrap-server', options.bootstrapServers, '--zookeeper', zookeeper.connect]
  return Object.assign(parts.move(), { brokers, options, cluster, addresses, countRecords })
}

/** Writes incompressible records of 10 kB to the topic `big`. */
export async function fill(cluster: Cluster, count: number): Promise<void> {
  await new Admin(cluster).createTopics([{ name: 'big', partitions: 6 }])
  await using producer = new Producer(cluster)
  for (let left = count; left > 0; left--)
    await producer.send(
      Array.from({ length: 100 }, (_, n) => ({ topic: 'big', partition: n % 6, value: randomBytes(10_000) })),
    )
}
