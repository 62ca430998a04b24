import type { ByteReader } from '@vivarium/bytes'
import {
  type Address,
  backoff,
  type Clock,
  type KerberosOptions,
  type Log,
  type Network,
  type Random,
  silentLog,
  sleep,
} from '@vivarium/platform'
import { kerberosOptionsProblem } from '@vivarium/platform/internal'
import { type Credentials, errorCode, type WatcherEvent, ZooKeeperError } from '@vivarium/zookeeper-protocol'
import { parseConnectString, shuffled } from './host-list.ts'
import type { State } from './lifecycle.ts'
import { machine } from './machine.ts'
import { asBuffer } from './multi.ts'
import { checkOptionNames } from './option-names.ts'
import { isOver } from './persist.ts'
import { Session } from './session.ts'
import type { SessionOptions, SessionSecret } from './session-options.ts'
import { type ClientTls, overTls } from './tls.ts'
import { eventName, WatchRegistry } from './watch-registry.ts'

export interface ZooKeeperOptions {
  /** Servers and optional chroot, such as `h1:2181,h2:2181/app`. The servers are tried in random order. */
  connect: string
  /**
   * After this time without contact, the session expires and its ephemeral znodes are deleted. Default: 10 s. The server may
   * change it.
   */
  sessionTimeoutMs?: number
  /** Tests can replace network, clock and random numbers. */
  network?: Network
  clock?: Clock
  random?: Random
  /** Default: no logging. */
  log?: Log
  /** Whether to accept a server that has lost its quorum and only allows reads. */
  readOnly?: boolean
  /** Credentials, such as `{ scheme: 'digest', auth: 'user:password' }`. */
  auth?: readonly { scheme: string; auth: string | Buffer }[]
  /** User and password for SASL (DIGEST-MD5), such as `{ username: 'anna', password: 'secret' }`. */
  sasl?: Credentials | null | undefined
  /** Credentials for SASL/GSSAPI, such as `{ principal: 'app@EXAMPLE.COM', keytab: '/etc/app.keytab' }`; `{}` for the ticket of `kinit`. */
  kerberos?: KerberosOptions | null | undefined
  /** TLS options, such as `{ ca, cert, key }` as PEM strings; `true` for the defaults. Default: no TLS. */
  tls?: ClientTls | boolean | undefined
  /** An existing session to resume. If it has ended, the state becomes `expired`. */
  session?: SessionSecret
  /**
   * Whether to start a new session when the old one has expired. Watches are kept; ephemeral znodes are not. The states are then
   * `expired`, and `connected` again. Default: false, but true for `ZooKeeper.connect`.
   */
  renewsSession?: boolean
  /** Whether the servers have `extensions.enabled`, which makes `childrenPages` cheap for millions of children. */
  hasExtensions?: boolean
}

const optionNames: Record<keyof ZooKeeperOptions, true> = {
  connect: true,
  sessionTimeoutMs: true,
  session: true,
  renewsSession: true,
  readOnly: true,
  hasExtensions: true,
  auth: true,
  sasl: true,
  kerberos: true,
  tls: true,
  log: true,
  network: true,
  clock: true,
  random: true,
}

function checkKerberos({ sasl, kerberos }: ZooKeeperOptions): void {
  if (sasl && 'mechanism' in sasl && sasl.mechanism === 'GSSAPI')
    throw new TypeError('the option sasl is for DIGEST-MD5: use the option kerberos for GSSAPI')
  if (!kerberos) return
  const problem = sasl ? 'excludes the option sasl' : kerberosOptionsProblem(kerberos)
  if (problem !== null) throw new TypeError(`the option kerberos ${problem}`)
}

/** The part of a client that keeps a session, and sends requests in it. */
export abstract class SessionClient implements AsyncDisposable {
  #session: Session
  readonly #options: Omit<SessionOptions, 'session' | 'lastZxid'>
  readonly #renewsSession: boolean
  protected readonly hasExtensions: boolean
  readonly #identities: { scheme: string; auth: Buffer }[] = []
  #isClosed = false
  readonly #chroot: string
  readonly #connectText: string
  readonly #clock: Clock
  protected readonly watches: WatchRegistry = new WatchRegistry()
  readonly #stateListeners = new Set<(state: State) => void>()

  constructor(options: ZooKeeperOptions) {
    checkOptionNames(options, optionNames)
    checkKerberos(options)
    const { connect, sessionTimeoutMs = 10_000, log = silentLog, readOnly = false } = options
    const { network, clock, random } = { ...machine, ...options }
    const { hosts, chroot } = parseConnectString(connect)
    this.#chroot = chroot
    this.#connectText = connect
    this.#clock = clock
    this.#renewsSession = options.renewsSession ?? false
    this.hasExtensions = options.hasExtensions ?? false
    this.#options = {
      hosts: shuffled(hosts, random),
      sessionTimeoutMs,
      readOnly,
      sasl: options.sasl ?? null,
      kerberos: options.kerberos ?? null,
      network: overTls(network, options.tls),
      clock,
      random,
      log: log.named('ZooKeeper'),
    }
    for (const { scheme, auth } of options.auth ?? [])
      this.#identities.push({ scheme, auth: asBuffer(auth)! })
    this.#session = this.#begin(options.session ?? null, 0n)
  }

  #begin(continued: SessionSecret | null, lastZxid: bigint): Session {
    const session: Session = new Session(
      { ...this.#options, session: continued, lastZxid },
      {
        state: state => this.#stateChanged(state),
        watch: (event, zxid) => this.#tellWatchers(event, zxid),
        registrations: relativeZxid => this.watches.registrations(relativeZxid, this.#chroot),
      },
    )
    for (const { scheme, auth } of this.#identities) session.authenticate(scheme, auth, null)
    return session
  }

  #stateChanged(state: State): void {
    if (state === 'expired' && this.#renewsSession && !this.#isClosed)
      this.#session = this.#begin(null, this.#session.lastZxid)
    for (const listener of [...this.#stateListeners]) guarded(() => listener(state))
  }

  // ---- the session ---------------------------------------------------------------------------------------------------

  get state(): State {
    return this.#session.state
  }

  /** 0n before the first connection. */
  get sessionId(): bigint {
    return this.#session.id
  }

  /** Id and password, with which another client can resume or close this session. Null before the first connection. */
  get session(): SessionSecret | null {
    const { id, password } = this.#session
    return id === 0n ? null : { id, password }
  }

  /** The negotiated timeout; before the first connection, the requested one. */
  get sessionTimeoutMs(): number {
    return this.#session.timeoutMs
  }

  /** Whether the current server only allows reads. */
  get isReadOnly(): boolean {
    return this.#session.isReadOnly
  }

  /** The current server, or null. */
  get server(): Address | null {
    return this.#session.server
  }

  /** The newest transaction whose effects this client has seen. */
  get lastZxid(): bigint {
    return this.#session.lastZxid
  }

  /**
   * Calls `listener` with every new state, until the returned function is called.
   *
   *     const stop = zk.onState(state => console.log(state))
   */
  onState(listener: (state: State) => void): () => void {
    this.#stateListeners.add(listener)
    return () => this.#stateListeners.delete(listener)
  }

  /**
   * Resolves when the client is connected. Rejects if it takes longer than `timeoutMs` or the session has ended.
   *
   *     await zk.connected(5_000)
   */
  connected(timeoutMs?: number): Promise<void> {
    return new Promise((resolve, reject) => {
      const settle = (state: State): boolean => {
        if (state === 'connecting' || (state === 'expired' && this.state === 'connecting')) return false
        // A closing session refuses requests at once. A caller that retried them would never let the server's confirmation in.
        if (state === 'connected' && this.#isClosed) return false
        stop()
        timer?.cancel()
        if (state === 'connected') resolve()
        else
          reject(this.#error(state === 'auth-failed' ? errorCode.AUTHFAILED : errorCode.SESSIONEXPIRED, null))
        return true
      }
      const stop = this.onState(settle)
      const timer =
        timeoutMs === undefined
          ? null
          : this.#clock.after(timeoutMs, () => {
              stop()
              const cause = this.#session.lastProblem
              const detail = `could not connect to any server of ${this.#connectText} within ${timeoutMs} ms${cause === null ? '' : ` (last error: ${cause.message})`}`
              reject(new ZooKeeperError(errorCode.CONNECTIONLOSS, null, { detail, cause }))
            })
      settle(this.state)
    })
  }

  /**
   * Ends the session, which deletes its ephemeral znodes. Resolves when the server has confirmed it or is unreachable.
   * `await using` calls it for you.
   *
   *     await zk.close()
   */
  close(): Promise<void> {
    this.#isClosed = true
    return new Promise(resolve => {
      const check = (state: State) => {
        if (!isOver({ state })) return
        stop()
        resolve()
      }
      const stop = this.onState(check)
      this.#session.close()
      check(this.state)
    })
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close()
  }

  /**
   * Adds credentials. If the server rejects them, the client stops in state `auth-failed`.
   *
   *     await zk.addAuth('digest', 'alice:secret')
   */
  addAuth(scheme: string, auth: string | Buffer): Promise<void> {
    const bytes = asBuffer(auth)!
    this.#identities.push({ scheme, auth: bytes })
    return new Promise((resolve, reject) => {
      this.#session.authenticate(scheme, bytes, code => {
        if (code === errorCode.OK) resolve()
        else reject(this.#error(code, null))
      })
    })
  }

  #tellWatchers(event: WatcherEvent, zxid: bigint): void {
    const type = eventName(event.type)
    if (type === null) return
    const path = this.own(event.path)
    for (const listener of this.watches.fire(type, path)) guarded(() => listener({ type, path, zxid }))
  }

  // ---- requests ------------------------------------------------------------------------------------------------------

  /**
   * Sends a request. `read` decodes the reply, before any later reply is handled. `outcome` may turn an error code into a result.
   */
  protected request<T>(
    op: number,
    path: string | null,
    body: Buffer,
    read: (reader: ByteReader) => T,
    outcome?: (code: number) => T | undefined,
  ): Promise<T> {
    return new Promise((resolve, reject) => {
      this.#session.request(op, body, (code, reader) => {
        if (code !== errorCode.OK) {
          const result = outcome?.(code)
          if (result === undefined) reject(this.#error(code, path))
          else resolve(result)
          return
        }
        try {
          resolve(read(reader))
        } catch (cause) {
          reject(new ZooKeeperError(errorCode.MARSHALLINGERROR, path, { cause }))
          // The rest of the stream is unusable, so the session must drop the connection.
          throw cause
        }
      })
    })
  }

  /**
   * Retries work that fails because the connection was lost, for at most `forMs` (default: a minute). The first attempt may have
   * been applied without a reply, so the work must be idempotent: `setData` without a version is, a sequential `create` is not.
   *
   *     await zk.retry(() => zk.setData('/state', 'ready'))
   */
  async retry<T>(work: () => Promise<T>, forMs = 60_000): Promise<T> {
    const deadlineMs = this.#clock.monotonicMs() + forMs
    for (let retries = 0; ; retries++) {
      const pauseMs = backoff({ initialMs: 50, maxMs: 1_000 }, retries)
      try {
        return await work()
      } catch (error) {
        const isLast = this.#isClosed || this.#clock.monotonicMs() + pauseMs > deadlineMs
        if (isLast || !(error instanceof ZooKeeperError) || !this.#canRepeat(error.code)) throw error
      }
      await sleep(this.#clock, pauseMs)
    }
  }

  #canRepeat(code: number): boolean {
    return (
      code === errorCode.CONNECTIONLOSS ||
      code === errorCode.OPERATIONTIMEOUT ||
      code === errorCode.THROTTLEDOP ||
      (code === errorCode.SESSIONEXPIRED && this.#renewsSession)
    )
  }

  /** @internal Continues the session with the next server. In-flight requests fail. */
  leaveServer(reason: string): void {
    this.reconnect(reason)
  }

  /** Drops the connection and opens another one in the same session. In-flight requests fail. */
  protected reconnect(reason: string): void {
    this.#session.leave(reason)
  }

  #error(code: number, path: string | null): ZooKeeperError {
    const isExplained = code === errorCode.CONNECTIONLOSS || code === errorCode.AUTHFAILED
    const cause = isExplained ? this.#session.lastProblem : null
    return new ZooKeeperError(code, path, cause === null ? {} : { detail: cause.message, cause })
  }

  /** Adds the chroot to a path. */
  protected full(path: string): string {
    if (this.#chroot === '') return path
    return path === '/' ? this.#chroot : this.#chroot + path
  }

  /** Removes the chroot from a path. */
  protected own(path: string): string {
    if (this.#chroot === '' || !path.startsWith(this.#chroot)) return path
    return path.slice(this.#chroot.length) || '/'
  }
}

/** Calls a listener. If it throws, the error becomes an uncaught exception, but does not disturb the session. */
export function guarded(call: () => void): void {
  try {
    call()
  } catch (error) {
    queueMicrotask(() => {
      throw error
    })
  }
}
