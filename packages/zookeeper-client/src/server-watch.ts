/**
 * Detects an unresponsive server long before the session's own timeouts expire.
 *
 * A machine that loses power, freezes or is cut off does not close its connections. Apache's client waits for
 * two thirds of the session timeout before it leaves such a server, and for a long time again whenever it
 * tries to connect to that server. Shorter timeouts would make clients leave a server that is merely slow,
 * and fail their requests. This client therefore consults the other servers:
 *
 * - When a reply is overdue, the client asks other servers whether the ensemble has declared its server
 *   failed, and disconnects as soon as any server confirms that. This works only with ensembles that support
 *   fast failover (`failover.ts` in `zookeeper-protocol`).
 * - When a connection attempt hangs, the client probes all servers with the `isro` command (a roll call). If
 *   another server replies and the dialled server does not, the client aborts the attempt. That is safe,
 *   because no request has been sent yet. The timeout doubles each time, so that a distant server is
 *   eventually reached.
 *
 * Neither mechanism ends a session or sends its password anywhere: the client only tries the next server
 * sooner.
 */
import type { ByteReader } from '@vivarium/bytes'
import type { Address, Clock, Network, Timer } from '@vivarium/platform'
import {
  encodeFailoverQuestion,
  type FailoverTerms,
  failoverAnswer,
  failoverTerms,
} from '@vivarium/zookeeper-protocol/internal'
import { inquire } from './inquiry.ts'
import type { Pace } from './lifecycle.ts'

/**
 * How long the first connection attempt may hang before the client probes all servers (a roll call). The
 * value is the Connection Attempt Delay of RFC 8305.
 */
const firstAttemptTimeoutMs = 250
/**
 * How long a session handshake may hang before the client probes all servers, unless the ensemble is known to
 * support fast failover. The timeout is generous, because the server may be waiting for a quorum to write the
 * new session to disk.
 */
const handshakeTimeoutMs = 2_500
/**
 * Minimum time to wait for the remaining servers after the first server has replied to a probe. If the first
 * reply took longer than this minimum, the client waits as long as the first reply took.
 */
const minRollCallGraceMs = 50
const rollCallTimeoutMs = 2_000
const rollCallWord = Buffer.from('isro', 'latin1')
/**
 * How many other servers the client asks at once whether its own server has failed. Asking only one server is
 * not enough, because that server may have failed too.
 */
const askedServers = 2
/**
 * How long the client waits for other servers to confirm that its own server has failed, before it asks
 * again. The unit is the ensemble's failover timeout. The shorter wait, `furtherServers`, applies if the
 * client can ask different servers next. Moving on early helps, because the servers that were just asked may
 * be unreachable or have no leader.
 */
const questionTimeouts = { sameServers: 2, furtherServers: 1 }
/**
 * Lower limit for the timeout and the ping interval that a server sends, so that a wrong value cannot make
 * the client spin.
 */
const minTermMs = 100
/** The longest delay of Apache's client before it reconnects after losing a server. */
const maxReconnectDelayMs = 500

export interface WatchEffects {
  /** Makes the next connection attempts skip these servers. */
  avoid(hosts: readonly Address[]): void
  /** Closes the current connection, or aborts the current connection attempt. */
  abandon(reason: string): void
}

interface WatchOptions {
  readonly hosts: readonly Address[]
  readonly network: Network
  readonly clock: Clock
  /** The existing session that the client resumes; null if the client opens a new session. */
  readonly session: object | null
}

export class ServerWatch {
  readonly #options: WatchOptions
  readonly #effects: WatchEffects
  /** The server of the current connection or attempt. */
  #host: Address | null = null
  /** The fast failover settings that the current server has sent; null if it has sent none. */
  #terms: FailoverTerms | null = null
  #attemptTimeoutMs = firstAttemptTimeoutMs
  /**
   * Whether the short connect timeout also covers the session handshake. True if the ensemble supports fast
   * failover, or if the client resumes an existing session, which may be about to expire.
   */
  #hasShortHandshakeTimeout: boolean
  /** Timer that probes all servers (a roll call) if the current connection attempt hangs. */
  #attemptTimer: Timer | null = null
  #rollCall: Timer | null = null
  /**
   * The time since which the client has waited for a reply and received nothing; null if no reply is pending.
   */
  #awaitedSinceMs: number | null = null
  #overdueTimer: Timer | null = null
  #question: Timer | null = null
  /**
   * The server that the ensemble has just declared failed. The client avoids this server even if it answers
   * probes, because it may be cut off only from the other servers.
   */
  #replaced: Address[] = []
  /** Round-robin position in the server list, so that each failover query goes to different servers. */
  #nextServerIndex = 0

  constructor(options: WatchOptions, effects: WatchEffects) {
    this.#options = options
    this.#effects = effects
    this.#hasShortHandshakeTimeout = options.session !== null
  }

  // ---- attempts to connect --------------------------------------------------------------------------------

  dialling(host: Address): void {
    this.#host = host
    this.#watchAttempt(host, this.#attemptTimeoutMs)
  }

  /**
   * Called when the TCP connection is established. This does not prove that the server is alive: the kernel
   * accepts connections even for a frozen process.
   */
  opened(): void {
    if (this.#hasShortHandshakeTimeout) return
    this.#stopAsking()
    this.#watchAttempt(this.#host!, Math.max(handshakeTimeoutMs, this.#attemptTimeoutMs))
  }

  #watchAttempt(host: Address, timeoutMs: number): void {
    if (this.#options.hosts.length === 1) return
    const onSilent = (silent: readonly Address[]) => {
      if (!silent.includes(host)) return
      this.#attemptTimeoutMs *= 2
      this.#effects.abandon('this server does not respond, although another server does')
    }
    // If no server replies, probe all servers again: the servers, or this process, may just have been paused.
    const callRoll = () => this.#callRoll(onSilent, callRoll)
    this.#attemptTimer = this.#options.clock.after(timeoutMs, callRoll)
  }

  /**
   * Probes all servers (a roll call). If at least one server replies, the servers that did not reply are
   * passed to `onSilent`, and the next connection attempts skip them. If no server replies in time,
   * `onNoReply` is called instead.
   */
  #callRoll(onSilent: (silent: readonly Address[]) => void, onNoReply = () => {}): void {
    const { hosts, clock } = this.#options
    const startedMs = clock.monotonicMs()
    const silent = new Set(hosts)
    let grace: Timer | null = null
    const conclude = () => {
      this.#rollCall?.cancel()
      this.#effects.avoid([...silent, ...this.#replaced])
      onSilent([...silent])
    }
    this.#rollCall?.cancel()
    const request = { hosts, message: rollCallWord, timeoutMs: rollCallTimeoutMs }
    const noReply = clock.after(rollCallTimeoutMs, onNoReply)
    const inquiry = inquire(this.#options, request, (host, reply) => {
      // A server that refuses the connection does not count as silent, because an attempt to connect to it
      // fails quickly anyway.
      silent.delete(host)
      if (reply === null) return
      noReply.cancel()
      grace ??= clock.after(Math.max(minRollCallGraceMs, clock.monotonicMs() - startedMs), conclude)
    })
    this.#rollCall = {
      cancel: () => {
        inquiry.cancel()
        noReply.cancel()
        grace?.cancel()
      },
    }
  }

  /**
   * Called when a connection closes or a connection attempt fails. `willRetry` is false if the session has
   * ended too.
   */
  disconnected(willRetry: boolean): void {
    const hadFastFailover = this.#terms !== null
    this.#terms = null
    this.#awaitedSinceMs = null
    this.#overdueTimer?.cancel()
    this.#overdueTimer = null
    this.#stopAsking()
    // Probe all servers before reconnecting. Followers disconnect their clients when the leader fails, and
    // the next server in the list may be the failed leader.
    if (willRetry && hadFastFailover) this.#callRoll(() => {})
  }

  #stopAsking(): void {
    this.#attemptTimer?.cancel()
    this.#attemptTimer = null
    this.#rollCall?.cancel()
    this.#rollCall = null
    this.#question?.cancel()
    this.#question = null
  }

  // ---- established connections ----------------------------------------------------------------------------

  /**
   * Handles the reply to a ping. Returns the ping interval and reconnect delay that the server requests, or
   * null if the server does not support fast failover.
   */
  pinged(body: ByteReader): Pace | null {
    if (body.remaining === 0) {
      this.#terms = null
      return null
    }
    const { serverId, timeoutMs, pingIntervalMs } = failoverTerms.read(body)
    this.#terms = {
      serverId,
      timeoutMs: Math.max(minTermMs, timeoutMs),
      pingIntervalMs: Math.max(minTermMs, pingIntervalMs),
    }
    this.#hasShortHandshakeTimeout = true
    this.#replaced = []
    // The minimum reconnect delay leaves time to probe the servers first. A server with many clients raises
    // the ping interval. The maximum delay grows with that interval, so that the many clients do not all
    // reconnect at once.
    const minMs = minRollCallGraceMs + 10
    const maxMs = Math.min(maxReconnectDelayMs, minMs + Math.ceil(this.#terms.pingIntervalMs / 20))
    return { pingIntervalMs: this.#terms.pingIntervalMs, reconnect: { minMs, maxMs } }
  }

  /** Called when the client has sent a request or ping, to start timing the server's reply. */
  sent(): void {
    if (this.#terms === null || this.#awaitedSinceMs !== null) return
    this.#awaitedSinceMs = this.#options.clock.monotonicMs()
    // A busy session must not set a timer for each request. An existing timer is kept: if it fires too early,
    // `#checkOverdue` sets it again.
    if (this.#overdueTimer === null) this.#checkOverdue()
  }

  /**
   * Called when data arrives from the server. `isReplyPending` is true if other requests are still waiting
   * for replies.
   */
  heard(isReplyPending: boolean): void {
    this.#attemptTimeoutMs = firstAttemptTimeoutMs
    this.#stopAsking()
    this.#awaitedSinceMs = null
    if (isReplyPending) this.sent()
  }

  #checkOverdue(): void {
    this.#overdueTimer = null
    const terms = this.#terms
    if (terms === null || this.#awaitedSinceMs === null) return
    const { clock } = this.#options
    // After half the failover timeout without a reply, ask other servers whether the current server has
    // failed. They hold the query until the ensemble declares the failure, so asking early gets the answer
    // without delay.
    const leftMs = this.#awaitedSinceMs + terms.timeoutMs / 2 - clock.monotonicMs()
    if (leftMs >= 1) this.#overdueTimer = clock.after(leftMs, () => this.#checkOverdue())
    else this.#ask(terms)
  }

  /**
   * Repeatedly asks other servers whether the current server has failed, until the current server responds or
   * the client disconnects from it. The `previous` question stays open during the next one, because it may
   * have gone to the only server that can answer.
   */
  #ask(terms: FailoverTerms, previous?: Timer): void {
    const current = this.#host!
    const others = this.#options.hosts.filter(host => host !== current)
    const count = Math.min(askedServers, others.length)
    const hosts = Array.from({ length: count }, () => others[this.#nextServerIndex++ % others.length]!)
    const timeouts = count < others.length ? questionTimeouts.furtherServers : questionTimeouts.sameServers
    const timeoutMs = questionTimeouts.sameServers * terms.timeoutMs
    const message = encodeFailoverQuestion(terms.serverId)
    const inquiry = inquire(this.#options, { hosts, message, timeoutMs }, (host, reply) => {
      if (reply !== failoverAnswer) return
      this.#replaced = [current]
      this.#effects.avoid(this.#replaced)
      this.#effects.abandon(
        `this server is not responding, and ${host.host}:${host.port} reports that the ensemble has replaced it`,
      )
    })
    const next = this.#options.clock.after(timeouts * terms.timeoutMs, () => {
      previous?.cancel()
      this.#ask(terms, inquiry)
    })
    this.#question = {
      cancel: () => {
        previous?.cancel()
        inquiry.cancel()
        next.cancel()
      },
    }
  }
}
