import { rm } from 'node:fs/promises'
import { join } from 'node:path'
import {
  type Clock,
  createLog,
  type Disk,
  kafkaLayout,
  type Log,
  type Network,
  type Random,
} from '@vivarium/platform'
import { nodeDisk, nodeRandom } from '@vivarium/platform/node'
import type { MovableClock } from './movable-clock.ts'
import { type Activity, ProcessLife } from './process-life.ts'
import { type Dialect, type Fault, Faults, RequestGate } from './request-gate.ts'
import { warnOfUnknownOptions } from './unknown-options.ts'
import type { Wire } from './wire.ts'
import type { Endpoint, Wiring } from './wiring.ts'

const faultOptionNames: Record<keyof Fault, true> = {
  error: true,
  delayMs: true,
  disconnect: true,
  dropResponse: true,
  times: true,
}

/** Objects that all members of a cluster share. */
export interface Surroundings {
  folder: string
  clock: MovableClock
  activity: Activity
  wiring: Wiring
}

/** The clock, disk and network that a server uses instead of the machine's. */
export interface World {
  clock: Clock
  disk: Disk
  network: Network
  random: Random
  log: Log
}

/** A running broker or ZooKeeper server. */
export interface Server {
  /** Shuts the server down gracefully. */
  stop(): Promise<void>
}

const keptLogLines = 200

/** A broker or a ZooKeeper server of an embedded cluster. */
export abstract class Member<Request extends string = string> implements Endpoint {
  /** Name in messages, such as `broker 1` or `server 2`. */
  readonly name: string
  protected readonly surroundings: Surroundings
  readonly #faults = new Faults()
  readonly #lines: string[] = []
  #life: ProcessLife | null = null
  #server: Server | null = null

  constructor(name: string, surroundings: Surroundings) {
    this.name = name
    this.surroundings = surroundings
  }

  protected abstract run(world: World, onFailure: (error: Error) => void): Promise<Server>
  protected abstract newDialect(): Dialect
  protected abstract readonly known: { requests: ReadonlySet<string>; errors: ReadonlySet<string> }

  /** The data directory of this member. */
  protected get folder(): string {
    return join(this.surroundings.folder, this.name.replace(' ', '-'))
  }

  get isRunning(): boolean {
    return this.#life !== null
  }

  /** The last lines that this member logged. */
  get log(): string {
    return this.#lines.join('')
  }

  /**
   * Starts this member. Resolves when it accepts clients.
   *
   * @throws {Error} If this member is already running, or fails to start.
   */
  async start(): Promise<void> {
    if (this.#life !== null) throw new Error(`${this.name} is already running`)
    const { clock, activity, wiring } = this.surroundings
    const life = new ProcessLife(activity)
    this.#life = life
    const world = {
      clock: life.clock(clock),
      disk: life.disk(nodeDisk),
      network: wiring.network(this, life, clock),
      random: nodeRandom,
      log: createLog({
        layout: kafkaLayout(),
        sink: line => {
          this.#lines.push(line)
          if (this.#lines.length > keptLogLines) this.#lines.shift()
        },
        wallMs: () => clock.wallMs(),
        name: this.name,
      }),
    }
    try {
      this.#server = await this.run(world, error => this.#fail(life, error))
    } catch (error) {
      await this.kill()
      throw new Error(`${this.name} did not start: ${(error as Error).message}`, { cause: error })
    }
  }

  /** Terminates this member after a fatal error, as its process would exit. The log contains the error. */
  #fail(life: ProcessLife, error: Error): void {
    if (life.isOver) return
    this.#lines.push(`${this.name} has ended: ${error.stack}\n`)
    if (this.#life === life) this.#life = this.#server = null
    void life.end()
  }

  /** Shuts this member down gracefully: a broker first hands over its partitions. */
  async stop(): Promise<void> {
    await this.#server?.stop()
    await this.kill()
  }

  /**
   * Kills this member, like `kill -9`: connections break, and nothing is closed cleanly. The member's data is
   * kept.
   */
  async kill(): Promise<void> {
    const life = this.#life
    this.#life = this.#server = null
    await life?.end()
  }

  /** Starts this member again with its old data and address. Kills it first if it is running. */
  async restart(): Promise<void> {
    await this.kill()
    await this.start()
  }

  /**
   * Kills this member and deletes its data, like a machine whose disk is replaced. `start` or `restart`
   * brings the member back.
   */
  async erase(): Promise<void> {
    await this.kill()
    await rm(this.folder, { recursive: true, force: true })
  }

  /**
   * Freezes this member, like `kill -STOP`: connections stay open, but it responds to no requests until
   * `resume`.
   *
   * @example
   * cluster.broker(1).pause()
   * await cluster.elapse(10_000) // the broker's ZooKeeper session expires
   * cluster.broker(1).resume()
   */
  pause(): void {
    this.#life?.pause()
  }

  /** Lets this member continue after `pause`. */
  resume(): void {
    this.#life?.resume()
  }

  /**
   * Disconnects this member from the other members of the cluster. Clients can still reach this member.
   *
   * @example
   * const { leader } = cluster
   * leader.disconnect()
   * await cluster.elapse(30_000)
   * leader.reconnect()
   */
  disconnect(): void {
    this.surroundings.wiring.setCutOff(this.name, true)
  }

  /** Ends the network partition that `disconnect` has started. */
  reconnect(): void {
    this.surroundings.wiring.setCutOff(this.name, false)
  }

  /**
   * Injects a fault into clients' requests. The fault can fail or delay a request, or break the connection
   * before or after the request is processed. Returns a function that removes the fault.
   *
   * @throws {Error} If the name of the request or of the error is unknown. The message lists the valid names.
   * @example cluster.broker(1).inject('Produce', { error: 'NOT_ENOUGH_REPLICAS', times: 2 })
   */
  inject(request: Request, fault: Fault): () => void {
    const { requests, errors } = this.known
    warnOfUnknownOptions('a fault', fault, faultOptionNames)
    if (!requests.has(request))
      throw new Error(`unknown request ${request}; use one of ${[...requests].join(', ')}`)
    if (fault.error !== undefined && !errors.has(fault.error))
      throw new Error(`unknown error ${fault.error}; use one of ${[...errors].join(', ')}`)
    return this.#faults.add(request, fault)
  }

  /** Undoes `kill`, `pause`, `disconnect` and `inject`. */
  async recover(): Promise<void> {
    this.#faults.clear()
    this.reconnect()
    this.resume()
    if (!this.isRunning) await this.start()
  }

  gate(wire: Wire): RequestGate {
    return new RequestGate(this.newDialect(), this.#faults, this.surroundings.clock, {
      toServer: chunk => wire.onData(chunk),
      toClient: bytes => wire.writeUnseen(bytes),
      cut: () => wire.destroy(),
      seen: request => {
        if (request !== 'ping') this.surroundings.activity.lastRequestMs = performance.now()
      },
    })
  }
}
