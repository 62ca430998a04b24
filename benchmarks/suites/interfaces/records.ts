// `vivarium produce` and `vivarium consume`, beside kcat.
import { DistantLink } from '../../rig/distant-link.ts'
import type { Options } from '../../rig/options.ts'
import type { Row } from '../../rig/results.ts'
import { Servers } from '../../rig/servers.ts'
import { ours } from '../../rig/sides.ts'
import { create } from '../../rig/topics.ts'
import {
  commands,
  compare,
  kcatFrom,
  kcatInto,
  scratchFolder,
  shell,
  vivarium,
  writeEvents,
} from './workloads.ts'

export const lineBytes = 100
export const roundTripMs = 100
/** A word that one event in a thousand contains. */
export const rareWord = 'abcd'

/** A file of lines, a topic that holds them, and a topic to write them to. */
export interface Lines {
  readonly count: number
  readonly file: string
  readonly filled: string
  readonly written: string
}

export async function prepareLines(
  folder: string,
  port: number,
  brokers: number,
  count: number,
): Promise<Lines> {
  const [filled, written] = [`filled-${count}`, `written-${count}`]
  const file = await writeEvents(folder, count, lineBytes)
  await create(
    port,
    brokers,
    [filled, written].map(name => ({ name, partitions: 1 })),
  )
  await shell(`${kcatInto(`127.0.0.1:${port}`, filled)} <${file}`)
  return { count, file, filled, written }
}

export async function* measure(options: Options): AsyncGenerator<Row> {
  await using folder = await scratchFolder()
  await using link = await DistantLink.listen()
  await using servers = new Servers(ours, { deletesSoon: false })
  // The second listener is that of the distant clients, so the near ones need not pass through the proxy.
  const [ports] = await servers.startCluster(1, (_, { plain, tls: second }) => {
    link.target = second
    return [
      `listeners=NEAR://127.0.0.1:${plain},FAR://127.0.0.1:${second}`,
      `advertised.listeners=NEAR://127.0.0.1:${plain},FAR://${link.address}`,
      'listener.security.protocol.map=NEAR:PLAINTEXT,FAR:PLAINTEXT',
      'inter.broker.listener.name=NEAR',
    ]
  })
  link.roundTripMs = roundTripMs
  const near = `127.0.0.1:${ports!.plain}`
  const produce =
    (broker: string) =>
    ({ file, written }: Lines) =>
      commands({
        ours: `${vivarium} produce ${written} --bootstrap-server ${broker} <${file}`,
        kcat: `${kcatInto(broker, written)} <${file}`,
      })
  const consume =
    (flags: string, kcatFlags: string) =>
    ({ filled, count }: Lines) =>
      commands({
        ours: `${vivarium} consume ${filled} --bootstrap-server ${near} --until-end ${flags}`,
        kcat: `${kcatFrom(near, filled, count)} ${kcatFlags}`,
      })
  const template = String.raw`'%p %o %T %k: %s\n'`

  yield* compare(options, {
    size: [10_000, 'lines'],
    prepare: count => prepareLines(folder.path, ports!.plain, 1, count),
    workloads: {
      produce: produce(near),
      'produce at a distance': produce(link.address),
      consume: consume('', ''),
      'consume as JSON': consume('--json', '-J'),
      'consume with a template': consume(`--format ${template}`, `-f ${template}`),
      'consume with a filter': consume(`--raw --filter ${rareWord}`, `| grep -ci ${rareWord}`),
    },
  })
}
