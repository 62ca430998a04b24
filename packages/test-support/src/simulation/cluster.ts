import { KafkaBroker, readSettings } from '@vivarium/broker'
import { createLog, type Log } from '@vivarium/platform'
import type { Machine, MachineAccess, World } from '@vivarium/simulator'
import { during as untilFinished } from './during.ts'
import { type Ensemble, ensembleOf } from './ensemble.ts'
import type { SimulatedStore } from './remote-store.ts'
import { NumberedServer, type Run } from './server.ts'

type Settings = Readonly<Record<string, string | number>>

const keptLines = 2_000
export const brokerPort = 9092
/** Logged when a broker exits without having been killed or shut down. */
export const exitMessage = 'The process exits'

export function installBrokerSettings({ disk }: Machine, id: number, host: string, settings: Settings): void {
  const all = {
    'broker.id': id,
    listeners: `PLAINTEXT://${host}:${brokerPort}`,
    'log.dirs': '/kafka',
    ...settings,
  }
  disk.install(
    '/server.properties',
    Object.entries(all)
      .map(([key, value]) => `${key}=${value}`)
      .join('\n'),
  )
}

export async function createBroker(
  { access, fail }: Run,
  store: SimulatedStore | null = null,
): Promise<KafkaBroker> {
  const settings = await readSettings(access.disk, '/server.properties')
  return new KafkaBroker(settings, { ...access, remoteStore: store?.from(access) }, fail)
}

/** Runs a real broker on a simulated machine. */
export class SimulatedBroker extends NumberedServer<KafkaBroker> {
  readonly settings: Settings
  /** Called with each new broker before it starts. */
  onCreated: (broker: KafkaBroker) => void = () => {}
  /** Called with each error that it logs, including the one with which it exits. */
  onError: (message: string, error: Error) => void = () => {}
  /** Shared by all brokers that use tiered storage. */
  remoteStore: SimulatedStore | null = null

  constructor(id: number, world: World, settings: Settings, host = `10.0.3.${id}`) {
    super(id, host, world, keptLines)
    this.settings = settings
    installBrokerSettings(this.machine, id, host, settings)
  }

  /** The running broker; null while it is down. */
  get broker(): KafkaBroker | null {
    return this.server
  }

  /** Whether it has started and registered. */
  get isServing(): boolean {
    return this.state === 'running'
  }

  protected openLog({ clock }: MachineAccess): Log {
    return createLog({
      layout: ({ level, name, message, error }) => {
        if (error !== undefined) this.onError(message, error)
        return `${this.world.nowMs.toFixed(1)} ${level} ${name.split('.').at(-1)}: ${message}${error === undefined ? '' : `\n${error.stack}`}\n`
      },
      sink: line => this.keep(line),
      wallMs: clock.wallMs,
      name: 'kafka.Kafka',
    })
  }

  protected async create(run: Run): Promise<KafkaBroker> {
    const broker = await createBroker(run, this.remoteStore)
    // Throw from a separate simulation event, so that no catch block in the broker can swallow the error.
    broker.tasks.bugs.onBug = (task, cause) =>
      this.world.timeline.after(0, () => {
        throw new Error(`The background task "${task}" of broker ${this.id} has hit a bug: ${cause.stack}`, {
          cause,
        })
      })
    this.onCreated(broker)
    return broker
  }

  protected logExit(log: Log, error: Error): void {
    log.error(exitMessage, error)
  }
}

export interface SimulatedCluster {
  world: World
  ensemble: Ensemble
  brokers: readonly SimulatedBroker[]
  /** The replication factor of all topics, if the cluster is too small for three replicas. */
  replicationFactor?: number
}

const fixedReplication = { 'default.replication.factor': 3, 'min.insync.replicas': 2 }

/** Small limits, so that rare events such as a new segment or an expired session happen often. */
const smallLimits = {
  'zookeeper.session.timeout.ms': 1_500,
  'zookeeper.connection.timeout.ms': 60_000,
  'offsets.topic.num.partitions': 1,
  'auto.create.topics.enable': 'false',
  'replica.lag.time.max.ms': 1_500,
  'replica.fetch.wait.max.ms': 200,
  'replica.fetch.backoff.ms': 100,
  'replica.high.watermark.checkpoint.interval.ms': 700,
  'log.segment.bytes': 4_000,
  'log.index.interval.bytes': 200,
  'vivarium.journal.bytes': 16_000,
  'log.retention.check.interval.ms': 2_000,
  'log.flush.offset.checkpoint.interval.ms': 1_000,
  'leader.imbalance.check.interval.seconds': 3,
  'controller.socket.timeout.ms': 2_000,
  'controlled.shutdown.retry.backoff.ms': 200,
}

/** Opts out of syncing records before they are acknowledged. */
export const withoutSyncs = { 'log.flush.interval.messages': Number.MAX_SAFE_INTEGER }

/** Settings of brokers that share a remote store, which the test gives them. */
export const tieredSettings = {
  'remote.log.storage.system.enable': 'true',
  'rsm.config.storage.backend.class': 'io.aiven.kafka.tieredstorage.storage.filesystem.FileSystemStorage',
  'rsm.config.storage.root': '/remote',
  'rlmm.config.remote.log.metadata.topic.num.partitions': 2,
  'remote.log.manager.task.interval.ms': 500,
  'log.initial.task.delay.ms': 500,
  'log.retention.check.interval.ms': 500,
  'log.segment.delete.delay.ms': 1_000,
}

interface ClusterOptions {
  servers?: number
  observers?: number
  settings?: Settings
  serverSettings?: Settings
  /** Leaves `default.replication.factor` and `min.insync.replicas` unset. */
  hasDefaultReplication?: boolean
}

/** Creates `count` brokers and their ZooKeeper servers, without starting any. */
export function clusterOf(count: number, world: World, options: ClusterOptions = {}): SimulatedCluster {
  const { servers = 1, observers = 0, serverSettings, hasDefaultReplication } = options
  const quorum = observers > 0 && { standaloneEnabled: 'false' }
  const ensemble = ensembleOf(servers, world, { ...quorum, ...serverSettings }, { observers })
  const settings = {
    'zookeeper.connect': ensemble.connect,
    ...(!hasDefaultReplication && fixedReplication),
    ...smallLimits,
    ...options.settings,
  }
  const brokers = Array.from({ length: count }, (_, i) => new SimulatedBroker(i + 1, world, settings))
  return { world, ensemble, brokers }
}

/** Starts everything, and resolves once every broker knows all others. */
export async function start({ world, ensemble, brokers }: SimulatedCluster): Promise<void> {
  for (const member of ensemble.members) member.boot()
  for (const broker of brokers) broker.boot()
  await world.until('all brokers know each other', 60_000, () =>
    brokers.every(({ broker }) => broker?.metadata.liveBrokers().length === brokers.length),
  )
}

/**
 * Advances the virtual time until a task has finished. Rejects after one virtual minute, because a healthy
 * cluster finishes the task sooner.
 */
export function during<T>(world: World, what: string, task: Promise<T>): Promise<T> {
  return untilFinished(world, task, what)
}
