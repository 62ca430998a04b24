import type { Address, Connection, Listener, Network } from '@vivarium/platform'
import type { Chance } from './chance.ts'
import type { ProcessLifetime } from './machine.ts'
import type { Timeline } from './timeline.ts'

export interface NetworkFaults {
  /** Minimum and maximum latency of a message. */
  latencyMs: readonly [number, number]
  /** Probability that a message takes fifty times as long. */
  stallRate: number
  /** Probability that a write breaks its connection after some of the bytes. */
  resetRate: number
}

export const healthyNetwork: NetworkFaults = { latencyMs: [0.05, 0.5], stallRate: 0.001, resetRate: 0 }

/** Maximum number of bytes in flight before a writer must wait. */
const windowBytes = 64 * 1024
const firstEphemeralPort = 40_000

/**
 * Connections between machines. A connection keeps the order of bytes, but it can be slow, blocked or broken,
 * and it can split the data into chunks at any position.
 */
export class SimulatedNetwork {
  faults: NetworkFaults = { ...healthyNetwork }
  /** Alters data in transit to a host. Null: no changes. */
  inTransit: ((bytes: Buffer, to: string) => Buffer) | null = null
  readonly #timeline: Timeline
  readonly #chance: Chance
  /** Listeners by `host:port`. */
  readonly #listeners = new Map<string, { life: ProcessLifetime; accept: (connection: Connection) => void }>()
  readonly #ends = new Set<End>()
  /** Blocked directions, as `from>to`. */
  readonly #blocked = new Set<string>()
  /** Directions in which a firewall rejects connections, as `from>to`. */
  readonly #rejected = new Set<string>()
  /** Hosts without power. They do not even refuse connections. */
  readonly #dark = new Set<string>()
  /**
   * The time until which connection attempts are dropped, keyed by `from>to`. A `from` of `*` stands for all
   * other hosts.
   */
  readonly #unreachableUntilMs = new Map<string, number>()
  /** Additional addresses, and the hosts to which they belong. */
  readonly #owners = new Map<string, string>()
  /** Hosts whose requests may arrive late. */
  readonly #late = new Map<string, { rate: number; maxMs: number }>()
  /**
   * Whether a connection attempt during a network partition is repeated after 1, 3, 7, … seconds, as TCP does
   * (RFC 6298). Scenarios that measure recovery times need this. By default, the attempt always times out.
   * @internal
   */
  retransmitsSyn = false
  #nextPort = firstEphemeralPort

  constructor(timeline: Timeline, chance: Chance) {
    this.#timeline = timeline
    this.#chance = chance
  }

  /** Adds an address on which a host can listen. Outgoing connections still use its first address. */
  addAddress(address: string, host: string): void {
    this.#owners.set(address, host)
  }

  #ownerOf(address: string): string {
    return this.#owners.get(address) ?? address
  }

  /** Blocks one direction between two hosts. Sent data waits until `heal`. */
  block(from: string, to: string): void {
    this.#blocked.add(`${from}>${to}`)
  }

  /**
   * Refuses connections from one host to another until `heal`, and resets the open connections, as a
   * rejecting firewall does.
   */
  reject(from: string, to: string): void {
    this.#rejected.add(`${from}>${to}`)
    for (const end of [...this.#ends])
      if (end.isOutgoing && end.local.host === from && end.remote.host === to) end.break(reset())
  }

  /**
   * Drops connection attempts to a host for `durationMs`, as when DNS still has the old address of a
   * restarted pod. Connections that the host opens work in both directions, and the host can connect to
   * itself. If `from` is given, only attempts from those hosts are dropped. A dropped attempt runs into its
   * timeout, even if the host becomes reachable before then.
   */
  makeUnreachable(host: string, durationMs: number, from: readonly string[] = ['*']): void {
    for (const source of from)
      this.#unreachableUntilMs.set(`${source}>${host}`, this.#timeline.nowMs + durationMs)
  }

  #isUnreachable(from: string, to: string): boolean {
    const host = this.#ownerOf(to)
    const isStale = (source: string) =>
      this.#timeline.nowMs < (this.#unreachableUntilMs.get(`${source}>${host}`) ?? 0)
    return from !== host && (isStale('*') || isStale(from))
  }

  /** Removes all blocks and rejections, makes all hosts reachable, and delivers the waiting data. */
  heal(): void {
    this.#unreachableUntilMs.clear()
    this.#rejected.clear()
    this.#blocked.clear()
    this.#late.clear()
    for (const end of this.#ends) end.release()
  }

  isBlocked(from: string, to: string): boolean {
    return this.#blocked.has(`${from}>${to}`)
  }

  /** Breaks a random connection. */
  resetOne(): void {
    if (this.#ends.size > 0) this.#chance.pick([...this.#ends]).break(reset())
  }

  /**
   * Breaks each connection of a host when the peer sends its next response. The peer has then processed the
   * request, but the host never learns the result.
   */
  dropResponsesTo(host: string): void {
    for (const end of this.#ends) if (this.#ownerOf(end.remote.host) === host) end.breaksAtNextWrite = true
  }

  /**
   * Simulates requests that arrive after their connection has broken, as they can through a proxy or a
   * retransmission. Until `heal` is called, the fraction `rate` of the host's writes breaks the connection,
   * and the bytes are delivered up to `maxMs` later. By then the host has usually retried over a new
   * connection.
   */
  delayRequestsOf(host: string, delays: { rate: number; maxMs: number }): void {
    this.#late.set(host, delays)
  }

  /**
   * Decides at random whether the host's next write breaks its connection and arrives late. Returns the
   * delay, or null if the write is delivered normally.
   */
  requestDelayMs(host: string): number | null {
    const delays = this.#late.get(host)
    return delays !== undefined && this.#chance.happens(delays.rate) ? this.#chance.below(delays.maxMs) : null
  }

  /** Closes the connections of a process that has exited. */
  processEnded(host: string): void {
    this.#forget(host, end => end.abandon(true))
  }

  /**
   * Abandons the connections of a host that has lost power. Its peers notice the loss only through timeouts,
   * or through a connection reset once the host is back.
   */
  powerLost(host: string): void {
    this.#dark.add(host)
    this.#forget(host, end => end.abandon(false))
  }

  /**
   * Gives a host that has lost power a new address under the same name. New connections reach the host at the
   * new address. Existing connections get no response, not even a reset.
   */
  moveAway(host: string): void {
    for (const end of this.#ends) if (this.#ownerOf(end.remote.host) === host) end.lose()
  }

  #forget(host: string, leave: (end: End) => void): void {
    for (const [key, { life }] of this.#listeners) if (life.isOver) this.#listeners.delete(key)
    for (const end of [...this.#ends]) if (this.#ownerOf(end.local.host) === host) leave(end)
  }

  latencyMs(): number {
    const { latencyMs, stallRate } = this.faults
    const [from, to] = latencyMs
    const delayMs = from + ((to - from) * this.#chance.below(1000)) / 1000
    return this.#chance.happens(stallRate) ? delayMs * 50 : delayMs
  }

  isWithoutPower(host: string): boolean {
    return this.#dark.has(this.#ownerOf(host))
  }

  accessFor(host: string, life: ProcessLifetime): Network {
    this.#dark.delete(host)
    return {
      listen: async (address, onConnection, { admit = () => true } = {}) => {
        const accept = (connection: Connection): void => {
          const isAdmitted = admit(connection.remote.host)
          if (isAdmitted === true) return onConnection(connection)
          connection.pause()
          void Promise.resolve(isAdmitted).then(is => {
            if (!is) return connection.destroy()
            onConnection(connection)
            connection.resume()
          })
        }
        const port = address.port === 0 ? this.#nextPort++ : address.port
        const key = `${this.#owners.has(address.host) ? address.host : host}:${port}`
        const taken = this.#listeners.get(key)
        if (taken !== undefined && !taken.life.isOver)
          throw Object.assign(new Error(`EADDRINUSE: ${key}`), { code: 'EADDRINUSE' })
        this.#listeners.set(key, { life, accept })
        const listener: Listener = {
          address: { host: address.host, port },
          close: async () => {
            if (this.#listeners.get(key)?.accept === accept) this.#listeners.delete(key)
          },
        }
        return listener
      },
      connect: (address, options) => this.#connect(host, life, address, options.timeoutMs),
    }
  }

  #connect(host: string, life: ProcessLifetime, to: Address, timeoutMs: number): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const fail = (code: string, what: string) =>
        reject(Object.assign(new Error(`connect ${code} ${to.host}:${to.port}${what}`), { code }))
      let isSettled = false
      const cancelTimeout = life.after(timeoutMs, () => {
        isSettled = true
        fail('ETIMEDOUT', ` within ${timeoutMs} ms`)
      })
      const there = this.latencyMs()
      const back = this.latencyMs()
      const sendSyn = (retransmitMs: number): void => {
        if (this.isBlocked(host, to.host) || this.isBlocked(to.host, host)) {
          if (this.retransmitsSyn) life.after(retransmitMs, () => isSettled || sendSyn(2 * retransmitMs))
          return
        }
        // The packets are lost, so the attempt ends with its timeout.
        if (this.isWithoutPower(to.host) || this.#isUnreachable(host, to.host)) return
        const listener = this.#listeners.get(`${to.host}:${to.port}`)
        if (listener === undefined || listener.life.isOver || this.#rejected.has(`${host}>${to.host}`)) {
          life.after(back, () => {
            if (isSettled) return
            cancelTimeout()
            fail('ECONNREFUSED', '')
          })
          return
        }
        const [near, far] = this.#pair({ host, port: this.#nextPort++ }, life, to, listener.life)
        // Data from the other side must not arrive before this side knows that it is connected.
        far.holdUntil(this.#timeline.nowMs + back + 0.001)
        listener.life.handle(() => listener.accept(far))
        life.after(back, () => {
          if (isSettled) return near.break(reset())
          cancelTimeout()
          if (near.isClosed) fail('ECONNRESET', '')
          else resolve(near)
        })
      }
      life.after(there, () => sendSyn(1_000))
    })
  }

  #pair(from: Address, fromLife: ProcessLifetime, to: Address, toLife: ProcessLifetime): [End, End] {
    const near = new End(this, this.#chance, this.#timeline, from, to, fromLife)
    const far = new End(this, this.#chance, this.#timeline, to, from, toLife)
    near.isOutgoing = true
    near.peer = far
    far.peer = near
    this.#ends.add(near).add(far)
    return [near, far]
  }

  /** Drops one side of a connection that will send no more data. */
  gone(end: End): void {
    this.#ends.delete(end)
  }
}

type Parcel = { kind: 'bytes'; bytes: Buffer } | { kind: 'end' } | { kind: 'reset' }

/** One side of a connection. */
class End implements Connection {
  readonly local: Address
  readonly remote: Address
  onData: (chunk: Buffer) => void = () => {}
  onClose: (error: Error | null) => void = () => {}
  onDrain: () => void = () => {}
  peer!: End
  /** Whether this side has opened the connection. */
  isOutgoing = false
  breaksAtNextWrite = false
  readonly #network: SimulatedNetwork
  readonly #chance: Chance
  readonly #timeline: Timeline
  readonly #life: ProcessLifetime
  /** Data written in the current turn of the event loop. */
  #written: Buffer[] = []
  /** Data in transit, in order. */
  readonly #inTransit: Parcel[] = []
  #lastArrivalMs = 0
  #pendingBytes = 0
  #mustDrain = false
  #isPaused = false
  readonly #held: Parcel[] = []
  /** Whether this side has closed the connection for writing. */
  #hasEnded = false
  #isClosed = false
  /** Whether the data that it sends gets lost. */
  #isLost = false

  constructor(
    network: SimulatedNetwork,
    chance: Chance,
    timeline: Timeline,
    local: Address,
    remote: Address,
    life: ProcessLifetime,
  ) {
    this.#network = network
    this.#chance = chance
    this.#timeline = timeline
    this.local = local
    this.remote = remote
    this.#life = life
  }

  get pendingBytes(): number {
    return this.#pendingBytes
  }

  get isClosed(): boolean {
    return this.#isClosed
  }

  // ---- sending --------------------------------------------------------------------------------------------

  write(bytes: Uint8Array, onDone?: () => void): boolean {
    // The bytes are copied, or dropped.
    onDone?.()
    if (this.#hasEnded || this.#isClosed) return false
    if (this.#written.length === 0) queueMicrotask(() => this.#flush())
    this.#written.push(Buffer.from(bytes))
    this.#pendingBytes += bytes.length
    if (this.#pendingBytes <= windowBytes) return true
    this.#mustDrain = true
    return false
  }

  writeNow(bytes: Uint8Array): boolean {
    return this.write(bytes)
  }

  #flush(): void {
    if (this.#written.length === 0 || this.#isClosed) return
    let bytes: Buffer = Buffer.concat(this.#written)
    this.#written = []
    if (this.#network.inTransit !== null) bytes = this.#network.inTransit(bytes, this.remote.host)
    if (this.breaksAtNextWrite) return this.break(reset())
    const delayMs = this.#network.requestDelayMs(this.local.host)
    if (delayMs !== null) {
      this.holdUntil(Math.max(this.#lastArrivalMs, this.#timeline.nowMs + delayMs))
      this.#send({ kind: 'bytes', bytes })
      // Delay the connection reset, so that the receiver has time to execute the request first.
      this.holdUntil(this.#lastArrivalMs + 10)
      return this.break(reset())
    }
    if (this.#chance.happens(this.#network.faults.resetRate)) {
      bytes = bytes.subarray(0, this.#chance.below(bytes.length))
      this.#send({ kind: 'bytes', bytes })
      return this.break(reset())
    }
    // A stream can be split anywhere.
    while (bytes.length > 1 && this.#chance.happens(0.1)) {
      const cut = 1 + this.#chance.below(bytes.length - 1)
      this.#send({ kind: 'bytes', bytes: bytes.subarray(0, cut) })
      bytes = bytes.subarray(cut)
    }
    this.#send({ kind: 'bytes', bytes })
  }

  #send(parcel: Parcel): void {
    this.#inTransit.push(parcel)
    this.#lastArrivalMs = Math.max(this.#lastArrivalMs, this.#timeline.nowMs + this.#network.latencyMs())
    this.#timeline.after(this.#lastArrivalMs - this.#timeline.nowMs, () => this.#arrive())
  }

  /** Delivers the oldest parcel. If the direction is blocked, it waits, and so do all later ones. */
  #arrive(): void {
    if (this.#isLost || this.#network.isBlocked(this.local.host, this.remote.host)) return
    const parcel = this.#inTransit.shift()
    if (parcel === undefined) return
    this.#leaveIfDone()
    if (parcel.kind === 'bytes') {
      this.#pendingBytes -= parcel.bytes.length
      if (this.#mustDrain && this.#pendingBytes < windowBytes / 2 && !this.#isClosed) {
        this.#mustDrain = false
        this.#life.after(0, () => this.onDrain())
      }
    }
    const { peer } = this
    peer.#life.handle(() => peer.#receive(parcel))
  }

  #leaveIfDone(): void {
    if (this.#isClosed && this.#inTransit.length === 0) this.#network.gone(this)
  }

  /** Delays all data until `ms`. */
  holdUntil(ms: number): void {
    this.#lastArrivalMs = ms
  }

  /** Delivers the waiting data in order, because the direction is open again. */
  release(): void {
    for (let i = this.#inTransit.length; i > 0; i--)
      this.#timeline.after(this.#network.latencyMs(), () => this.#arrive())
  }

  end(): void {
    if (this.#hasEnded || this.#isClosed) return
    this.#flush()
    this.#hasEnded = true
    this.#send({ kind: 'end' })
  }

  destroy(): void {
    if (this.#isClosed) return
    this.#send({ kind: 'reset' })
    this.#close(null)
  }

  /** Breaks the connection for both sides. */
  break(error: Error): void {
    if (this.#isClosed) return
    this.#send({ kind: 'reset' })
    this.#close(error)
  }

  /**
   * Called when the process at this end of the connection has exited. `isToldOf` is true if the operating
   * system closes the connection, which notifies the peer.
   */
  abandon(isToldOf: boolean): void {
    if (isToldOf && !this.#isClosed) this.#send({ kind: 'end' })
    this.#isClosed = true
    this.#hasEnded = true
    if (!isToldOf) this.#inTransit.length = 0
    this.#leaveIfDone()
  }

  lose(): void {
    this.#isLost = true
  }

  // ---- receiving ------------------------------------------------------------------------------------------

  #receive(parcel: Parcel): void {
    if (this.#network.isWithoutPower(this.local.host)) return
    if (this.#isClosed) {
      // The process has exited, so the operating system replies with a reset.
      if (parcel.kind === 'bytes' && this.#life.isOver) this.#send({ kind: 'reset' })
      return
    }
    if (this.#isPaused && parcel.kind !== 'reset') this.#held.push(parcel)
    else this.#take(parcel)
  }

  #take(parcel: Parcel): void {
    switch (parcel.kind) {
      case 'bytes':
        if (!this.#life.isOver) this.onData(parcel.bytes)
        break
      case 'end':
        if (!this.#hasEnded) this.end()
        this.#close(null)
        break
      case 'reset':
        this.#close(reset())
    }
  }

  pause(): void {
    this.#isPaused = true
  }

  resume(): void {
    if (!this.#isPaused) return
    this.#isPaused = false
    this.#life.after(0, () => {
      while (!this.#isPaused && this.#held.length > 0 && !this.#isClosed) this.#take(this.#held.shift()!)
    })
  }

  #close(error: Error | null): void {
    if (this.#isClosed) return
    this.#isClosed = true
    this.#written = []
    this.#leaveIfDone()
    this.#life.after(0, () => this.onClose(error))
  }
}

function reset(): Error {
  return Object.assign(new Error('read ECONNRESET'), { code: 'ECONNRESET' })
}
