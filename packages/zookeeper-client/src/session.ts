import { ByteReader, FrameDecoder, MalformedBytesError } from '@vivarium/bytes'
import { type Address, background, type Connection, Fifo, type Timer } from '@vivarium/platform'
import { firstCount } from '@vivarium/platform/internal/base'
import {
  authPacket,
  connectRequest,
  encode,
  errorCode,
  errorName,
  formatZxid,
  opCode,
  readConnectResponse,
  replyHeader,
  specialXid,
  watcherEvent,
} from '@vivarium/zookeeper-protocol'
import { failoverXid } from '@vivarium/zookeeper-protocol/internal'
import { type Event, Lifecycle, type Output, type State } from './lifecycle.ts'
import { framed, noBody, PendingRequests, type Settle } from './pending-requests.ts'
import { isOver } from './persist.ts'
import { searchQuorum } from './quorum-search.ts'
import { type SaslLogin, startSasl } from './sasl-login.ts'
import { ServerWatch } from './server-watch.ts'
import type { SessionEvents, SessionOptions } from './session-options.ts'

/** Maximum reply size. Replies may be larger than the maximum request size. */
const maxFrameBytes = 64 * 1024 * 1024
/** Requests wait while the connection has this many unsent bytes. */
const maxUnsentBytes = 1024 * 1024
/** Requests are counted from 1. */
const loginXid = 0

interface Identity {
  scheme: string
  auth: Buffer
  /** Gets the first reply. Replies on later connections are ignored. */
  settle: Settle | null
}

/** Connects a client's lifecycle to the network, and matches replies with requests. */
export class Session {
  readonly #options: SessionOptions
  readonly #events: SessionEvents
  readonly #lifecycle: Lifecycle
  readonly #serverWatch: ServerWatch
  /** Whether the client has asked for the server's fast failover settings on this connection. */
  #hasAskedForTerms = false
  readonly #identities: Identity[] = []
  /**
   * The credentials from `addAuth` that are waiting for a reply on this connection. Their replies arrive in
   * order, but may overtake the replies to other requests.
   */
  readonly #identitiesSent = new Fifo<Identity>()
  /** The authentication on this connection while it is in progress. */
  #login: SaslLogin | null = null
  /** The session timeout that the server has granted on this connection. */
  #grantedTimeoutMs = 0
  #connection: Connection | null = null
  #decoder = new FrameDecoder(maxFrameBytes)
  /** Number of connection attempts. Callbacks of an earlier attempt use it to detect that they are stale. */
  #dialCount = 0
  #pause: Timer | null = null
  #timer: Timer | null = null
  #timerDueMs = Infinity
  readonly #requests: PendingRequests
  /** Stops the search for a server that accepts writes. */
  #stopSearch = () => {}
  id = 0n
  password: Buffer = Buffer.alloc(16)
  isReadOnly = false
  /** Whether other servers know the session. They do not if a read-only server created it. */
  #isSessionShared = false
  /**
   * The newest zxid that this client has seen. The client never connects to a server that is behind this
   * zxid.
   */
  lastZxid = 0n
  /** Reason why the last server could not be used, for error messages. */
  lastProblem: Error | null = null

  constructor(options: SessionOptions, events: SessionEvents) {
    this.#options = options
    this.#events = events
    this.#requests = new PendingRequests(firstCount(options.clock, 1))
    this.#lifecycle = new Lifecycle(options.hosts, options.sessionTimeoutMs)
    this.#serverWatch = new ServerWatch(options, {
      avoid: hosts => this.#lifecycle.avoid(hosts, options.clock.monotonicMs()),
      abandon: reason => this.#lose(new Error(reason)),
    })
    this.lastZxid = options.lastZxid
    if (options.session !== null) {
      this.id = options.session.id
      this.password = options.session.password
      this.#isSessionShared = true
    }
    this.#carryOut(this.#lifecycle.start())
  }

  get state(): State {
    return this.#lifecycle.state
  }

  get timeoutMs(): number {
    return this.#lifecycle.sessionTimeoutMs
  }

  /** The current server, or null. */
  get server(): Address | null {
    return this.#lifecycle.phase === 'connected' ? this.#lifecycle.host : null
  }

  /**
   * Sends a request as soon as there is a connection. Requests are sent and answered in the order of the
   * calls. A request fails with CONNECTIONLOSS if it waits longer than the session timeout for a connection.
   */
  request(op: number, body: Buffer, settle: Settle): void {
    const refusal = this.#refusal()
    if (refusal !== errorCode.OK) {
      settle(refusal, noBody)
      return
    }
    const waitUntilMs = this.#options.clock.monotonicMs() + this.#lifecycle.sessionTimeoutMs
    this.#requests.add({ op, body, settle, waitUntilMs })
    if (this.#lifecycle.phase === 'connected') this.#sendWaiting()
    else this.#armTimer()
  }

  /** Returns the error if new requests must be rejected, or OK. */
  #refusal(): number {
    switch (this.#lifecycle.phase) {
      case 'expired':
      case 'closing':
      case 'closed':
        return errorCode.SESSIONEXPIRED
      case 'auth-failed':
        return errorCode.AUTHFAILED
      default:
        return this.#requests.isFull ? errorCode.THROTTLEDOP : errorCode.OK
    }
  }

  /** Sends an identity now and after each reconnect. */
  authenticate(scheme: string, auth: Buffer, settle: Settle | null): void {
    if (isOver(this)) return settle?.(this.#refusal(), noBody)
    const identity = { scheme, auth, settle }
    this.#identities.push(identity)
    if (this.#lifecycle.phase === 'connected') this.#sendIdentity(identity)
  }

  /** Drops the connection, and continues with this server or the next one. */
  leave(reason: string, next: Address | null = null): void {
    if (this.#lifecycle.phase !== 'connected') return
    this.#lose(new Error(reason))
    if (next !== null) this.#lifecycle.prefer(next)
  }

  /** Ends the session after all earlier requests have been answered. */
  close(): void {
    this.#apply({ kind: 'close', nowMs: this.#options.clock.monotonicMs() })
  }

  #apply(event: Event): void {
    this.#carryOut(this.#lifecycle.step(event))
  }

  #carryOut(outputs: Output[]): void {
    for (const output of outputs) this.#carryOutOne(output)
    this.#armTimer()
  }

  #carryOutOne(output: Output): void {
    switch (output.kind) {
      case 'wait':
        return this.#wait(output.minMs, output.maxMs)
      case 'dial':
        return background(this.#dial(output.host, output.timeoutMs), error => {
          throw error
        })
      case 'present-session':
        return this.#presentSession()
      case 'resume':
        return this.#resume()
      case 'ping':
        return this.#ping()
      case 'close-session':
        this.#sendWaiting(Infinity)
        return this.#send(this.#requests.takeXid(), opCode.closeSession, null)
      case 'drop-connection':
        return this.#dropConnection()
      case 'fail-requests':
        return this.#failAll(output.code)
      case 'state':
        return this.#events.state(output.state)
    }
  }

  // ---- connections ----------------------------------------------------------------------------------------

  #wait(minMs: number, maxMs: number): void {
    const { clock, random } = this.#options
    const delayMs = minMs + (maxMs > minMs ? random.below(maxMs - minMs) : 0)
    this.#pause = clock.after(delayMs, () => {
      this.#apply({ kind: 'wake', nowMs: clock.monotonicMs() })
    })
  }

  async #dial(host: Address, timeoutMs: number): Promise<void> {
    const { network, clock } = this.#options
    const dialCount = ++this.#dialCount
    this.#serverWatch.dialling(host)
    let connection: Connection
    try {
      connection = await network.connect(host, { timeoutMs })
    } catch (error) {
      if (dialCount === this.#dialCount) this.#lose(error as Error)
      return
    }
    if (dialCount !== this.#dialCount) return connection.destroy()
    this.#connection = connection
    this.#decoder = new FrameDecoder(maxFrameBytes)
    connection.onData = chunk => {
      if (connection === this.#connection) this.#receive(connection, chunk)
    }
    connection.onDrain = () => {
      if (connection === this.#connection && this.#lifecycle.phase === 'connected') this.#sendWaiting()
    }
    connection.onClose = error => {
      if (connection === this.#connection) this.#lose(error ?? new Error('the server closed the connection'))
    }
    this.#serverWatch.opened()
    this.#apply({ kind: 'opened', nowMs: clock.monotonicMs() })
  }

  #dropConnection(): void {
    this.#dialCount++
    this.#stopSearch()
    this.#serverWatch.disconnected(this.#lifecycle.phase === 'waiting')
    this.#hasAskedForTerms = false
    this.#pause?.cancel()
    this.#identitiesSent.takeAll()
    this.#login = null
    const connection = this.#connection
    this.#connection = null
    connection?.destroy()
  }

  /** The connection, or the attempt to connect, has failed. */
  #lose(reason: Error): void {
    const { host, port } = this.#lifecycle.host
    this.lastProblem = new Error(`${host}:${port}: ${reason.message}`, { cause: reason })
    if (this.#lifecycle.phase === 'connected') {
      this.#options.log.warn(
        `Session 0x${formatZxid(this.id)} lost the connection to ${host}:${port}: ${reason.message}; reconnecting`,
      )
    } else {
      this.#options.log.debug(`Could not connect to ${host}:${port}: ${reason.message}`)
    }
    this.#apply({ kind: 'lost', nowMs: this.#options.clock.monotonicMs() })
  }

  #presentSession(): void {
    const { sessionTimeoutMs, readOnly } = this.#options
    const body = encode(connectRequest, {
      protocolVersion: 0,
      lastZxidSeen: this.lastZxid,
      timeOut: sessionTimeoutMs,
      sessionId: this.#isSessionShared ? this.id : 0n,
      passwd: this.#isSessionShared ? this.password : Buffer.alloc(16),
      readOnly,
    })
    this.#write(framed(body.length, writer => writer.bytes(body)))
  }

  #resume(): void {
    for (const identity of this.#identities) this.#sendIdentity(identity)
    for (const { op, body } of this.#events.registrations(this.lastZxid)) {
      this.#askForTerms()
      this.#send(specialXid.setWatches, op, body)
    }
  }

  // ---- time -----------------------------------------------------------------------------------------------

  /**
   * Sets the timer for the next deadline. Deadlines usually move to a later time. In that case the existing
   * timer is kept, because firing early is harmless.
   */
  #armTimer(): void {
    const dueMs = Math.min(this.#lifecycle.nextTickMs ?? Infinity, this.#requests.nextDeadlineMs)
    if (dueMs >= this.#timerDueMs && dueMs !== Infinity) return
    this.#timer?.cancel()
    this.#timer = null
    this.#timerDueMs = dueMs
    if (dueMs === Infinity) return
    const { clock } = this.#options
    this.#timer = clock.after(Math.max(0, dueMs - clock.monotonicMs()), () => this.#tick())
  }

  #tick(): void {
    const dueMs = this.#timerDueMs
    this.#timerDueMs = Infinity
    this.#timer = null
    const nowMs = this.#options.clock.monotonicMs()
    const phase = this.#lifecycle.phase
    const outputs = this.#lifecycle.tick(nowMs, dueMs)
    if (phase !== 'waiting' && this.#lifecycle.phase === 'waiting') {
      const { host, port } = this.#lifecycle.host
      this.lastProblem = new Error(`${host}:${port}: timeout (${phase})`)
      this.#options.log.warn(
        `Session 0x${formatZxid(this.id)} got no response from ${host}:${port} in time (${phase}); trying the next server`,
      )
    }
    this.#carryOut(outputs)
    if (this.#lifecycle.phase !== 'connected') this.#requests.giveUp(nowMs)
    this.#armTimer()
  }

  // ---- sending --------------------------------------------------------------------------------------------

  #sendWaiting(unsentBytes = maxUnsentBytes): void {
    while (this.#requests.isAnyWaiting) {
      if (this.#connection === null || this.#connection.pendingBytes > unsentBytes) return
      const { xid, op, body } = this.#requests.takeToSend()
      this.#askForTerms()
      this.#send(xid, op, body)
    }
  }

  /**
   * Sends the first ping of a connection, whose reply shows whether the server supports fast failover. The
   * ping is deferred until the application's first request, because a server that requires authentication
   * would close the connection if a ping arrived before `addAuth`.
   */
  #askForTerms(): void {
    if (!this.#hasAskedForTerms && this.#options.hosts.length > 1) this.#ping()
  }

  #ping(): void {
    const asksForTerms = this.#options.hosts.length > 1
    this.#hasAskedForTerms = true
    this.#send(asksForTerms ? failoverXid : specialXid.ping, opCode.ping, null)
  }

  #sendIdentity(identity: Identity): void {
    const { scheme, auth } = identity
    this.#identitiesSent.push(identity)
    this.#send(specialXid.auth, opCode.auth, encode(authPacket, { type: 0, scheme, auth }))
  }

  #send(xid: number, op: number, body: Buffer | null): void {
    this.#write(
      framed(8 + (body?.length ?? 0), writer => {
        writer.int32(xid)
        writer.int32(op)
        if (body !== null) writer.bytes(body)
      }),
    )
  }

  #write(bytes: Buffer): void {
    this.#lifecycle.sent(this.#options.clock.monotonicMs())
    this.#serverWatch.sent()
    this.#connection?.write(bytes)
  }

  // ---- receiving ------------------------------------------------------------------------------------------

  #receive(connection: Connection, chunk: Buffer): void {
    this.#lifecycle.heard(this.#options.clock.monotonicMs())
    try {
      this.#decoder.push(chunk, frame => {
        // A frame may close the connection. Then the following ones must be ignored.
        if (connection === this.#connection) this.#frame(frame)
      })
    } catch (error) {
      if (!(error instanceof MalformedBytesError)) throw error
      if (connection === this.#connection) this.#lose(error)
    }
    if (connection === this.#connection) this.#serverWatch.heard(this.#requests.expectedXid !== null)
  }

  #frame(frame: Buffer): void {
    if (this.#lifecycle.phase === 'handshaking') {
      if (this.#login === null) this.#sessionAnswer(frame)
      else this.#login.take(frame)
      return
    }
    const reader = new ByteReader(frame)
    const { xid, zxid, err } = replyHeader.read(reader)
    if (err === errorCode.SESSIONCLOSEDREQUIRESASLAUTH)
      return this.#refused('the server requires authentication')
    switch (xid) {
      case specialXid.notification:
        // Do not record this event's zxid as seen, because the same transaction may trigger more watch
        // events. If the connection broke before those events arrived, the next server would assume that the
        // client already had them.
        this.#events.watch(watcherEvent.read(reader), zxid)
        break
      case specialXid.ping:
        // The ping was sent with `failoverXid`. A reply with the standard ping xid, as Apache's servers send
        // it, shows that the server does not support fast failover.
        this.#lifecycle.pace = this.#serverWatch.pinged(noBody)
        break
      case failoverXid:
        this.#lifecycle.pace = this.#serverWatch.pinged(reader)
        this.#armTimer()
        break
      case specialXid.auth:
        this.#identityAnswer(err)
        break
      case specialXid.setWatches:
        if (err !== errorCode.OK)
          this.#lose(new Error(`the server refused to restore the watches: ${errorName(err)}`))
        break
      default:
        this.#answer(xid, zxid, err, reader)
    }
  }

  #sessionAnswer(frame: Buffer): void {
    const nowMs = this.#options.clock.monotonicMs()
    const { host, port } = this.#lifecycle.host
    const { timeOut, sessionId, passwd, readOnly } = readConnectResponse(frame)
    if (timeOut <= 0) {
      this.#options.log.warn(`Session 0x${formatZxid(this.id)} has expired, according to ${host}:${port}`)
      this.#apply({ kind: 'refused', nowMs })
      return
    }
    this.id = sessionId
    this.password = Buffer.from(passwd ?? Buffer.alloc(16))
    this.isReadOnly = readOnly
    if (!readOnly) this.#isSessionShared = true
    this.lastProblem = null
    this.#options.log.info(
      `Session 0x${formatZxid(sessionId)} established with ${host}:${port}, timeout ${timeOut} ms${readOnly ? ', read-only' : ''}`,
    )
    this.#grantedTimeoutMs = timeOut
    this.#authenticate(host)
  }

  #authenticate(host: string): void {
    const connection = this.#connection
    // Kerberos completes asynchronously, when the connection may be gone.
    const ifCurrent = (react: () => void) => connection === this.#connection && react()
    this.#login = startSasl(this.#options, host, {
      send: body => ifCurrent(() => this.#send(loginXid, opCode.sasl, body)),
      succeeded: () => this.#accepted(),
      failed: (reason, mayRetry) =>
        ifCurrent(() => {
          if (!mayRetry) return this.#refused(reason)
          this.#options.log.warn(`Cannot authenticate with ${host}, trying the next server: ${reason}`)
          this.#lose(new Error(reason))
        }),
    })
    if (this.#login === null) this.#accepted()
  }

  #accepted(): void {
    this.#login = null
    const nowMs = this.#options.clock.monotonicMs()
    this.#apply({ kind: 'accepted', nowMs, timeoutMs: this.#grantedTimeoutMs })
    if (this.#lifecycle.phase === 'connected') this.#sendWaiting()
    if (!this.isReadOnly) return
    this.#stopSearch()
    const others = this.#options.hosts.filter(host => host !== this.#lifecycle.host)
    this.#stopSearch = searchQuorum(others, this.#options, host =>
      this.leave(`${host.host}:${host.port} accepts writes again`, host),
    )
  }

  /**
   * Handles a failed authentication: either the server has rejected the client's credentials, or the client
   * has rejected the server's credentials. Retrying would not help.
   */
  #refused(reason: string): void {
    const { host, port } = this.#lifecycle.host
    const user = this.#options.sasl === null ? '' : ` as ${this.#options.sasl.username}`
    this.lastProblem = new Error(`${host}:${port}: cannot authenticate${user}: ${reason}`)
    this.#options.log.error(this.lastProblem.message)
    this.#apply({ kind: 'auth-refused', nowMs: this.#options.clock.monotonicMs() })
  }

  #identityAnswer(err: number): void {
    if (err !== errorCode.OK) return this.#refused(`the server rejected its credentials (${errorName(err)})`)
    const identity = this.#identitiesSent.shift()
    if (identity !== undefined) settleIdentity(identity, err)
  }

  #answer(xid: number, zxid: bigint, err: number, reader: ByteReader): void {
    const { expectedXid } = this.#requests
    if (xid === expectedXid) {
      if (zxid > this.lastZxid) this.lastZxid = zxid
      this.#requests.answer(err, reader)
    } else if (expectedXid === null && this.#lifecycle.phase === 'closing') {
      this.#apply({ kind: 'close-confirmed', nowMs: this.#options.clock.monotonicMs() })
    } else {
      this.#lose(new Error(`received the reply to request ${xid} instead of ${expectedXid ?? 'none'}`))
    }
  }

  #failAll(code: number): void {
    this.#requests.failAll(code)
    if (this.#lifecycle.phase === 'waiting') return
    for (const identity of this.#identities) settleIdentity(identity, code)
  }
}

function settleIdentity(identity: Identity, code: number): void {
  identity.settle?.(code, noBody)
  identity.settle = null
}
