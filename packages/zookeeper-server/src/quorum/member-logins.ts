import { ByteReader, MalformedBytesError } from '@vivarium/bytes'
import { type Clock, type Connection, formatAddress, type Log, type Network } from '@vivarium/platform'
import { maxKerberosTokenBytes } from '@vivarium/platform/internal'
import { encode, quorumAuthPacket } from '@vivarium/zookeeper-protocol'
import type { MemberMechanisms } from './member-mechanisms.ts'

const magic = 0x5f2435013501edccn
const status = { inProgress: 0, success: 1, error: -1 }
const headerBytes = 16
const loginMs = 5_000
/** Time for the peer to read why its authentication was rejected. */
const lingerMs = 1_000
/** More concurrent authentications than any ensemble needs. */
const maxLogins = 1_000

interface LoginMessage {
  readonly status: number
  readonly token: Buffer | null
}

/** Called in the same tick in which authentication ends, so that no byte after it is lost. */
export interface LoginOutcome {
  /**
   * Called when the exchange has succeeded. `rest` holds the bytes that arrived after the SASL exchange. It
   * is null if the peer closed the connection without authenticating, and the settings allow that.
   */
  done(rest: Buffer | null): void
  /** The connection is already closed. */
  failed(error: Error): void
}

/**
 * Authenticates quorum peers to each other, on both the quorum port and the election port. On the quorum
 * port, authentication comes first. On the election port, it directly follows the initial message. Source:
 * SaslQuorumAuthLearner, SaslQuorumAuthServer.
 */
export class MemberLogins {
  readonly #mechanisms: MemberMechanisms | null
  readonly #clock: Clock
  readonly #log: Log
  readonly #counts: { success: number; fail: number; skip: number }
  #admittedNow = 0

  /**
   * `mechanisms` is null if peers need not authenticate. The results of inbound authentications are tallied
   * in `counts`.
   */
  constructor(
    mechanisms: MemberMechanisms | null,
    world: { clock: Clock; log: Log },
    counts: { success: number; fail: number; skip: number },
  ) {
    this.#mechanisms = mechanisms
    this.#counts = counts
    this.#clock = world.clock
    this.#log = world.log.named('SaslQuorumAuthServer')
  }

  get areEnabled(): boolean {
    return this.#mechanisms !== null
  }

  get isRequired(): boolean {
    return this.#mechanisms?.isRequired ?? false
  }

  /** Authenticates to the peer at the other end of `connection`. `host` is its name in the server line. */
  logIn(connection: Connection, host: string, outcome: LoginOutcome): void {
    const client = this.#mechanisms?.newClient(host) ?? null
    if (client === null) return outcome.done(Buffer.alloc(0))
    const send = (token: Buffer) => {
      connection.write(loginMessage(status.inProgress, token))
      return false
    }
    const take = (message: LoginMessage | null) => {
      if (message === null || message.status === status.error) throw client.refused(message !== null)
      const answer = client.take(message.token)
      return answer === null || whenReady(answer, send)
    }
    this.#exchange(connection, Buffer.alloc(0), outcome, take, () => whenReady(client.start(), send))
  }

  /** Authenticates a peer that has connected and already sent `received`. */
  admit(connection: Connection, received: Buffer, outcome: LoginOutcome): void {
    if (this.#mechanisms === null) {
      this.#counts.skip++
      return outcome.done(received)
    }
    if (this.#admittedNow >= maxLogins) {
      connection.destroy()
      return outcome.failed(new Error('too many servers are authenticating at the same time'))
    }
    this.#admittedNow++
    const { isRequired } = this.#mechanisms
    const server = this.#mechanisms.newServer()
    let hasLoggedIn = false
    const done = (rest: Buffer | null) => {
      this.#admittedNow--
      this.#counts[hasLoggedIn ? 'success' : 'skip']++
      outcome.done(rest)
    }
    const failed = (error: Error) => {
      this.#admittedNow--
      this.#counts.fail++
      this.#log.warn(
        `Failed to authenticate using SASL: ${formatAddress(connection.remote)}: ${error.message}`,
      )
      outcome.failed(error)
    }
    this.#exchange(connection, received, { done, failed }, message => {
      if (message === null) {
        if (isRequired) throw new Error('it does not authenticate, and quorum.auth.serverRequireSasl=true')
        return true
      }
      return whenReady(server.take(message.token ?? Buffer.alloc(0)), step => {
        if ('refused' in step) {
          connection.write(loginMessage(status.error, Buffer.alloc(0)))
          throw new Error(step.refused)
        }
        connection.write(loginMessage(step.user === null ? status.inProgress : status.success, step.reply))
        hasLoggedIn = step.user !== null
        return hasLoggedIn
      })
    })
  }

  /**
   * Runs a SASL exchange. `start` is called before the first message arrives. `take` is called with each SASL
   * message, or with null if the peer sends something other than a SASL message. `take` returns whether
   * authentication is complete, and throws if authentication has failed.
   */
  #exchange(
    connection: Connection,
    received: Buffer,
    outcome: LoginOutcome,
    take: (message: LoginMessage | null) => boolean | Promise<boolean>,
    start: () => boolean | Promise<boolean> = () => false,
  ): void {
    let bytes = received
    let isOver = false
    let isBusy = false
    const settle = (tell: () => void) => {
      if (isOver) return
      isOver = true
      timer.cancel()
      connection.onData = () => {}
      connection.onClose = () => {}
      tell()
    }
    const fail = (error: Error) =>
      settle(() => {
        connection.end()
        this.#clock.after(lingerMs, () => connection.destroy())
        outcome.failed(error)
      })
    const timer = this.#clock.after(loginMs, () =>
      fail(new Error(`authentication timed out after ${loginMs} ms`)),
    )
    const run = (step: () => boolean | Promise<boolean>) => {
      const proceed = (isDone: boolean) => {
        isBusy = false
        if (isDone) settle(() => outcome.done(bytes))
        else advance()
      }
      isBusy = true
      try {
        const finished = whenReady(step(), proceed)
        if (finished instanceof Promise) finished.catch(fail)
      } catch (error) {
        fail(error as Error)
      }
    }
    const advance = () => {
      if (isOver || isBusy || bytes.length < 8) return
      let next: ReturnType<typeof messageIn>
      try {
        next = messageIn(bytes)
      } catch (error) {
        return fail(error as Error)
      }
      if (next === 'incomplete') return
      const message = next
      if (message !== null) bytes = bytes.subarray(message.end)
      run(() => take(message))
    }
    connection.onData = chunk => {
      bytes = bytes.length === 0 ? chunk : Buffer.concat([bytes, chunk])
      if (isBusy && bytes.length > maxKerberosTokenBytes)
        fail(new Error('it sent more data before its token was answered'))
      advance()
    }
    connection.onClose = () => {
      try {
        if (bytes.length === 0 && !isBusy && take(null)) settle(() => outcome.done(null))
        else fail(new Error('it closed the connection during authentication'))
      } catch (error) {
        fail(error as Error)
      }
    }
    run(start)
  }
}

/** Continues synchronously if the value is not a promise. */
function whenReady<T, R>(value: T | Promise<T>, next: (value: T) => R): R | Promise<R> {
  return value instanceof Promise ? value.then(next) : next(value)
}

/** `state`: 0 in progress, 1 after success, −1 after failure. */
export function loginMessage(state: number, token: Buffer | null): Buffer {
  return encode(quorumAuthPacket, { magic, status: state, token })
}

/** Reads the message at the start of at least 8 bytes; null if there is none. */
function messageIn(bytes: Buffer): (LoginMessage & { end: number }) | 'incomplete' | null {
  if (bytes.readBigUInt64BE(0) !== magic) return null
  if (bytes.length < headerBytes) return 'incomplete'
  const length = bytes.readInt32BE(12)
  if (length > maxKerberosTokenBytes)
    throw new MalformedBytesError(`an authentication message of ${length} bytes`)
  const end = headerBytes + Math.max(0, length)
  if (bytes.length < end) return 'incomplete'
  const { status: state, token } = quorumAuthPacket.read(new ByteReader(bytes, 0, end))
  return { status: state, token, end }
}

/** Wraps a network so that a connection opens only after the connecting peer has authenticated. */
export function withMemberLogins(network: Network, logins: MemberLogins): Network {
  if (!logins.areEnabled) return network
  return {
    listen: (address, onConnection, options) =>
      network.listen(
        address,
        connection =>
          logins.admit(connection, Buffer.alloc(0), {
            done: rest => {
              if (rest === null) return
              onConnection(connection)
              if (rest.length > 0) connection.onData(rest)
            },
            failed: () => {},
          }),
        options,
      ),
    connect: async (address, options) => {
      const connection = await network.connect(address, options)
      // The connecting member must send first, so no bytes can follow the SASL exchange.
      await new Promise<void>((resolve, reject) =>
        logins.logIn(connection, address.host, { done: () => resolve(), failed: reject }),
      )
      return connection
    },
  }
}
