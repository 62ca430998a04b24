import { mkdir, writeFile } from 'node:fs/promises'
import { join } from 'node:path'
import { nodeDisk } from '@vivarium/platform/node'
import { readSettings, ZooKeeperServer } from '@vivarium/zookeeper-server'
import { Member, type Surroundings, type World } from './member.ts'
import { ZooKeeperDialect, zooKeeperErrors, zooKeeperRequests } from './zookeeper-dialect.ts'

/** Settings of a server, by key as in `zoo.cfg` or `server.properties`. */
export type Settings = Readonly<Record<string, string | number | boolean>>

/** The ports of a ZooKeeper server: for clients, for the quorum protocol, and for leader election. */
export interface ServerPorts {
  client: number
  quorum: number
  election: number
}

/** Short timeouts, because all members run in this process. */
const defaults: Settings = {
  tickTime: 200,
  initLimit: 100,
  syncLimit: 50,
  minSessionTimeout: 400,
  maxSessionTimeout: 3_600_000,
  // Disable fast failover. It makes clients ping every second, so `cluster.elapse` could not expire their
  // sessions. Fast failover would also replace a server that a test has paused on purpose.
  'fastFailover.enabled': false,
  maxClientCnxns: 0,
  'fastleader.minNotificationInterval': 10,
  preAllocSize: 0,
  extendedTypesEnabled: true,
  'admin.enableServer': false,
  '4lw.commands.whitelist': '*',
}

/** A ZooKeeper server of an embedded cluster. */
export class EmbeddedServer extends Member {
  /** Ids start at 1, like `myid`. */
  readonly id: number
  readonly ports: ServerPorts
  protected readonly known = { requests: zooKeeperRequests, errors: zooKeeperErrors }
  readonly #settings: Settings
  /** The ports of all servers, in the order of the servers' ids. */
  readonly #ensemble: readonly ServerPorts[]
  #running: ZooKeeperServer | null = null

  constructor(
    id: number,
    surroundings: Surroundings,
    options: { ports: ServerPorts; ensemble: readonly ServerPorts[]; settings: Settings },
  ) {
    super(`server ${id}`, surroundings)
    this.id = id
    this.ports = options.ports
    this.#ensemble = options.ensemble
    this.#settings = options.settings
  }

  /** `host:port` for clients. */
  get address(): string {
    return `127.0.0.1:${this.ports.client}`
  }

  /** `leader`, `follower` or `standalone`; null while the server accepts no clients. */
  get role(): string | null {
    return this.isRunning ? (this.#running?.role ?? null) : null
  }

  protected newDialect(): ZooKeeperDialect {
    return new ZooKeeperDialect()
  }

  protected async run(world: World, onFailure: (error: Error) => void): Promise<ZooKeeperServer> {
    const { folder } = this
    const file = `${folder}.cfg`
    await mkdir(folder, { recursive: true })
    await writeFile(join(folder, 'myid'), String(this.id))
    await writeFile(
      file,
      textOf({ ...defaults, dataDir: escaped(folder), ...this.#addresses(), ...this.#settings }),
    )
    const server = new ZooKeeperServer(await readSettings(nodeDisk, file), world, onFailure)
    this.#running = server
    await server.start()
    return server
  }

  #addresses(): Settings {
    if (this.#ensemble.length === 1) return { clientPort: this.ports.client, clientPortAddress: '127.0.0.1' }
    return Object.fromEntries(
      this.#ensemble.map(({ client, quorum, election }, index) => [
        `server.${index + 1}`,
        `127.0.0.1:${quorum}:${election};127.0.0.1:${client}`,
      ]),
    )
  }
}

/** Escapes a path for a properties file, in which a backslash starts an escape sequence. */
export function escaped(path: string): string {
  return path.replaceAll('\\', '\\\\')
}

/** The text of a settings file. */
export function textOf(settings: Settings): string {
  return Object.entries(settings)
    .map(([key, value]) => `${key}=${value}\n`)
    .join('')
}
