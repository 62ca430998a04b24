import { execFile } from 'node:child_process'
import { fileURLToPath } from 'node:url'
import { promisify } from 'node:util'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { offsetsOf } from '@vivarium/kafka-client/internal'
import { compileRdkafkaPerformance } from './load-program.ts'
import type { Options } from './options.ts'
import { less, type Row } from './results.ts'
import { inRounds, type Turn } from './rounds.ts'
import { Servers } from './servers.ts'
import { ours } from './sides.ts'

const execute = promisify(execFile)

/** Returns the CPU time for each record in µs. Every client runs in its own process. */
type Measure = (broker: string, topic: string) => Promise<number>

interface Workload {
  name: string
  /** Size of the records that the topic must have. */
  reads?: number
  /** The measured clients, by name; `ours` is @vivarium/kafka-client. */
  clients: Readonly<Record<string, Measure>>
}

const partitions = 6
const sizes = [100, 1_000]
/** Records in one call, and number of calls that wait for their answer at the same time. */
const shapes = [
  { called: 'one record a call', recordsPerCall: 1, calls: 100 },
  { called: '100 records a call', recordsPerCall: 100, calls: 10 },
]
/** Number of bytes that librdkafka's own program writes in a second or two. */
const writtenBytes = 400_000_000
const readBytes = 300_000_000

const workloads: readonly Workload[] = [
  ...sizes.flatMap(size =>
    shapes.map(({ called, recordsPerCall, calls }) => ({
      name: `write ${size} bytes, ${called}`,
      clients: {
        ...Object.fromEntries(
          ['ours', 'kafkajs', '@platformatic/kafka'].map(client => [
            client,
            writes(client, size, recordsPerCall, calls),
          ]),
        ),
        // librdkafka has no call for several records, and needs none: it collects them in another thread.
        ...(recordsPerCall > 1 && { librdkafka: writesInC(size) }),
      },
    })),
  ),
  ...sizes.flatMap(size =>
    ['record', 'batch'].map(shape => ({
      name: `read ${size} bytes, one ${shape} a call`,
      reads: size,
      clients: {
        ...Object.fromEntries(
          ['ours', 'kafkajs', '@platformatic/kafka'].map(client => [client, reads(client, size, shape)]),
        ),
        librdkafka: readsInC(size),
      },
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
]

/** Number of records of a size in a topic to read. */
const countOf = (size: number) => Math.min(readBytes / size, 1_000_000)

function reads(client: string, size: number, shape: string): Measure {
  return (broker, topic) => runClient('client-reader.ts', client, broker, topic, shape, countOf(size))
}

function writes(client: string, size: number, recordsPerCall: number, calls: number): Measure {
  return (broker, topic) => runClient('client-writer.ts', client, broker, topic, size, recordsPerCall, calls)
}

/** Runs one of the programs beside this file, which print one number. */
async function runClient(file: string, ...args: readonly (string | number)[]): Promise<number> {
  const path = fileURLToPath(new URL(file, import.meta.url))
  const { stdout } = await execute(process.execPath, [...process.execArgv, path, ...args.map(String)])
  return Number(stdout)
}

function writesInC(size: number): Measure {
  return async (broker, topic) => {
    const count = Math.min(writtenBytes / size, 2_000_000)
    const args = ['-P', '-q', '-a', '-1', '-b', broker, '-t', topic, '-s', String(size), '-c', String(count)]
    return runInC(args, count)
  }
}

function readsInC(size: number): Measure {
  return (broker, topic) => {
    const args = [
      '-G',
      `librdkafka-${process.pid}-${Date.now()}`,
      '-q',
      '-b',
      broker,
      '-X',
      'auto.offset.reset=earliest',
    ]
    return runInC([...args, '-t', topic, '-c', String(countOf(size))], countOf(size))
  }
}

/** Returns the CPU time of librdkafka's own program for each record in µs. */
async function runInC(options: readonly string[], count: number): Promise<number> {
  const args = ['-c', 'TIMEFORMAT="%U %S"; time "$@"', 'bash', compileRdkafkaPerformance(), ...options]
  const { stderr } = await execute('bash', args)
  const [user, system] = stderr.trim().split('\n').at(-1)!.split(' ').map(Number)
  return ((user! + system!) * 1e6) / count
}

/** Writes the records that clients will read, unless they are there. */
async function fill(cluster: Cluster, topic: string, size: number): Promise<void> {
  const ends = await offsetsOf(cluster, [{ topic, partition: 0 }], 'latest')
  if (ends[0]!.offset > 0) return
  const producer = new Producer(cluster)
  const value = Buffer.alloc(size, 'x')
  for (let i = 0; i < countOf(size); i++) {
    producer.add(topic, i % partitions, Buffer.from(`key-${i % 100}`), value, Date.now())
    if (producer.bufferedBytes > 16_000_000) await producer.flush()
  }
  await producer.close()
}

/** Explanation of the figures, for readers of results.md. */
export const method = `These rows show how much CPU time a client program uses per record. The topic has ${partitions} partitions on a Vivarium broker, and all
clients use their default settings.

- Consumers belong to a consumer group, and access the value of each record.
- Producers send strings. A producer that passes one record to each \`send\` keeps ${shapes[0]!.calls} calls in flight. A producer that passes
  ${shapes[1]!.recordsPerCall} records keeps ${shapes[1]!.calls} calls in flight.
- In the "kafkajs API" rows, the same program runs once with \`vivarium/kafkajs\` and once with kafkajs.
- librdkafka, the C client, is measured with its own tool \`rdkafka_performance\`, which writes records without keys.
- Some rows give elapsed time instead of CPU time. They show whether a busy consumer slows down when it shares its connections with idle
  consumers.`

/** Measures all clients in turn on the same broker, which is Vivarium's, because it is faster. */
export async function* measure(options: Options): AsyncGenerator<Row> {
  const wanted = workloads.filter(({ name }) => options.isWanted(name))
  if (wanted.length === 0) return
  await using servers = new Servers(ours)
  const [started] = await servers.startCluster(1)
  const broker = `127.0.0.1:${started!.plain}`
  await using cluster = new Cluster({ bootstrapServers: broker })
  for (const [index, { name, reads: size, clients }] of wanted.entries()) {
    const topic = size === undefined ? `workload-${index}` : `records-of-${size}`
    await new Admin(cluster).createTopics([{ name: topic, partitions }])
    if (size !== undefined) await fill(cluster, topic, size)
    const turns: Record<string, Turn> = {}
    for (const [client, run] of Object.entries(clients))
      turns[client] = async () => [less(name, 'µs', await run(broker, topic))]
    yield* await inRounds(options, turns)
  }
}
