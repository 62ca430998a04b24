/**
 * Decides when the requests of one connection are handled, so that a careless client delays only itself.
 *
 * A request is handled as it arrives, unless one of the obstacles below applies. It then waits in a backlog,
 * and all later requests wait behind it. A backlog stops the server from reading the socket, so TCP makes the
 * client wait too.
 *
 *     obstacle   cause                                             ends with
 *     login      the session or an authentication step is pending  `proceed`
 *     session    an earlier connection may have a pending write    the release of each `hold`
 *     tree       it may concern a large session that is ending     the end of that transaction
 *     reader     the client has not read its earlier replies       the socket's drain
 *     memory     all clients together have too many unread bytes   room in `UnsentBytes`
 *     writes     too many or too costly requests are in flight     the replies to its writes
 *     turn       the connection has had its share of this turn     a later turn
 *
 * Invariants:
 * - Requests are handled in the order of their arrival.
 * - A client that the server delays keeps its session. Only a client that neither reads nor sends can expire.
 */
import { type Connection, Fifo } from '@vivarium/platform'
import { type FairShares, Share, type UnsentBytes } from '@vivarium/platform/internal/base'
import { opCode } from '@vivarium/zookeeper-protocol'
import { budgets } from '../budgets.ts'
import type { ServerStats } from '../stats.ts'
import type { DataTree } from '../tree/data-tree.ts'
import { avoidsPartialTxn, isAlwaysCheap } from './read-costs.ts'
import type { ReplyStream } from './reply-stream.ts'
import { type Requests, requestHeaderBytes } from './requests.ts'

/** A received request, which is in `bytes` from `start` to `end`. */
export interface Frame {
  readonly bytes: Buffer
  readonly start: number
  readonly end: number
  readonly receivedMs: number
  /** Bytes that are reserved for it as a large request. */
  readonly largeBytes: number
  /** Whether the request was too large, so that only its header was kept. */
  readonly isOversized: boolean
}

type Obstacle = 'login' | 'session' | 'tree' | 'reader' | 'memory' | 'writes' | 'turn'

/** The server handles no request of a client that has this many bytes of unread replies. */
const maxUnsentBytes = 1024 * 1024
/** One network chunk can hold thousands of writes, and the writes of other clients would wait behind them. */
const maxThrottledRequests = 250
/** The checks would add a twentieth to a pipelined read, so a run of reads with small replies shares them. */
const maxFreeReads = 7
const freeReplyBytes = 2 * 1024
/** Copying this many bytes takes no longer than the rest of a request. */
const cheapBytes = 16 * 1024
/** The size up to which the backlog of a client that does not read may grow, so that its pings are seen. */
const maxBacklogBytes = 128 * 1024

/** Requests that neither read nor write znodes. */
const statelessOpCodes: ReadonlySet<number> = new Set([opCode.ping, opCode.auth, opCode.sasl])

export interface IntakeHost {
  readonly tree: DataTree
  readonly stats: ServerStats
  readonly shares: FairShares
  readonly unsent: UnsentBytes
  whenTreeIsWhole(listener: () => void): void
}

/** The connection whose requests wait. */
export interface IntakeClient {
  readonly socket: Connection
  readonly requests: Requests
  readonly isLoggingIn: boolean
  /** Whether the server has reached `globalOutstandingLimit`. */
  readonly isThrottled: boolean
  handle(frame: Frame): void
  /** Called when the backlog has been worked on, so that `mustPause` may have changed. */
  backlogChanged(): void
}

export class Intake {
  readonly #client: IntakeClient
  readonly #host: IntakeHost
  readonly #replies: ReplyStream
  readonly #backlog = new Fifo<Frame>()
  #backlogBytes = 0
  /** Why the backlog's first request waits; null without a backlog. */
  #obstacle: Obstacle | null = null
  /** Whether that request will get a large reply. */
  #isCostly = false
  /** How many more plain reads of this chunk need no checks. Such reads cannot create an obstacle. */
  #freeReads = 0
  #holds = 0
  readonly #share = new Share(() => this.proceed())

  constructor(client: IntakeClient, host: IntakeHost, replies: ReplyStream) {
    this.#client = client
    this.#host = host
    this.#replies = replies
  }

  /** Whether the backlog waits until this client, or others, have read their replies. */
  get #awaitsReading(): boolean {
    return this.#obstacle === 'reader' || this.#obstacle === 'memory'
  }

  /** Whether the server must stop reading from the socket. */
  get mustPause(): boolean {
    if (this.#obstacle === null) return false
    return !this.#awaitsReading || this.#backlogBytes >= maxBacklogBytes
  }

  /** Whether the client is waiting for this server, or has read some of its replies within `periodMs`. */
  isAlive(periodMs: number): boolean {
    return !this.#awaitsReading || this.#host.unsent.stalledMs(this.#client.socket) <= periodMs
  }

  /** Whether the request may be handled immediately. Otherwise, pass it to `postpone`. */
  admits(bytes: Buffer, start: number, end: number): boolean {
    if (this.#obstacle !== null) return false
    const code = bytes.readInt32BE(start + 4)
    const isPlainRead = code === opCode.getData || code === opCode.exists
    if (isPlainRead && this.#freeReads-- > 0 && this.#host.stats.lastResponseBytes < freeReplyBytes)
      return true
    this.#obstacle = this.#obstacleTo(code, bytes, start, end)
    const isAnsweredNow = isPlainRead && this.#obstacle === null && this.#client.requests.waitingCount === 0
    const isCalm = !this.#host.tree.isPartial && !this.#host.unsent.isScarce
    this.#freeReads = isAnsweredNow && isCalm ? maxFreeReads : 0
    if (this.#obstacle === null) return true
    this.#isCostly = this.#client.requests.replyBytesOf(bytes, start, end) > budgets.smallReplyBytes
    this.#awaitEnd(this.#obstacle)
    return false
  }

  /** Holds all requests that concern znodes, until the returned function is called. */
  hold(): () => void {
    this.#holds++
    return () => {
      if (--this.#holds === 0 && this.#obstacle === 'session') this.#queueUp()
    }
  }

  /** Call before the requests of a received chunk. */
  beginChunk(): void {
    this.#freeReads = 0
  }

  postpone(frame: Frame): void {
    this.#backlog.push(frame)
    this.#backlogBytes += frame.end - frame.start
  }

  /** Handles waiting requests, up to the first that must wait again. */
  proceed(): void {
    this.beginChunk()
    for (let frame = this.#backlog.peek(); frame !== undefined; frame = this.#backlog.peek()) {
      this.#obstacle = null
      if (!this.admits(frame.bytes, frame.start, frame.end)) break
      this.#backlog.shift()
      this.#backlogBytes -= frame.end - frame.start
      this.#client.handle(frame)
    }
    this.#client.backlogChanged()
  }

  /** Call when the socket has drained, or when requests were answered. */
  retry(): void {
    if (this.#awaitsReading || this.#obstacle === 'writes') this.#queueUp()
  }

  /** Removes and returns the waiting requests. */
  drop(): Frame[] {
    this.#obstacle = null
    this.#backlogBytes = 0
    return this.#backlog.takeAll()
  }

  #obstacleTo(code: number, bytes: Buffer, start: number, end: number): Obstacle | null {
    const { requests, socket, isLoggingIn } = this.#client
    const { tree, unsent, shares, stats } = this.#host
    if (isLoggingIn) return 'login'
    if (this.#holds > 0 && !statelessOpCodes.has(code)) return 'session'
    if (tree.isPartial && !avoidsPartialTxn(tree, code, bytes, start + requestHeaderBytes, end)) return 'tree'
    const { bufferedBytes } = this.#replies
    // Asking the socket is slow, and its answer does not change while replies are collected.
    if (bufferedBytes === 0 && socket.pendingBytes >= maxUnsentBytes) return 'reader'
    if (bufferedBytes >= maxUnsentBytes) return 'turn'
    if (!unsent.hasRoomFor(socket)) {
      const replyBytes = requests.replyBytesOf(bytes, start, end)
      if (socket.pendingBytes + replyBytes > budgets.smallReplyBytes) return 'memory'
      if (bufferedBytes + replyBytes > budgets.smallReplyBytes) return 'turn'
    }
    if (requests.waitingCount >= maxThrottledRequests && this.#client.isThrottled) return 'writes'
    if (!requests.mayQueue(bytes, start, end)) return 'writes'
    // The size of a reply is known only afterwards, so a large one makes the next request look at the clock.
    const isCheap = isAlwaysCheap(code) && end - start + stats.lastResponseBytes < cheapBytes
    return (isCheap && shares.skipsCheck(this.#share)) || shares.hasTime(this.#share) ? null : 'turn'
  }

  #awaitEnd(obstacle: Obstacle): void {
    if (obstacle === 'turn') this.#queueUp()
    else if (obstacle === 'tree') this.#host.whenTreeIsWhole(this.#queueUp)
    else if (obstacle === 'memory') this.#host.unsent.whenRoom(this.#client.socket, this.#queueUp)
  }

  readonly #queueUp = (): void => this.#host.shares.wait(this.#share, this.#isCostly)
}
