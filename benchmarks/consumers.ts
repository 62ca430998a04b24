// Consumers at the end of a log, with franz-go and three brokers: many groups at once, and one that fetches from a follower.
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
  settingsOf?: (broker: number) => string[]
  /** Flags of the load program, given the leader of the first partition. */
  flagsOf: (leader: number) => string[]
  measure: (name: string, load: Load) => Promise<Figure[]>
}

const brokers = 3
const topic = 'events'

const workloads: readonly Workload[] = [
  { name: 'fan-out to 10 groups, 100 partitions', partitions: 100, flagsOf: () => ['-groups=10'], measure },
  ...['the leader', 'a follower'].map(
    (replica, distance): Workload => ({
      name: `lone record, fetched from ${replica}`,
      partitions: 1,
      settingsOf: id => [
        `broker.rack=${id}`,
        'replica.selector.class=org.apache.kafka.common.replica.RackAwareReplicaSelector',
      ],
      flagsOf: leader => [`-rack=${(leader + distance) % brokers}`],
      measure: async (name, load) => [less(`${name}: median`, 'ms', (await load(1, 5)).p50Ms)],
    }),
  ),
]

export async function compareConsumers(figures: Record<Kind, Figure[]>, options: Options): Promise<void> {
  for (const workload of workloads.filter(({ name }) => isNamed(name, options.only))) {
    await using running = new AsyncDisposableStack()
    const loads = {} as Record<Kind, Load>
    for (const kind of kinds) {
      const servers = running.use(new Servers(kind, { deletesSoon: false }))
      loads[kind] = applicationLoad(servers, running.use(await start(servers, workload)), 'none')
      await warm(servers, workload.name, loads[kind], options)
    }
    for (const kind of inTurn(options.rounds))
      figures[kind].push(...(await workload.measure(workload.name, loads[kind])))
  }
}

async function start(servers: Servers, { partitions, settingsOf, flagsOf }: Workload): Promise<LineProgram> {
  const zookeeper = await servers.startZooKeeper(1)
  const port = (await servers.startBrokers(brokers, zookeeper.ports, settingsOf))[0]!.plain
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
