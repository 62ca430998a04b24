import { CloseConnection, LateRequests, staleReason } from '../requests/late-requests.ts'
import type { ProducerIdentity } from './transaction.ts'

/**
 * The role in which a broker receives a request. Staleness is tracked per role, because a client may use a
 * separate connection to the same broker for each role.
 */
type Role = 'transaction coordinator' | 'group coordinator' | 'leader'

/** The part of a request's context that identifies its connection. */
interface Origin {
  readonly clientId: string
  readonly client: { readonly principal: string; readonly connectedMs: number }
}

/**
 * Detects requests that arrive on a connection that a transactional producer has already abandoned. Without
 * KIP-890, all transactions of a producer share one epoch, so a delayed request would affect the producer's
 * next transaction (KAFKA-17754).
 */
export class LateProducers {
  readonly #late: Readonly<Record<Role, LateRequests>> = {
    'transaction coordinator': new LateRequests(),
    'group coordinator': new LateRequests(),
    leader: new LateRequests(),
  }

  /**
   * Returns false if the request is stale, which means that the producer has already reached this broker in
   * the same role over a newer connection.
   */
  admit(role: Role, { producerId, producerEpoch }: ProducerIdentity, { client, clientId }: Origin): boolean {
    // The key includes the principal, so that one user cannot make the broker close another user's
    // connections.
    return this.#late[role].admit(
      `${client.principal} ${producerId} ${producerEpoch} ${clientId}`,
      client.connectedMs,
    )
  }

  /**
   * Closes the connection if the request is stale. If the request would fail anyway (`mayTakeEffect` is
   * false), the connection stays open so that the sender gets the usual error.
   */
  refuse(role: Role, producer: ProducerIdentity, context: Origin, mayTakeEffect = true): void {
    if (!this.admit(role, producer, context) && mayTakeEffect) throw new CloseConnection(staleReason)
  }
}
