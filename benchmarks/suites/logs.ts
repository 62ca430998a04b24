import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { appendFileSync, mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs'
import { appendFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Admin, Cluster, readTopics } from '@vivarium/kafka-client'
import { topics } from '@vivarium/monitor'
import { freePorts } from '../../packages/test-support/src/free-ports.ts'
import { fetchPeer } from '../../tools/interop/peers.ts'
import { Pager } from '../../tools/interop/site/pager.ts'
import { type Processing, rsyslog } from '../../tools/interop/syslog-daemons.ts'
import type { Options } from '../rig/options.ts'
import { type Figure, less, more, type Row } from '../rig/results.ts'
import { inRounds, type Turn } from '../rig/rounds.ts'
import { cpuSecondsOf, memoryMbOf, Servers, until } from '../rig/servers.ts'
import { ours, plainCopy } from '../rig/sides.ts'
import { parsing } from './rsyslog-parsing.ts'

export const method = `An agent sends two log files to a monitor over TLS, and the monitor publishes their lines to one broker.

- **Idle agent:** neither file grows.
- **Backlog:** the first file holds a million lines of 166 bytes. The benchmark measures how fast these lines reach the topic.
- **Line to webhook:** the benchmark appends 100 lines to the second file, and each line triggers a different alert rule. The latency is the
  time from writing a line until the webhook receives the alert.

Debian's rsyslog ships the same backlog to the same broker in two ways. "rsyslog" parses the same fields with \`mmnormalize\`, and writes them
as JSON with the monitor's compression and acknowledgements. It still does less: it copies the timestamp as text, and gets a rule for the one
statement in the file, whereas the monitor finds the template of any message, evaluates its alert rules, and receives the lines over TLS.
"${plainCopy}" neither parses nor compresses, so it shows the limit, and the summary leaves it out. Vivarium's CPU time
includes the agent's. All processes run on one machine.`

const backlogLines = 1_000_000
/**
 * The number of backlogs that the monitor ships in a row. Its memory must not grow from the first to the
 * last.
 */
const backlogs = 10
const stormLinesPerSecond = 50_000
const markers = 100
const rulesAtOnce = 10
/** The monitor reads alerts.json every two seconds. */
const reloadMs = 4_000
const idleSeconds = 30

const rows = {
  idleCpu: 'idle agent: CPU',
  idleMemory: 'idle agent: memory (PSS)',
  quiet: 'line to webhook, 99th percentile',
  stormy: 'line to webhook during a storm, 99th percentile',
  backlogCpu: 'backlog: CPU',
  firstMemory: 'memory (PSS) after a million lines',
  lastMemory: 'memory (PSS) after ten million lines',
}

const vivarium = fileURLToPath(new URL('../../bin/vivarium', import.meta.url))
const timestamp = () => new Date().toISOString().replace('T', ' ').replace('.', ',').slice(0, -1)

export function lines(count: number, last = 'closed'): string {
  const start = `${timestamp()} [myid:1] - INFO  [NIOWorkerThread-3:NIOServerCnxn@1056] - Socket connection for client`
  const line = (n: number) =>
    `${start} /10.0.${n % 250}.7:${30_000 + (n % 20_000)} with session 0x${n.toString(16)}a0b1c2d3e`
  return Array.from({ length: count }, (_, n) => `${line(n)} ${n === count - 1 ? last : 'closed'}\n`).join('')
}

export async function* measure(options: Options): AsyncGenerator<Row> {
  const { isWanted } = options
  if (!isWanted(...Object.values(rows))) return
  await using stack = new AsyncDisposableStack()
  const { kafka, broker, folder, pager, logs, agent, monitor, writeRules } = await setUp(stack)
  const pageMs = async (n: number) => {
    const startedMs = performance.now()
    appendFileSync(logs.broker, `[${timestamp()}] WARN marker ${n}. (kafka.Test)\n`)
    return (await pager.untilPaged(`Marker${n}`, () => '')).atMs - startedMs
  }
  // Every marker is new, because an alert that is already firing does not notify again.
  let nextMarker = 0
  const p99Ms = async () => {
    const first = nextMarker
    nextMarker += markers
    const latencies: Promise<number>[] = []
    for (let n = first; n < first + markers; n++, await delay(170)) {
      if (n % rulesAtOnce === 0) {
        await Promise.all(latencies)
        writeRules(n)
        await delay(reloadMs)
      }
      latencies.push(pageMs(n))
    }
    return (await Promise.all(latencies)).sort((a, b) => a - b)[markers - 2]!
  }
  const idle = async () => {
    const before = cpuSecondsOf(`/proc/${agent}`)
    await delay(idleSeconds * 1000)
    return [
      less(rows.idleCpu, '% of a core', ((cpuSecondsOf(`/proc/${agent}`) - before) / idleSeconds) * 100),
      less(rows.idleMemory, 'MB', memoryMbOf(agent)),
    ]
  }
  const latency = (name: string) => inRounds(options, { ours: async () => [less(name, 'ms', await p99Ms())] })

  await untilNewest(kafka, topics.logs, 'started')
  await delay(10_000)
  if (isWanted(rows.idleCpu, rows.idleMemory)) yield* await inRounds(options, { ours: idle })
  if (isWanted(rows.quiet)) yield* await latency(rows.quiet)

  const own = { pids: [agent, monitor], file: logs.zookeeper, topic: topics.logs }
  if (isWanted(rows.backlogCpu)) {
    const turns: Record<string, Turn> = { ours: () => shipBacklog(kafka, own) }
    for (const [name, shipper] of await startRsyslogs(stack, { kafka, broker, folder }))
      turns[name] = () => shipBacklog(kafka, shipper)
    yield* await inRounds(options, turns)
  }
  const growth = async () => {
    const figures: Figure[] = []
    for (let n = 1; n <= backlogs; n++) {
      await shipBacklog(kafka, own)
      if (n === 1 || n === backlogs)
        figures.push(less(n === 1 ? rows.firstMemory : rows.lastMemory, 'MB', memoryMbOf(monitor)))
    }
    return figures
  }
  // A second round would start with the memory that the first round has left.
  if (isWanted(rows.firstMemory, rows.lastMemory))
    yield* await inRounds({ ...options, rounds: 1 }, { ours: growth })

  if (isWanted(rows.stormy)) {
    const storm = setInterval(() => appendFileSync(logs.zookeeper, lines(stormLinesPerSecond / 20)), 50)
    stack.defer(() => clearInterval(storm))
    yield* await latency(rows.stormy)
  }
}

/** The processes that bring the lines of a file to a topic. */
interface Shipper {
  pids: readonly number[]
  file: string
  topic: string
}

/** Appends a backlog, and measures the shipper until the topic has a record for each line. */
async function shipBacklog(kafka: Cluster, { pids, file, topic }: Shipper): Promise<Figure[]> {
  const backlog = lines(backlogLines)
  const wanted = (await recordsIn(kafka, topic)) + backlogLines
  const cpu = () => pids.reduce((sum, pid) => sum + cpuSecondsOf(`/proc/${pid}`), 0)
  const [startedMs, startCpu] = [performance.now(), cpu()]
  await appendFile(file, backlog)
  await until(async () => (await recordsIn(kafka, topic)) >= wanted, { timeoutMs: 300_000, intervalMs: 50 })
  const cpuSeconds = cpu() - startCpu
  return [
    more('backlog', 'lines/s', (backlogLines * 1000) / (performance.now() - startedMs)),
    less(rows.backlogCpu, 'µs/line', (cpuSeconds * 1e6) / backlogLines),
  ]
}

async function recordsIn(kafka: Cluster, topic: string): Promise<number> {
  const [found] = await kafka.refresh([topic])
  const all = found!.partitions.map((_, partition) => ({ topic, partition }))
  return (await new Admin(kafka).listOffsets(all, 'latest')).reduce((sum, { offset }) => sum + offset, 0)
}

/** Waits until the newest record of a topic contains the word. */
function untilNewest(kafka: Cluster, topic: string, word: string): Promise<void> {
  const isNewest = async () => {
    // The topic does not exist at first.
    if ((await kafka.refresh([topic])).length === 0) return false
    for await (const records of readTopics(kafka, [{ topic, last: 1 }], { untilEnd: true }))
      if (records.some(({ value }) => String(value).includes(word))) return true
    return false
  }
  return until(isNewest, { timeoutMs: 300_000, intervalMs: 200 })
}

/** Returns the daemons by the titles of their columns. On a machine without Debian's packages, it says why it has none. */
async function startRsyslogs(
  stack: AsyncDisposableStack,
  { kafka, broker, folder: parent }: { kafka: Cluster; broker: string; folder: string },
): Promise<[title: string, shipper: Shipper][]> {
  const problem = await fetchPeer('rsyslog')
  if (problem !== null) {
    console.error(`rsyslog is not measured, because its download failed: ${problem}`)
    return []
  }
  const start = async (topic: string, processingIn?: (folder: string) => Processing): Promise<Shipper> => {
    const folder = join(parent, topic)
    const file = join(folder, 'input.log')
    mkdirSync(folder)
    writeFileSync(file, lines(1, 'started'))
    await new Admin(kafka).createTopics([{ name: topic, partitions: 1 }])
    const { command, args, env } = rsyslog(
      { folder, file, host: 'zk1', broker, topic },
      processingIn?.(folder),
    )
    const pid = startProcess(stack, command, args, env)
    // A line that no rule matches leaves the fields empty.
    await untilNewest(kafka, topic, processingIn === undefined ? 'started' : '10.0.0.7:30000","0x')
    return { pids: [pid], file, topic }
  }
  return [
    ['rsyslog', await start('parsed', parsing)],
    [plainCopy, await start('copied')],
  ]
}

function startProcess(
  stack: AsyncDisposableStack,
  command: string,
  args: string[],
  env: NodeJS.ProcessEnv,
): number {
  const child = spawn(command, args, {
    env: { ...process.env, ...env },
    stdio: ['ignore', 'ignore', 'inherit'],
  })
  const exit = once(child, 'exit')
  stack.defer(async () => void (child.kill('SIGKILL') && (await exit)))
  return child.pid!
}

async function setUp(stack: AsyncDisposableStack) {
  const folder = stack.adopt(mkdtempSync(join(tmpdir(), 'bench-')), path => rmSync(path, { recursive: true }))
  const servers = stack.use(new Servers(ours, { deletesSoon: false }))
  const zookeeper = await servers.startZooKeeper(1)
  const bootstrapServers = [`127.0.0.1:${(await servers.startBrokers(1, zookeeper.ports))[0]!.plain}`]
  const pager = stack.use(await Pager.start())
  const logs = { zookeeper: join(folder, 'zookeeper.log'), broker: join(folder, 'broker.log') }
  writeFileSync(logs.zookeeper, lines(1, 'started'))
  writeFileSync(logs.broker, '')
  const logAddress = `127.0.0.1:${(await freePorts(1))[0]}`
  const write = (name: string, content: object) => {
    writeFileSync(join(folder, name), JSON.stringify(content))
    return join(folder, name)
  }
  const writeRules = (first: number) => {
    const rules = Array.from({ length: rulesAtOnce }, (_, n) => [
      `Marker${first + n}`,
      { log: `^marker ${first + n}\\.` },
    ])
    const receivers = [{ url: `http://127.0.0.1:${pager.port}/` }]
    return write('alerts.json', { ownRules: Object.fromEntries(rules), receivers })
  }
  const config = write('monitor.json', {
    servers: [{ name: 'server-1', myid: 1, address: `127.0.0.1:${zookeeper.ports[0]}`, logAddress }],
    brokers: [{ name: 'broker-0', logAddress }],
    bootstrapServers,
    stateDirectory: join(folder, 'state'),
    alertsFile: writeRules(0),
  })
  const env = { TZ: 'UTC', VIVARIUM_MONITOR_SECRET: 'the secret of this benchmark' }
  const start = (...args: string[]) => startProcess(stack, vivarium, args, env)
  return {
    agent: start(
      'agent',
      '--zookeeper-log',
      logs.zookeeper,
      '--broker-log',
      logs.broker,
      '--listen',
      logAddress,
    ),
    monitor: start('monitor-start', config),
    kafka: stack.use(new Cluster({ bootstrapServers, logger: false })),
    broker: bootstrapServers[0]!,
    folder,
    pager,
    logs,
    writeRules,
  }
}
