import { execFile } from 'node:child_process'
import { mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Cluster, createTopics, Producer } from '@vivarium/kafka-client'
import { classpath } from '../tools/interop/peers.ts'
import { type Figure, isNamed, less, more } from './results.ts'
import { inTurn, type Kind, Servers } from './servers.ts'

const execute = promisify(execFile)
const partitions = 2
/** On a busy machine, a measurement takes longer. */
const longestRunMs = 240_000

/** More records than the faster side processes during a measurement. */
const recordCount = 5_000_000
const keyCount = 100_000
const recordsPerMs = 20
const stateRows = 1_000_000
const stateRowBytes = 1_000

const rates = {
  map: 'map and filter',
  count: 'count by key',
  window: 'count by key and minute',
  exact: 'count by key and minute, exactly once',
  join: 'join two streams',
}
const restore = 'restore 1 GB of state'
const rows: readonly string[] = [...Object.values(rates), restore]

/**
 * Runs our streams and Kafka Streams in turn on the same broker, which is Vivarium's, because it is faster. The broker has one
 * core, the application the other. All records are written beforehand. `only`: part of the names of the rows to measure.
 */
export async function measure(only: string): Promise<Record<Kind, Figure[]>> {
  const wanted = rows.filter(title => isNamed(title, only))
  if (wanted.length === 0) throw new Error(`no row is called '${only}'; there are ${rows.join(', ')}`)
  await using servers = new Servers('ours')
  const { ports } = await servers.startZooKeeper(1)
  const [broker] = await servers.startBrokers(1, ports)
  const bootstrap = `127.0.0.1:${broker!.plain}`
  for (const pid of servers.pids) await execute('taskset', ['-acp', '0', String(pid)])
  await fill(bootstrap, wanted)
  const figures: Record<Kind, Figure[]> = { ours: [], apache: [] }
  const compare = async (title: string, workload: string, figureOf: (value: number) => Figure) => {
    if (!wanted.includes(title)) return
    for (const kind of inTurn(1)) {
      const figure = figureOf(await run(kind, workload, bootstrap))
      console.error(`  ${title}: ${kind} ${figure.value} ${figure.unit}`)
      figures[kind].push(figure)
    }
  }
  for (const [workload, title] of Object.entries(rates))
    await compare(title, workload, value => more(title, 'records/CPU s', value))
  await compare(restore, 'restore', value => less(restore, 'CPU s', value))
  return figures
}

async function fill(bootstrap: string, wanted: readonly string[]): Promise<void> {
  await using cluster = new Cluster({ bootstrapServers: bootstrap })
  const configs = { 'retention.bytes': '-1', 'retention.ms': '-1' }
  const topics = ['left', 'right', 'restore-state-changelog'].map(name => ({ name, partitions, configs }))
  await createTopics(cluster, [...topics, { name: 'out', partitions }, { name: 'empty', partitions }])
  const producer = new Producer(cluster)
  const write = async (topic: string, count: number, keys: number, size: number) => {
    const value = Buffer.alloc(size, 'x')
    // Changelogs carry the epoch of their task.
    const headers = topic.endsWith('-changelog') ? [['e', Buffer.from([0, 0, 0, 0, 1])] as const] : []
    const startMs = Date.now() - Math.ceil(count / recordsPerMs)
    for (let i = 0; i < count; i++) {
      // Gives neighbouring records very different keys.
      const key = (i * 7919) % keys
      const timestampMs = startMs + Math.floor(i / recordsPerMs)
      producer.add(topic, key % partitions, Buffer.from(`key-${key}`), value, timestampMs, headers)
      if (producer.bufferedBytes > 16_000_000) await producer.flush()
    }
  }
  if (wanted.some(title => title !== restore)) await write('left', recordCount, keyCount, 100)
  if (wanted.includes(rates.join)) await write('right', recordCount, keyCount, 100)
  if (wanted.includes(restore)) await write('restore-state-changelog', stateRows, stateRows, stateRowBytes)
  await producer.close()
}

/** Returns the last value that a load program prints. */
async function run(kind: Kind, workload: string, bootstrap: string): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), 'bench-streams-'))
  const file = (name: string) => fileURLToPath(new URL(name, import.meta.url))
  const program =
    kind === 'ours'
      ? [process.execPath, '--conditions=source', file('streams-load.ts')]
      : ['java', '-Xmx1g', '-cp', classpath('kafka-streams'), file('StreamsLoad.java')]
  try {
    const { stdout } = await execute('taskset', ['-c', '1', ...program, bootstrap, workload, folder], {
      timeout: longestRunMs,
      killSignal: 'SIGKILL',
    })
    return Number(stdout.trim().split('\n').at(-1))
  } finally {
    rmSync(folder, { recursive: true, force: true })
  }
}
