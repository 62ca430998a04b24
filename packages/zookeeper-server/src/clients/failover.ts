import type { Connection } from '@vivarium/platform'
import { encode } from '@vivarium/zookeeper-protocol'
import { failoverAnswer, failoverTerms } from '@vivarium/zookeeper-protocol/internal'

/** The ping interval for idle clients is chosen so that a server gets at most this many pings per second. */
const maxPingsPerSecond = 500

/** The verdicts of the ensemble's failure detection. */
interface Verdicts {
  /** The silence after which a member is suspected; null while Apache's timeouts apply. */
  readonly timeoutMs: number | null
  /** Whether this server serves clients, and its leader suspects that member. */
  isReplaced(sid: bigint): boolean
}

/**
 * A connection that asks about a server. It has no session, so it is closed after
 * `nio.sessionlessCnxnTimeout`.
 */
interface Asker {
  readonly socket: Connection
  closeAfterFlush(): void
}

/**
 * Tells our clients when the ensemble has replaced their server. `zookeeper-protocol` describes the messages.
 */
export class ClientFailover {
  /** Null on a standalone server, and without `fastFailover.enabled`. */
  ensemble: Verdicts | null = null
  readonly #myId: bigint
  readonly #countConnections: () => number
  /** The unanswered questions: the server that each connection asks about. */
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

  /** Takes a client's question whether the ensemble has replaced server `sid`. */
  ask(asker: Asker, sid: bigint): void {
    if (this.ensemble === null) asker.closeAfterFlush()
    else if (this.ensemble.isReplaced(sid)) this.#answer(asker)
    else this.#questions.set(asker, sid)
  }

  isAsking(asker: Asker): boolean {
    return this.#questions.has(asker)
  }

  /** Call when the verdicts may have changed. */
  answerQuestions(): void {
    for (const [asker, sid] of this.#questions) if (this.ensemble!.isReplaced(sid)) this.#answer(asker)
  }

  #answer(asker: Asker): void {
    asker.socket.write(Buffer.from(failoverAnswer, 'latin1'))
    asker.closeAfterFlush()
  }

  /** Call when a connection has closed, or asks for a session after all. */
  forget(asker: Asker): void {
    this.#questions.delete(asker)
  }
}
