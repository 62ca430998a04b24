import { execFile } from 'node:child_process'
import { randomBytes, randomInt } from 'node:crypto'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { classpath } from '../tools/interop/peers.ts'
import { type Figure, isNamed, less, more, type Options } from './results.ts'
import { inTurn, type Kind, Servers } from './servers.ts'

const execute = promisify(execFile)
const partitions = 2
/** On a busy machine, a measurement takes longer. */
const longestRunMs = 240_000

/** More records than the faster side processes during a measurement. */
const recordCount = 5_000_000
const keyCount = 100_000
const recordsPerMs = 20
const stateRowBytes = 1_000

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

/**
 * Runs our streams and Kafka Streams in turn on the same broker, which is Vivarium's, because it is faster.
 * The broker has one core, the application the other. All records are written beforehand. `only`: part of the
 * names of the rows to measure.
 */
export async function measure(only: string, { stateMb = [] }: Options): Promise<Record<Kind, Figure[]>> {
  const rows = [...Object.values(rates), ...stateMb.flatMap(mb => [buildTitle(mb), restoreTitle(mb)])]
  const wanted = rows.filter(title => isNamed(title, only))
  if (wanted.length === 0) throw new Error(`no row is called '${only}'; there are ${rows.join(', ')}`)
  await using servers = new Servers('ours')
  const { ports } = await servers.startZooKeeper(1)
  const [broker] = await servers.startBrokers(1, ports)
  const bootstrap = `127.0.0.1:${broker!.plain}`
  for (const pid of servers.pids) await execute('taskset', ['-acp', '0', String(pid)])
  await using cluster = new Cluster({ bootstrapServers: bootstrap })
  await new Admin(cluster).createTopics(['out', 'empty'].map(name => ({ name, partitions })))
  const figures: Record<Kind, Figure[]> = { ours: [], apache: [] }
  const compare = async (workload: string, figuresOf: (values: number[]) => Figure[]) => {
    for (const kind of inTurn(1))
      for (const figure of figuresOf(await run(kind, workload, bootstrap))) {
        console.error(`  ${figure.workload}: ${kind} ${figure.value} ${figure.unit}`)
        figures[kind].push(figure)
      }
  }

  const wantedRates = Object.entries(rates).filter(([, title]) => wanted.includes(title))
  if (wantedRates.length > 0) await fillWithEvents(cluster, 'left')
  if (wanted.includes(rates.join)) await fillWithEvents(cluster, 'right')
  for (const [workload, title] of wantedRates)
    await compare(workload, ([rate]) => [more(title, 'records/CPU s', rate!)])
  for (const mb of stateMb) {
    const count = (mb * 1_000_000) / stateRowBytes
    if (wanted.includes(buildTitle(mb))) {
      await fillWithRows(cluster, `rows-${count}`, count)
      await compare(`build-${count}`, ([cpuSeconds, writtenBytes, memoryBytes]) => [
        less(`${buildTitle(mb)}: CPU per record`, 'µs', (cpuSeconds! * 1e6) / count),
        less(`${buildTitle(mb)}: written to disk`, 'MB', writtenBytes! / 1e6),
        less(`${buildTitle(mb)}: peak memory (RSS)`, 'MB', memoryBytes! / 1e6),
      ])
    }
    if (wanted.includes(restoreTitle(mb))) {
      await fillWithRows(cluster, `restore-${count}-state-changelog`, count)
      await compare(`restore-${count}`, ([cpuSeconds]) => [less(restoreTitle(mb), 'CPU s', cpuSeconds!)])
    }
  }
  return figures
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
  const configs = { 'retention.bytes': '-1', 'retention.ms': '-1' }
  await new Admin(cluster).createTopics([{ name: topic, partitions, configs }])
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
async function run(kind: Kind, workload: string, bootstrap: string): Promise<number[]> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-streams-'))
  const file = (name: string) => fileURLToPath(new URL(name, import.meta.url))
  const program =
    kind === 'ours'
      ? [process.execPath, '--conditions=source', file('streams-load.ts')]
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
