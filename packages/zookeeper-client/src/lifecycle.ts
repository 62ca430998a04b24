import { type Address, backoff } from '@vivarium/platform'
import { errorCode } from '@vivarium/zookeeper-protocol'

/**
 * The lifecycle of a client's session:
 *
 *     waiting ──► dialling ──► handshaking ──► connected ──► closing ──► closed
 *        ▲            │              │  │           │
 *        └────────────┴──────────────┼──┴───────────┘ connection lost
 *                                    └──► expired
 *
 * Only the ensemble can expire a session. A disconnected client learns it when it reconnects.
 *
 * Pure: events and time are inputs. The host must execute the outputs in order.
 */

/** The last three are final. */
export type Phase =
  | 'waiting'
  | 'dialling'
  | 'handshaking'
  | 'connected'
  | 'closing'
  | 'expired'
  | 'auth-failed'
  | 'closed'

/** The phase in terms of the public API. */
export type State = 'connecting' | 'connected' | 'expired' | 'auth-failed' | 'closed'

/** Everything that can happen to a client. */
export type Event =
  /** The requested wait is over. */
  | { kind: 'wake'; nowMs: number }
  /** The TCP connection is open. */
  | { kind: 'opened'; nowMs: number }
  /** The server has accepted the session or created a new one. */
  | { kind: 'accepted'; nowMs: number; timeoutMs: number }
  /** The server reports that the session has expired. */
  | { kind: 'refused'; nowMs: number }
  /** Connecting failed, the connection broke, or the server sent invalid data. */
  | { kind: 'lost'; nowMs: number }
  /** The server has rejected the client's credentials. */
  | { kind: 'auth-refused'; nowMs: number }
  /** The user closes the client. */
  | { kind: 'close'; nowMs: number }
  /** The server has confirmed the end of the session. */
  | { kind: 'close-confirmed'; nowMs: number }

/** The effects that the host must execute. */
export type Output =
  /** Wait for a random time in this range, then send `wake`. */
  | { kind: 'wait'; minMs: number; maxMs: number }
  | { kind: 'dial'; host: Address; timeoutMs: number }
  /** Send the connect request. */
  | { kind: 'present-session' }
  /** Send identities, then watches, then the waiting requests. */
  | { kind: 'resume' }
  | { kind: 'ping' }
  | { kind: 'close-session' }
  | { kind: 'drop-connection' }
  /** Reject all requests with this error. */
  | { kind: 'fail-requests'; code: number }
  | { kind: 'state'; state: State }

/**
 * The state machine's transition table: the next phase for each phase and event. An event that is not listed
 * leaves the phase unchanged.
 */
const transitions: Record<Phase, Partial<Record<Event['kind'], Phase>>> = {
  waiting: { wake: 'dialling', close: 'closed' },
  dialling: { opened: 'handshaking', lost: 'waiting', close: 'closed' },
  handshaking: {
    accepted: 'connected',
    refused: 'expired',
    lost: 'waiting',
    'auth-refused': 'auth-failed',
    close: 'closed',
  },
  connected: { lost: 'waiting', 'auth-refused': 'auth-failed', close: 'closing' },
  closing: { lost: 'closed', 'close-confirmed': 'closed' },
  expired: {},
  'auth-failed': {},
  closed: {},
}

const states: Record<Phase, State> = {
  waiting: 'connecting',
  dialling: 'connecting',
  handshaking: 'connecting',
  connected: 'connected',
  closing: 'connected',
  expired: 'expired',
  'auth-failed': 'auth-failed',
  closed: 'closed',
}

/**
 * The backoff after connection attempts to all servers have failed. The backoff doubles with each round. It
 * starts short, because the servers may only be in a brief leader election.
 */
const initialBackoffMs = 100
const maxBackoffMs = 1_000
/** Delay before trying the next server. */
const nextHostDelayMs = { minMs: 0, maxMs: 100 }
/** Delay after losing a server, so that its clients do not all reconnect at the same moment. */
const reconnectJitterMs = { minMs: 0, maxMs: 500 }
const maxPingIntervalMs = 10_000
/** How long connection attempts skip a server that has not responded to a probe (see `server-watch.ts`). */
const avoidMs = 3_000
/** If a timer fires this late, the process was suspended, and replies may be waiting to be read. */
const lateTickMs = 200
const maxCloseMs = 10_000

/**
 * The ping interval and reconnect delay that a server requests. Each value applies only if it is shorter than
 * the default, which follows Apache's client.
 */
export interface Pace {
  readonly pingIntervalMs: number
  /** The range of the delay before the client reconnects after losing its connection. */
  readonly reconnect: { minMs: number; maxMs: number }
}

export class Lifecycle {
  readonly #hosts: readonly Address[]
  #phase: Phase = 'waiting'
  #timeoutMs: number
  #hostIndex = -1
  #failuresInRow = 0
  #heardMs = 0
  #sentMs = 0
  /** Time by which dialling, the handshake or closing must be complete. */
  #deadlineMs = 0
  /** Unresponsive servers that connection attempts skip until `untilMs`. */
  #avoided: { hosts: readonly Address[]; untilMs: number } = { hosts: [], untilMs: 0 }
  /**
   * The ping interval and reconnect delay that the server has requested; null if the server does not support
   * fast failover.
   */
  pace: Pace | null = null

  /** Tries `hosts` in this order. The server may change `sessionTimeoutMs`. */
  constructor(hosts: readonly Address[], sessionTimeoutMs: number) {
    this.#hosts = hosts
    this.#timeoutMs = sessionTimeoutMs
  }

  get phase(): Phase {
    return this.#phase
  }

  get state(): State {
    return states[this.#phase]
  }

  /** The current server, or the last one tried. */
  get host(): Address {
    return this.#hosts[Math.max(0, this.#hostIndex)]!
  }

  get sessionTimeoutMs(): number {
    return this.#timeoutMs
  }

  // The following three times are computed as in Apache's ClientCnxn. The connection counts as lost if the
  // server sends nothing for `#readTimeoutMs`.
  get #readTimeoutMs(): number {
    return (this.#timeoutMs * 2) / 3
  }

  get #connectTimeoutMs(): number {
    return this.#timeoutMs / this.#hosts.length
  }

  get #pingIntervalMs(): number {
    const half = this.#readTimeoutMs / 2
    const usualMs = half <= 1_000 ? half : Math.min(maxPingIntervalMs, Math.max(1_000, half - 1_000))
    return Math.min(usualMs, this.pace?.pingIntervalMs ?? usualMs)
  }

  /** Chooses the server to connect to next. */
  prefer(host: Address): void {
    this.#hostIndex = this.#hosts.indexOf(host) - 1
    this.#avoided.hosts = this.#avoided.hosts.filter(avoided => avoided !== host)
  }

  /** Makes the next connection attempts skip these servers, unless no other server is available. */
  avoid(hosts: readonly Address[], nowMs: number): void {
    this.#avoided = { hosts, untilMs: nowMs + avoidMs }
  }

  #nextHostIndex(nowMs: number): number {
    const avoided = nowMs < this.#avoided.untilMs ? this.#avoided.hosts : []
    const inTurn = this.#hosts.map((_, step) => (this.#hostIndex + 1 + step) % this.#hosts.length)
    return inTurn.find(index => !avoided.includes(this.#hosts[index]!)) ?? inTurn[0]!
  }

  start(): Output[] {
    return [{ kind: 'wait', minMs: 0, maxMs: 0 }]
  }

  /** The host has received bytes from the server. */
  heard(nowMs: number): void {
    this.#heardMs = nowMs
  }

  /** The host has sent bytes to the server. */
  sent(nowMs: number): void {
    this.#sentMs = nowMs
  }

  /** Time at which to call `tick`; null while no timeout is running. `heard` and `sent` can only delay it. */
  get nextTickMs(): number | null {
    switch (this.#phase) {
      case 'dialling':
      case 'handshaking':
      case 'closing':
        return this.#deadlineMs
      case 'connected':
        return Math.min(this.#heardMs + this.#readTimeoutMs, this.#sentMs + this.#pingIntervalMs)
      default:
        return null
    }
  }

  /** Checks all timeouts. `dueMs` is the time for which this call was planned. */
  tick(nowMs: number, dueMs: number): Output[] {
    if (this.#phase === 'connected') return this.#keepAlive(nowMs, nowMs - dueMs)
    return nowMs >= (this.nextTickMs ?? Infinity) ? this.step({ kind: 'lost', nowMs }) : []
  }

  #keepAlive(nowMs: number, lateMs: number): Output[] {
    if (nowMs >= this.#heardMs + this.#readTimeoutMs) {
      if (lateMs < lateTickMs) return this.step({ kind: 'lost', nowMs })
      this.#heardMs = nowMs - this.#readTimeoutMs + lateTickMs
    }
    return nowMs >= this.#sentMs + this.#pingIntervalMs ? [{ kind: 'ping' }] : []
  }

  /** Handles an event and returns what the host must do. */
  step(event: Event): Output[] {
    const before = this.#phase
    const after = transitions[before][event.kind]
    if (after === undefined) return []
    const stateBefore = this.state
    this.#phase = after
    const outputs = this.#enter(before, event)
    if (this.state !== stateBefore) outputs.push({ kind: 'state', state: this.state })
    return outputs
  }

  #enter(before: Phase, event: Event): Output[] {
    switch (this.#phase) {
      case 'dialling':
        this.#hostIndex = this.#nextHostIndex(event.nowMs)
        this.#deadlineMs = event.nowMs + this.#connectTimeoutMs
        return [{ kind: 'dial', host: this.host, timeoutMs: this.#connectTimeoutMs }]
      case 'handshaking':
        // A server without a quorum may accept the connection but never reply.
        this.#deadlineMs = event.nowMs + this.#connectTimeoutMs
        return [{ kind: 'present-session' }]
      case 'connected':
        if (event.kind === 'accepted') this.#timeoutMs = event.timeoutMs
        this.#heardMs = event.nowMs
        this.#sentMs = event.nowMs
        this.#failuresInRow = 0
        return [{ kind: 'resume' }]
      case 'closing':
        this.#deadlineMs = event.nowMs + Math.min(this.#readTimeoutMs, maxCloseMs)
        return [{ kind: 'close-session' }]
      case 'waiting':
        return this.#retry(before)
      case 'expired':
        return [{ kind: 'drop-connection' }, { kind: 'fail-requests', code: errorCode.SESSIONEXPIRED }]
      case 'auth-failed':
        return [{ kind: 'drop-connection' }, { kind: 'fail-requests', code: errorCode.AUTHFAILED }]
      case 'closed': {
        // Requests that were sent may have been executed; the others have not.
        const code = before === 'closing' ? errorCode.CONNECTIONLOSS : errorCode.SESSIONEXPIRED
        return [{ kind: 'drop-connection' }, { kind: 'fail-requests', code }]
      }
    }
  }

  #retry(before: Phase): Output[] {
    if (before === 'connected') {
      return [
        { kind: 'drop-connection' },
        { kind: 'fail-requests', code: errorCode.CONNECTIONLOSS },
        { kind: 'wait', ...(this.pace?.reconnect ?? reconnectJitterMs) },
      ]
    }
    this.#failuresInRow++
    const rounds = this.#failuresInRow / this.#hosts.length
    const pause = Number.isInteger(rounds) ? roundBackoff(rounds) : nextHostDelayMs
    return [{ kind: 'drop-connection' }, { kind: 'wait', ...pause }]
  }
}

function roundBackoff(rounds: number): { minMs: number; maxMs: number } {
  const pauseMs = backoff({ initialMs: initialBackoffMs, maxMs: maxBackoffMs }, rounds - 1)
  return { minMs: pauseMs / 2, maxMs: pauseMs * 1.5 }
}
