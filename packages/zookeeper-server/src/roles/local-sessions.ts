import { MalformedBytesError } from '@vivarium/bytes'
import type { Clock, Timer } from '@vivarium/platform'
import { createMode, errorCode, opCode, readMultiRequest } from '@vivarium/zookeeper-protocol'
import type { ClientConnection } from '../clients/connection.ts'
import type { PendingOperation } from '../clients/requests.ts'
import { type Session, SessionTracker } from '../sessions/session-tracker.ts'
import type { ServerSettings } from '../settings.ts'
import { expireSessions } from './session-expiry.ts'

interface Events {
  expired(id: bigint): void
  /** Upgrades the session to a global one before the client's next request is ordered. */
  upgrade(connection: ClientConnection, session: Session): void
}

/**
 * Sessions that only this server knows (`localSessionsEnabled`). They need no transaction in the ensemble.
 */
export class LocalSessions {
  readonly #clock: Clock
  readonly #mayUpgrade: boolean
  readonly #events: Events
  readonly #expiry: Timer
  readonly tracker: SessionTracker

  constructor(clock: Clock, { values }: ServerSettings, events: Events) {
    this.#clock = clock
    this.#mayUpgrade = values.localSessionsUpgradingEnabled
    this.#events = events
    this.tracker = new SessionTracker({ tickMs: values.tickTime, nowMs: clock.monotonicMs() })
    this.#expiry = expireSessions(this.tracker, clock, values.tickTime, ({ id }) => {
      this.tracker.remove(id)
      events.expired(id)
    })
  }

  stop(): void {
    this.#expiry.cancel()
  }

  has(id: bigint): boolean {
    return this.tracker.get(id) !== undefined
  }

  create(id: bigint, timeoutMs: number): Session {
    return this.tracker.add(id, timeoutMs, this.#clock.monotonicMs())
  }

  /** Returns the session if it is a local one that has not expired. */
  resume(id: bigint, timeoutMs: number): Session | null {
    const session = this.tracker.get(id)
    const isAlive = session !== undefined && this.tracker.touch(session, timeoutMs, this.#clock.monotonicMs())
    return isAlive ? session : null
  }

  /** Returns false if the client's session is not local. */
  touch({ sessionId, sessionTimeoutMs }: ClientConnection): boolean {
    const session = this.tracker.get(sessionId)
    if (session === undefined) return false
    this.tracker.touch(session, sessionTimeoutMs, this.#clock.monotonicMs())
    return true
  }

  /** Answers a request that concerns only a local session. Returns false if it must be ordered. */
  settle(connection: ClientConnection, operation: PendingOperation): boolean {
    const session = this.tracker.get(connection.sessionId)
    if (session === undefined) return false
    if (operation.opCode === opCode.closeSession) {
      this.tracker.remove(session.id)
      connection.requests.settled(operation, errorCode.OK)
      return true
    }
    if (!makesEphemeral(operation)) return false
    if (!this.#mayUpgrade) {
      connection.requests.settled(operation, errorCode.EPHEMERALONLOCALSESSION)
      return true
    }
    this.tracker.remove(session.id)
    this.#events.upgrade(connection, session)
    return false
  }
}

/**
 * Whether a request creates ephemeral znodes. Returns false for malformed requests, which the leader will
 * reject.
 */
function makesEphemeral({ opCode: code, body }: PendingOperation): boolean {
  const isEphemeral = (create: Buffer) => {
    const flags = create.length < 4 ? 0 : create.readInt32BE(create.length - 4)
    return flags === createMode.EPHEMERAL || flags === createMode.EPHEMERAL_SEQUENTIAL
  }
  if (code === opCode.create || code === opCode.create2) return isEphemeral(body.slice())
  if (code !== opCode.multi) return false
  try {
    return readMultiRequest(body.reader()).some(
      ({ type, body: part }) => (type === opCode.create || type === opCode.create2) && isEphemeral(part),
    )
  } catch (error) {
    if (error instanceof MalformedBytesError) return false
    throw error
  }
}
