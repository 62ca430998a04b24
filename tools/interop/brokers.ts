import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs'
import { rm } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { freePort } from '../../packages/test-support/src/free-ports.ts'
import { keepingOldRecords } from '../../packages/test-support/src/inspectable-cluster.ts'
import type { ServerProcess } from '../../packages/test-support/src/server-process.ts'
import { until as poll } from '../../packages/test-support/src/until.ts'
import {
  type BrokerKind,
  launchBroker,
  recentOutputOf,
  startTimeoutMs,
  untilStarted,
} from './broker-launcher.ts'
import type { PeerName } from './peers.ts'

/** A broker process: a Vivarium broker, or Apache's 3.9 with the same settings, port and data directory. */
export class BrokerProcess implements AsyncDisposable {
  readonly id: number
  readonly address: string
  /** The log lines of all its runs that have the level ERROR, or name an exception. */
  readonly errors: string[] = []
  readonly #folder: string
  readonly #zookeeperConnect: string
  #process: ServerProcess | null = null
  #wasKilled = false

  private constructor(
    id: number,
    port: number,
    zookeeperConnect: string,
    more: readonly string[],
    listener: string,
  ) {
    this.id = id
    this.address = `127.0.0.1:${port}`
    this.#zookeeperConnect = zookeeperConnect
    this.#folder = mkdtempSync(join(tmpdir(), 'interop-broker-'))
    const lines = [
      `broker.id=${id}`,
      `listeners=${listener}://${this.address}`,
      `log.dirs=${this.logDir}`,
      `zookeeper.connect=${zookeeperConnect}`,
      'zookeeper.session.timeout.ms=6000',
      'zookeeper.connection.timeout.ms=60000',
      'inter.broker.protocol.version=3.9',
      'group.initial.rebalance.delay.ms=0',
      'offsets.topic.num.partitions=1',
      'offsets.topic.replication.factor=1',
      ...keepingOldRecords(more),
    ]
    writeFileSync(this.#settingsFile, lines.join('\n'))
  }

  /** `more` are extra lines of server.properties. */
  static async configure(
    id: number,
    zookeeperConnect: string,
    more: readonly string[] = [],
    listener = 'PLAINTEXT',
  ): Promise<BrokerProcess> {
    return new BrokerProcess(id, await freePort(), zookeeperConnect, more, listener)
  }

  get #settingsFile(): string {
    return join(this.#folder, 'server.properties')
  }

  startOurs(): Promise<void> {
    return this.#start('ours')
  }

  async startApache(peer: PeerName = 'apache-3.9'): Promise<void> {
    if (this.#wasKilled) await this.#untilUnregistered()
    return this.#start(peer)
  }

  /**
   * Apache's brokers exit if an earlier registration is still there. After a fast failover, clients do not
   * wait for its expiry.
   */
  async #untilUnregistered(): Promise<void> {
    await using zookeeper = this.openZooKeeper()
    const isGone = async () => (await zookeeper.exists(`/brokers/ids/${this.id}`)) === null
    await until(isGone, () => `broker ${this.id} is still registered`)
  }

  /** Starts the process and waits for the log line that reports its start. */
  async #start(kind: BrokerKind): Promise<void> {
    this.#wasKilled = false
    const started = launchBroker(kind, this.#settingsFile)
    this.#process = started
    let hasStarted = false
    started.onOutput(text => {
      // Checked here, because later lines can push this one out of the kept output between two polls.
      hasStarted ||= started.output.includes('started (kafka.server.KafkaServer)')
      this.errors.push(...(text.match(/^.*(?:\] ERROR |Exception).*$/gm) ?? []))
    })
    await untilStarted(started, `broker ${this.id}`, () => hasStarted)
  }

  /** The lines of its server.properties. */
  get settings(): string[] {
    return readFileSync(this.#settingsFile, 'utf8').split('\n')
  }

  get pid(): number {
    return this.#process!.pid
  }

  get logDir(): string {
    return join(this.#folder, 'logs')
  }

  get output(): string {
    return recentOutputOf(this.#process)
  }

  async kill(): Promise<void> {
    this.#wasKilled = true
    await this.#process?.stop('SIGKILL')
  }

  async stop(): Promise<void> {
    await this.#process?.stop('SIGTERM')
  }

  openZooKeeper(): ZooKeeper {
    return openZooKeeper(this.#zookeeperConnect)
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.kill()
    await rm(this.#folder, { recursive: true, force: true })
  }
}

export function openZooKeeper(connect: string): ZooKeeper {
  return new ZooKeeper({
    connect,
    sessionTimeoutMs: 30_000,
    network: nodeNetwork,
    clock: nodeClock,
    random: nodeRandom,
  })
}

/** Like the `until` of other tests, with more time: several JVMs start slowly on two cores. */
export async function until(
  isSo: () => boolean | Promise<boolean>,
  complaint: () => string,
  timeoutMs: number = startTimeoutMs,
): Promise<void> {
  await poll(isSo, complaint, timeoutMs)
}
