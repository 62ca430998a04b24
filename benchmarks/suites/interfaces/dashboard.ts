// The dashboard's search, export and import on the cluster of `vivarium up`, beside kcat.
import { startCluster } from '../../rig/local-cluster.ts'
import type { Options } from '../../rig/options.ts'
import type { Row } from '../../rig/results.ts'
import { prepareLines, rareWord } from './records.ts'
import { compare, kcatFrom, kcatInto, type Sides, scratchFolder, shell, timed } from './workloads.ts'

const brokers = 3

export async function* measure(options: Options): AsyncGenerator<Row> {
  await using stack = new AsyncDisposableStack()
  const folder = stack.use(await scratchFolder()).path
  let starting: ReturnType<typeof startCluster> | undefined

  yield* compare(options, {
    size: [10_000, 'lines'],
    async prepare(count) {
      starting ??= startCluster(stack)
      const { bootstrapServers: broker, origin } = await starting
      const lines = await prepareLines(folder, Number(broker.split(':')[1]), brokers, count)
      return {
        ...lines,
        broker,
        topics: `${origin}/api/topics`,
        print: kcatFrom(broker, lines.filled, count),
      }
    },
    workloads: {
      'dashboard: search': ({ topics, filled, print }) =>
        beside(
          `'${topics}/${filled}/messages?download=true&search=${rareWord}'`,
          `${print} | grep -ci ${rareWord}`,
        ),
      'dashboard: export': ({ topics, filled, print }) =>
        beside(`'${topics}/${filled}/export?as=jsonl'`, `${print} -J`),
      'dashboard: import': ({ topics, written, file, broker }) =>
        beside(
          `-X POST -H 'content-type: application/octet-stream' -T ${file} '${topics}/${written}/import?as=lines'`,
          `${kcatInto(broker, written)} <${file}`,
        ),
    },
  })
}

/** Reports no memory, which would be that of curl. */
function beside(request: string, kcatLine: string): Sides {
  return {
    ours: () => timed(() => shell(`curl --silent --show-error --fail --noproxy '*' ${request}`)),
    kcat: () => timed(() => shell(kcatLine)),
  }
}
