import { randomBytes } from 'node:crypto'
import { fileURLToPath } from 'node:url'
import { Admin, Cluster, Producer } from '@vivarium/kafka-client'
import { fetchPeer, whatIs } from '../../tools/interop/peers.ts'
import { runWithin } from '../rig/memory-limit.ts'
import type { Options } from '../rig/options.ts'
import { less, type Row } from '../rig/results.ts'
import { inRounds, type Turn } from '../rig/rounds.ts'
import { Servers } from '../rig/servers.ts'
import { ours } from '../rig/sides.ts'

const limitMb = 256
const secondsPerTurn = 8
const program = fileURLToPath(new URL('../load/backlog-programs.ts', import.meta.url))

const largeValue = randomBytes(500_000)
const eventOf = (id: number) =>
  `{"id":${id},"level":"info","service":"checkout","message":"request served","path":"/api/v1/orders","status":200,"ms":${id % 300}}`

/** kafkajs has no other codec than gzip. */
export const backlogs = [
  { name: 'tiny records', count: 6_000_000, compression: 'none', valueOf: () => '0123456789' },
  { name: 'large records', count: 1_800, compression: 'none', valueOf: () => largeValue },
  { name: 'well-compressed records', count: 4_000_000, compression: 'gzip', valueOf: eventOf },
] as const

/** The programs of `backlog-programs.ts` for each row, by column. */
const ways: Readonly<Record<string, Readonly<Record<string, string>>>> = {
  'one record a call': { ours: 'eachRecord', kafkajs: 'kafkajs', Confluent: 'Confluent' },
  'kafkajs API': { ours: 'adapter' },
  ...Object.fromEntries(
    [
      'eachRecord by key',
      'eachRecord, while all calls fail',
      'eachBatch',
      'poll',
      'readTopics',
      'eachJob',
      'stream application',
    ].map(name => [name, { ours: name }]),
  ),
}

export const method = `These rows show the peak of a program's resident memory on a backlog, with default options. Its handler takes 2 ms for three
seconds, and then no time, for ${secondsPerTurn} s in all. Tiny records have 10 bytes, large ones 500 KB, and well-compressed ones are
log lines in JSON with gzip.

Node sizes its heap for a container of ${limitMb} MB, and a program is killed when its resident memory exceeds that. **${limitMb} MB in the table
means that the program ran out of memory.** The figures include about 50 MB of Node's executable, which a cgroup could reclaim.`

export async function fill(
  cluster: Cluster,
  topic: string,
  partitions: number,
  { count, compression, valueOf: contentOf }: (typeof backlogs)[number],
): Promise<void> {
  await new Admin(cluster).createTopics([{ name: topic, partitions }])
  await using producer = new Producer(cluster, { compression })
  // One partition after another, so that the batches are full.
  for (let id = 0; id < count; id++) {
    const partition = Math.floor((id * partitions) / count)
    producer.add(topic, partition, `${id % 1_000}`, contentOf(id), Date.now())
    if (producer.bufferedBytes > 16_000_000) await producer.flush()
  }
}

export async function* measure(options: Options): AsyncGenerator<Row> {
  const topics = backlogs.flatMap(backlog =>
    [6, 600].map(partitions => {
      const nameOf = (way: string) => `${backlog.name}, ${partitions} partitions: ${way}`
      const rows = Object.entries(ways).map(([way, programs]) => ({ name: nameOf(way), programs }))
      return { backlog, partitions, rows: rows.filter(({ name }) => options.isWanted(name)) }
    }),
  )
  if (topics.every(({ rows }) => rows.length === 0)) return
  const needsConfluent = topics.some(({ rows }) => rows.some(({ programs }) => 'Confluent' in programs))
  const problem = needsConfluent ? await fetchPeer('confluent-client') : null
  if (problem !== null) throw new Error(`the download of ${whatIs('confluent-client')} failed: ${problem}`)
  await using servers = new Servers(ours)
  const [ports] = await servers.startCluster(1)
  const broker = `127.0.0.1:${ports!.plain}`
  await using cluster = new Cluster({ bootstrapServers: broker })
  for (const [index, { backlog, partitions, rows }] of topics.entries()) {
    const topic = `backlog-${index}`
    if (rows.length > 0) await fill(cluster, topic, partitions, backlog)
    for (const { name, programs } of rows) {
      const turns: Record<string, Turn> = {}
      for (const [column, client] of Object.entries(programs))
        turns[column] = async () => {
          const args = [program, client, broker, topic, `${backlog.count}`, `${secondsPerTurn}`]
          return [less(name, 'MB', Number((await runWithin(limitMb, args)) ?? limitMb))]
        }
      yield* await inRounds(options, turns)
    }
  }
}
