import { type ChildProcess, spawn } from 'node:child_process'
import { once } from 'node:events'
import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { Cluster } from '@vivarium/kafka-client'
import { ZooKeeper } from '@vivarium/zookeeper-client'
import { freePorts } from './free-ports.ts'

const mainOf = (name: string) => fileURLToPath(new URL(`../../${name}/src/main.ts`, import.meta.url))
const brokers = [1, 2]

/** A coordination server and two brokers, each in its own process, that use the data in a folder. */
export class StoredCluster implements AsyncDisposable {
  readonly #folder: string
  readonly #children: ChildProcess[] = []
  #output = ''
  zookeeper!: ZooKeeper
  kafka!: Cluster
  bootstrapServers!: string

  private constructor(folder: string) {
    this.#folder = folder
  }

  static async start(folder: string): Promise<StoredCluster> {
    const cluster = new StoredCluster(folder)
    try {
      await cluster.#start()
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw new Error(`${(error as Error).message}\n${cluster.#output}`)
    }
    return cluster
  }

  async #start(): Promise<void> {
    const [clientPort, ...ports] = await freePorts(1 + brokers.length)
    const dataDir = join(this.#folder, 'zookeeper')
    await mkdir(dataDir, { recursive: true })
    await this.#run('zookeeper-server', 'zoo.cfg', [
      `dataDir=${dataDir}`,
      `clientPort=${clientPort}`,
      'clientPortAddress=127.0.0.1',
      'admin.enableServer=false',
      'preAllocSize=64',
      'extendedTypesEnabled=true',
    ])
    for (const [index, id] of brokers.entries())
      await this.#run('broker', `server-${id}.properties`, [
        `broker.id=${id}`,
        `listeners=PLAINTEXT://127.0.0.1:${ports[index]}`,
        `log.dirs=${join(this.#folder, `broker-${id}`)}`,
        `zookeeper.connect=127.0.0.1:${clientPort}/kafka`,
        'zookeeper.connection.timeout.ms=60000',
        // Retention would delete the records, which are as old as the release that wrote them.
        'log.retention.ms=-1',
        'offsets.retention.minutes=2147483647',
        'offsets.topic.num.partitions=1',
        'offsets.topic.replication.factor=2',
        'transaction.state.log.num.partitions=1',
        'transaction.state.log.replication.factor=2',
        'transaction.state.log.min.isr=1',
        'log.cleaner.backoff.ms=100',
      ])
    this.zookeeper = await ZooKeeper.connect(`127.0.0.1:${clientPort}`, { withinMs: 60_000 })
    this.bootstrapServers = ports.map(port => `127.0.0.1:${port}`).join(',')
    this.kafka = new Cluster({ bootstrapServers: this.bootstrapServers, retryForMs: 60_000 })
    while (this.kafka.brokers.size < brokers.length)
      await this.kafka.refresh([]).catch(() => new Promise(setImmediate))
  }

  async #run(program: string, file: string, lines: readonly string[]): Promise<void> {
    const path = join(this.#folder, file)
    await writeFile(path, `${lines.join('\n')}\n`)
    const child = spawn(process.execPath, ['--conditions=source', mainOf(program), path], { stdio: 'pipe' })
    for (const stream of [child.stdout, child.stderr])
      stream.on('data', (text: Buffer) => {
        this.#output += text
      })
    this.#children.push(child)
  }

  /** Stops the servers one after another, the brokers first. */
  async stop(signal: NodeJS.Signals = 'SIGTERM'): Promise<void> {
    for (const child of this.#children.splice(0).reverse()) {
      if (child.exitCode !== null) continue
      const exit = once(child, 'exit')
      child.kill(signal)
      await exit
    }
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.kafka?.close()
    await this.zookeeper?.close().catch(() => {})
    await this.stop('SIGKILL')
  }
}
