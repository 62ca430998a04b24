import { encode, type Id, opCode, syncRequest } from '@vivarium/zookeeper-protocol'
import type { ClientConnection } from '../clients/connection.ts'
import type { PendingOperation } from '../clients/requests.ts'
import type { Applied } from '../tree/data-tree.ts'
import { decodeEntry, type Entry } from '../tree/txn.ts'
import type { WriteRequest } from '../writes/write-request.ts'
import { type Announce, type RoleCommit, type RoleContext, Serving } from './serving.ts'

/** A client's request that is forwarded to the leader. */
export interface ForwardedRequest {
  readonly sessionId: bigint
  readonly xid: number
  readonly opCode: number
  /** The request record, without its header. */
  readonly body: Buffer
  /** Identities of the client. */
  readonly authInfo: readonly Id[]
}

/**
 * The leader's verdict on a session that a client resumes. `settled` means that the session is alive, and that
 * the commits of all its writes precede the verdict. If it is only `alive`, a write may still be pending.
 */
export type SessionState = 'ended' | 'alive' | 'settled'

/** The connection to the leader. */
export interface Upstream {
  /** Asks the leader to order this request. */
  forward(request: ForwardedRequest): void
  /**
   * Calls `onSynced` when this server has everything that was committed when the leader received the request.
   */
  sync(request: ForwardedRequest, onSynced: () => void): void
  /** Asks the leader whether a session is alive. */
  revalidate(sessionId: bigint, timeoutMs: number, onAnswer: (state: SessionState) => void): void
}

const plainSync = encode(syncRequest, { path: '/' })

/**
 * The role of a follower or observer. Forwards the writes of its clients to the leader, and answers them when
 * they are committed.
 */
export class Forwarding extends Serving {
  readonly name: 'follower' | 'observer'
  readonly tracker = null
  readonly #upstream: Upstream
  /** Sessions whose clients have sent something since the leader's last ping. */
  #touched = new Map<bigint, number>()

  constructor(name: 'follower' | 'observer', context: RoleContext, upstream: Upstream, startZxid: bigint) {
    super(context, startZxid, context.settings.values.localSessionsEnabled)
    this.name = name
    this.#upstream = upstream
  }

  // ---- writes ---------------------------------------------------------------------------------------------

  protected override order({ sessionId, xid, opCode: code, body, identities }: WriteRequest): void {
    this.#upstream.forward({ sessionId, xid, opCode: code, body: body.slice(), authInfo: identities })
  }

  /** Applies a committed transaction, and answers the client if it is connected here. Then calls `announce`. */
  commit(entry: Buffer, decoded: Entry = decodeEntry(entry), announce?: Announce, nextLeader?: bigint): void {
    this.apply({ decoded, entry, announce, nextLeader })
  }

  protected override applied({ decoded, entry, announce, nextLeader }: RoleCommit, result: Applied): void {
    this.#answer(decoded, result)
    announce?.(decoded.header.zxid, entry, nextLeader)
  }

  #answer({ header, txn }: Entry, applied: Applied): void {
    if (txn.type === 'createSession') return this.sessionSettled(header.clientId, true, null)
    // A new connection submits no write while those of an earlier one are pending, so xids cannot be confused.
    this.connections.get(header.clientId)?.requests.committed(header.cxid, header.type, applied, header.zxid)
    if (header.type === opCode.closeSession) this.sessionClosed(header)
  }

  sync(connection: ClientConnection, operation: PendingOperation): void {
    const { sessionId, identities: authInfo } = connection
    // For a linearizable read, the leader gets a plain sync.
    const isSync = operation.opCode === opCode.sync
    const body = isSync ? operation.body.slice() : plainSync
    this.#upstream.sync({ sessionId, xid: operation.xid, opCode: opCode.sync, body, authInfo }, () =>
      connection.requests.synced(operation),
    )
  }

  protected override afterWritesOf(sessionId: bigint, onApplied: () => void): void {
    this.#upstream.sync({ sessionId, xid: 0, opCode: opCode.sync, body: plainSync, authInfo: [] }, onApplied)
  }

  // ---- sessions -------------------------------------------------------------------------------------------

  protected override track(): null {
    return null
  }

  protected override resume(connection: ClientConnection, id: bigint, timeoutMs: number): void {
    this.awaitSession(connection, id, timeoutMs)
    this.#upstream.revalidate(id, timeoutMs, state => {
      // The verdict says nothing about the writes that the session has sent since it left this connection.
      if (!this.isAwaiting(connection)) return
      if (state === 'alive') this.afterWritesOf(id, connection.holdRequests())
      this.sessionSettled(id, state !== 'ended', null)
    })
  }

  protected override touchGlobal({ sessionId, sessionTimeoutMs }: ClientConnection): void {
    this.#touched.set(sessionId, sessionTimeoutMs)
  }

  /** Returns the sessions whose clients have sent something since the last call. */
  takeTouches(): { id: bigint; timeoutMs: number }[] {
    const touches = [...this.#touched].map(([id, timeoutMs]) => ({ id, timeoutMs }))
    this.#touched.clear()
    return touches
  }
}
