/**
 * The protocol between monitors, servers and agents. Several requests may be in flight on one connection, and
 * their responses may arrive in any order. Each frame has four parts: the length of the JSON, the length of
 * the binary payload (both 32 bits), the JSON, and the payload.
 */

import type { Clock, Timer } from '@vivarium/platform'
import {
  type Address,
  type Connection,
  formatAddress,
  type Listener,
  type Network,
  parseAddress,
} from '@vivarium/platform'
import { tryParseJson } from '@vivarium/platform/internal/base'

export interface Reply<T = unknown> {
  value: T
  bytes?: Buffer
}

/**
 * Creates the function that answers the requests of one connection. `closed` is aborted when the connection
 * ends. If the created function rejects, the error message is sent to the client.
 */
export type ChannelHandler = (closed: AbortSignal) => (request: unknown) => Promise<Reply>

interface Envelope {
  id: number
  value?: unknown
  error?: string
}

const maxResponseBytes = 32 * 2 ** 20
const maxConnections = 64
const maxInFlight = 16
/** A connection without a request for this long is considered dead. Live clients send requests more often. */
const idleMs = 30_000
const connectTimeoutMs = 2_000
const noBytes = Buffer.alloc(0)

export function serveChannel(
  { network, clock }: { network: Network; clock: Clock },
  address: Address,
  maxRequestBytes: number,
  handler: ChannelHandler,
): Promise<Listener> {
  const connections = new Set<Connection>()
  const accept = (connection: Connection) => {
    if (connections.size >= maxConnections) return connection.destroy()
    connections.add(connection)
    const closed = new AbortController()
    const answer = handler(closed.signal)
    const closeWhenIdle = () => clock.after(idleMs, () => connection.destroy())
    let idle = closeWhenIdle()
    let inFlight = 0
    connection.onClose = () => {
      connections.delete(connection)
      idle.cancel()
      closed.abort()
    }
    readFrames(connection, maxRequestBytes, ({ id, value }) => {
      if (++inFlight > maxInFlight || connection.pendingBytes > maxResponseBytes) return connection.destroy()
      idle.cancel()
      idle = closeWhenIdle()
      void answer(value)
        .then(
          reply => connection.write(frameOf({ id, value: reply.value }, reply.bytes)),
          (error: Error) => connection.write(frameOf({ id, error: error.message })),
        )
        .finally(() => inFlight--)
    })
  }
  return network.listen(address, accept).then(listener => ({
    address: listener.address,
    close: () => {
      for (const connection of connections) connection.destroy()
      return listener.close()
    },
  }))
}

interface Waiting {
  resolve(reply: Required<Reply>): void
  reject(error: Error): void
  timer: Timer
}

/** A client of the monitoring protocol. It connects at its first request, and reconnects after a failure. */
export class ChannelClient {
  readonly #address: Address
  readonly #world: { network: Network; clock: Clock }
  #session: Promise<{ connection: Connection; waiting: Map<number, Waiting> }> | null = null
  #lastId = 0
  #isClosed = false

  constructor(address: Address, world: { network: Network; clock: Clock }) {
    this.#address = address
    this.#world = world
  }

  /**
   * Sends a request and resolves to its reply. A timeout closes the connection, which also fails all other
   * in-flight requests.
   */
  async ask<T>(value: unknown, timeoutMs: number): Promise<Required<Reply<T>>> {
    if (this.#isClosed) throw new Error('the client is closed')
    this.#session ??= this.#connect()
    const { connection, waiting } = await this.#session
    const id = ++this.#lastId
    return new Promise((resolve, reject) => {
      const timer = this.#world.clock.after(timeoutMs, () => {
        reject(new Error(`${formatAddress(this.#address)} did not respond within ${timeoutMs} ms`))
        connection.destroy()
      })
      waiting.set(id, { resolve: resolve as Waiting['resolve'], reject, timer })
      connection.write(frameOf({ id, value }))
    })
  }

  close(): void {
    this.#isClosed = true
    // Ignore a failure to connect, because the request that opened the connection already gets that error.
    this.#session?.then(
      ({ connection }) => connection.destroy(),
      () => {},
    )
  }

  async #connect() {
    const connection = await this.#world.network
      .connect(this.#address, { timeoutMs: connectTimeoutMs })
      .catch(error => {
        this.#session = null
        throw error
      })
    const waiting = new Map<number, Waiting>()
    connection.onClose = () => {
      this.#session = null
      for (const { reject, timer } of waiting.values()) {
        timer.cancel()
        reject(new Error(`${formatAddress(this.#address)} closed the connection`))
      }
    }
    readFrames(connection, maxResponseBytes, ({ id, value, error }, bytes) => {
      const asked = waiting.get(id)
      waiting.delete(id)
      asked?.timer.cancel()
      if (error === undefined) asked?.resolve({ value, bytes })
      else asked?.reject(new Error(`${formatAddress(this.#address)}: ${error}`))
    })
    return { connection, waiting }
  }
}

function frameOf(envelope: Envelope, bytes: Buffer = noBytes): Buffer {
  const json = Buffer.from(JSON.stringify(envelope))
  const lengths = Buffer.alloc(8)
  lengths.writeUInt32BE(json.length, 0)
  lengths.writeUInt32BE(bytes.length, 4)
  return Buffer.concat([lengths, json, bytes])
}

/** Calls `onFrame` for each frame that arrives. Closes the connection if the data is not a valid frame. */
function readFrames(
  connection: Connection,
  maxBytes: number,
  onFrame: (envelope: Envelope, bytes: Buffer) => void,
): void {
  let chunks: Buffer[] = []
  let received = 0
  let needed = 8
  connection.onData = chunk => {
    chunks.push(chunk)
    received += chunk.length
    if (received < needed) return
    let rest = Buffer.concat(chunks)
    for (needed = 8; rest.length >= needed; ) {
      const jsonEnd = 8 + rest.readUInt32BE(0)
      needed = jsonEnd + rest.readUInt32BE(4)
      if (needed > maxBytes) return connection.destroy()
      if (rest.length < needed) break
      const envelope = envelopeIn(rest.toString('utf8', 8, jsonEnd))
      if (envelope === null) return connection.destroy()
      onFrame(envelope, rest.subarray(jsonEnd, needed))
      rest = rest.subarray(needed)
      needed = 8
    }
    chunks = [rest]
    received = rest.length
  }
}

function envelopeIn(json: string): Envelope | null {
  const envelope = tryParseJson(json)
  return typeof envelope?.id === 'number' ? envelope : null
}

/** Parses `host:port`, `[ipv6]:port`, or `:port` (all interfaces). Returns null for any other text. */
export function parseChannelAddress(text: string): Address | null {
  // A URL is a mistake here, because a channel speaks no HTTP.
  const address = text.includes('://') ? null : parseAddress(text.trim())
  return address && { ...address, host: address.host || '0.0.0.0' }
}
