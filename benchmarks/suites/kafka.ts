import { execFileSync } from 'node:child_process'
import type { NewTopic } from '@vivarium/kafka-client'
import { type Codec, compressedBatch } from '../load/compressed-batch.ts'
import { compileTlsLoad, runLoadProgram } from '../load/load-program.ts'
import { syncedWritesPerSecond } from '../load/synced-writes.ts'
import type { Options } from '../rig/options.ts'
import { type Figure, less, more, type Row } from '../rig/results.ts'
import { isMainWorkload } from '../rig/results-page.ts'
import { inRounds, type Turn, turnsOf } from '../rig/rounds.ts'
import { type RunningCluster, startClusters } from '../rig/servers.ts'
import { plainDisk, withoutKraft } from '../rig/sides.ts'
import { create, createForLoad } from '../rig/topics.ts'
import { warmUp } from '../rig/warm-up.ts'
import { compareApplications } from './applications.ts'
import { compareColdReads } from './cold-reads.ts'
import { compareConsumers } from './consumers.ts'
import { compareFailovers } from './failover.ts'
import { compareWithJavasTools, javaWorkloads } from './java-tools.ts'
import { compareManyPartitions } from './many-partitions.ts'
import { compareProduction } from './production.ts'
import { compareWideSends } from './wide-sends.ts'

interface Load {
  name: string
  op: 'produce' | 'fetch'
  /**
   * Size of a record batch before it is compressed. Each produce request has one, with records of 100 bytes.
   */
  batchBytes: number
  codec?: Codec
  /** Largest reply to a fetch request. */
  maxBytes?: number
  connections: number
  hasTls?: boolean
  /** Default: 1 for a single broker, and −1 for three. */
  acks?: number
  /** A topic for this load alone. */
  topic?: NewTopic
}

interface Loaded {
  requests: number
  bytes: number
  seconds: number
  /** 99th percentile of the latency in microseconds. */
  p99: number
  /** CPU time that the servers used, in microseconds. */
  cpu: number
}

interface Committed {
  transactions: number
  seconds: number
  /** Median and 99th percentile of the latency of a commit in microseconds. */
  p50: number
  p99: number
  cpu: number
}

const kb = 1024
/** Unanswered requests per connection: as many as Kafka's clients allow. */
const produceWindow = 5
const partitions = 6
const recordBytes = 100

const produceLoads: readonly Load[] = [
  { name: 'produce, 16 KB batches', op: 'produce', batchBytes: 16 * kb, connections: 12 },
  { name: 'produce, 128 KB batches', op: 'produce', batchBytes: 128 * kb, connections: 12 },
  { name: 'produce, 1 MB batches', op: 'produce', batchBytes: 1000 * kb, connections: 6 },
  { name: 'produce, one record a request', op: 'produce', batchBytes: 1, connections: 24 },
  // Brokers decompress each batch before they store it, to check that consumers can read it.
  ...(['lz4', 'zstd', 'gzip', 'snappy'] as const).map(
    (codec): Load => ({
      name: `produce, 128 KB in ${codec}`,
      op: 'produce',
      batchBytes: 128 * kb,
      codec,
      connections: 12,
    }),
  ),
]
/** The disk bounds these loads, so they are also measured with syncs on both sides, and beside the disk alone. */
const syncedLoads = produceLoads
  .filter(({ batchBytes }) => batchBytes === 1 || batchBytes > 500 * kb)
  .map(
    (load): Load => ({
      ...load,
      name: `${load.name}, fsync on`,
      topic: { name: `synced-${load.batchBytes}`, partitions, configs: { 'flush.messages': '1' } },
    }),
  )
/**
 * A turn of the loads above mostly fits into the page cache of a broker that does not sync. These loads last until the disk
 * has everything. Their old segments are deleted late, because the kernel would never write a deleted file.
 */
const sustainedLoads = produceLoads
  .filter(({ batchBytes }) => batchBytes === 16 * kb || batchBytes > 500 * kb)
  .map(
    (load): Load => ({
      ...load,
      name: `${load.name}, until the disk has them`,
      topic: {
        name: `sustained-${load.batchBytes}`,
        partitions,
        configs: { 'file.delete.delay.ms': '5000' },
      },
    }),
  )
const fetchLoads: readonly Load[] = [
  { name: 'fetch, 1 MB', op: 'fetch', batchBytes: 16 * kb, maxBytes: 1024 * kb, connections: 6 },
  { name: 'fetch, 64 KB', op: 'fetch', batchBytes: 16 * kb, maxBytes: 64 * kb, connections: 12 },
  // With few connections, the rate depends on the latency of a request more than on its cost.
  {
    name: 'fetch, one batch of 128 KB',
    op: 'fetch',
    batchBytes: 128 * kb,
    maxBytes: 64 * kb,
    connections: 6,
  },
]
/** The same with TLS 1.3. The load program offers one cipher only, so all sides use the same. */
const tlsLoads = [...produceLoads, ...fetchLoads]
  .filter(({ batchBytes, codec }) => batchBytes > 1 && codec === undefined)
  .map((load): Load => ({ ...load, name: load.name.replace(',', ' with TLS,'), hasTls: true }))
const replicatedLoads = produceLoads
  .filter(({ batchBytes, codec }) => batchBytes > 1 && codec === undefined)
  .map((load): Load => ({ ...load, name: load.name.replace('produce', 'three brokers, acks=all') }))
const replicated = replicatedLoads[0]!
/** Vivarium's brokers wait for the in-sync replicas here too, and Apache's do not. */
const withAcks1: Load = { ...replicated, name: 'three brokers, acks=1, 16 KB batches', acks: 1 }
/** With `flush.messages=1`, each replica syncs before it acknowledges. */
const fsyncLoads = [12, 100].flatMap(partitions =>
  ['off', 'on'].map(
    (fsync): Load => ({
      ...replicated,
      name: `three brokers, ${partitions} partitions, fsync ${fsync}`,
      connections: partitions,
      topic: {
        name: `fsync-${fsync}-${partitions}`,
        partitions,
        configs: { 'flush.messages': fsync === 'on' ? '1' : String(Number.MAX_SAFE_INTEGER) },
      },
    }),
  ),
)

const transactions = 'transactions of one record'
/** Each producer runs one transaction after another. */
const transactionalProducers = 8
/** Latencies are compared at this many transactions per second, which every side can sustain. */
const offeredTransactions = 200

/** Three brokers need longer turns, because a write of 1 MB can take them most of a second. */
const secondsPerTurn = { 1: 1, 3: 2 }
/**
 * Fetches leave no background work that could slow the next side, so a fetch turn can be short. Short rounds
 * narrow the confidence interval, because all sides then run under nearly the same machine load.
 */
const secondsPerFetchTurn = 0.25

/** The clusters of all sides run at the same time, and are loaded in turn. */
export const parts = [
  compareSingleBrokers,
  compareTransactions,
  compareReplication,
  compareWideSends,
  compareProduction,
  compareApplications,
  compareConsumers,
  compareColdReads,
  compareFailovers,
  compareManyPartitions,
]

async function* compareSingleBrokers(options: Options): AsyncGenerator<Row> {
  const isWanted = ({ name }: Load) => options.isWanted(name)
  const withTls = tlsLoads.filter(isWanted)
  yield* compare(options, 1, [
    ...[...produceLoads, ...sustainedLoads, ...syncedLoads, ...fetchLoads].filter(isWanted),
    ...(withTls.length > 0 && compileTlsLoad() ? withTls : []),
  ])
}

async function* compareReplication(options: Options): AsyncGenerator<Row> {
  // Java's tools get the clusters that the load of their batch size has warmed.
  const usesJava = options.isWanted(...javaWorkloads)
  const loads = [...replicatedLoads, withAcks1, ...fsyncLoads].filter(
    load => options.isWanted(load.name) || (usesJava && load === replicated),
  )
  yield* compare(options, 3, loads, async clusters =>
    usesJava ? compareWithJavasTools(clusters, options) : [],
  )
}

/**
 * Measures commits at a single broker of each side, which leads all partitions and coordinates all
 * transactions.
 */
async function* compareTransactions(options: Options): AsyncGenerator<Row> {
  if (!options.isWanted(transactions)) return
  await using stack = new AsyncDisposableStack()
  const clusters = await startClusters(stack, withoutKraft(options.sides), { brokers: 1 })
  const run = ({ ports, servers }: RunningCluster, rate = 0) => {
    const args = [ports.plain, 'produced', transactionalProducers, rate, secondsPerTurn[1]]
    return runLoadProgram('transaction-load', [...args, ...servers.pids]) as Promise<Committed>
  }
  for (const { ports } of clusters) await create(ports.plain, 1, [{ name: 'produced', partitions: 1 }])
  const second = async (cluster: RunningCluster) => {
    const { cpu, transactions: requests } = await run(cluster)
    return { cpu, requests }
  }
  await warmUp(clusters, transactions, second, options)
  const turns = turnsOf(clusters, async cluster => {
    const { transactions: count, seconds, cpu } = await run(cluster)
    const { p50, p99 } = await run(cluster, offeredTransactions)
    const commit = `commit at ${offeredTransactions} transactions/s`
    return [
      more(transactions, '1/s', count / seconds),
      less(`${transactions}: CPU`, 'µs', cpu / count),
      less(`${commit}, median`, 'ms', p50 / 1000),
      less(`${commit}, 99th percentile`, 'ms', p99 / 1000),
    ]
  })
  yield* await inRounds(options, turns)
}

/** Runs the loads one after another on the same clusters. Kafka 4 gets only the main loads. */
async function* compare(
  options: Options,
  brokers: 1 | 3,
  loads: readonly Load[],
  afterwards?: (clusters: readonly RunningCluster[]) => Promise<Row[]>,
): AsyncGenerator<Row> {
  if (loads.length === 0) return
  await using stack = new AsyncDisposableStack()
  const sides = loads.some(({ name }) => isMainWorkload(name)) ? options.sides : withoutKraft(options.sides)
  const all = await startClusters(stack, sides, { brokers })
  const acks = brokers === 1 ? 1 : -1
  for (const { ports } of all) {
    // Brokers delete records soon, so that the disk is no bottleneck. Only the topics for the fetch loads
    // keep them.
    await createForLoad(ports.plain, brokers, [{ name: 'produced', partitions }])
    for (const batchBytes of new Set(loads.filter(({ op }) => op === 'fetch').map(load => load.batchBytes)))
      await fill(ports.plain, batchBytes)
  }
  for (const what of loads) {
    const clusters = isMainWorkload(what.name) ? all : withoutKraft(all)
    if (what.topic !== undefined)
      for (const { ports } of clusters) await createForLoad(ports.plain, brokers, [what.topic])
    await warmUp(clusters, what.name, cluster => runLoad(cluster, what, acks, 1), options)
    const turns = turnsOf(clusters, async cluster => {
      const { servers } = cluster
      const before = servers.mainThreadSeconds()
      const seconds = what.op === 'fetch' ? secondsPerFetchTurn : secondsPerTurn[brokers]
      const loaded = await runLoad(cluster, what, acks, seconds)
      if (sustainedLoads.includes(what)) loaded.seconds += secondsToSync()
      const figures = figuresOf(
        what,
        loaded,
        'root' in servers.side ? servers.mainThreadSeconds() - before : null,
      )
      return what === loads.at(-1) ? [...figures, less(memoryRowOf(what), 'MB', servers.memoryMb())] : figures
    })
    if (syncedLoads.includes(what)) turns[plainDisk] = diskTurn(what)
    if (sustainedLoads.includes(what)) turns[plainDisk] = diskTurn({ ...what, batchBytes: 1000 * kb })
    yield* await inRounds(options, turns)
  }
  if (afterwards !== undefined) yield* await afterwards(withoutKraft(all))
}

function secondsToSync(): number {
  const startMs = performance.now()
  execFileSync('sync')
  return (performance.now() - startMs) / 1000
}

function diskTurn({ name, batchBytes }: Load): Turn {
  return async () => {
    const rate = await syncedWritesPerSecond(partitions, Math.max(recordBytes, batchBytes), secondsPerTurn[1])
    return [batchBytes === 1 ? more(name, '1/s', rate) : more(name, 'MB/s', (rate * batchBytes) / 1e6)]
  }
}

/** Memory depends on the load, so a run that ends with another load must not replace the published row. */
function memoryRowOf(last: Load): string {
  return last === fsyncLoads.at(-1)
    ? 'memory after the load (PSS), three brokers'
    : `${last.name}: memory (PSS)`
}

function runLoad(
  { ports, servers }: RunningCluster,
  what: Load,
  acks: number,
  seconds: number,
): Promise<Loaded> {
  const { op, batchBytes, codec, maxBytes, connections, hasTls } = what
  const batch = codec === undefined ? batchBytes : compressedBatch(codec, batchBytes)
  const [limit, window] = op === 'produce' ? [what.acks ?? acks, produceWindow] : [maxBytes!, 1]
  const topic = what.topic?.name ?? (op === 'produce' ? 'produced' : `fetched-${batchBytes}`)
  const args = [ports[hasTls ? 'tls' : 'plain'], topic, op, batch, limit, connections, window, seconds]
  return runLoadProgram(hasTls ? 'kafka-load-tls' : 'kafka-load', [
    ...args,
    ...servers.pids,
  ]) as Promise<Loaded>
}

/** Creates a topic that is read later, and writes a few hundred MB to it. */
async function fill(port: number, batchBytes: number): Promise<void> {
  const name = `fetched-${batchBytes}`
  await createForLoad(port, 1, [{ name, partitions, configs: { 'retention.bytes': '-1' } }])
  await runLoadProgram('kafka-load', [port, name, 'produce', batchBytes, 1, partitions, produceWindow, 1])
}

/** `mainThread`: CPU seconds of the brokers' event loops, which limit them on a machine with many cores. */
function figuresOf({ name, batchBytes, codec }: Load, loaded: Loaded, mainThread: number | null): Figure[] {
  const { requests, seconds, p99, cpu } = loaded
  const isSingle = batchBytes === 1
  const bytes = codec === undefined ? loaded.bytes : requests * batchBytes
  return [
    isSingle ? more(name, '1/s', requests / seconds) : more(name, 'MB/s', bytes / 1e6 / seconds),
    isSingle
      ? less(`${name}: CPU`, 'µs', cpu / requests)
      : less(`${name}: CPU`, 's/GB', cpu / 1e6 / (bytes / 1e9)),
    less(`${name}: 99th percentile`, 'ms', p99 / 1000),
    ...(mainThread === null
      ? []
      : [
          less(`${name}: share of the main thread`, '%', (100 * mainThread * 1e6) / cpu),
          more(`${name}: ceiling of the main thread`, 'MB/s', bytes / 1e6 / mainThread),
        ]),
  ]
}
