// The whole path as people run it: three brokers, TLS, acks=all, compression, many partitions, and a real
// client at both ends.

import { LineProgram } from '../load/line-program.ts'
import { compileApplicationLoad } from '../load/load-program.ts'
import type { Options } from '../rig/options.ts'
import { type Figure, less, more, type Row } from '../rig/results.ts'
import { inRounds, turnsOf } from '../rig/rounds.ts'
import { Servers } from '../rig/servers.ts'
import { type Side, withoutKraft } from '../rig/sides.ts'
import { create } from '../rig/topics.ts'
import { warmUp } from '../rig/warm-up.ts'
import { applicationLoad } from './applications.ts'

interface Shape {
  readonly partitions: number
  readonly producers: number
}

const name = 'production path'
const brokers = 3
const usual: Shape = { partitions: 100, producers: 4 }
/** The size of the records that application-load writes. */
const recordBytes = 1_000
const fullSpeed = 0
/** Records/s. On two cores, this is about a quarter of what either side can carry. */
const steadyRate = 5_000
const secondsPerTurn = 3
const steadyName = `${name} at ${steadyRate.toLocaleString('en')} records/s`

export const method = `Four franz-go producers write keyed 1 KB records as fast as they can to ${usual.partitions} partitions on three brokers, with \`acks=all\`, idempotence, zstd
and a linger of 5 ms. Together they buffer up to 20 MB, so their batches grow while the brokers are busy. A consumer group reads every record.
Clients and replicas connect with TLS. Bytes are counted before compression, until the last record has reached the consumer. The
clients take much of this machine's CPU time, so the servers' own CPU time is shown too.

The ceiling is an estimate for a machine with many cores: the rate for each broker of the cluster at which its main thread would use a whole
core. Three brokers carry three times that rate. Larger batches raise the ceiling, and the disk or the network may set a lower one.

At a fixed rate, the batches stay small. The latency lasts from the moment at which a record is due until the consumer has it.`

const workloads = [
  { workload: name, shape: usual, rate: fullSpeed, measure: measureFullSpeed },
  { workload: steadyName, shape: usual, rate: steadyRate, measure: measureLatency },
  {
    workload: `${name} with 100 producers`,
    shape: { ...usual, producers: 100 },
    rate: fullSpeed,
    measure: measureFullSpeed,
  },
  // This comes last, because its partitions stay.
  {
    workload: `${name} with 1,000 partitions`,
    shape: { ...usual, partitions: 1_000 },
    rate: fullSpeed,
    measure: measureFullSpeed,
  },
]

export async function* compareProduction(options: Options): AsyncGenerator<Row> {
  const wanted = workloads.filter(({ workload }) => options.isWanted(workload))
  if (wanted.length === 0) return
  await using stack = new AsyncDisposableStack()
  const clusters: Cluster[] = []
  for (const side of withoutKraft(options.sides)) clusters.push(await start(stack, side))
  for (const [shape, ofShape] of Map.groupBy(wanted, ({ shape }) => shape)) {
    await using programs = new AsyncDisposableStack()
    const paths: Path[] = []
    for (const cluster of clusters) paths.push(await connect(programs, cluster, shape))
    for (const { workload, rate, measure } of ofShape) {
      const second = async ({ load }: Path) => {
        const { cpu, records } = await load(rate, 1)
        return { cpu: cpu * 1e6, requests: records }
      }
      await warmUp(paths, workload, second, options)
      yield* await inRounds(
        options,
        turnsOf(paths, path => measure(workload, path)),
      )
    }
  }
}

type Cluster = Awaited<ReturnType<typeof start>>
type Path = Awaited<ReturnType<typeof connect>>

async function start(stack: AsyncDisposableStack, side: Side) {
  const servers = stack.use(new Servers(side, { deletesSoon: false }))
  const [ports] = await servers.startCluster(brokers, () => [
    'security.inter.broker.protocol=SSL',
    'ssl.truststore.type=PEM',
    `ssl.truststore.location=${servers.trustStore}`,
  ])
  return { servers, ports: ports! }
}

/** Creates a topic of the given shape, and starts its producers and its consumer. */
async function connect(stack: AsyncDisposableStack, { servers, ports }: Cluster, shape: Shape) {
  const { partitions, producers } = shape
  const topic = `events-${partitions}-${producers}`
  await create(ports.plain, brokers, [{ name: topic, partitions }])
  const args = ['-tls', `-producers=${producers}`, `127.0.0.1:${ports.tls}`, topic]
  const program = stack.use(await LineProgram.start(compileApplicationLoad(), args))
  return { name: servers.side.name, servers, load: applicationLoad(servers, program, 'zstd') }
}

async function measureLatency(workload: string, { load }: Path): Promise<Figure[]> {
  const { p50Ms, p99Ms, cpu, seconds } = await load(steadyRate, secondsPerTurn)
  return [
    less(`${workload}: median`, 'ms', p50Ms),
    less(`${workload}: 99th percentile`, 'ms', p99Ms),
    less(`${workload}: CPU of the servers`, 'cores', cpu / seconds),
  ]
}

async function measureFullSpeed(workload: string, { servers, load }: Path): Promise<Figure[]> {
  const before = servers.mainThreadSeconds()
  const { records, seconds, cpu } = await load(fullSpeed, secondsPerTurn)
  const mainThreadSeconds = servers.mainThreadSeconds() - before
  const megabytes = (records * recordBytes) / 1e6
  const figures = [
    more(workload, 'MB/s', megabytes / seconds),
    less(`${workload}: CPU of the servers`, 's/GB', (cpu / megabytes) * 1000),
  ]
  // The first thread of a JVM does no work.
  if (!('root' in servers.side)) return figures
  return [
    ...figures,
    more(`${workload}: ceiling of a broker's main thread`, 'MB/s', megabytes / mainThreadSeconds),
  ]
}
