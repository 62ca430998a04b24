import { execFile } from 'node:child_process'
import { randomBytes, randomInt } from 'node:crypto'
import { globSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { classpath } from '../../tools/interop/peers.ts'
import type { Options } from '../rig/options.ts'
import { type Figure, less, more, type Row } from '../rig/results.ts'
import { inRounds, turnsOf } from '../rig/rounds.ts'
import { Servers } from '../rig/servers.ts'
import { ours, type Side, withoutKraft } from '../rig/sides.ts'

const execute = promisify(execFile)
const partitions = 2
/** On a busy machine, a measurement takes longer. */
const longestRunMs = 240_000

/** More records than the faster side processes during a measurement. */
const recordCount = 5_000_000
const keyCount = 100_000
const recordsPerMs = 20
const stateRowBytes = 1_000
/** The brokers of the benchmarks delete old records by default. */
const keptWhole = { 'retention.bytes': '-1', 'retention.ms': '-1' }

const rates = {
  map: 'map and filter',
  count: 'count by key',
  window: 'count by key and minute',
  exact: 'count by key and minute, exactly once',
  join: 'join two streams',
}
const sizeText = (mb: number) => (mb % 1_000 === 0 ? `${mb / 1_000} GB` : `${mb} MB`)
const buildTitle = (mb: number) => `build ${sizeText(mb)} of state`
const restoreTitle = (mb: number) => `restore ${sizeText(mb)} of state`

interface Workload {
  readonly title: string
  /** The name by which the load programs know the workload. */
  readonly id: string
  /** Whether a side cannot run it. */
  readonly isLackedBy?: (side: Side) => boolean
  readonly fill: (cluster: Cluster) => Promise<void>
  readonly figuresOf: (values: number[]) => Figure[]
}

/**
 * Runs our streams and Kafka Streams in turn on Vivarium's broker, because it is faster. The broker has one
 * core, the application the other. All records are written beforehand.
 */
export async function* measure(options: Options): AsyncGenerator<Row> {
  const sides = withoutKraft(options.sides)
  const workloads = [...rateWorkloads(), ...options.stateMb.flatMap(stateWorkloads), ...logWorkloads()]
  for (const workload of workloads.filter(({ title }) => options.isWanted(title))) {
    await using stack = new AsyncDisposableStack()
    // Both sides share a round's broker. The next round needs a new one, without their offsets and state.
    // So does the baseline, which has our application id.
    let broker: { users: string; servers: Servers; bootstrap: string } | undefined
    const turns = turnsOf(
      sides.filter(side => !workload.isLackedBy?.(side)),
      async (side, round) => {
        const users = `${side.name === 'baseline' ? 'baseline' : 'others'} in round ${round}`
        if (broker?.users !== users) {
          await broker?.servers[Symbol.asyncDispose]()
          const servers = stack.use(new Servers(ours))
          broker = { users, servers, bootstrap: await prepareBroker(servers, workload) }
        }
        return workload.figuresOf(await run(side, workload.id, broker.bootstrap))
      },
    )
    yield* await inRounds(options, turns)
  }
}

/** Starts a broker with the workload's input. Resolves to its address. */
async function prepareBroker(servers: Servers, workload: Workload): Promise<string> {
  const [broker] = await servers.startCluster(1)
  const bootstrapServers = `127.0.0.1:${broker!.plain}`
  for (const pid of servers.pids) await execute('taskset', ['-acp', '0', String(pid)])
  await using cluster = new Cluster({ bootstrapServers })
  await new Admin(cluster).createTopics(['out', 'empty'].map(name => ({ name, partitions })))
  await workload.fill(cluster)
  return bootstrapServers
}

function rateWorkloads(): Workload[] {
  return Object.entries(rates).map(([id, title]) => ({
    title,
    id,
    fill: async cluster => {
      await fillWithEvents(cluster, 'left')
      if (title === rates.join) await fillWithEvents(cluster, 'right')
    },
    figuresOf: ([rate]) => [more(title, 'records/CPU s', rate!)],
  }))
}

function stateWorkloads(mb: number): Workload[] {
  const count = (mb * 1_000_000) / stateRowBytes
  return [
    {
      title: buildTitle(mb),
      id: `build-${count}`,
      fill: cluster => fillWithRows(cluster, `rows-${count}`, count),
      figuresOf: ([cpuSeconds, writtenBytes, memoryBytes]) => [
        less(`${buildTitle(mb)}: CPU per record`, 'µs', (cpuSeconds! * 1e6) / count),
        less(`${buildTitle(mb)}: written to disk`, 'MB', writtenBytes! / 1e6),
        less(`${buildTitle(mb)}: peak memory (RSS)`, 'MB', memoryBytes! / 1e6),
      ],
    },
    {
      title: restoreTitle(mb),
      id: `restore-${count}`,
      fill: cluster => fillWithRows(cluster, `restore-${count}-state-changelog`, count),
      figuresOf: ([cpuSeconds]) => [less(restoreTitle(mb), 'CPU s', cpuSeconds!)],
    },
  ]
}

/** Kafka Streams has no percentiles, and release 0.7 cannot run to the end of its input. */
function logWorkloads(): Workload[] {
  const titles = { lines: 'log files: count', report: 'log files: percentiles and distinct users' }
  return Object.entries(titles).map(([kind, title]) => ({
    title,
    id: `${kind}-${recordCount}`,
    isLackedBy: side => side.name === 'baseline' || (kind === 'report' && !('root' in side)),
    fill: fillWithLogs,
    figuresOf: ([cpuSeconds, memoryBytes]) => [
      less(title, 'CPU s', cpuSeconds!),
      less(`${title}: peak memory (RSS)`, 'MB', memoryBytes! / 1e6),
    ],
  }))
}

/** The access logs of three hosts for one day, loaded one after another. */
async function fillWithLogs(cluster: Cluster): Promise<void> {
  const topic = 'access-logs'
  const services = ['orders', 'shipping', 'search', 'billing', 'accounts']
  const dayMs = 86_400_000
  const linesPerHost = Math.ceil(recordCount / 3)
  const startMs = Date.now() - dayMs
  await new Admin(cluster).createTopics([{ name: topic, partitions, configs: keptWhole }])
  await using producer = new Producer(cluster)
  for (let i = 0; i < recordCount; i++) {
    const timeMs = startMs + Math.floor(((i % linesPerHost) * dayMs) / linesPerHost)
    const service = services[randomInt(services.length)]
    const line = {
      time: new Date(timeMs).toISOString(),
      host: `web-${1 + Math.floor(i / linesPerHost)}`,
      service,
      path: `/${service}/${randomInt(200)}`,
      status: 200,
      ms: Math.ceil(Math.exp(7 * Math.random())),
      user: `u${randomInt(50_000)}`,
    }
    producer.add(topic, i % partitions, null, JSON.stringify(line), timeMs)
    if (producer.bufferedBytes > 16_000_000) await producer.flush()
  }
}

function fillWithEvents(cluster: Cluster, topic: string): Promise<void> {
  const value = Buffer.alloc(100, 'x')
  return fill(cluster, topic, recordCount, i => {
    // Gives neighbouring records very different keys.
    const key = (i * 7919) % keyCount
    return [key % partitions, `key-${key}`, value]
  })
}

/** Distinct keys in random order, and values of random text, which LZ4 cannot compress. */
function fillWithRows(cluster: Cluster, topic: string, count: number): Promise<void> {
  const text = Buffer.from(randomBytes(12_000_000).toString('base64'))
  return fill(cluster, topic, count, i => {
    const from = randomInt(text.length - stateRowBytes)
    return [
      i % partitions,
      `key-${Math.imul(i, 0x9e3779b1) >>> 0}`,
      text.subarray(from, from + stateRowBytes),
    ]
  })
}

async function fill(
  cluster: Cluster,
  topic: string,
  count: number,
  recordOf: (i: number) => [partition: number, key: string, value: Buffer],
): Promise<void> {
  await new Admin(cluster).createTopics([{ name: topic, partitions, configs: keptWhole }])
  await using producer = new Producer(cluster)
  // Changelogs carry the epoch of their task.
  const headers = topic.endsWith('-changelog') ? [['e', Buffer.from([0, 0, 0, 0, 1])] as const] : []
  const startMs = Date.now() - Math.ceil(count / recordsPerMs)
  for (let i = 0; i < count; i++) {
    const [partition, key, value] = recordOf(i)
    producer.add(topic, partition, Buffer.from(key), value, startMs + Math.floor(i / recordsPerMs), headers)
    if (producer.bufferedBytes > 16_000_000) await producer.flush()
  }
}

/** Returns the numbers in the last line that a load program prints. */
async function run(side: Side, workload: string, bootstrap: string): Promise<number[]> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-streams-'))
  const file = (name: string) => fileURLToPath(new URL(`../load/${name}`, import.meta.url))
  // The packages of a baseline up to 0.7 export their sources only under this condition.
  const program =
    'root' in side
      ? [process.execPath, '--conditions=source', loadProgramIn(side.root, workload)]
      : ['java', '-Xmx1g', '-cp', classpath('kafka-streams'), file('StreamsLoad.java')]
  // Workloads with state get a further millisecond for each row.
  const timeout = longestRunMs + Number(workload.split('-')[1] ?? 0)
  try {
    const { stdout } = await execute('taskset', ['-c', '1', ...program, bootstrap, workload, folder], {
      timeout,
      killSignal: 'SIGKILL',
    })
    return stdout.trim().split('\n').at(-1)!.split(' ').map(Number)
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}

/** A baseline runs its own copy of the program, which earlier releases keep in another folder. */
function loadProgramIn(root: string, workload: string): string {
  const name = /^(lines|report)-/.test(workload) ? 'streams-logs' : 'streams-load'
  return join(root, globSync(`benchmarks/**/${name}.ts`, { cwd: root })[0]!)
}
