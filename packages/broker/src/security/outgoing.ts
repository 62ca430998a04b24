import { FrameDecoder } from '@vivarium/bytes'
import {
  type Api,
  decodeResponse,
  type Encodable,
  encodeRequest,
  errorCode,
  type Fields,
  type Infer,
  type Sasl,
  saslAuthenticate,
  saslHandshake,
  saslLogin,
} from '@vivarium/kafka-protocol'
import {
  type Address,
  type Clock,
  type Connection,
  formatAddress,
  type Network,
  type TlsClient,
} from '@vivarium/platform'

const maxResponseBytes = 512 * 1024
const handshakeVersion = 1
/** The first version that reports the SASL session lifetime. Brokers since Kafka 2.2 support it. */
const authenticateVersion = 1
/** Fraction of a SASL session's lifetime for which its connection is used. */
const usableShare = 0.85

/** Sends a message of a SASL mechanism, and resolves to the reply. */
type Exchange = (message: Buffer) => Promise<Buffer>

/** How this broker authenticates to another one: credentials, or a mechanism that holds its own. */
export type OwnLogin =
  | Sasl
  | { readonly mechanism: 'GSSAPI'; authenticate(exchange: Exchange, broker: Address): Promise<void> }

export interface OutgoingSecurity {
  readonly tls: TlsClient | null
  readonly sasl: OwnLogin | null
}

/**
 * Adds TLS and SASL to outgoing connections. `security` is called for each connection, because certificates
 * can change.
 */
export function securedNetwork(network: Network, clock: Clock, security: () => OutgoingSecurity): Network {
  return {
    listen: (address, onConnection, options) => network.listen(address, onConnection, options),
    connect: async (address, { timeoutMs }) => {
      const { tls, sasl } = security()
      const connection = await network.connect(address, { timeoutMs, ...(tls === null ? {} : { tls }) })
      if (sasl === null) return connection
      const timer = clock.after(timeoutMs, () => connection.destroy())
      try {
        const lifetimeMs = await logIn(connection, address, sasl)
        if (lifetimeMs > 0) connection.replaceAfterMs = clock.monotonicMs() + lifetimeMs * usableShare
      } finally {
        timer.cancel()
      }
      return connection
    },
  }
}

/** Resolves with the SASL session lifetime in milliseconds; 0 if it never expires. */
async function logIn(connection: Connection, address: Address, sasl: OwnLogin): Promise<number> {
  const where = formatAddress(address)
  const frames = new FrameDecoder(maxResponseBytes)
  let waiting: { resolve(frame: Buffer): void; reject(error: Error): void } | null = null
  // The connection may also fail between two requests, while a ticket or token is fetched.
  let failure: Error | null = null
  const fail = (error: Error) => {
    failure ??= error
    waiting?.reject(error)
  }
  connection.onData = chunk => {
    try {
      frames.push(chunk, frame => waiting?.resolve(frame))
    } catch (error) {
      fail(error as Error)
    }
  }
  connection.onClose = error =>
    fail(error ?? new Error(`${where} closed the connection during authentication`))
  const request = async <Q extends Fields, R extends Fields>(
    api: Api<Q, R>,
    version: number,
    body: Encodable<Infer<Q>>,
  ): Promise<Infer<R>> => {
    const frame = await new Promise<Buffer>((resolve, reject) => {
      if (failure !== null) return reject(failure)
      waiting = { resolve, reject }
      connection.write(encodeRequest(api, version, { correlationId: 0, clientId: 'broker' }, body))
    })
    return decodeResponse(api, version, frame).body
  }
  let lifetimeMs = 0
  try {
    const { mechanism } = sasl
    const offer = await request(saslHandshake, handshakeVersion, { mechanism })
    if (offer.errorCode !== errorCode.NONE)
      throw new Error(`${where} offers the SASL mechanisms ${offer.mechanisms.join(', ')}, not ${mechanism}`)
    const exchange: Exchange = async authBytes => {
      const reply = await request(saslAuthenticate, authenticateVersion, { authBytes })
      if (reply.errorCode !== errorCode.NONE)
        throw new Error(`${where} rejected this broker's credentials: ${reply.errorMessage}`)
      lifetimeMs = reply.sessionLifetimeMs
      return reply.authBytes
    }
    await (sasl.mechanism === 'GSSAPI' ? sasl.authenticate(exchange, address) : saslLogin(sasl, exchange))
    return lifetimeMs
  } catch (error) {
    connection.destroy()
    throw error
  }
}
