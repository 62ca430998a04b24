import type { Log } from '@vivarium/platform'
import { type ConnectRequest, errorCode, opCode, sessionPassword } from '@vivarium/zookeeper-protocol'
import type { ClientConnection, Role } from '../clients/connection.ts'
import type { PendingOperation } from '../clients/requests.ts'
import { asksForNewSession, grantedTimeoutMs, hasSeenMore } from '../sessions/admission.ts'
import { isPasswordOf, type Session, SessionIds, type SessionTracker } from '../sessions/session-tracker.ts'
import { LocalSessions } from './local-sessions.ts'
import type { RoleContext } from './serving.ts'

/**
 * The role of a member without a quorum, for clients that accept stale data (`readonlymode.enabled`).
 * Sessions that are opened in this role exist only on this server, and end when the role ends. All writes are
 * rejected.
 */
export class ReadOnly implements Role {
  readonly name = 'read-only'
  readonly #context: RoleContext
  readonly #log: Log
  readonly #ids: SessionIds
  readonly #sessions: LocalSessions
  readonly #connections = new Map<bigint, ClientConnection>()

  constructor(context: RoleContext) {
    const { clock, settings, log, myId } = context
    this.#context = context
    this.#log = log.named('ReadOnlyZooKeeperServer')
    this.#ids = new SessionIds(myId, BigInt(Math.floor(clock.wallMs())))
    this.#sessions = new LocalSessions(clock, settings, {
      expired: id => this.#connections.get(id)?.close(),
      upgrade: () => {},
    })
  }

  get tracker(): SessionTracker {
    return this.#sessions.tracker
  }

  connect(connection: ClientConnection, request: ConnectRequest): void {
    const { database, settings } = this.#context
    const { remoteText } = connection
    if (!request.readOnly) {
      this.#log.info(
        `Refusing session request for not-read-only client ${remoteText}: this server has no quorum`,
      )
      return connection.close()
    }
    if (hasSeenMore(request, database.tree.lastProcessedZxid, remoteText, this.#log))
      return connection.close()
    const timeoutMs = grantedTimeoutMs(request.timeOut, settings)
    if (asksForNewSession(request))
      return this.#grant(connection, this.#sessions.create(this.#ids.next(), timeoutMs))
    const { sessionId, passwd } = request
    if (!isPasswordOf(sessionId, passwd)) return connection.sessionRefused()
    // This server cannot know whether a session of the ensemble is still alive.
    if (database.sessions.has(sessionId)) return connection.close()
    const session = this.#sessions.resume(sessionId, timeoutMs)
    if (session === null) return connection.sessionRefused()
    this.#connections.get(sessionId)?.close()
    this.#grant(connection, session)
  }

  #grant(connection: ClientConnection, session: Session): void {
    const { id, timeoutMs } = session
    this.#connections.set(id, connection)
    connection.sessionGranted(id, timeoutMs, sessionPassword(id), session)
  }

  submit(connection: ClientConnection, operation: PendingOperation): void {
    if (operation.opCode === opCode.closeSession) this.#sessions.settle(connection, operation)
    else connection.requests.settled(operation, errorCode.NOTREADONLY)
  }

  sync(connection: ClientConnection, operation: PendingOperation): void {
    connection.requests.settled(operation, errorCode.NOTREADONLY)
  }

  touch(connection: ClientConnection): void {
    this.#sessions.touch(connection)
  }

  closed(connection: ClientConnection): void {
    const { sessionId } = connection
    if (this.#connections.get(sessionId) === connection) this.#connections.delete(sessionId)
  }

  stop(): void {
    this.#sessions.stop()
  }
}
