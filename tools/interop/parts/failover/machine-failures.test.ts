// Measures how long writes with acks=all pause when one of three machines fails or restarts. Each machine has
// a ZooKeeper server and a broker, and servers and clients have their default settings. Prints a table.
//
//   FAULTS=kill,freeze  the faults to cause; by default all: kill, power, freeze, cut, restart
//   RUNS=20             runs of each fault on the machine with the ZooKeeper leader and the controller (1)
//   OTHER_RUNS=3        runs of each fault on another machine (1)
//   APACHE_RUNS=1       runs of each fault with Apache's servers, on the machine with both roles (0)
//   SLOW_RUNS=1         how many of our runs keep a silent machine down until Java's client and librdkafka
//                       have resumed too, which takes up to a minute (0). They write in all runs
import assert from 'node:assert/strict'
import { loadavg } from 'node:os'
import { after, test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { type Client, clients, Load } from '../../load/load.ts'
import { without } from '../../peers.ts'
import { get } from '../../site/definitions.ts'
import { becomeOperator, NamespaceSite } from '../../site/site.ts'
import { type Machine, type Servers, ThreeMachines } from '../../site/three-machines.ts'

const skip = becomeOperator() || without('apache-3.9', 'python')
const { FAULTS, RUNS = 1, OTHER_RUNS = 1, APACHE_RUNS = 0, SLOW_RUNS = 0 } = process.env

const promisedMs = 3_000
/**
 * A limit that is generous enough for a busy machine, but below every timeout that would end an outage
 * without fast failover.
 */
const generousMs = 9_000
const staleDnsMs = 30_000
/** Writes per second of each client. At this rate, a client writes to every partition within `exposureMs`. */
const rate = 25
const exposureMs = 1_000
const ours = 'kafka-client'

interface Fault {
  readonly title: string
  /** Whether the machine closes no connection. */
  readonly isSilent: boolean
  /** Resolves when the measured period ends, to the function that brings the machine back. */
  cause(machine: Machine, servers: Servers): Promise<() => unknown>
}

function boot({ zookeeper, broker }: Machine): void {
  zookeeper.start()
  broker.start()
}

// A frozen or isolated machine returns by a restart. If its servers simply continued, they would prove the
// suspicion false, and the next run would have to wait for the backoff.
const faults: Readonly<Record<string, Fault>> = {
  kill: {
    title: 'kill',
    isSilent: false,
    async cause(machine) {
      await machine.host.kill()
      return () => boot(machine)
    },
  },
  power: {
    title: 'power loss',
    isSilent: true,
    async cause({ host }) {
      await host.powerOff()
      return () => host.powerOn()
    },
  },
  freeze: {
    title: 'freeze',
    isSilent: true,
    async cause(machine) {
      machine.host.freeze()
      return () => machine.host.kill().then(() => boot(machine))
    },
  },
  cut: {
    title: 'network cut',
    isSilent: true,
    async cause(machine) {
      const reconnect = machine.host.firewall()
      return async () => {
        await machine.host.kill()
        reconnect()
        boot(machine)
      }
    },
  },
  restart: {
    title: 'graceful restart, 30 s of stale DNS',
    isSilent: false,
    async cause(machine, servers) {
      const { host, zookeeper, broker } = machine
      await broker.stop()
      await zookeeper.stop()
      const updateDns = host.readdressWithStaleDns()
      boot(machine)
      await sleep(staleDnsMs)
      if (servers === 'ours') {
        const response = await get(host.address, 7011, '/ready', null)
        assert.equal(response.status, 503, 'the broker is ready although no peer can reach it')
      }
      updateDns()
      await broker.untilReady()
      return () => {}
    },
  },
}

const chosen = (FAULTS?.split(',') ?? Object.keys(faults)).map(
  name => faults[name] ?? assert.fail(`FAULTS names ${name}. Choose from: ${Object.keys(faults).join(', ')}`),
)

interface Series {
  readonly servers: Servers
  readonly fault: Fault
  readonly hasLeaders: boolean
  /** The longest write of each run. */
  readonly pausesMs: Record<Client, number[]>
  /** The load average at the end of each run. */
  readonly loads: number[]
}

const results: Series[] = []

async function measure(cluster: ThreeMachines, load: Load, series: Series, run: number): Promise<void> {
  const { servers, fault, hasLeaders, pausesMs } = series
  const withLeaders = await cluster.gatherLeaders()
  const victim = hasLeaders ? withLeaders : cluster.machines.filter(one => one !== withLeaders)[run % 2]!
  await cluster.spreadLeaders()
  // Wait until all clients have found the leaders. The wait varies, so that the fault hits a different phase
  // of the heartbeat interval in each run.
  const calmMs = Date.now() + exposureMs + ((run * 137) % 300)
  await Promise.all(clients.map(client => load.longestWriteMs(client, calmMs, calmMs)))

  const fromMs = Date.now()
  const bringBack = await fault.cause(victim, servers)
  const toMs = Date.now() + exposureMs
  const awaitsAll = !fault.isSilent || servers === 'apache' || run < Number(SLOW_RUNS)
  const figures: string[] = []
  for (const client of awaitsAll ? clients : ([ours] as const)) {
    pausesMs[client].push(await load.longestWriteMs(client, fromMs, toMs))
    figures.push(`${client} ${seconds(pausesMs[client].at(-1)!)} s`)
  }
  series.loads.push(loadavg()[0]!)
  console.log(`${servers}, ${fault.title}, ${victim.host.name}, run ${run + 1}: ${figures.join(', ')}`)
  if (servers === 'ours' && pausesMs[ours].at(-1)! > promisedMs) printLogsSince(fromMs, cluster)

  if (victim.broker.pid === null || fault.isSilent) await cluster.unregister(victim)
  await bringBack()
  await cluster.untilWhole()
}

/** Prints the first lines that each server has logged after a fault, to explain a slow run. */
function printLogsSince(fromMs: number, { machines }: ThreeMachines): void {
  const timeOf = (line: string) =>
    Date.parse(/^\[?([\d-]+ [\d:]+,\d+)/.exec(line)?.[1]?.replace(',', '.') ?? '')
  for (const { name, log } of machines.flatMap(({ zookeeper, broker }) => [zookeeper, broker])) {
    const lines = log.split('\n').filter(line => timeOf(line) >= fromMs)
    console.log([`---- ${name}`, ...lines.slice(0, 30)].join('\n'))
  }
}

const seconds = (ms: number) => (ms / 1000).toFixed(1)

/** The median, and the range if there are several figures. */
function summaryOf(figures: readonly number[], format: (figure: number) => string): string {
  const sorted = figures.toSorted((a, b) => a - b).map(format)
  if (sorted.length <= 1) return sorted[0] ?? 'not measured'
  return `${sorted[Math.floor(sorted.length / 2)]} (${sorted[0]} to ${sorted.at(-1)})`
}

after(() => {
  if (results.length === 0) return
  const head = ['servers', 'fault', 'machine', 'kafka-client within 3 s', ...clients, 'load average']
  const rows = results.map(({ servers, fault, hasLeaders, pausesMs, loads }) => [
    servers,
    fault.title,
    hasLeaders ? 'ZooKeeper leader and controller' : 'another',
    `${pausesMs[ours].filter(ms => ms <= promisedMs).length} of ${pausesMs[ours].length}`,
    ...clients.map(client => summaryOf(pausesMs[client], seconds)),
    summaryOf(loads, load => load.toFixed(1)),
  ])
  const lines = [head, head.map(() => '---'), ...rows].map(cells => `| ${cells.join(' | ')} |`)
  console.log(['Longest write in seconds: median (range)', '', ...lines].join('\n'))
})

const plans = {
  ours: [
    { hasLeaders: true, runs: Number(RUNS) },
    { hasLeaders: false, runs: Number(OTHER_RUNS) },
  ],
  apache: [{ hasLeaders: true, runs: Number(APACHE_RUNS) }],
}

for (const servers of ['ours', 'apache'] as const) {
  const plan = plans[servers].filter(({ runs }) => runs > 0)
  const options = { skip: skip || (plan.length === 0 && 'no runs were asked for') }
  test(`writes resume when one of three machines fails or restarts (${servers})`, options, async () => {
    await using site = await NamespaceSite.start()
    const cluster = await ThreeMachines.start(site, servers)
    await using load = new Load(cluster.bootstrapServers, 'orders', rate)
    for (const fault of chosen)
      for (const { hasLeaders, runs } of plan) {
        const pausesMs = { Java: [], librdkafka: [], 'kafka-client': [] }
        const series = { servers, fault, hasLeaders, pausesMs, loads: [] }
        results.push(series)
        for (let run = 0; run < runs; run++) await measure(cluster, load, series, run)
      }
    if (servers === 'apache') return
    // A full measurement must stay within `promisedMs` in 19 of 20 runs. A short measurement only shows that
    // recovery did not wait for a timeout.
    const limitMs = Number(RUNS) >= 20 ? promisedMs : generousMs
    for (const { fault, pausesMs } of results) {
      const slow = pausesMs[ours].filter(ms => ms > limitMs)
      assert.ok(
        slow.length <= pausesMs[ours].length / 20,
        `${fault.title}: ${slow.map(seconds).join(', ')} s`,
      )
    }
  })
}
