// The commands of operators: backup, restore, mirror, doctor and analyze-logs.
import { spawn } from 'node:child_process'
import { once } from 'node:events'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { Admin, Cluster } from '@vivarium/kafka-client'
import type { Options } from '../../rig/options.ts'
import type { Row } from '../../rig/results.ts'
import { Servers, until } from '../../rig/servers.ts'
import { bareCost, ours } from '../../rig/sides.ts'
import { create } from '../../rig/topics.ts'
import { lines } from '../logs.ts'
import {
  commands,
  compare,
  kcatFrom,
  kcatInto,
  scratchFolder,
  shell,
  timed,
  vivarium,
  writeEvents,
} from './workloads.ts'

const topic = 'events'
const partitions = 6
const recordBytes = 1_000

/** A ZooKeeper server and a broker. */
interface Site extends AsyncDisposable {
  readonly port: number
  readonly broker: string
  /** The options that point a command to both. */
  readonly flags: string
}

export async function* measure(options: Options): AsyncGenerator<Row> {
  await using stack = new AsyncDisposableStack()
  const folder = stack.use(await scratchFolder()).path

  yield* compare(options, {
    size: [2_000, 'records of 1 kB'],
    async prepare(count) {
      const source = stack.use(await startSite())
      const file = await writeEvents(folder, count, recordBytes)
      await load(source, `cat ${file}`)
      const backUp = (place: string) => `${vivarium} backup ${place} ${source.flags} --throttle 100GB`
      await shell(backUp(`${file}.backup`))
      return { count, source, file, backUp, print: kcatFrom(source.broker, topic, count) }
    },
    workloads: {
      backup: ({ backUp, print }) => ({
        ours: () => inNewFolder(backUp),
        [bareCost]: () => inNewFolder(place => `${print} >${place}/copy && sync ${place}/copy`),
      }),
      restore: ({ file }) => ({
        ours: () => onNewSite(({ flags }) => shell(`${vivarium} restore ${file}.backup ${flags}`)),
        [bareCost]: () => onNewSite(target => load(target, `cat ${file}`)),
      }),
      mirror: ({ source, count, print }) => ({
        ours: () => onNewSite(target => mirror(source, target, count)),
        [bareCost]: () => onNewSite(target => load(target, print)),
      }),
    },
  })

  yield* compare(options, {
    size: [10, 'topics'],
    async prepare(count) {
      const site = stack.use(await startSite())
      await create(
        site.port,
        1,
        Array.from({ length: count }, (_, n) => ({ name: `topic-${n}`, partitions: 2 })),
      )
      return site
    },
    workloads: {
      doctor: ({ flags, broker }) =>
        commands({ ours: `${vivarium} doctor ${flags}`, [bareCost]: `kcat -L -b ${broker}` }),
    },
  })

  yield* compare(options, {
    size: [5_000, 'lines'],
    async prepare(count) {
      const file = join(folder, 'zookeeper.log')
      await writeFile(file, lines(count))
      return file
    },
    workloads: {
      'analyze-logs': file =>
        commands({
          ours: `${vivarium} analyze-logs ${file}`,
          [bareCost]: `awk '{ count[$5 $6]++ }' ${file}`,
        }),
    },
  })
}

async function startSite(): Promise<Site> {
  await using stack = new AsyncDisposableStack()
  const servers = stack.use(new Servers(ours, { deletesSoon: false }))
  const { ports } = await servers.startZooKeeper(1)
  const port = (await servers.startBrokers(1, ports))[0]!.plain
  const broker = `127.0.0.1:${port}`
  const flags = `--bootstrap-server ${broker} --zookeeper 127.0.0.1:${ports[0]}`
  return Object.assign(stack.move(), { port, broker, flags })
}

async function onNewSite<T>(work: (site: Site) => Promise<T>): Promise<T> {
  await using site = await startSite()
  return await work(site)
}

async function inNewFolder(lineFor: (folder: string) => string) {
  await using folder = await scratchFolder()
  return await shell(lineFor(folder.path))
}

/** Creates the topic, and fills it with the output of a command line. */
async function load({ port, broker }: Site, line: string) {
  await create(port, 1, [{ name: topic, partitions }])
  return shell(`${line} | ${kcatInto(broker, topic)}`)
}

/** A mirror never ends, so it is timed until the target has all records. */
async function mirror(source: Site, target: Site, count: number) {
  await using stack = new AsyncDisposableStack()
  const cluster = stack.use(new Cluster({ bootstrapServers: target.broker, logger: false }))
  const args = ['mirror', topic, '--source', source.broker, '--bootstrap-server', target.broker]
  const child = spawn(vivarium, args, { stdio: 'ignore' })
  const exit = once(child, 'exit')
  stack.defer(async () => void (child.kill('SIGKILL') && (await exit)))
  const isCopied = async () => {
    const all = (await cluster.refresh([topic]))[0]?.partitions.map((_, partition) => ({ topic, partition }))
    const ends = await new Admin(cluster).listOffsets(all ?? [], 'latest')
    return ends.reduce((sum, { offset }) => sum + offset, 0) >= count
  }
  return await timed(() => until(isCopied, { intervalMs: 25 }))
}
