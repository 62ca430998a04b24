import { readFileSync } from 'node:fs'
import { writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { temporaryFolder } from '../../packages/test-support/src/embedded-server.ts'
import { freePorts } from '../../packages/test-support/src/free-ports.ts'
import { Processes } from '../../packages/test-support/src/quorum-processes.ts'
import type { ServerProcess } from '../../packages/test-support/src/server-process.ts'
import {
  accepts,
  type BrokerKind,
  formatStorage,
  launchBroker,
  recentOutputOf,
  testJvmFlags,
  untilStarted,
} from './broker-launcher.ts'

const ticksPerSecond = 100

const settingsOfAll = [
  'offsets.topic.replication.factor=1',
  'offsets.topic.num.partitions=1',
  'group.initial.rebalance.delay.ms=0',
  'transaction.state.log.replication.factor=1',
  'transaction.state.log.min.isr=1',
  'transaction.state.log.num.partitions=1',
]

/** A cluster with one broker: Apache's in any version, or ours. Disposing of it kills the broker. */
export class LoneBroker implements AsyncDisposable {
  readonly address: string
  #process: ServerProcess
  readonly #launch: () => Promise<ServerProcess>
  readonly #parts: AsyncDisposableStack

  private constructor(
    port: number,
    server: ServerProcess,
    launch: () => Promise<ServerProcess>,
    parts: AsyncDisposableStack,
  ) {
    this.#launch = launch
    this.#process = server
    this.address = `127.0.0.1:${port}`
    this.#parts = parts
  }

  /** Starts a broker and waits until it accepts connections. `more` are extra lines of server.properties. */
  static async start(
    kind: BrokerKind,
    more: readonly string[] = [],
    { jvmFlags = testJvmFlags } = {},
  ): Promise<LoneBroker> {
    const [port, controllerPort] = (await freePorts(2)) as [number, number]
    await using parts = new AsyncDisposableStack()
    const { path: folder } = parts.use(await temporaryFolder())
    const settings = join(folder, 'server.properties')
    const isWithoutZooKeeper = kind === 'apache-4' || kind === 'apache-4.4'
    const own = isWithoutZooKeeper ? withController(port, controllerPort) : await withZooKeeper(port, parts)
    const lines = [...own, `log.dirs=${join(folder, 'logs')}`, ...settingsOfAll, ...more]
    await writeFile(settings, lines.join('\n'))
    if (isWithoutZooKeeper) await formatStorage(kind, settings, { isStandalone: true })
    let server: ServerProcess | undefined
    parts.defer(() => server?.stop())
    const launch = async () => {
      server = launchBroker(kind, settings, jvmFlags)
      await untilStarted(server, 'the broker', () => accepts(port))
      return server
    }
    return new LoneBroker(port, await launch(), launch, parts.move())
  }

  /** Shuts the broker down gracefully, and starts it again. */
  async restart(): Promise<void> {
    await this.#process.stop('SIGTERM')
    this.#process = await this.#launch()
  }

  /** CPU time that it has used. */
  cpuSeconds(): number {
    const [, fields] = readFileSync(`/proc/${this.#process.pid}/stat`, 'utf8').split(') ')
    const [user, system] = fields!.split(' ').slice(11, 13)
    return (Number(user) + Number(system)) / ticksPerSecond
  }

  /** The last lines of its log. */
  get output(): string {
    return recentOutputOf(this.#process)
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#parts.disposeAsync()
  }
}

async function withZooKeeper(port: number, parts: AsyncDisposableStack): Promise<string[]> {
  const zookeeper = parts.use(await Processes.configure(1))
  zookeeper.start(1)
  return [
    'broker.id=1',
    `listeners=PLAINTEXT://127.0.0.1:${port}`,
    `zookeeper.connect=127.0.0.1:${zookeeper.clientPorts[0]}`,
    'zookeeper.connection.timeout.ms=60000',
  ]
}

function withController(port: number, controllerPort: number): string[] {
  return [
    'process.roles=broker,controller',
    'node.id=1',
    `controller.quorum.bootstrap.servers=127.0.0.1:${controllerPort}`,
    `listeners=PLAINTEXT://127.0.0.1:${port},CONTROLLER://127.0.0.1:${controllerPort}`,
    'controller.listener.names=CONTROLLER',
  ]
}
