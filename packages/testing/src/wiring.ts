import type { Address, Clock, Connection, Listener, Network, TlsIdentity } from '@vivarium/platform'
import type { ProcessLife } from './process-life.ts'
import type { RequestGate } from './request-gate.ts'
import { Wire, type WireOptions } from './wire.ts'

const host = '127.0.0.1'

type ListenOptions = Parameters<Network['listen']>[2]

/** The properties of a member that the cluster's network uses. */
export interface Endpoint {
  readonly name: string
  /** Returns the gate that injects faults into a client's requests to this member. */
  gate(wire: Wire): RequestGate
}

/**
 * Manages the real TCP ports and connections of an embedded cluster. A member keeps its port from its first
 * start until the cluster stops, so that clients find the member again after a restart. The links between
 * members can be cut.
 */
export class Wiring {
  readonly #network: Network
  readonly #ports = new Map<number, Port>()
  /**
   * For each connection that a member has opened, maps the source and destination port to that member's name.
   * A connection that is not in this map comes from a client. The key needs both ports, because the system
   * can give the same source port to connections with different destinations.
   */
  readonly #dialled = new Map<string, string>()
  readonly #wires = new Set<Wire>()
  readonly #cutOff = new Set<string>()

  constructor(network: Network) {
    this.#network = network
  }

  /**
   * Reserves a free port for the member with this name. Connections to the port are held until the member's
   * server listens for the first time.
   */
  async reserve(owner: string): Promise<number> {
    const port = await Port.reserve(owner, this.#network)
    this.#ports.set(port.address.port, port)
    return port.address.port
  }

  /** Returns the network for a member, for the lifetime of its process. */
  network(owner: Endpoint, life: ProcessLife, clock: Clock): Network {
    return {
      listen: async (address, onConnection, options) => {
        const port = this.#ports.get(address.port)
        if (port?.owner !== owner.name)
          throw new Error(`port ${address.port} is not reserved for ${owner.name}`)
        life.onEnd(() => port.close())
        await port.open(connection => {
          const peer = () => this.#dialled.get(`${connection.remote.port} ${address.port}`) ?? null
          onConnection(this.#add({ owner, life, connection, isIncoming: true, peer }))
        }, options)
        return {
          address: port.address,
          close: () => port.close(),
          replaceIdentity: identity => port.replaceIdentity(identity),
        }
      },
      connect: async (address, options) => {
        const peer = this.#ports.get(address.port)?.owner ?? null
        if (this.#isCut(owner.name, peer)) await timeout(clock, options.timeoutMs)
        const connection = await this.#network.connect(address, options)
        if (peer !== null) this.#dialled.set(`${connection.local.port} ${address.port}`, owner.name)
        return this.#add({ owner, life, connection, isIncoming: false, peer: () => peer })
      },
    }
  }

  #add(options: WireOptions): Wire {
    const { connection } = options
    const wire = new Wire(options)
    this.#wires.add(wire)
    wire.onEnd = () => {
      this.#wires.delete(wire)
      const { local, remote } = connection
      if (options.isIncoming) this.#forget(remote.port, local.port)
      else this.#forget(local.port, remote.port)
    }
    return wire
  }

  /**
   * Removes a connection from `#dialled`, but only after both ends have closed. When the first end closes,
   * the other end may still have to read the last bytes.
   */
  #forget(source: number, destination: number): void {
    const key = `${source} ${destination}`
    for (const { local, remote } of this.#wires)
      if (key === `${local.port} ${remote.port}` || key === `${remote.port} ${local.port}`) return
    this.#dialled.delete(key)
  }

  #isCut(a: string, b: string | null): boolean {
    return b !== null && a !== b && (this.#cutOff.has(a) || this.#cutOff.has(b))
  }

  /** Cuts a member off from all others, or connects it again. Clients outside the cluster still reach it. */
  setCutOff(member: string, isCutOff: boolean): void {
    if (isCutOff) this.#cutOff.add(member)
    else this.#cutOff.delete(member)
    for (const wire of this.#wires) wire.setCut(this.#isCut(wire.owner.name, wire.peer))
  }

  /** Whether bytes are in flight from one member to another member that is able to receive them. */
  get hasBytesUnderWay(): boolean {
    const sent = new Map<string, number>()
    for (const { local, remote, sentBytes } of this.#wires)
      sent.set(`${local.port} ${remote.port}`, sentBytes)
    return this.#wires
      .values()
      .some(
        ({ local, remote, isReading, receivedBytes }) =>
          isReading && receivedBytes < (sent.get(`${remote.port} ${local.port}`) ?? 0),
      )
  }

  /** The clients that are still connected, each with the name of the member. */
  get clients(): { client: string; member: string }[] {
    return [...this.#wires]
      .filter(wire => wire.isFromOutside)
      .map(wire => ({ client: wire.client, member: wire.owner.name }))
  }

  async close(): Promise<void> {
    await Promise.all([...this.#ports.values()].map(port => port.close()))
    for (const wire of [...this.#wires]) wire.destroy()
  }
}

/** A port of a member. While its server is not running, connections are refused. */
class Port {
  /** Name of the member. */
  readonly owner: string
  readonly address: Address
  readonly #network: Network
  #listener: Listener | null = null
  #closing: Promise<void> = Promise.resolve()
  /** Connections that arrived before the server listened for the first time. */
  #early: Connection[] = []
  #onConnection: ((connection: Connection) => void) | null = null

  private constructor(owner: string, network: Network, address: Address) {
    this.owner = owner
    this.address = address
    this.#network = network
  }

  /** Reserves a free port below the ephemeral port range, so that it is still free after a restart. */
  static async reserve(owner: string, network: Network): Promise<Port> {
    for (;;) {
      const port = new Port(owner, network, { host, port: 10_000 + Math.floor(Math.random() * 15_000) })
      try {
        await port.#listen()
        return port
      } catch (error) {
        if ((error as NodeJS.ErrnoException).code !== 'EADDRINUSE') throw error
      }
    }
  }

  async #listen(options?: ListenOptions): Promise<void> {
    this.#listener = await this.#network.listen(this.address, connection => this.#accept(connection), options)
  }

  #accept(connection: Connection): void {
    if (this.#onConnection !== null) return this.#onConnection(connection)
    connection.pause()
    this.#early.push(connection)
  }

  async open(onConnection: (connection: Connection) => void, options?: ListenOptions): Promise<void> {
    // The port was reserved with a plaintext listener. If the server needs TLS, close that listener and
    // listen again.
    if (options?.tls !== undefined) await this.close()
    await this.#closing
    if (this.#listener === null) await this.#listen(options)
    this.#onConnection = onConnection
    for (const connection of this.#early.splice(0)) {
      onConnection(connection)
      connection.resume()
    }
  }

  replaceIdentity(identity: TlsIdentity): void {
    this.#listener?.replaceIdentity?.(identity)
  }

  close(): Promise<void> {
    this.#onConnection = null
    for (const connection of this.#early.splice(0)) connection.destroy()
    const listener = this.#listener
    this.#listener = null
    if (listener !== null) this.#closing = listener.close()
    return this.#closing
  }
}

/** Fails like a connection attempt to an unreachable host: after a timeout. */
function timeout(clock: Clock, ms: number): Promise<never> {
  return new Promise((_, reject) =>
    clock.after(ms, () => reject(Object.assign(new Error('connect ETIMEDOUT'), { code: 'ETIMEDOUT' }))),
  )
}
