import { type ChildProcess, spawn } from 'node:child_process'
import { mkdir, mkdtemp, rm, writeFile } from 'node:fs/promises'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { fileURLToPath } from 'node:url'
import { nodeClock, nodeNetwork, nodeRandom } from '@vivarium/platform/node'
import { fourLetterWord, ZooKeeper, type ZooKeeperOptions } from '@vivarium/zookeeper-client'
import { freePorts } from './free-ports.ts'
import { shortLived } from './java.ts'
import { until } from './until.ts'

const world = { network: nodeNetwork, clock: nodeClock, random: nodeRandom }

/** Set APACHE_ZOOKEEPER_CLASSPATH to run the same tests against Apache's server. */
const apacheClasspath = process.env.APACHE_ZOOKEEPER_CLASSPATH
const ownMain = fileURLToPath(new URL('../../zookeeper-server/src/main.ts', import.meta.url))

/** Starts real coordination servers, each in its own process, with data in a temporary folder. */
export class TestEnsemble implements AsyncDisposable {
  readonly ports: readonly number[]
  readonly connect: string
  readonly #folder: string
  readonly #flags: readonly string[]
  readonly #processes = new Map<number, ChildProcess>()
  readonly #output = new Map<number, string>()

  private constructor(folder: string, ports: readonly number[], flags: readonly string[]) {
    this.#folder = folder
    this.#flags = flags
    this.ports = ports
    this.connect = ports.map(port => `127.0.0.1:${port}`).join(',')
  }

  /** `jaas`: content of a JAAS file, with the users who may log in with SASL. */
  static async start(count: 1 | 3, { jaas }: { jaas?: string } = {}): Promise<TestEnsemble> {
    const folder = await mkdtemp(join(tmpdir(), 'zookeeper-client-'))
    const loginFile = join(folder, 'jaas.conf')
    if (jaas !== undefined) await writeFile(loginFile, jaas)
    const provider = 'org.apache.zookeeper.server.auth.SASLAuthenticationProvider'
    const flags =
      jaas === undefined
        ? []
        : [`-Djava.security.auth.login.config=${loginFile}`, `-Dzookeeper.authProvider.1=${provider}`]
    const ports = await freePorts(count * 3)
    const clientPorts = ports.slice(0, count)
    const members = clientPorts.map(
      (_, i) => `server.${i + 1}=127.0.0.1:${ports[count + i * 2]}:${ports[count + i * 2 + 1]}`,
    )
    const ensemble = new TestEnsemble(folder, clientPorts, flags)
    for (const [index, port] of clientPorts.entries()) {
      const dataDir = join(folder, `data${index}`)
      await mkdir(dataDir, { recursive: true })
      await writeFile(join(dataDir, 'myid'), String(index + 1))
      const lines = [
        `dataDir=${dataDir}`,
        `clientPort=${port}`,
        'clientPortAddress=127.0.0.1',
        'tickTime=500',
        'initLimit=20',
        'syncLimit=10',
        'admin.enableServer=false',
        'extendedTypesEnabled=true',
        '4lw.commands.whitelist=*',
        ...(count > 1 ? members : []),
      ]
      await writeFile(ensemble.#config(index), lines.join('\n'))
      ensemble.startServer(index)
    }
    try {
      await ensemble.serving()
    } catch (error) {
      await ensemble[Symbol.asyncDispose]()
      throw error
    }
    return ensemble
  }

  #config(index: number): string {
    return join(this.#folder, `zoo${index}.cfg`)
  }

  startServer(index: number): void {
    const child =
      apacheClasspath === undefined
        ? spawn(process.execPath, ['--conditions=source', ownMain, this.#config(index)], {
            env: { ...process.env, SERVER_JVMFLAGS: this.#flags.join(' ') },
          })
        : spawn('java', [
            ...shortLived,
            '-Xmx256m',
            '-Dzookeeper.extendedTypesEnabled=true',
            ...this.#flags,
            '-cp',
            apacheClasspath,
            'org.apache.zookeeper.server.quorum.QuorumPeerMain',
            this.#config(index),
          ])
    const collect = (chunk: Buffer) =>
      this.#output.set(index, `${this.#output.get(index) ?? ''}${chunk}`.slice(-4_000))
    child.stdout.on('data', collect)
    child.stderr.on('data', collect)
    this.#processes.set(index, child)
  }

  /** Kills a server with SIGKILL. */
  async kill(index: number): Promise<void> {
    const child = this.#processes.get(index)
    this.#processes.delete(index)
    if (child === undefined || child.exitCode !== null || child.signalCode !== null) return
    const exited = new Promise(resolve => child.once('exit', resolve))
    child.kill('SIGKILL')
    await exited
  }

  /** Returns `leader`, `follower` or `standalone`; null if the server does not serve clients. */
  async mode(index: number): Promise<string | null> {
    try {
      const address = { host: '127.0.0.1', port: this.ports[index]! }
      return (
        /^Mode: (\w+)$/m.exec(await fourLetterWord(address, 'srvr', { ...world, timeoutMs: 1_000 }))?.[1] ??
        null
      )
    } catch {
      return null
    }
  }

  /** Waits until all servers serve clients. Rejects at once if one has crashed. */
  async serving(): Promise<void> {
    const complaint = (what: string) => `${what}:\n${[...this.#output.values()].join('\n')}`
    const areServing = async () => {
      for (const child of this.#processes.values()) {
        if (child.exitCode !== null || child.signalCode !== null)
          throw new Error(complaint('a server has ended'))
      }
      const modes = await Promise.all([...this.#processes.keys()].map(index => this.mode(index)))
      return modes.every(mode => mode !== null)
    }
    await until(areServing, () => complaint('servers do not serve'))
  }

  async leader(): Promise<number> {
    const modes = await Promise.all(this.ports.map((_, index) => this.mode(index)))
    return modes.findIndex(mode => mode === 'leader' || mode === 'standalone')
  }

  /** Returns a connected client. */
  async client(options: Partial<ZooKeeperOptions> & { chroot?: string } = {}): Promise<ZooKeeper> {
    const { chroot = '', ...rest } = options
    const zk = new ZooKeeper({ connect: this.connect + chroot, sessionTimeoutMs: 8_000, ...world, ...rest })
    await zk.connected(20_000)
    return zk
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all([...this.#processes.keys()].map(index => this.kill(index)))
    await rm(this.#folder, { recursive: true, force: true })
  }
}
