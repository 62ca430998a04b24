// The loads that applications make: small batches to many partitions, from franz-go, while a group reads
// along.
import { LineProgram } from './line-program.ts'
import { compileApplicationLoad } from './load-program.ts'
import { type Figure, isNamed, less, more, type Options } from './results.ts'
import { inTurn, type Kind, kinds, Servers } from './servers.ts'
import { create } from './topics.ts'
import { warmUp } from './warm-up.ts'

const partitionCounts = [12, 100, 1_000]
const codecs = ['none', 'lz4', 'zstd', 'gzip']
/**
 * Records/s. Each record is a batch of its own then. On two cores, this saturates only Apache's brokers with
 * 1,000 partitions.
 */
const steadyRate = 200
const firstSearchedRate = 1_000
const warmUpRate = 2_000
const secondsPerTurn = 5
const secondsPerStep = 1.5
const maxP99Ms = 100

interface Run {
  records: number
  seconds: number
  p50Ms: number
  p99Ms: number
  /** CPU seconds of the servers. */
  cpu: number
}

type Load = (rate: number, seconds: number) => Promise<Run>

function nameOf(partitions: number, codec: string): string {
  return `application, ${partitions} partitions, ${codec === 'none' ? 'uncompressed' : codec}`
}

export async function compareApplications(figures: Record<Kind, Figure[]>, options: Options): Promise<void> {
  const codecsFor = (partitions: number) =>
    codecs.filter(codec => isNamed(nameOf(partitions, codec), options.only))
  const counts = partitionCounts.filter(partitions => codecsFor(partitions).length > 0)
  if (counts.length === 0) return
  const program = compileApplicationLoad()
  await using ours = new Servers('ours', { deletesSoon: false })
  await using apache = new Servers('apache', { deletesSoon: false })
  const servers = { ours, apache }
  const ports = { ours: 0, apache: 0 }
  for (const kind of kinds) {
    const zookeeper = await servers[kind].startZooKeeper(1)
    ports[kind] = (await servers[kind].startBrokers(3, zookeeper.ports))[0]!.plain
  }
  for (const partitions of counts) {
    await using programs = new AsyncDisposableStack()
    const started = {} as Record<Kind, LineProgram>
    for (const kind of kinds) {
      const name = `application-${partitions}`
      await create(ports[kind], 3, [{ name, partitions }])
      started[kind] = programs.use(await LineProgram.start(program, [`127.0.0.1:${ports[kind]}`, name]))
    }
    for (const codec of codecsFor(partitions)) {
      const loadOf = (kind: Kind) => applicationLoad(servers[kind], started[kind], codec)
      const name = nameOf(partitions, codec)
      for (const kind of kinds) await warm(servers[kind], name, loadOf(kind), options)
      for (const kind of inTurn(options.rounds)) figures[kind].push(...(await measure(name, loadOf(kind))))
    }
  }
}

export function applicationLoad(servers: Servers, program: LineProgram, codec: string): Load {
  return async (rate, seconds) => {
    const before = servers.cpuSeconds()
    const run = JSON.parse(await program.ask(`${codec} ${rate} ${seconds}`))
    return { ...run, cpu: servers.cpuSeconds() - before }
  }
}

export function warm(servers: Servers, name: string, load: Load, { warmUpSeconds }: Options): Promise<void> {
  const second = async () => {
    const { cpu, records } = await load(warmUpRate, 1)
    return { cpu: cpu * 1e6, requests: records }
  }
  return warmUp(servers, name, second, warmUpSeconds)
}

export async function measure(name: string, load: Load): Promise<Figure[]> {
  const { cpu, seconds, p50Ms, p99Ms } = await load(steadyRate, secondsPerTurn)
  return [
    less(`${name}, ${steadyRate} records/s: CPU`, 'cores', cpu / seconds),
    less(`${name}, ${steadyRate} records/s: median`, 'ms', p50Ms),
    less(`${name}, ${steadyRate} records/s: 99th percentile`, 'ms', p99Ms),
    more(`${name}: highest rate within ${maxP99Ms} ms`, '1/s', await highestRate(load)),
  ]
}

/**
 * The highest rate whose 99th percentile stays under the limit, to about 20 %; 0 if it is below a quarter of
 * the first. A rate gets two attempts, because one stall of the machine would end the search.
 */
async function highestRate(load: Load): Promise<number> {
  const attempt = async (rate: number) => (await load(rate, secondsPerStep)).p99Ms < maxP99Ms
  const holds = async (rate: number) => (await attempt(rate)) || attempt(rate)
  let [low, high] = [0, firstSearchedRate]
  while (await holds(high)) [low, high] = [high, 2 * high]
  for (let step = 0; step < 2; step++) {
    const middle = (low + high) / 2
    if (await holds(middle)) low = middle
    else high = middle
  }
  return low
}
