import type { NewTopic } from '@vivarium/kafka-client'
import { compareApplications } from './applications.ts'
import { compareColdReads } from './cold-reads.ts'
import { type Codec, compressedBatch } from './compressed-batch.ts'
import { compareConsumers } from './consumers.ts'
import { compareFailovers } from './failover.ts'
import { compareWithJavasTools, javaWorkloads } from './java-tools.ts'
import { compileTlsLoad, runLoadProgram } from './load-program.ts'
import { compareManyPartitions } from './many-partitions.ts'
import { type Figure, isNamed, less, median, more, type Options } from './results.ts'
import { type BrokerPorts, inTurn, type Kind, kinds, Servers } from './servers.ts'
import { create } from './topics.ts'
import { warmUp } from './warm-up.ts'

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
  /** Number of partitions without traffic that are created first. */
  idlePartitions?: number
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
const fetchLoads: readonly Load[] = [
  { name: 'fetch, 1 MB', op: 'fetch', batchBytes: 16 * kb, maxBytes: 1024 * kb, connections: 6 },
  { name: 'fetch, 64 KB', op: 'fetch', batchBytes: 16 * kb, maxBytes: 64 * kb, connections: 12 },
]
/** The same with TLS 1.3. The load program offers one cipher only, so both sides use the same. */
const tlsLoads = [...produceLoads, ...fetchLoads]
  .filter(({ batchBytes, codec }) => batchBytes > 1 && codec === undefined)
  .map((load): Load => ({ ...load, name: load.name.replace(',', ' with TLS,'), hasTls: true }))
const replicatedLoads = produceLoads
  .filter(({ batchBytes, codec }) => batchBytes > 1 && codec === undefined)
  .map((load): Load => ({ ...load, name: load.name.replace('produce', 'three brokers, acks=all') }))
const replicated = replicatedLoads[0]!
const amongFew: Load = { ...replicated, name: 'write, 50 partitions', idlePartitions: 50 - 2 * partitions }
const amongMany: Load = { ...replicated, name: 'write, 5,000 partitions', idlePartitions: 4950 }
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
        configs: fsync === 'on' ? { 'flush.messages': '1' } : {},
      },
    }),
  ),
)

const transactions = 'transactions of one record'
/** Each producer runs one transaction after another. */
const transactionalProducers = 8

/**
 * Both sides run at the same time and are loaded in turn: a shared machine may be twice as fast a minute
 * later.
 */
const secondsPerTurn = 2

/**
 * Measures a single broker of each side, then clusters of three, these also with Java's own tools. `only`
 * limits that to the workloads whose name contains it.
 */
export async function measure(options: Options): Promise<Record<Kind, Figure[]>> {
  const { rounds, only } = options
  const figures: Record<Kind, Figure[]> = { ours: [], apache: [] }
  const isWanted = ({ name }: Load) => isNamed(name, only)
  const withTls = tlsLoads.filter(isWanted)
  await compare(figures, { ...options, brokers: 1, acks: 1 }, [
    ...[...produceLoads, ...fetchLoads].filter(isWanted),
    ...(withTls.length > 0 && compileTlsLoad() ? withTls : []),
  ])
  if (isNamed(transactions, only)) await compareTransactions(figures, rounds)
  // Java's tools get the clusters that the load of their batch size has warmed.
  const usesJava = javaWorkloads.some(name => isNamed(name, only))
  await compare(
    figures,
    { ...options, brokers: 3, acks: -1 },
    [...replicatedLoads, ...fsyncLoads].filter(load => isWanted(load) || (usesJava && load === replicated)),
    async (servers, ports) => {
      if (usesJava) await compareWithJavasTools(figures, servers, ports, { rounds, only })
    },
  )
  await compareApplications(figures, options)
  await compareConsumers(figures, options)
  await compareColdReads(figures, options)
  await compareFailovers(figures, options)
  await compareManyPartitions(figures, options)
  return figures
}

/**
 * Measures commits at a single broker of each side, which leads all partitions and coordinates all
 * transactions.
 */
async function compareTransactions(figures: Record<Kind, Figure[]>, rounds: number): Promise<void> {
  await using ours = new Servers('ours')
  await using apache = new Servers('apache')
  const servers = { ours, apache }
  const ports = { ours: 0, apache: 0 }
  const run = (kind: Kind, seconds: number, producers = transactionalProducers) => {
    const args = [ports[kind], 'produced', producers, seconds]
    return runLoadProgram('transaction-load', [...args, ...servers[kind].pids]) as Promise<Committed>
  }
  for (const kind of kinds) {
    const zookeeper = await servers[kind].startZooKeeper(1)
    const [broker] = await servers[kind].startBrokers(1, zookeeper.ports)
    ports[kind] = broker!.plain
    await create(ports[kind], 1, [{ name: 'produced', partitions: 1 }])
    await warmUp(servers[kind], transactions, async () => {
      const { cpu, transactions: requests } = await run(kind, 1)
      return { cpu, requests }
    })
  }
  for (const kind of inTurn(rounds)) {
    const { transactions: count, seconds, cpu, p50, p99 } = await run(kind, secondsPerTurn)
    figures[kind].push(
      more(transactions, '1/s', count / seconds),
      less(`${transactions}: CPU`, 'µs', cpu / count),
      less('commit of a transaction at that rate, median', 'ms', p50 / 1000),
      less('commit of a transaction at that rate, 99th percentile', 'ms', p99 / 1000),
      less('commit of a lone producer, median', 'ms', (await run(kind, secondsPerTurn, 1)).p50 / 1000),
    )
  }
}

/** Measures how much more a write costs if thousands of partitions are idle, in clusters of three brokers. */
export async function measurePartitions({ rounds }: Options): Promise<Record<Kind, Figure[]>> {
  const figures: Record<Kind, Figure[]> = { ours: [], apache: [] }
  await compare(figures, { brokers: 3, acks: -1, rounds }, [amongFew, amongMany])
  for (const kind of kinds) {
    const cpu = ({ name }: Load) =>
      median(figures[kind].filter(({ workload }) => workload === `${name}: CPU`).map(({ value }) => value))
    figures[kind].push(less('CPU grows from 50 to 5,000 partitions', 'x', cpu(amongMany) / cpu(amongFew)))
  }
  return figures
}

async function compare(
  figures: Record<Kind, Figure[]>,
  {
    brokers,
    acks,
    rounds,
    warmUpSeconds,
  }: { brokers: 1 | 3; acks: 1 | -1 } & Pick<Options, 'rounds' | 'warmUpSeconds'>,
  loads: readonly Load[],
  afterwards?: (servers: Record<Kind, Servers>, ports: Record<Kind, BrokerPorts>) => Promise<void>,
): Promise<void> {
  if (loads.length === 0) return
  await using ours = new Servers('ours')
  await using apache = new Servers('apache')
  const servers = { ours, apache }
  const ports = {} as Record<Kind, BrokerPorts>
  const run = (kind: Kind, what: Load, seconds: number) => {
    const { op, batchBytes, codec, maxBytes, connections, hasTls } = what
    const batch = codec === undefined ? batchBytes : compressedBatch(codec, batchBytes)
    const [limit, window] = op === 'produce' ? [acks, produceWindow] : [maxBytes!, 1]
    const topic = what.topic?.name ?? (op === 'produce' ? 'produced' : 'fetched')
    const port = ports[kind][hasTls ? 'tls' : 'plain']
    const args = [port, topic, op, batch, limit, connections, window, seconds]
    const program = hasTls ? 'kafka-load-tls' : 'kafka-load'
    return runLoadProgram(program, [...args, ...servers[kind].pids]) as Promise<Loaded>
  }
  for (const kind of kinds) {
    const zookeeper = await servers[kind].startZooKeeper(1)
    const [broker] = await servers[kind].startBrokers(brokers, zookeeper.ports)
    ports[kind] = broker!
    // Brokers delete records soon, so that the disk is no bottleneck. Only the topic for the fetch loads
    // keeps them.
    await create(ports[kind].plain, brokers, [
      { name: 'produced', partitions },
      { name: 'fetched', partitions, configs: { 'retention.bytes': '-1' } },
    ])
    if (loads.some(({ op }) => op === 'fetch')) await fill(ports[kind].plain)
  }
  for (const what of loads) {
    // Ours last, because its helper threads exit while it waits for a JVM to warm up.
    for (const kind of kinds.toReversed()) {
      if (what.topic !== undefined) await create(ports[kind].plain, brokers, [what.topic])
      if (what.idlePartitions !== undefined)
        await create(ports[kind].plain, brokers, [
          { name: `idle-${what.idlePartitions}`, partitions: what.idlePartitions },
        ])
      await warmUp(servers[kind], what.name, () => run(kind, what, 1), warmUpSeconds)
    }
    for (const kind of inTurn(rounds)) {
      const before = ours.mainThreadSeconds()
      const loaded = await run(kind, what, secondsPerTurn)
      const mainThread = kind === 'ours' ? ours.mainThreadSeconds() - before : null
      figures[kind].push(...figuresOf(what, loaded, mainThread))
      const memory = `memory after the load (PSS), ${brokers === 1 ? 'one broker' : 'three brokers'}`
      if (what === loads.at(-1)) figures[kind].push(less(memory, 'MB', servers[kind].memoryMb()))
    }
  }
  await afterwards?.(servers, ports)
}

/** Fills the topic that is read later: a few hundred MB in batches of 16 KB. */
async function fill(port: number): Promise<void> {
  await runLoadProgram('kafka-load', [port, 'fetched', 'produce', 16 * kb, 1, partitions, produceWindow, 1])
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
