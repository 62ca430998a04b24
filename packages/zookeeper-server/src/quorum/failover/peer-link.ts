import { FrameDecoder, MalformedBytesError } from '@vivarium/bytes'
import { backoff, type Clock, type Connection, type Log } from '@vivarium/platform'
import type { Sid } from '@vivarium/zab'
import type { Dialled } from '../election/election-connections.ts'
import { decodeHeartbeat, type Heartbeat, maxHeartbeatBytes } from './peer-messages.ts'

const redialling = { initialMs: 100, maxMs: 1_000 }
/** Heartbeats to a peer are skipped while this many bytes are waiting in the connection's send buffer. */
const maxPendingBytes = 16 * 1024
/**
 * Timeout for the first heartbeat on a new connection. A frozen process accepts connections, but sends
 * nothing.
 */
const firstHeartbeatMs = 5_000

export interface LinkHost {
  readonly clock: Clock
  readonly log: Log
  /** Opens a connection for heartbeats. */
  dial(sid: Sid, outcome: Dialled): void
  heartbeatFor(sid: Sid): Buffer
  heard(sid: Sid, heartbeat: Heartbeat): void
}

interface Channel {
  readonly connection: Connection
  readonly openedMs: number
  /** The random id of the peer's process; null until the peer's first heartbeat arrives. */
  incarnation: number | null
}

/**
 * The heartbeat connections between this server and one other member. Each side opens its own connection,
 * which proves that it can reach the other side's address. Either connection alone is enough to exchange
 * heartbeats.
 */
export class PeerLink {
  readonly #sid: Sid
  readonly #host: LinkHost
  #outgoing: Channel | null = null
  #incoming: Channel | null = null
  #isDialling = false
  /** The number of connection attempts since the last attempt that the peer answered. */
  #attempts = 0
  #nextDialMs = Number.NEGATIVE_INFINITY
  #isClosed = false
  /** Whether the peer has ever connected to this server's process. */
  wasReachedByPeer = false

  constructor(sid: Sid, host: LinkHost) {
    this.#sid = sid
    this.#host = host
  }

  /** Whether this server can connect to the peer. */
  get reachesPeer(): boolean {
    return this.#outgoing !== null && this.#outgoing.incarnation !== null
  }

  /** Whether the peer can connect to this server. */
  get isReachedByPeer(): boolean {
    return this.#incoming !== null
  }

  /**
   * Whether the first connection attempt is still in progress, so that it is not yet known whether the peer
   * is running.
   */
  get isUndecided(): boolean {
    return this.#attempts === 1 && (this.#isDialling || this.#outgoing !== null)
  }

  /** Connects if there is no outgoing connection and the backoff has passed. Call it regularly. */
  maintain(): void {
    const nowMs = this.#host.clock.monotonicMs()
    const outgoing = this.#outgoing
    if (outgoing?.incarnation === null && nowMs - outgoing.openedMs > firstHeartbeatMs) this.#drop(outgoing)
    if (this.#outgoing !== null || this.#isDialling || this.#isClosed || nowMs < this.#nextDialMs) return
    this.#isDialling = true
    const pauseMs = backoff(redialling, this.#attempts++)
    this.#nextDialMs = nowMs + pauseMs
    this.#host.dial(this.#sid, {
      done: (connection, rest) => {
        this.#isDialling = false
        if (this.#isClosed) return connection.destroy()
        this.#outgoing = { connection, openedMs: this.#host.clock.monotonicMs(), incarnation: null }
        this.#open(this.#outgoing, rest)
      },
      failed: error => {
        this.#isDialling = false
        // Back off even after a timeout. Otherwise a frozen peer would be flooded with abandoned handshakes
        // when it resumes.
        this.#nextDialMs = this.#host.clock.monotonicMs() + pauseMs
        // Debug level is enough: missing heartbeats and unreachable servers are reported elsewhere.
        this.#host.log.debug(`Cannot connect to server ${this.#sid} for heartbeats: ${error.message}`)
      },
    })
  }

  /**
   * Takes a connection that the peer has opened. The peer's previous connection is assumed dead, and is
   * closed.
   */
  accept(connection: Connection, rest: Buffer): void {
    this.wasReachedByPeer = true
    this.#drop(this.#incoming)
    this.#incoming = { connection, openedMs: this.#host.clock.monotonicMs(), incarnation: null }
    this.#open(this.#incoming, rest)
    this.#nextDialMs = Number.NEGATIVE_INFINITY
    this.maintain()
  }

  #open(channel: Channel, received: Buffer): void {
    const { connection } = channel
    const decoder = new FrameDecoder(maxHeartbeatBytes)
    connection.onClose = () => this.#drop(channel)
    connection.onData = chunk => {
      try {
        decoder.push(chunk, frame => this.#receive(channel, decodeHeartbeat(frame)))
      } catch (error) {
        if (!(error instanceof MalformedBytesError)) throw error
        this.#host.log.warn(`Closing a connection for heartbeats of server ${this.#sid}: ${error.message}`)
        this.#drop(channel)
      }
    }
    connection.write(this.#host.heartbeatFor(this.#sid))
    if (received.length > 0) connection.onData(received)
  }

  #receive(channel: Channel, heartbeat: Heartbeat): void {
    if (channel !== this.#outgoing && channel !== this.#incoming) return
    if (channel.incarnation === null) {
      channel.incarnation = heartbeat.incarnation
      if (channel === this.#outgoing) this.#attempts = 0
      // There are two connections to the peer, one opened by each side. If they report different process ids
      // (`incarnation`), the peer has restarted, so close the connection to its old process. After a power
      // loss, that connection would still appear to be open.
      const other = channel === this.#outgoing ? this.#incoming : this.#outgoing
      if ((other?.incarnation ?? heartbeat.incarnation) !== heartbeat.incarnation) this.#drop(other)
      this.maintain()
    }
    this.#host.heard(this.#sid, heartbeat)
  }

  sendHeartbeat(): void {
    const connection = (this.reachesPeer ? this.#outgoing : this.#incoming)?.connection
    if (connection !== undefined && connection.pendingBytes < maxPendingBytes)
      connection.writeNow(this.#host.heartbeatFor(this.#sid))
  }

  /**
   * Replaces the connections that were opened before `beforeMs`, because after an outage, TCP's
   * retransmission backoff may stall them for a long time. Returns whether any connection was replaced.
   */
  renew(beforeMs: number): boolean {
    const old = [this.#outgoing, this.#incoming].filter(
      channel => channel !== null && channel.incarnation !== null && channel.openedMs < beforeMs,
    )
    for (const channel of old) this.#drop(channel)
    return old.length > 0
  }

  #drop(channel: Channel | null): void {
    if (channel === this.#outgoing) this.#outgoing = null
    if (channel === this.#incoming) this.#incoming = null
    channel?.connection.destroy()
  }

  close(): void {
    this.#isClosed = true
    this.#drop(this.#outgoing)
    this.#drop(this.#incoming)
  }
}
