/**
 * The maximum total length of the sender names that are remembered. A limit is needed because clients choose
 * these names. This value is enough for about 50,000 group members.
 */
const maxNameChars = 4_000_000

export const staleReason = 'its sender has sent such requests over a newer connection'

/** Thrown by a handler when the connection must be closed instead of answered. */
export class CloseConnection extends Error {
  override name = 'CloseConnection'
}

interface Sender {
  readonly clientId: string
  readonly client: { readonly host: string; readonly connectedMs: number }
}

/**
 * Rejects stale requests, which arrive over a connection that their sender has abandoned. After a network
 * failure, TCP may deliver a request long after the sender has retried it over a newer connection. The stale
 * request would then undo the sender's newer requests.
 */
export class LateRequests {
  /**
   * For each sender, the time at which its newest connection was opened. The least recently seen sender comes
   * first.
   */
  readonly #newest = new Map<string, number>()
  #nameChars = 0

  /**
   * Closes the request's connection if the sender has already used a newer connection. If the sender still
   * needs the closed connection, it reconnects. By default the sender is identified by host and client id.
   * That combination is unique only for brokers, so pass `name` for other senders.
   */
  refuse({ clientId, client }: Sender, name = `${client.host} ${clientId}`): void {
    if (!this.admit(name, client.connectedMs)) throw new CloseConnection(staleReason)
  }

  /**
   * Returns false if the sender has already used a newer connection. Otherwise records this connection as the
   * sender's newest and returns true.
   */
  admit(name: string, connectedMs: number): boolean {
    if (connectedMs < (this.#newest.get(name) ?? 0)) return false
    if (!this.#newest.delete(name)) this.#nameChars += name.length
    this.#newest.set(name, connectedMs)
    while (this.#nameChars > maxNameChars) {
      const oldest = this.#newest.keys().next().value!
      this.#newest.delete(oldest)
      this.#nameChars -= oldest.length
    }
    return true
  }
}
