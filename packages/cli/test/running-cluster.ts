import assert from 'node:assert/strict'
import { type ChildProcess, execFile, spawn } from 'node:child_process'
import { readdirSync } from 'node:fs'
import { appendFile, mkdir, mkdtemp, readFile, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { finished } from 'node:stream/promises'
import { fileURLToPath } from 'node:url'
import { MonitorClient, readClientConfig } from '@vivarium/monitor/internal/client'
import { nodeDisk } from '@vivarium/platform/node'
import { freeBasePort } from '../../test-support/src/free-ports.ts'
import { until } from '../../test-support/src/until.ts'
import { serverMode } from '../src/commands/up/probe.ts'
import { serverTls } from '../src/commands/up/running-cluster.ts'
import { readClusterFile } from '../src/local-cluster/cluster-file.ts'

/** The scenario `oldest-node` sets this variable to the commands of an installed package. */
export const commandFolder = process.env.COMMANDS ?? fileURLToPath(new URL('../../../bin', import.meta.url))
const vivarium = join(commandFolder, 'vivarium')

/** Only ends a test that hangs. */
const timeoutMs = 180_000
const offsetsPartitions = 50

/**
 * Rules that fire for minutes after a stall of the machine, or depending on the exact moment and duration of
 * a fault.
 */
const timingRules = [
  ...['FsyncSlow', 'DiskSlow', 'SnapshotSlow', 'LatencyHigh', 'LatencyPeak', 'RequestsWait'],
  ...['SessionLost', 'LeaderUnavailable', 'FollowerLeft', 'ElectionStorm', 'LogTruncated'],
]

/**
 * A cluster as `npm start` runs it: three ZooKeeper servers, three brokers, monitor and dashboard, on free
 * ports.
 */
export class RunningCluster implements AsyncDisposable {
  readonly folder: string
  readonly zookeeperPort: number
  readonly kafkaPort: number
  readonly dashboardPort: number
  readonly #more: readonly string[]
  #process: ChildProcess | null = null
  #output = ''

  private constructor(folder: string, basePort: number, more: readonly string[]) {
    this.folder = folder
    this.zookeeperPort = basePort
    this.kafkaPort = basePort + 10
    this.dashboardPort = basePort + 20
    this.#more = more
  }

  /**
   * Starts the cluster and resolves when it reports that it is ready. `more` are further options of
   * `vivarium up`.
   */
  static async start(...more: string[]): Promise<RunningCluster> {
    return RunningCluster.startOn(await mkdtemp(join(tmpdir(), 'vivarium-up-')), ...more)
  }

  /** Starts a cluster for tests that wait until no alert fires. */
  static async startWithoutTimingAlerts(...more: string[]): Promise<RunningCluster> {
    const folder = await mkdtemp(join(tmpdir(), 'vivarium-up-'))
    const config = join(folder, 'own-config')
    const rules = Object.fromEntries(timingRules.map(name => [name, { enabled: false }]))
    await mkdir(config)
    await writeFile(join(config, 'alerts.json'), JSON.stringify({ rules }))
    const cluster = await RunningCluster.startOn(folder, '--config', config, ...more)
    // Brokers that are killed while they create a topic cannot tell its absent logs from lost ones, and raise
    // RecordsLost. The last topic of a new cluster is that of the offsets, which the registry's group needs.
    if (cluster.pid('registry') !== null)
      await cluster.until('the offsets topic has its logs', () => cluster.#hasOffsetsLogs())
    // The monitor learns of the brokers from their metadata, up to one probe after the cluster is ready. If
    // they all fail earlier, it cannot name them, and raises BrokersUnreachable instead of BrokerDown.
    await cluster.until('the monitor knows all brokers', () => cluster.#isEveryBrokerMonitored())
    return cluster
  }

  async #isEveryBrokerMonitored(): Promise<boolean> {
    const { http } = await readClientConfig(nodeDisk, join(this.folder, 'config', 'monitor.json'))
    const monitor = new MonitorClient(`http://127.0.0.1:${http!.port}`, {}, timeoutMs)
    // The monitor has no status until it listens and has fresh samples.
    const status = await monitor.status(null).catch(() => null)
    return status?.brokers?.brokers.filter(({ isUp }) => isUp).length === this.#brokers().length
  }

  #hasOffsetsLogs(): boolean {
    const brokers = this.#brokers()
    const logs = brokers
      .flatMap(({ name }) => readdirSync(join(this.folder, name)))
      .filter(name => name.startsWith('__consumer_offsets-'))
    return logs.length === offsetsPartitions * Math.min(brokers.length, 3)
  }

  /** Starts a cluster on an existing data directory. */
  static async startOn(folder: string, ...more: string[]): Promise<RunningCluster> {
    const cluster = new RunningCluster(folder, await freeBasePort(), more)
    try {
      await cluster.start()
    } catch (error) {
      await cluster[Symbol.asyncDispose]()
      throw error
    }
    return cluster
  }

  get options(): string[] {
    const { folder, zookeeperPort, kafkaPort, dashboardPort } = this
    const ports = {
      'zookeeper-port': zookeeperPort,
      'kafka-port': kafkaPort,
      'dashboard-port': dashboardPort,
    }
    return ['--data', folder, ...Object.entries(ports).flatMap(([name, port]) => [`--${name}`, String(port)])]
  }

  get zookeeperConnect(): string {
    return [0, 1, 2].map(i => `127.0.0.1:${this.zookeeperPort + i}`).join(',')
  }

  get bootstrapServers(): string[] {
    return [0, 1, 2].map(i => `127.0.0.1:${this.kafkaPort + i}`)
  }

  /** Everything that the supervisor has printed. */
  get output(): string {
    return this.#output
  }

  async start(): Promise<void> {
    this.#output = ''
    const child = spawn(vivarium, [
      'up',
      ...this.options,
      '--ready-timeout',
      `${timeoutMs / 1000}`,
      ...this.#more,
    ])
    this.#process = child
    for (const stream of [child.stdout, child.stderr]) {
      stream.on('data', (text: Buffer) => {
        this.#output += text
      })
    }
    await this.until('ready', () => this.#output.includes('Ready after'))
  }

  /** Adds an error to the log of a ZooKeeper server, as if it had happened now. */
  async logError(server: string, message: string): Promise<void> {
    const now = new Date()
    const local = new Date(now.getTime() - now.getTimezoneOffset() * 60_000).toISOString()
    const time = local.replace('T', ' ').replace('.', ',').replace('Z', '')
    const line = `${time} [myid:1] - ERROR [main:DataTree@1] - ${message}\n`
    await appendFile(join(this.folder, 'logs', `${server}.log`), line)
  }

  /** The id of a process by name; null while it is down. */
  pid(name: string): number | null {
    return this.#processes().find(p => p.name === name)?.pid ?? null
  }

  /** Waits until a server reports that it leads the ensemble, and returns its name. */
  async leader(): Promise<string> {
    return until(
      () => this.#currentLeader(),
      () => `no server leads\n${this.#output}`,
      timeoutMs,
    )
  }

  async #currentLeader(): Promise<string | null> {
    const cluster = readClusterFile(this.folder)
    const tls = cluster === null ? null : await serverTls(cluster, this.folder)
    for (const { name, role, address } of cluster?.processes ?? []) {
      if (role === 'server' && (await serverMode(address!, tls).catch(() => null)) === 'leader') return name
    }
    return null
  }

  kill(name: string): void {
    process.kill(this.pid(name)!, 'SIGKILL')
  }

  /** Restarts a process, or starts it if it is down. */
  async restart(name: string): Promise<void> {
    await runTool('vivarium', 'restart', name, '--data', this.folder)
  }

  /** Kills the supervisor and all its processes with SIGKILL, before any of them can react. */
  async killAll(): Promise<void> {
    const pids = this.#processes().map(({ pid }) => pid)
    const exit = this.#exit()
    this.#process?.kill('SIGKILL')
    for (const pid of pids) if (pid !== null) killIfRunning(pid)
    await exit
  }

  /** Kills only the supervisor. The other processes notice it, and stop cleanly. */
  async killSupervisor(): Promise<void> {
    const exit = this.#exit()
    this.#process?.kill('SIGKILL')
    await exit
  }

  /** Stops the cluster as Ctrl-C does. Resolves to the exit code when `output` is complete. */
  async stop(): Promise<number | null> {
    const exit = this.#exit()
    const child = this.#process!
    child.kill('SIGINT')
    await Promise.all([finished(child.stdout!), finished(child.stderr!)])
    return exit
  }

  log(name: string): Promise<string> {
    return readFile(join(this.folder, 'logs', `${name}.log`), 'utf8')
  }

  async until(what: string, isSo: () => boolean | Promise<boolean>): Promise<void> {
    const probe = async () => {
      if (await isSo()) return true
      const { exitCode, signalCode } = this.#process!
      if (exitCode === null && signalCode === null) return false
      throw new Error(`it exited before: ${what}\n${this.#output}`)
    }
    await until(probe, () => `not in ${timeoutMs} ms: ${what}\n${this.#output}`, timeoutMs)
  }

  #processes() {
    return readClusterFile(this.folder)?.processes ?? []
  }

  #brokers() {
    return this.#processes().filter(({ role }) => role === 'broker')
  }

  #exit(): Promise<number | null> {
    const child = this.#process
    if (child === null || child.exitCode !== null || child.signalCode !== null)
      return Promise.resolve(child?.exitCode ?? null)
    return new Promise(resolve => child.once('exit', resolve))
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.killAll()
    // A killed process may still complete a write.
    await rm(this.folder, { recursive: true, force: true, maxRetries: 5 })
  }
}

/** The cluster file may list a process that has just exited. */
function killIfRunning(pid: number): void {
  try {
    process.kill(pid, 'SIGKILL')
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code !== 'ESRCH') throw error
  }
}

/** Runs `vivarium up`, which must refuse to start, and returns its output. */
export async function failingStart(options: readonly string[]): Promise<string> {
  const { code, stderr } = await new Promise<{ code: unknown; stderr: string }>(resolve => {
    execFile(vivarium, ['up', ...options], (error, _, text) => resolve({ code: error?.code, stderr: text }))
  })
  assert.equal(code, 1, stderr)
  return stderr
}

/** Runs a command in bin/ and returns its output. Rejects if it fails. */
export function runTool(name: string, ...args: string[]): Promise<string> {
  return new Promise((resolve, reject) => {
    execFile(join(vivarium, '..', name), args, (error, stdout, stderr) =>
      error === null ? resolve(stdout) : reject(new Error(`${name} failed: ${stdout}${stderr}`)),
    )
  })
}
