import { KafkaError } from '../common/errors.ts'
import {
  type Address,
  BrokerConnection,
  type ClusterFeatures,
  type ConnectionSettings,
} from './connection.ts'

/**
 * Each lane uses its own connection to a broker, because brokers answer the requests of a connection in order: a slow one delays
 * the rest.
 */
export type Lane = 'control' | 'fetch' | 'produce' | `join ${string}` | `jobs ${string}`

/** The open connections of a client, at most one for each broker and lane. */
export class ConnectionPool {
  readonly #settings: ConnectionSettings
  readonly #connections = new Map<string, Promise<BrokerConnection>>()
  #isClosed = false
  /** The newest features that a broker has reported. */
  features: ClusterFeatures = { epoch: -1, levels: new Map() }

  constructor(settings: ConnectionSettings) {
    this.#settings = settings
  }

  /** Returns the connection, or opens a new one if none works. */
  connect(address: Address, lane: Lane): Promise<BrokerConnection> {
    if (this.#isClosed) return Promise.reject(new KafkaError('the client is closed'))
    const key = `${address.host}:${address.port} ${lane}`
    const connecting = this.#renew(address, this.#connections.get(key))
    connecting.catch(() => {
      if (this.#connections.get(key) === connecting) this.#connections.delete(key)
    })
    this.#connections.set(key, connecting)
    return connecting
  }

  async #renew(address: Address, known: Promise<BrokerConnection> | undefined): Promise<BrokerConnection> {
    // Callers share the failure of an attempt. Otherwise each would wait for the time limits of all before it.
    const open = await known
    if (open !== undefined && !open.isClosed && !open.isOutdated) return open
    open?.close()
    const connection = await BrokerConnection.open(address, this.#settings)
    if (this.#isClosed) connection.close()
    if (connection.features.epoch >= this.features.epoch) this.features = connection.features
    return connection
  }

  /** Closes all connections. Unanswered requests are rejected. */
  async close(): Promise<void> {
    this.#isClosed = true
    for (const result of await Promise.allSettled(this.#connections.values()))
      if (result.status === 'fulfilled') result.value.close()
    this.#connections.clear()
  }
}
