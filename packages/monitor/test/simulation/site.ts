import type { KafkaBroker } from '@vivarium/broker'
import { Cluster } from '@vivarium/kafka-client'
import { sleep } from '@vivarium/platform'
import { type Age, Chance, type MachineAccess, World } from '@vivarium/simulator'
import type { Transport } from '../../src/alerts/transport.ts'
import type { MonitorConfig } from '../../src/config.ts'
import { Monitor } from '../../src/monitor.ts'
import { broker, logFilesOf, SimulatedProcess, zooKeeperServer } from './processes.ts'

/** Names that plain objects have already, and others that need escaping. */
export const awkwardNames = ['constructor', '__proto__', 'toString', 'hasOwnProperty', 'a b', '<b>"']
const hourMs = 3_600_000
const zonesMs = [0, 0, -5 * hourMs, hourMs, 5.75 * hourMs, 14 * hourMs, -11 * hourMs]

/** A body of Alertmanager's webhook, as far as the checks read it. */
export interface Notification {
  groupKey: string
  status: 'firing' | 'resolved'
  /** The alerts that have changed come first. */
  alerts: {
    status: 'firing' | 'resolved'
    labels: Record<string, string>
    annotations: { summary: string; consequences?: string; impact?: string }
    fingerprint: string
    startsAt: string
  }[]
}

/** An ensemble, three brokers, the monitors and a receiver, each on a simulated machine. */
export class MonitoredSite {
  readonly world: World
  /**
   * Chooses the faults. It is not that of the network and the disks, so a seed keeps its faults when the code
   * changes.
   */
  readonly chance: Chance
  readonly servers: readonly SimulatedProcess[]
  readonly brokers: SimulatedProcess<KafkaBroker>[]
  /** Servers and brokers. */
  readonly members: readonly SimulatedProcess[]
  /** One, or a pair. */
  readonly monitors: readonly SimulatedProcess<Monitor>[]
  /** The receiver's reaction to a post. */
  receiver: 'accepts' | 'fails' | 'hangs' = 'accepts'
  /** The host of a monitor whose posts do not reach the receiver. */
  firewalled: string | null = null
  onNotification: (notification: Notification) => void = () => {}
  heartbeatMs = 0
  readonly events = new Set<string>()
  /** The hosts whose metrics a monitor has requested. */
  readonly scrapedHosts = new Set<string>()
  readonly diary: string[] = []

  /**
   * By default, the seed decides whether the logs come over the network, and whether there are two monitors.
   */
  constructor(
    seed: number,
    {
      isRemote = seed % 3 !== 0,
      isPaired = seed % 2 === 1,
      hasLogs = true,
      discovers = false,
      probesWrites = true,
      brokerSettings = {},
      restartSeconds = undefined as number | undefined,
      age = undefined as Age | undefined,
    } = {},
  ) {
    const world = new World(seed, age)
    const chance = new Chance(~seed)
    this.chance = chance
    this.world = world
    this.servers = [1, 2, 3].map(id =>
      zooKeeperServer(
        id === 1 && chance.happens(0.2) ? chance.pick(awkwardNames.slice(0, 4)) : `server-${id}`,
        id,
        world,
      ),
    )
    this.brokers = [1, 2, 3].map(id => broker(id, world, brokerSettings))
    this.members = [...this.servers, ...this.brokers]
    for (const member of this.members) member.zoneMs = chance.pick(zonesMs)
    for (const member of this.members) member.servesLog = isRemote
    const hosts = isPaired ? ['10.0.5.1', '10.0.5.2'] : ['10.0.5.1']
    const addresses = hosts.map(host => `${host}:9183`)
    const config = { ...this.#configure(chance.happens(0.25), hasLogs), restartSeconds }
    if (discovers) {
      config.brokers = []
      config.otherBrokers = { logAddress: '{host}:9181', metrics: 'http://{host}/metrics' }
    }
    const heartbeat = { url: 'http://heartbeat.invalid/', everySeconds: 5 }
    const alerts = JSON.stringify({ receivers: [{ url: 'http://receiver.invalid/' }], heartbeat })
    this.monitors = hosts.map((host, index) => {
      const monitor = new SimulatedProcess(`monitor-${index + 1}`, host, world, async ({ access, fail }) => {
        const files = logFilesOf(this.members, world, access)
        const readPage = (url: string) => this.#metricsAt(new URL(url), access)
        const probe = probesWrites ? {} : ({ zookeeperProbe: 'off' } as const)
        const own = { ...config, ...probe, ...(isPaired && { pair: { addresses, listen: `${host}:9183` } }) }
        return new Monitor(
          own,
          { ...access, files, transport: this.#transport(access, host), readPage },
          fail,
        )
      })
      monitor.machine.disk.install('/alerts.json', alerts)
      return monitor
    })
  }

  /** The active monitor, or else the first. */
  get monitor(): SimulatedProcess<Monitor> {
    const isActive = ({ program, isFrozen }: SimulatedProcess<Monitor>) =>
      !isFrozen && program?.status()?.role === 'active'
    return this.monitors.find(isActive) ?? this.monitors[0]!
  }

  get bootstrapServers(): string[] {
    return this.brokers.map(({ host }) => `${host}:9092`)
  }

  /** Starts the monitors together with the cluster, as `npm start` does, and waits for the brokers. */
  async start(): Promise<void> {
    for (const process of [...this.monitors, ...this.members]) process.boot()
    await this.world.until('the brokers are up', 60_000, () =>
      this.brokers.every(({ program }) => program?.metadata.liveBrokers().length === 3),
    )
  }

  note(event: string, detail = ''): void {
    this.events.add(event)
    this.diary.push(`${(this.world.nowMs / 1000).toFixed(1)} s: ${event} ${detail}`)
  }

  /** A Kafka client on its own machine, which no fault hits. */
  client(host: string): Cluster {
    const { clock, network, random } = this.world.machine(host).start()
    const { bootstrapServers } = this
    return new Cluster({
      bootstrapServers,
      clock,
      network,
      random,
      logger: false,
      requestTimeoutMs: 5_000,
      connectTimeoutMs: 1_000,
    })
  }

  /** Advances virtual time until a task has finished. */
  async during<T>(what: string, task: Promise<T>): Promise<T> {
    let isOver = false
    const end = () => {
      isOver = true
    }
    task.then(end, end)
    await this.world.until(what, 90_000, () => isOver)
    return task
  }

  #configure(hasMetrics: boolean, hasLogs: boolean): MonitorConfig {
    const logOf = ({ name, host, servesLog }: SimulatedProcess) =>
      !hasLogs ? {} : servesLog ? { logAddress: `${host}:9181` } : { logFile: `/${name}.log` }
    return {
      cluster: 'c',
      servers: this.servers.map(server => ({
        name: server.name,
        address: `${server.host}:2181`,
        ...logOf(server),
      })),
      brokers: this.brokers.map(one => ({
        name: one.name,
        ...logOf(one),
        ...(hasMetrics && { metrics: `http://${one.host}/metrics` }),
      })),
      bootstrapServers: this.bootstrapServers,
      stateDirectory: '/state',
      scrapeIntervalMs: 1_000,
      alertsFile: '/alerts.json',
    }
  }

  async #metricsAt({ hostname, searchParams }: URL, { clock }: MachineAccess): Promise<string> {
    this.scrapedHosts.add(hostname)
    await sleep(clock, 1)
    const { program, state, isFrozen } = this.brokers.find(({ host }) => host === hostname)!
    if (state !== 'running' || isFrozen) throw new Error('no answer')
    const only = new Set(searchParams.getAll('name[]'))
    return [...program!.metricsText({ idleRatio: () => 1, diskBytes: () => 0 }, only)].join('')
  }

  #transport({ clock }: MachineAccess, host: string): Transport {
    return {
      post: async ({ url, body }) => {
        await sleep(clock, 5)
        if (url.includes('heartbeat')) this.heartbeatMs = this.world.nowMs
        else if (this.receiver === 'hangs' || this.firewalled === host) await new Promise(() => {})
        else if (this.receiver === 'fails') return { status: 503, text: '' }
        else this.onNotification(JSON.parse(body))
        await sleep(clock, 5)
        return { status: 200, text: '' }
      },
      mail: () => Promise.reject(new Error('the simulation has no mail server')),
    }
  }
}
