// Consumers at the end of a log, with franz-go and three brokers: many groups at once, and one that fetches
// from a follower.
import { Cluster } from '@vivarium/kafka-client'
import { applicationLoad, measure, warm } from './applications.ts'
import { LineProgram } from './line-program.ts'
import { compileApplicationLoad } from './load-program.ts'
import { type Figure, isNamed, less, type Options } from './results.ts'
import { inTurn, type Kind, kinds, Servers } from './servers.ts'
import { create } from './topics.ts'

type Load = ReturnType<typeof applicationLoad>

interface Workload {
  name: string
  partitions: number
  /** Flags of the load program, given the leader of the first partition. */
  flagsOf: (leader: number) => string[]
  measure: (name: string, load: Load) => Promise<Figure[]>
}

const brokers = 3

const clusters: readonly { settingsOf?: (broker: number) => string[]; workloads: readonly Workload[] }[] = [
  {
    workloads: [
      {
        name: 'fan-out to 10 groups, 100 partitions',
        partitions: 100,
        flagsOf: () => ['-groups=10'],
        measure,
      },
    ],
  },
  {
    settingsOf: id => [
      `broker.rack=${id}`,
      'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector',
    ],
    workloads: ['the leader', 'a follower'].map((replica, distance) => ({
      name: `lone record, fetched from ${replica}`,
      partitions: 1,
      flagsOf: leader => [`-rack=${(leader + distance) % brokers}`],
      measure: async (name, load) => [less(`${name}: median`, 'ms', (await load(1, 5)).p50Ms)],
    })),
  },
]

export async function compareConsumers(figures: Record<Kind, Figure[]>, options: Options): Promise<void> {
  for (const { settingsOf, workloads } of clusters) {
    const wanted = workloads.filter(({ name }) => isNamed(name, options.only))
    if (wanted.length === 0) continue
    await using ours = new Servers('ours', { deletesSoon: false })
    await using apache = new Servers('apache', { deletesSoon: false })
    const servers = { ours, apache }
    const ports = { ours: 0, apache: 0 }
    for (const kind of kinds) {
      const zookeeper = await servers[kind].startZooKeeper(1)
      ports[kind] = (await servers[kind].startBrokers(brokers, zookeeper.ports, settingsOf))[0]!.plain
    }
    for (const [index, workload] of wanted.entries()) {
      await using programs = new AsyncDisposableStack()
      const loads = {} as Record<Kind, Load>
      for (const kind of kinds) {
        const program = programs.use(await start(ports[kind], `events-${index}`, workload))
        loads[kind] = applicationLoad(servers[kind], program, 'none')
        await warm(servers[kind], workload.name, loads[kind], options)
      }
      for (const kind of inTurn(options.rounds))
        figures[kind].push(...(await workload.measure(workload.name, loads[kind])))
    }
  }
}

async function start(port: number, topic: string, { partitions, flagsOf }: Workload): Promise<LineProgram> {
  await create(port, brokers, [{ name: topic, partitions }])
  const bootstrapServers = `127.0.0.1:${port}`
  await using cluster = new Cluster({ bootstrapServers })
  const { leader } = (await cluster.refresh([topic]))[0]!.partitions[0]!
  return LineProgram.start(compileApplicationLoad(), [
    '-producers=1',
    ...flagsOf(leader),
    bootstrapServers,
    topic,
  ])
}
