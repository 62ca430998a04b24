import { KafkaBroker, readSettings as readBrokerSettings } from '@vivarium/broker'
import { type Address, type Clock, createLog } from '@vivarium/platform'
import type { Machine, World } from '@vivarium/simulator/internal'
import { readSettings as readServerSettings, ZooKeeperServer } from '@vivarium/zookeeper-server'
import { type Settings, textOf } from '../embedded-server.ts'
import type { Protocol } from './connections.ts'
import type { CheckedOptions } from './options.ts'

const ports = { kafka: 9092, zookeeper: 2181 }
const settingsFile = '/settings.properties'
/**
 * The minimum interval of the brokers' periodic timers. Without this minimum, brokers would check group
 * deadlines ten times a second, which would be a quarter of all simulated events.
 */
const minBrokerTickMs = 500

/**
 * Returns the default broker settings, which are those of a well-configured cluster. Idle followers fetch
 * rarely, because their requests would otherwise make up most of the work of a run.
 */
function brokerDefaults(brokers: number): Settings {
  const replicas = Math.min(brokers, 3)
  const minIsr = Math.max(1, replicas - 1)
  return {
    'zookeeper.session.timeout.ms': 12_000,
    'zookeeper.connection.timeout.ms': 120_000,
    // Disable fast failover, because its heartbeats between brokers would be about half of all events. The
    // heartbeats serve only to detect a frozen broker, and no fault freezes a broker. A crash is still
    // noticed at once, because the crashed broker's connections close.
    'vivarium.fast.failover.timeout.ms': 0,
    'default.replication.factor': replicas,
    'min.insync.replicas': minIsr,
    'group.initial.rebalance.delay.ms': 0,
    'group.min.session.timeout.ms': 100,
    'offsets.topic.num.partitions': 1,
    'offsets.topic.replication.factor': replicas,
    'transaction.state.log.num.partitions': 1,
    'transaction.state.log.replication.factor': replicas,
    'transaction.state.log.min.isr': minIsr,
    'share.coordinator.state.topic.num.partitions': 1,
    'replica.fetch.wait.max.ms': 5_000,
    'replica.fetch.backoff.ms': 100,
  }
}

const serverDefaults: Settings = {
  dataDir: '/data',
  tickTime: 1_000,
  initLimit: 10,
  syncLimit: 5,
  minSessionTimeout: 1_000,
  maxSessionTimeout: 3_600_000,
  maxClientCnxns: 0,
  preAllocSize: 0,
  extendedTypesEnabled: true,
  'admin.enableServer': false,
}

interface ServerEvents {
  onFailure(error: Error): void
  onLog(message: string): void
}

/** A real broker or ZooKeeper server on a simulated machine. */
export class Server {
  readonly name: string
  readonly protocol: Protocol
  readonly machine: Machine
  running: KafkaBroker | ZooKeeperServer | null = null
  readonly #events: ServerEvents

  constructor(name: string, protocol: Protocol, machine: Machine, events: ServerEvents) {
    this.name = name
    this.protocol = protocol
    this.machine = machine
    this.#events = events
  }

  start(): void {
    const access = this.machine.start()
    const every: Clock['every'] = (ms, task) => access.clock.every(Math.max(ms, minBrokerTickMs), task)
    const clock = this.protocol === 'kafka' ? { ...access.clock, every } : access.clock
    const log = createLog({ layout: ({ message }) => message, sink: this.#events.onLog, wallMs: () => 0 })
    const world = { ...access, clock, log }
    const fail = (cause: Error) =>
      this.#events.onFailure(new Error(`${this.name} exited: ${cause.message}`, { cause }))
    const start = async () => {
      this.running =
        this.protocol === 'kafka'
          ? new KafkaBroker(await readBrokerSettings(world.disk, settingsFile), world, fail)
          : new ZooKeeperServer(await readServerSettings(world.disk, settingsFile), world, fail)
      await this.running.start()
    }
    start().catch(fail)
  }

  kill(): void {
    this.running = null
    this.machine.kill()
  }
}

/** The cluster of one run. */
export class Servers {
  readonly all: Server[] = []
  /**
   * Whether a server is down because of a fault. Faults take down only one server at a time, because that is
   * the loss that a well-configured cluster survives.
   */
  isDegraded = false
  readonly #world: World

  constructor(world: World, options: CheckedOptions, events: ServerEvents) {
    this.#world = world
    const add = (name: string, protocol: Protocol, host: string, settings: Settings) => {
      const machine = world.machine(host)
      machine.disk.install(settingsFile, textOf(settings))
      this.all.push(new Server(name, protocol, machine, events))
      return machine
    }
    const hosts = Array.from({ length: options.servers }, (_, index) => `10.0.1.${index + 1}`)
    const peers = hosts.map((host, index) => [`server.${index + 1}`, `${host}:2888:3888;${ports.zookeeper}`])
    const ensemble = hosts.length === 1 ? { clientPort: ports.zookeeper } : Object.fromEntries(peers)
    for (const [index, host] of hosts.entries()) {
      const settings = { ...serverDefaults, ...ensemble, ...options.serverSettings }
      add(`ZooKeeper server ${index + 1}`, 'zookeeper', host, settings).disk.install(
        '/data/myid',
        `${index + 1}`,
      )
    }
    for (let id = 1; id <= options.brokers; id++)
      add(`broker ${id}`, 'kafka', `10.0.2.${id}`, {
        'broker.id': id,
        listeners: `PLAINTEXT://10.0.2.${id}:${ports.kafka}`,
        'log.dirs': '/data',
        'zookeeper.connect': this.addresses('zookeeper').join(','),
        ...brokerDefaults(options.brokers),
        ...options.brokerSettings,
      })
  }

  of(protocol: Protocol): Server[] {
    return this.all.filter(server => server.protocol === protocol)
  }

  addresses(protocol: Protocol): string[] {
    return this.of(protocol).map(({ machine }) => `${machine.host}:${ports[protocol]}`)
  }

  /**
   * Maps an address outside the simulated cluster, such as `localhost:9092`, to a random server of that
   * protocol.
   */
  resolve(protocol: Protocol, address: Address): Address {
    const hosts = this.of(protocol).map(({ machine }) => machine.host)
    if (hosts.length === 0 || hosts.includes(address.host)) return address
    return { host: this.#world.chance.pick(hosts), port: ports[protocol] }
  }

  /** Returns the name of a topic, or its id if the topic has been deleted. */
  topicName(topicId: string): string {
    const names = this.all.map(
      ({ running }) => running instanceof KafkaBroker && running.metadata.topicName(topicId),
    )
    return names.find(Boolean) || topicId
  }

  /** Returns the replicas of a partition on all running brokers, except for the broker on `exceptHost`. */
  replicasOf(
    topic: string,
    index: number,
    exceptHost?: string,
  ): { isLeader: boolean; log: { logEndOffset: number } }[] {
    return this.all.flatMap(({ running, machine }) =>
      running instanceof KafkaBroker && machine.host !== exceptHost
        ? (running.replicas.partition(topic, index) ?? [])
        : [],
    )
  }

  /** Whether all servers accept clients, and the brokers know each other. */
  get isReady(): boolean {
    const brokers = this.of('kafka').length
    return this.all.every(({ running }) =>
      running instanceof KafkaBroker
        ? running.metadata.liveBrokers().length === brokers
        : running !== null && running.role !== null,
    )
  }
}
