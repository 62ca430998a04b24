// Runs Nexmark queries on a backlog with our streams and with Kafka Streams, and checks the results of both
// against SQL.
import { mkdtempDisposable } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { until } from '../../tools/interop/brokers.ts'
import { answersTo, closedBy, differences, resultsIn } from '../../tools/interop/nexmark/answers.ts'
import { generate, type Kind, type NexmarkEvent, write } from '../../tools/interop/nexmark/events.ts'
import type { Query } from '../../tools/interop/nexmark/queries.ts'
import { classpath, fetchPeer, whatIs } from '../../tools/interop/peers.ts'
import { pathOf, Worker } from '../../tools/interop/programs.ts'
import type { Options } from '../rig/options.ts'
import { more, type Row } from '../rig/results.ts'
import { inRounds, turnsOf } from '../rig/rounds.ts'
import { cpuSecondsOf, Servers } from '../rig/servers.ts'
import { ours } from '../rig/sides.ts'

/** With less, Kafka Streams drops records from the windows of queries 5 and 7. */
const apacheGraceSeconds = 60

export const method = `Four queries read a backlog of four partitions with exactly-once, beside Kafka Streams 3.9. Each round is a new application in the same
process, and includes its shutdown. Before the rounds, each side repeats the query until a pass is no more than 5 % faster than the best so
far. The benchmark fails unless every pass of both sides gives the rows that SQLite computes.

Vivarium's grace period is one second. Kafka Streams gets an hour for joins and ${apacheGraceSeconds} s for windows, because its tasks drift apart on a
backlog, and with a short grace period it drops the slower tasks' records behind a repartition as late. So it keeps more state. It also never
emits the last windows of queries 5 and 7, which spares it some work, and only the first two of their five minutes are compared. The bids
are spread evenly over the partitions, because otherwise it would need a still longer grace period.`

interface Input {
  readonly queries: readonly Query[]
  readonly topics: readonly Kind[]
  readonly events: number
}

/** Only 8 % of all events are persons and auctions, so their queries need more events. */
const inputs: readonly Input[] = [
  { queries: [3, 8], topics: ['person', 'auction'], events: 3_000_000 },
  { queries: [5, 7], topics: ['bid'], events: 600_000 },
]
const eventsPerSecond = 2_000
const partitions = 4
const maxWarmUps = 6
/** Windows that end this close to the last event may stay open, and are not compared. */
const openTailMs = (2 * apacheGraceSeconds + 60) * 1000
/** An application has finished if it has read everything, and has not written for this long. */
const quietMs = 2_000
const longestPassMs = 600_000
const titleOf = (query: Query) => `Nexmark query ${query}`

export async function* measure(options: Options): AsyncGenerator<Row> {
  for (const input of inputs) {
    const queries = input.queries.filter(query => options.isWanted(titleOf(query)))
    if (queries.length > 0) yield* measureOn({ ...input, queries }, options)
  }
}

async function* measureOn(input: Input, options: Options): AsyncGenerator<Row> {
  await using servers = new Servers(ours, { deletesSoon: false })
  const [broker] = await servers.startCluster(1)
  const bootstrapServers = `127.0.0.1:${broker!.plain}`
  await using cluster = new Cluster({ bootstrapServers })
  const { answers, records, closedMs } = await fill(cluster, input)
  await using state = await mkdtempDisposable(join(tmpdir(), 'bench-nexmark-'))
  await using stack = new AsyncDisposableStack()
  const sides = options.sides
    .filter(({ name }) => name === 'ours' || name === 'apache')
    .map(({ name }) => ({ name, worker: stack.use(startWorker(name, bootstrapServers, state.path)) }))
  let passes = 0
  for (const query of input.queries) {
    const expected = closedBy(closedMs, answers.get(query)!)
    const pass = async ({ name, worker }: (typeof sides)[number]) => {
      const id = `pass${++passes}`
      const { cpuSeconds, results } = await runPass(cluster, worker, query, id, input.topics)
      const { missing, surplus } = differences(expected, closedBy(closedMs, results))
      if (missing.length > 0 || surplus.length > 0)
        throw new Error(
          `${titleOf(query)}: ${name} lacks ${missing.length} of ${expected.length} rows, and has ${surplus.length} wrong ones`,
        )
      return [more(titleOf(query), 'records/CPU s', records / cpuSeconds)]
    }
    options.coldSides.clear()
    for (const side of sides) {
      if (await warmUp(async () => (await pass(side))[0]!.value)) continue
      options.coldSides.add(side.name)
      options.warn(`${titleOf(query)}: ${side.name} was still getting faster after ${maxWarmUps} passes`)
    }
    yield* await inRounds(options, turnsOf(sides, pass))
  }
}

async function fill(cluster: Cluster, { queries, topics, events: count }: Input) {
  const problem = await fetchPeer('nexmark')
  if (problem !== null) throw new Error(`the download of ${whatIs('nexmark')} failed: ${problem}`)
  const events = await generate(count, eventsPerSecond, topics)
  await new Admin(cluster).createTopics(topics.map(name => ({ name, partitions })))
  await using producer = new Producer(cluster)
  await write(producer, events.map(evenlySpread), 500)
  return {
    answers: answersTo(queries, events),
    records: events.length,
    closedMs: events.at(-1)!.timestampMs - openTailMs,
  }
}

/**
 * Most bids come from one bidder of every hundred, so a hash would fill the partitions unevenly. Kafka Streams
 * reads them at an equal rate, and its tasks would drift apart by more than any grace period within the backlog.
 */
function evenlySpread(event: NexmarkEvent): NexmarkEvent {
  if (event.topic !== 'bid') return event
  return { ...event, partition: Math.floor(Number(event.key) / 100) % partitions }
}

function startWorker(side: string, ...args: string[]): Worker {
  if (side === 'ours') return new Worker(process.execPath, [pathOf('nexmark/instance.ts'), ...args])
  const source = fileURLToPath(new URL('../load/NexmarkLoad.java', import.meta.url))
  const java = ['-Xmx1g', '-cp', classpath('kafka-streams'), source]
  return new Worker('java', [...java, ...args, String(apacheGraceSeconds)])
}

/** Returns whether the rate has stopped rising. */
async function warmUp(measureRate: () => Promise<number>): Promise<boolean> {
  for (let passes = 0, best = 0; passes < maxWarmUps; passes++) {
    const rate = await measureRate()
    if (rate <= best * 1.05) return true
    best = rate
  }
  return false
}

/**
 * Runs a query as the application `id`. Its CPU time counts up to its last progress, and again during its
 * shutdown, which writes the state that has waited in memory.
 */
async function runPass(cluster: Cluster, worker: Worker, query: Query, id: string, topics: readonly Kind[]) {
  const admin = new Admin(cluster)
  await admin.createTopics([{ name: id, partitions }])
  const ownTopics = async () => (await admin.listTopics()).filter(name => name.split('-')[0] === id)
  const cpuAtStart = cpuSecondsOf(`/proc/${worker.pid}`)
  let last = { progress: -1, atMs: performance.now(), cpu: cpuAtStart }
  worker.tell(`${query} ${id}`)
  await until(
    async () => {
      await delay(200)
      if (worker.hasEnded) await worker.stop()
      const read = [...topics, ...(await ownTopics()).filter(name => name.endsWith('-repartition'))]
      const { progress, isCaughtUp } = await progressOf(admin, id, read)
      if (progress !== last.progress)
        last = { progress, atMs: performance.now(), cpu: cpuSecondsOf(`/proc/${worker.pid}`) }
      return isCaughtUp && performance.now() - last.atMs > quietMs
    },
    () => `${titleOf(query)} does not finish`,
    longestPassMs,
  )
  const idleCpu = cpuSecondsOf(`/proc/${worker.pid}`) - last.cpu
  worker.tell('stop')
  await until(
    () => worker.lines.splice(0).includes('stopped'),
    () => `${titleOf(query)} does not shut down`,
  )
  const cpuSeconds = cpuSecondsOf(`/proc/${worker.pid}`) - cpuAtStart - idleCpu
  const results = await resultsIn(cluster, id, query)
  await admin.deleteTopics(await ownTopics())
  return { cpuSeconds, results }
}

/** `progress` grows with every record that an application commits or writes. */
async function progressOf(admin: Admin, id: string, read: readonly string[]) {
  const all = [...read, id].flatMap(topic =>
    Array.from({ length: partitions }, (_, partition) => ({ topic, partition })),
  )
  const [committed, ends] = await Promise.all([
    admin.listConsumerGroupOffsets(id),
    admin.listOffsets(all, 'latest'),
  ])
  const offsetOf = new Map(committed.map(({ topic, partition, offset }) => [`${topic} ${partition}`, offset]))
  return {
    progress: [...committed, ...ends].reduce((sum, { offset }) => sum + offset, 0),
    // The last offset of a repartition topic is a transaction marker.
    isCaughtUp: ends.every(
      ({ topic, partition, offset }) =>
        topic === id || (offsetOf.get(`${topic} ${partition}`) ?? 0) >= offset - 1,
    ),
  }
}
