import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { createInterface } from 'node:readline'
import { setTimeout as sleep } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Cluster, type OutgoingRecord, Producer } from '@vivarium/kafka-client'
import { startCluster } from '@vivarium/testing'
import { classpath } from '../tools/interop/peers.ts'
import type { Options } from './options.ts'
import { type Figure, less, more, type Row } from './results.ts'
import { inRounds } from './rounds.ts'
import { has } from './sides.ts'

export const method = `The dashboard exports a million JSON records of 150 bytes that match an expression, and replays 100,000 dead letters. Apache's
console consumer prints the same records with their metadata, without a filter; for the replay it is piped into the console producer. The
tools' times include the start of their JVMs. All use one Vivarium broker. CPU and memory are those of the dashboard or the tools alone.`

const exportedRecords = 1_000_000
const deadLetters = 100_000
const batchRecords = 5_000
/** Far less than an export of 300 MB would need if it were not streamed. */
const heapMb = 128

/** Measures the dashboard's export and replay beside Apache's console tools. */
export async function* measure(options: Options): AsyncGenerator<Row> {
  if (!options.isWanted('export', 'replay')) return
  await using stack = new AsyncDisposableStack()
  const cluster = stack.use(await startCluster({ brokers: 1 }))
  const servers = [cluster.bootstrapServers].flat()
  for (const name of ['orders', 'orders-dlq', 'retried']) await cluster.createTopic(name, { partitions: 3 })
  await fill(servers)
  const { pid, origin } = await startDashboard(stack, servers, cluster.zookeeperConnect)
  const java = `java -cp '${classpath('apache-3.9')}'`
  const consumer = (topic: string, count: number, printed: readonly string[]) =>
    `${java} org.apache.kafka.tools.consumer.ConsoleConsumer --bootstrap-server ${servers[0]} --topic ${topic} --from-beginning --max-messages ${count} ${printed.map(part => `--property print.${part}=true`).join(' ')}`
  const producer = `${java} kafka.tools.ConsoleProducer --bootstrap-server ${servers[0]} --topic retried --property parse.key=true --property parse.headers=true`
  const all = ['timestamp', 'partition', 'offset', 'headers', 'key']
  const byDashboard = async (work: () => Promise<unknown>) => {
    const before = cpuSecondsOf(pid)
    await work()
    return cpuSecondsOf(pid) - before
  }
  const url = `${origin}/orders/export?search=amount>=0`
  const counted = `| wc -l | grep -qx ${exportedRecords}`
  const workloads = [
    {
      name: 'export',
      records: exportedRecords,
      dashboard: () => shell(`curl -fs '${url}' ${counted}`),
      tools: `${consumer('orders', exportedRecords, all)} ${counted}`,
    },
    {
      name: 'replay',
      records: deadLetters,
      dashboard: () => replay(origin),
      tools: `${consumer('orders-dlq', deadLetters, ['headers', 'key'])} | ${producer}`,
    },
  ]
  for (const { name, records, dashboard, tools } of workloads.filter(one => options.isWanted(one.name)))
    yield* await inRounds(options, {
      ours: () => timed(name, records, () => byDashboard(dashboard)),
      ...(has(options.sides, 'apache') && { apache: () => timed(name, records, () => shell(tools)) }),
    })
  const peakKb = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${pid}/status`, 'utf8'))![1]
  console.error(
    `The dashboard's peak RSS was ${Math.round(Number(peakKb) / 1024)} MiB, with a heap limit of ${heapMb} MiB`,
  )
}

/** `work` resolves to the CPU seconds that it took. */
async function timed(workload: string, records: number, work: () => Promise<number>): Promise<Figure[]> {
  const startMs = performance.now()
  const cpuSeconds = await work()
  const seconds = (performance.now() - startMs) / 1000
  return [more(workload, 'records/s', records / seconds), less(`${workload}: CPU`, 's', cpuSeconds)]
}

async function fill(bootstrapServers: string[]): Promise<void> {
  await using client = new Cluster({ bootstrapServers })
  await using producer = new Producer(client)
  const send = async (count: number, rest: Pick<OutgoingRecord, 'topic' | 'headers'>) => {
    for (let first = 0; first < count; first += batchRecords)
      await producer.send(
        Array.from({ length: batchRecords }, (_, index) => {
          const id = first + index
          return {
            ...rest,
            key: `order-${id}`,
            value: `{"id":${id},"amount":${id % 500},"note":"${'x'.repeat(115)}"}`,
          }
        }),
      )
  }
  await send(exportedRecords, { topic: 'orders' })
  const headers = [
    ['__dlq.errors.topic', 'retried'],
    ['__dlq.errors.message', 'no price'],
  ] as const
  await send(deadLetters, { topic: 'orders-dlq', headers })
}

async function startDashboard(stack: AsyncDisposableStack, bootstrapServers: string[], address: string) {
  const folder = stack.adopt(mkdtempSync(join(tmpdir(), 'bench-')), path => rmSync(path, { recursive: true }))
  const file = join(folder, 'dashboard.json')
  writeFileSync(file, JSON.stringify({ port: 0, bootstrapServers, servers: [{ name: 'server-1', address }] }))
  const main = fileURLToPath(new URL('../packages/dashboard/src/main.ts', import.meta.url))
  const args = ['--conditions=source', `--max-old-space-size=${heapMb}`, main, file]
  const child = spawn(process.execPath, args, { stdio: ['ignore', 'pipe', 'ignore'] })
  const exited = once(child, 'exit')
  stack.defer(async () => {
    child.kill()
    await exited
  })
  const url = await new Promise<string>((resolve, reject) => {
    const lines = createInterface({ input: child.stdout })
    lines.on('line', line => line.includes('Serving ') && resolve(line.split('Serving ')[1]!.split(' ')[0]!))
    lines.on('close', () => reject(new Error('the dashboard exited before it was ready')))
  })
  return { pid: child.pid!, origin: `${url}api/topics` }
}

async function replay(origin: string): Promise<void> {
  const headers = { 'content-type': 'application/json' }
  await fetch(`${origin}/orders-dlq/replays`, { method: 'POST', headers, body: '{"withoutErrors":true}' })
  for (;;) {
    const transfers = (await (await fetch(`${origin}/orders-dlq/transfers`)).json()) as {
      state: string
      written: number
    }[]
    const last = transfers.at(-1)!
    if (last.state === 'done' && last.written === deadLetters) return
    if (last.state !== 'running') throw new Error(`the replay failed: ${JSON.stringify(last)}`)
    await sleep(50)
  }
}

/** Resolves to the CPU seconds of the command's processes. */
async function shell(command: string): Promise<number> {
  const { stdout } = await promisify(execFile)('bash', ['-c', `set -eo pipefail; ${command}; times`])
  const ofChildren = stdout.trim().split('\n').at(-1)!
  return [...ofChildren.matchAll(/(\d+)m([\d.]+)s/g)].reduce(
    (sum, [, m, s]) => sum + 60 * Number(m) + Number(s),
    0,
  )
}

function cpuSecondsOf(pid: number): number {
  const [user, system] = readFileSync(`/proc/${pid}/stat`, 'utf8').split(') ')[1]!.split(' ').slice(11, 13)
  return (Number(user) + Number(system)) / 100
}
