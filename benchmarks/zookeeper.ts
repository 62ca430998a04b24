import { type Figure, less, more, type Options } from './results.ts'
import { inTurn, type Kind, kinds, modeOf, Servers, until } from './servers.ts'
import { warmUp } from './warm-up.ts'
import { type Load, load } from './zookeeper-load.ts'

const pipelined = { connections: 8, window: 64 }
const read = { op: 'read', ...pipelined } as const
const write = { op: 'write', ...pipelined } as const
const single = { op: 'write', connections: 1, window: 1 } as const

/**
 * Measures a single server of each side, then an ensemble of three. Both sides run at the same time and are
 * loaded in turn, because a shared machine may be twice as fast a minute later.
 */
export async function measure({ rounds }: Options): Promise<Record<Kind, Figure[]>> {
  const figures: Record<Kind, Figure[]> = { ours: [], apache: [] }
  await measureOne(figures, rounds)
  await measureThree(figures, rounds)
  for (const kind of inTurn(rounds)) figures[kind].push(...(await measureStarts(kind)))
  return figures
}

function warm(servers: Servers, port: number, what: Load): Promise<void> {
  return warmUp(servers, what.op, async () => {
    const { cpu, operations } = await load(port, servers.pids, { ...what, seconds: 1 })
    return { cpu, requests: operations }
  })
}

async function measureOne(figures: Record<Kind, Figure[]>, rounds: number): Promise<void> {
  await using ours = new Servers('ours')
  await using apache = new Servers('apache')
  const servers = { ours, apache }
  const ports = { ours: 0, apache: 0 }
  for (const kind of kinds) {
    const started = await servers[kind].startZooKeeper(1)
    ports[kind] = started.ports[0]!
    for (const what of [read, write]) await warm(servers[kind], ports[kind], what)
  }
  for (const kind of inTurn(rounds)) {
    const { pids } = servers[kind]
    for (const [name, what] of [
      ['reads', read],
      ['durable writes', write],
    ] as const) {
      const { operations, seconds, cpu } = await load(ports[kind], pids, { ...what, seconds: 2 })
      figures[kind].push(
        more(`one server: ${name}, pipelined`, '1/s', operations / seconds),
        less(`one server: CPU of ${name}`, 'µs', cpu / operations),
      )
    }
    figures[kind].push(less('one server: memory under load (PSS)', 'MB', servers[kind].memoryMb()))
  }
}

async function measureThree(figures: Record<Kind, Figure[]>, rounds: number): Promise<void> {
  await using ours = new Servers('ours')
  await using apache = new Servers('apache')
  const servers = { ours, apache }
  const ports: Record<Kind, number[]> = { ours: [], apache: [] }
  const leader = { ours: 0, apache: 0 }
  const loadLeader = (kind: Kind, what: Load) => load(ports[kind][leader[kind]]!, servers[kind].pids, what)
  for (const kind of kinds) {
    const started = await servers[kind].startZooKeeper(3)
    ports[kind] = started.ports
    leader[kind] = (await Promise.all(ports[kind].map(modeOf))).indexOf('leader')
    await warm(servers[kind], ports[kind][leader[kind]]!, write)
  }
  for (const kind of inTurn(rounds)) {
    const many = await loadLeader(kind, { ...write, seconds: 2 })
    const one = await loadLeader(kind, { ...single, seconds: 2 })
    figures[kind].push(
      more('three servers: writes through the leader, pipelined', '1/s', many.operations / many.seconds),
      less('three servers: CPU of a write, all three', 'µs', many.cpu / many.operations),
      less('three servers: one write at a time, median', 'µs', one.p50),
      less('three servers: one write at a time, 99th percentile', 'µs', one.p99),
      less('three servers: memory under load (PSS)', 'MB', servers[kind].memoryMb()),
    )
  }
}

async function measureStarts(kind: Kind): Promise<Figure[]> {
  await using lone = new Servers(kind)
  const one = less('one server: start', 'ms', (await lone.startZooKeeper(1)).startMs)
  await using servers = new Servers(kind)
  const { ports, startMs } = await servers.startZooKeeper(3)
  const leader = (await Promise.all(ports.map(modeOf))).indexOf('leader')
  await load(ports[leader]!, [], { ...write, seconds: 2 })
  await servers.quiet()
  servers.kill(leader)
  const killedMs = performance.now()
  const others = ports.filter((_, index) => index !== leader)
  await until(async () => (await Promise.all(others.map(modeOf))).includes('leader'))
  const failover = less('three servers: another leads after kill -9', 'ms', performance.now() - killedMs)
  return [one, less('three servers: start', 'ms', startMs), failover]
}
