import { Cluster, type ClusterOptions, ConnectionError, KafkaError } from '@vivarium/kafka-client'

/** A broker that takes longer to respond to a probe counts as down. */
const timeoutMs = 3_000

/**
 * One client per broker, which never waits to retry or falls back to another broker. A cluster-wide client
 * would make every probe wait for hung brokers.
 */
export class BrokerClients {
  readonly #options: ClusterOptions
  readonly #clients = new Map<string, Cluster>()
  #isClosed = false

  constructor(options: ClusterOptions) {
    this.#options = { ...options, connectTimeoutMs: timeoutMs, requestTimeoutMs: timeoutMs, retryForMs: 0 }
  }

  /**
   * The client for `host:port`. A request is repeated once if the broker has closed the connection: an
   * isolated broker does that after a probe, to send its clients elsewhere.
   */
  at(address: string): Pick<Cluster, 'any'> {
    const client =
      this.#clients.get(address) ?? new Cluster({ ...this.#options, bootstrapServers: [address] })
    this.#clients.set(address, client)
    if (this.#isClosed) void client.close()
    return {
      any: (api, body) =>
        client.any(api, body).catch(error => {
          if (!isDisconnection(error)) throw error
          return client.any(api, body)
        }),
    }
  }

  /** Closes the clients of all other addresses. */
  async keep(addresses: ReadonlySet<string>): Promise<void> {
    const unused = [...this.#clients].filter(([address]) => !addresses.has(address))
    for (const [address] of unused) this.#clients.delete(address)
    await Promise.all(unused.map(([, client]) => client.close()))
  }

  close(): Promise<void> {
    this.#isClosed = true
    return this.keep(new Set())
  }
}

function isDisconnection(error: unknown): boolean {
  return error instanceof ConnectionError && /closed the connection|ECONNRESET|EPIPE/.test(error.message)
}

/** Timeouts for the Kafka clients that scrape the whole cluster. */
export const scrapeTimeouts = { connectTimeoutMs: 2_000, requestTimeoutMs: 5_000, retryForMs: 2_000 }

/**
 * A `catch` handler that turns Kafka errors into null. If a broker fails during a scrape, the next probe
 * reports the failure.
 */
export function nullIfUnavailable(error: unknown): null {
  if (error instanceof KafkaError) return null
  throw error
}

/**
 * Returns the error message of a failed request to one broker, without the prefix "No broker is reachable".
 * That prefix would mislead, because the client that made the request knows only this one broker.
 */
export function failureOfBroker({ message }: Error): string {
  return message.replace(/^No broker is reachable: /, '')
}
