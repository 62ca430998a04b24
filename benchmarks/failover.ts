// How long writes stall after `kill -9` of a broker, with default settings of brokers and producers.
import { setTimeout as delay } from 'node:timers/promises'
import { fileURLToPath } from 'node:url'
import { Cluster } from '@vivarium/kafka-client'
import { classpath, fetchPeer, program } from '../tools/interop/peers.ts'
import { LineProgram } from './line-program.ts'
import { type Figure, isNamed, less, type Options } from './results.ts'
import { inTurn, type Kind, logging, Servers } from './servers.ts'
import { create } from './topics.ts'

const topic = 'steady'
const partitions = 12
const victims = ['a broker', 'the controller'] as const

const source = (name: string) => fileURLToPath(new URL(`producers/${name}`, import.meta.url))
const producers: Readonly<Record<string, readonly [string, ...string[]]>> = {
  Java: ['java', logging, '-cp', classpath('apache-3.9'), source('SteadyProducer.java')],
  librdkafka: [program('python', 'bin', 'python'), source('steady_producer.py')],
  Vivarium: [process.execPath, '--conditions=source', source('steady-producer.ts')],
}

function nameOf(victim: string): string {
  return `failover, kill -9 of ${victim}`
}

export async function compareFailovers(
  figures: Record<Kind, Figure[]>,
  { rounds, only }: Options,
): Promise<void> {
  const wanted = victims.filter(victim => isNamed(nameOf(victim), only))
  if (wanted.length === 0) return
  const missing = await fetchPeer('python')
  if (missing !== null) throw new Error(`cannot install librdkafka's producer: ${missing}`)
  for (const kind of inTurn(rounds)) figures[kind].push(...(await measureFailovers(kind, wanted)))
}

async function measureFailovers(kind: Kind, wanted: readonly (typeof victims)[number][]): Promise<Figure[]> {
  await using servers = new Servers(kind)
  const zookeeper = await servers.startZooKeeper(1)
  const ports = await servers.startBrokers(3, zookeeper.ports)
  const bootstrapServers = ports.map(({ plain }) => `127.0.0.1:${plain}`).join()
  const figures: Figure[] = []
  for (const [round, victim] of wanted.entries()) {
    // A new topic, because the last victim leads nothing of the old one.
    const name = `${topic}-${round}`
    await create(ports[0]!.plain, 3, [{ name, partitions }])
    await using running = new AsyncDisposableStack()
    const started = new Map<string, LineProgram>()
    for (const [client, [command, ...args]] of Object.entries(producers))
      started.set(
        client,
        running.use(await LineProgram.start(command, [...args, bootstrapServers, name, partitions])),
      )
    const controller = await controllerOf(bootstrapServers)
    const id = victim === 'the controller' ? controller : (controller + 1) % 3
    await delay(2_000)
    await servers.stopBroker(id, 'SIGKILL')
    await delay(3_000)
    const stalls = [...started].map(async ([client, producer]) =>
      less(`${nameOf(victim)}: longest write, ${client}`, 'ms', Number(await producer.ask('stop'))),
    )
    figures.push(...(await Promise.all(stalls)))
    if (round < wanted.length - 1) servers.startBroker(id)
  }
  return figures
}

export async function controllerOf(bootstrapServers: string): Promise<number> {
  await using cluster = new Cluster({ bootstrapServers })
  await cluster.refresh([])
  return cluster.controllerId
}
