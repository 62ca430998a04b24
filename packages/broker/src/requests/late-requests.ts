const maxSenders = 1_000

/** Thrown by a handler when the connection must be closed instead of answered. */
export class CloseConnection extends Error {
  override name = 'CloseConnection'
}

interface Sender {
  readonly clientId: string
  readonly client: { readonly host: string; readonly connectedMs: number }
}

/**
 * Rejects stale requests, which arrive over a connection that their sender has abandoned. After a network failure, TCP may deliver
 * them long after the sender has retried them over a newer connection, and they would undo its newer requests.
 */
export class LateRequests {
  /** For each sender, the time when the newest connection with its requests was opened. */
  readonly #newest = new Map<string, number>()

  /** Closes the connection if the request is stale. A sender that is in fact still using it reconnects. */
  refuse({ clientId, client: { host, connectedMs } }: Sender): void {
    const sender = `${host} ${clientId}`
    if (connectedMs < (this.#newest.get(sender) ?? 0))
      throw new CloseConnection('its sender has sent such requests over a newer connection')
    this.#newest.delete(sender)
    this.#newest.set(sender, connectedMs)
    if (this.#newest.size > maxSenders) this.#newest.delete([...this.#newest.keys()][0]!)
  }
}
