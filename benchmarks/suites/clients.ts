import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { fetchPeer, whatIs } from '../../tools/interop/peers.ts'
import { eventOf, lingerMs, type Setup } from '../load/client-settings.ts'
import type { Options } from '../rig/options.ts'
import { less, type Row } from '../rig/results.ts'
import { inRounds, type Turn } from '../rig/rounds.ts'
import { Servers } from '../rig/servers.ts'
import { ours } from '../rig/sides.ts'

const execute = promisify(execFile)

/** Returns the CPU time for each record in µs. Every client runs in its own process. */
type Measure = (broker: string, topic: string, setup: Setup) => Promise<number>

interface Workload {
  name: string
  setup?: Setup
  /** Size of the records that the topic must have. */
  reads?: number
  /** The measured clients, by name; `ours` is @vivarium/kafka-client. */
  clients: Readonly<Record<string, Measure>>
}

const partitions = 6
const fastest = ['ours', '@platformatic/kafka', 'Confluent']
const variants = [
  { size: 100, setup: 'plain', suffix: '' },
  { size: 1_000, setup: 'plain', suffix: '' },
  { size: 100, setup: 'production', suffix: ', TLS and zstd' },
  { size: 1_000, setup: 'production', suffix: ', TLS and zstd' },
] as const
/** Records in one call, and number of calls that wait for their answer at the same time. */
const shapes = [
  { called: 'one record a call', recordsPerCall: 1, calls: 100 },
  { called: '100 records a call', recordsPerCall: 100, calls: 10 },
]
const readBytes = 300_000_000

const workloads: readonly Workload[] = [
  ...variants.flatMap(({ size, setup, suffix }) =>
    shapes.map(({ called, recordsPerCall, calls }) => ({
      name: `write ${size} bytes, ${called}${suffix}`,
      setup,
      clients: Object.fromEntries(
        fastest.map(client => [client, writes(client, size, recordsPerCall, calls)]),
      ),
    })),
  ),
  ...variants.flatMap(({ size, setup, suffix }) =>
    ['record', 'batch'].map(shape => ({
      name: `read ${size} bytes, one ${shape} a call${suffix}`,
      setup,
      reads: size,
      clients: Object.fromEntries(fastest.map(client => [client, reads(client, size, shape)])),
    })),
  ),
  ...shapes.map(({ called, recordsPerCall, calls }) => ({
    name: `kafkajs API: write 100 bytes, ${called}`,
    clients: {
      ours: writes('adapter', 100, recordsPerCall, calls),
      kafkajs: writes('kafkajs', 100, recordsPerCall, calls),
    },
  })),
  ...['record', 'batch'].map(shape => ({
    name: `kafkajs API: read 100 bytes, one ${shape} a call`,
    reads: 100,
    clients: { ours: reads('adapter', 100, shape), kafkajs: reads('kafkajs', 100, shape) },
  })),
  // These show whether a busy consumer slows down when it shares its connections with idle consumers.
  ...[
    { name: 'read 1000 bytes alone, elapsed time', idle: 0 },
    { name: 'read 1000 bytes beside three idle consumers, elapsed time', idle: 3 },
  ].map(({ name, idle }) => ({
    name,
    reads: 1_000,
    clients: {
      ours: (broker: string, topic: string) =>
        runClient('client-neighbours.ts', broker, topic, countOf(1_000), idle),
    },
  })),
  {
    name: 'read 1,000 keys of one partition, 100 calls of 50 ms at once, elapsed time',
    clients: { ours: broker => runClient('client-keys.ts', broker, 1_000, 50, 100) },
  },
]

/** Number of records of a size in a topic to read. */
const countOf = (size: number) => Math.min(readBytes / size, 1_000_000)

function reads(client: string, size: number, shape: string): Measure {
  return (...where) => runClient('client-reader.ts', client, ...where, shape, countOf(size))
}

function writes(client: string, size: number, recordsPerCall: number, calls: number): Measure {
  return (...where) => runClient('client-writer.ts', client, ...where, 'cpu', size, recordsPerCall, calls)
}

/** Runs one of the programs in `load/`, which print one number. */
export async function runClient(file: string, ...args: readonly (string | number)[]): Promise<number> {
  const path = fileURLToPath(new URL(`../load/${file}`, import.meta.url))
  const { stdout } = await execute(process.execPath, [...process.execArgv, path, ...args.map(String)])
  return Number(stdout)
}

/** Writes the records that clients will read, unless they are there. */
async function fill(cluster: Cluster, topic: string, size: number, setup: Setup): Promise<void> {
  const ends = await offsetsOf(cluster, [{ topic, partition: 0 }], 'latest')
  if (ends[0]!.offset > 0) return
  const producer = new Producer(cluster, { compression: setup === 'production' ? 'zstd' : 'none' })
  const values = Array.from({ length: 10_000 }, (_, i) => Buffer.from(eventOf(i, size)))
  for (let i = 0; i < countOf(size); i++) {
    producer.add(topic, i % partitions, Buffer.from(`key-${i % 100}`), values[i % values.length]!, Date.now())
    if (producer.bufferedBytes > 16_000_000) await producer.flush()
  }
  await producer.close()
}

/** Explanation of the figures, for readers of results.md. */
export const method = `These rows show how much CPU time a client program uses per record, in all its threads. The topic has ${partitions} partitions on a Vivarium
broker. "Confluent" is \`@confluentinc/kafka-javascript\`, in which the C library librdkafka does the work.

- A consumer reads the whole topic in a new group, after one such read as a warm-up, and accesses the value of each record.
  \`@platformatic/kafka\` always delivers single records, and is the only one that does not verify checksums.
- Producers send strings with \`acks=all\`, idempotence and a linger of ${lingerMs} ms; \`@platformatic/kafka\` does that through \`asStream\`. A producer
  that passes one record to each call keeps ${shapes[0]!.calls} calls in flight, and one that passes ${shapes[1]!.recordsPerCall} records keeps ${shapes[1]!.calls}.
- In the "kafkajs API" rows, the same program runs once with \`vivarium/kafkajs\` and once with kafkajs, each with its default settings.
  kafkajs then writes without idempotence, and does not merge calls into batches.`

/** Measures all clients in turn on the same broker, which is Vivarium's, because it is faster. */
export async function* measure(options: Options): AsyncGenerator<Row> {
  const wanted = workloads.filter(({ name }) => options.isWanted(name))
  if (wanted.length === 0) return
  const problem = await fetchPeer('confluent-client')
  if (problem !== null) throw new Error(`the download of ${whatIs('confluent-client')} failed: ${problem}`)
  await using servers = new Servers(ours)
  const [ports] = await servers.startCluster(1)
  await using cluster = new Cluster({ bootstrapServers: `127.0.0.1:${ports!.plain}` })
  for (const [index, { name, setup = 'plain', reads: size, clients }] of wanted.entries()) {
    const broker = `127.0.0.1:${setup === 'plain' ? ports!.plain : ports!.tls}`
    const topic = size === undefined ? `workload-${index}` : `${setup}-records-of-${size}`
    await new Admin(cluster).createTopics([{ name: topic, partitions }])
    if (size !== undefined) await fill(cluster, topic, size, setup)
    const turns: Record<string, Turn> = {}
    for (const [client, run] of Object.entries(clients))
      turns[client] = async () => [less(name, 'µs', await run(broker, topic, setup))]
    yield* await inRounds(options, turns)
  }
}
