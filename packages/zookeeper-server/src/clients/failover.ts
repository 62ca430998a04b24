import type { Connection } from '@vivarium/platform'
import { encode } from '@vivarium/zookeeper-protocol'
import { failoverAnswer, failoverTerms } from '@vivarium/zookeeper-protocol/internal'

/** The ping interval for idle clients is chosen so that a server gets at most this many pings per second. */
const maxPingsPerSecond = 500

/** The results of the ensemble's failure detection that matter to clients. */
interface Verdicts {
  /**
   * How long a member may miss heartbeats before it is suspected of having failed; null while fast failover
   * is inactive.
   */
  readonly timeoutMs: number | null
  /**
   * Whether the current leader considers server `sid` failed. Always false while this server is not serving
   * clients.
   */
  isReplaced(sid: bigint): boolean
}

/**
 * A client connection that asks whether another server has failed. The connection has no session, so it is
 * closed after `nio.sessionlessCnxnTimeout`.
 */
interface Asker {
  readonly socket: Connection
  closeAfterFlush(): void
}

/**
 * Tells Vivarium's clients when the ensemble has declared their server failed, so that they can reconnect
 * early. The messages are defined in `zookeeper-protocol`.
 */
export class ClientFailover {
  /** The ensemble's failure detection; null on a standalone server, or if fast failover is disabled. */
  ensemble: Verdicts | null = null
  readonly #myId: bigint
  readonly #countConnections: () => number
  /** Pending failover queries: maps each client connection to the id of the server that it asks about. */
  readonly #questions = new Map<Asker, bigint>()

  constructor(myId: bigint, countConnections: () => number) {
    this.#myId = myId
    this.#countConnections = countConnections
  }

  /**
   * Returns the encoded failover parameters that this server announces to clients; null while fast failover
   * is inactive.
   */
  terms(): Buffer | null {
    const timeoutMs = this.ensemble?.timeoutMs ?? null
    if (timeoutMs === null) return null
    const affordableMs = Math.ceil((this.#countConnections() * 1000) / maxPingsPerSecond)
    const pingIntervalMs = Math.max(timeoutMs, affordableMs)
    return encode(failoverTerms, { serverId: this.#myId, timeoutMs, pingIntervalMs })
  }

  /**
   * Handles a client's query whether server `sid` has failed. The reply is held back until the ensemble
   * declares that server failed.
   */
  ask(asker: Asker, sid: bigint): void {
    if (this.ensemble === null) asker.closeAfterFlush()
    else if (this.ensemble.isReplaced(sid)) this.#answer(asker)
    else this.#questions.set(asker, sid)
  }

  isAsking(asker: Asker): boolean {
    return this.#questions.has(asker)
  }

  /**
   * Answers the pending queries about servers that are now considered failed. Call it whenever the state of
   * the failure detector may have changed.
   */
  answerQuestions(): void {
    for (const [asker, sid] of this.#questions) if (this.ensemble!.isReplaced(sid)) this.#answer(asker)
  }

  #answer(asker: Asker): void {
    asker.socket.write(Buffer.from(failoverAnswer, 'latin1'))
    asker.closeAfterFlush()
  }

  /**
   * Drops a connection's pending failover query. Call it when the connection closes, or starts a session
   * handshake.
   */
  forget(asker: Asker): void {
    this.#questions.delete(asker)
  }
}
