// How long writes stall after `kill -9` of a broker, with default settings of brokers and producers.
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Cluster } from '@vivarium/kafka-client'
import { classpath, fetchPeer, program } from '../../tools/interop/peers.ts'
import { LineProgram } from '../load/line-program.ts'
import type { Options } from '../rig/options.ts'
import { type Figure, less, type Row } from '../rig/results.ts'
import { isMainWorkload } from '../rig/results-page.ts'
import { inRounds, turnsOf } from '../rig/rounds.ts'
import { logging, Servers } from '../rig/servers.ts'
import { type Side, withoutKraft } from '../rig/sides.ts'
import { create } from '../rig/topics.ts'

const topic = 'steady'
const partitions = 12
const victims = ['a broker', 'the controller'] as const

const source = (name: string) => fileURLToPath(new URL(`../load/producers/${name}`, import.meta.url))
const producers: Readonly<Record<string, readonly [string, ...string[]]>> = {
  Java: ['java', logging, '-cp', classpath('apache-3.9'), source('SteadyProducer.java')],
  librdkafka: [program('python', 'bin', 'python'), source('steady_producer.py')],
  Vivarium: [process.execPath, source('steady-producer.ts')],
}

function nameOf(victim: string): string {
  return `failover, kill -9 of ${victim}`
}

export async function* compareFailovers(options: Options): AsyncGenerator<Row> {
  for (const victim of victims.filter(one => options.isWanted(nameOf(one)))) {
    const missing = (await fetchPeer('python')) ?? (await fetchPeer('apache-3.9'))
    if (missing !== null) throw new Error(`cannot install the producers of Java and librdkafka: ${missing}`)
    const sides = isMainWorkload(nameOf(victim)) ? options.sides : withoutKraft(options.sides)
    yield* await inRounds(
      options,
      turnsOf(sides, side => measureFailover(side, victim)),
    )
  }
}

async function measureFailover(side: Side, victim: (typeof victims)[number]): Promise<Figure[]> {
  await using servers = new Servers(side)
  const ports = await servers.startCluster(3)
  const bootstrapServers = ports.map(({ plain }) => `127.0.0.1:${plain}`).join()
  await create(ports[0]!.plain, 3, [{ name: topic, partitions }])
  await using running = new AsyncDisposableStack()
  const started = new Map<string, LineProgram>()
  for (const [client, [command, ...args]] of Object.entries(producers))
    started.set(
      client,
      running.use(await LineProgram.start(command, [...args, bootstrapServers, topic, partitions])),
    )
  // With KRaft, the metadata names a random broker as the controller, and no broker really is.
  const controller = await controllerOf(bootstrapServers)
  await delay(2_000)
  await servers.stopBroker(victim === 'the controller' ? controller : (controller + 1) % 3, 'SIGKILL')
  await delay(3_000)
  const stalls = [...started].map(async ([client, producer]) =>
    less(`${nameOf(victim)}: longest write, ${client}`, 'ms', Number(await producer.ask('stop'))),
  )
  return await Promise.all(stalls)
}

export async function controllerOf(bootstrapServers: string): Promise<number> {
  await using cluster = new Cluster({ bootstrapServers })
  await cluster.refresh([])
  return cluster.controllerId
}
