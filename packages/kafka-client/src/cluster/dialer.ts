import { formatAddress } from '@vivarium/platform'
import type { ClientLog } from '../common/client-log.ts'
import { asError, ConnectionError, KafkaError, TokenError } from '../common/errors.ts'
import { parseBootstrapServers } from './bootstrap-servers.ts'
import type { ClusterOptions } from './cluster-options.ts'
import type { Address, BrokerConnection } from './connection.ts'
import type { ConnectionPool, Lane } from './connection-pool.ts'

/** The address of a bootstrap server, or of the broker with this id. */
export type KnownAddress = Address & { id?: number }

/** Chooses among bootstrap servers and advertised addresses, and connects to them. */
export class Dialer {
  #bootstrap: readonly Address[]
  readonly #rebootstrap: ClusterOptions['rebootstrap']
  readonly #pool: ConnectionPool
  readonly #log: ClientLog
  /**
   * The addresses that the application has configured, or that have accepted a connection. Any other address
   * is known only because a broker advertises it.
   */
  readonly #provenAddresses: Set<string>

  constructor(
    bootstrap: Address[],
    rebootstrap: ClusterOptions['rebootstrap'],
    pool: ConnectionPool,
    log: ClientLog,
  ) {
    this.#bootstrap = bootstrap
    this.#rebootstrap = rebootstrap
    this.#pool = pool
    this.#log = log
    this.#provenAddresses = new Set(bootstrap.map(formatAddress))
  }

  /**
   * Returns all known broker addresses in the order in which to try them. Addresses with an open connection
   * come first, and addresses that have failed or were slow come last.
   */
  addresses(advertised: ReadonlyMap<number, Address>): KnownAddress[] {
    const brokers = [...advertised].map(([id, broker]) => ({ id, ...broker }))
    const byName = new Map<string, KnownAddress>(brokers.map(broker => [formatAddress(broker), broker]))
    for (const address of this.#bootstrap)
      if (!byName.has(formatAddress(address))) byName.set(formatAddress(address), address)
    return [...byName.values()].sort((a, b) => this.#pool.rankOf(a) - this.#pool.rankOf(b))
  }

  /** Keeps the old bootstrap servers if there are no new ones. */
  async rebootstrap(): Promise<void> {
    if (this.#rebootstrap === undefined) return
    try {
      this.#bootstrap = parseBootstrapServers({ bootstrapServers: await this.#rebootstrap() })
      for (const address of this.#bootstrap) this.#provenAddresses.add(formatAddress(address))
    } catch (error) {
      this.#log.warn(new KafkaError(`rebootstrap failed: ${asError(error).message}`, { cause: error }))
    }
  }

  /**
   * Connects to a broker. If the connection fails, and the address is known only because a broker advertises
   * it, immediately logs a warning that points to `advertised.listeners`. An unreachable advertised address
   * is the most common misconfiguration.
   */
  async connect(address: KnownAddress, lane: Lane): Promise<BrokerConnection> {
    const name = formatAddress(address)
    try {
      const connection = await this.#pool.connect(address, lane)
      this.#provenAddresses.add(name)
      return connection
    } catch (error) {
      if (
        !(error instanceof ConnectionError) ||
        error instanceof TokenError ||
        this.#provenAddresses.has(name)
      )
        throw error
      const explained = new ConnectionError(
        `broker ${address.id} advertises the address ${name}, which this client cannot reach (${error.message}). If that broker is up, set its advertised.listeners to an address that clients can reach`,
        error,
      )
      this.#log.warn(explained)
      throw explained
    }
  }
}
