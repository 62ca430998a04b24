import {
  type Api,
  type Encodable,
  type Fields,
  findCoordinator,
  type Infer,
  metadata,
} from '@vivarium/kafka-protocol'
import type { Clock } from '@vivarium/platform'
import { ConnectionError, isRetriable } from '../common/errors.ts'
import type { Address, BrokerConnection } from './connection.ts'
import type { ConnectionPool } from './connection-pool.ts'
import type { Dialer, KnownAddress } from './dialer.ts'
import { firstResult } from './hedging.ts'
import { lateMs, type SilentBrokers } from './silent-brokers.ts'

/**
 * The API keys of the requests that are hedged: if a broker is slow to respond, the client sends the same
 * request to a second broker, and uses the first response.
 */
const hedgedKeys: ReadonlySet<number> = new Set([metadata.key, findCoordinator.key])

interface SearchParts {
  readonly clock: Clock
  readonly dialer: Dialer
  readonly pool: ConnectionPool
  readonly silentBrokers: SilentBrokers
  readonly requestTimeoutMs: number
  /** The broker addresses from the most recent metadata response, by broker id. */
  brokers(): ReadonlyMap<number, Address>
}

/** Sends the requests that any broker can answer. */
export class BrokerSearch {
  /** Whether the most recent request failed on every known broker. */
  hasFailed = false
  readonly #parts: SearchParts
  /** The connection on which the most recent answer arrived. */
  #lastUsed: BrokerConnection | null = null

  constructor(parts: SearchParts) {
    this.#parts = parts
  }

  /** Tries each known address once, until a broker answers. `verify` throws if an answer is unusable. */
  async ask<Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    body: Encodable<Infer<Q>>,
    verify: (answer: Infer<R>) => void,
  ): Promise<Infer<R>> {
    const { clock, dialer, pool, brokers } = this.#parts
    if (this.hasFailed) await dialer.rebootstrap()
    if (this.#lastUsed?.isClosed) {
      // The broker that answered last has since closed the connection. That broker may be cut off from the
      // cluster and have stale metadata, so try the other brokers first.
      pool.setSuspect(this.#lastUsed.address, true)
      this.#lastUsed = null
    }
    const outcome = await firstResult(
      dialer.addresses(brokers()),
      address => this.#askAt(address, api, body, verify),
      {
        clock,
        delayMs: hedgedKeys.has(api.key) ? lateMs : null,
        onSlow: address => pool.setSuspect(address, true),
      },
    )
    this.hasFailed = 'errors' in outcome
    if ('result' in outcome) return outcome.result
    const messages = outcome.errors.map(({ message }) => message).sort()
    throw new ConnectionError(`No broker is reachable: ${messages.join('; ')}`, outcome.errors[0])
  }

  async #askAt<Q extends Fields, R extends Fields>(
    address: KnownAddress,
    api: Api<Q, R>,
    body: Encodable<Infer<Q>>,
    verify: (answer: Infer<R>) => void,
  ): Promise<Infer<R>> {
    const { dialer, pool, silentBrokers, requestTimeoutMs } = this.#parts
    const { id: brokerId } = address
    const endWatch =
      brokerId === undefined ? null : silentBrokers.watch({ brokerId, address, lane: 'control' })
    try {
      const connection = await dialer.connect(address, 'control')
      const answer = await connection.request(api, body, requestTimeoutMs)
      verify(answer)
      pool.setSuspect(address, false)
      this.#lastUsed = connection
      return answer
    } catch (error) {
      if (isRetriable(error)) pool.setSuspect(address, true)
      throw error
    } finally {
      endWatch?.()
    }
  }
}
