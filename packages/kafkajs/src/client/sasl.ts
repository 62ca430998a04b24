import type { Sasl, SaslMechanism } from '@vivarium/kafka-client'
import type { Logger, Mechanism, SASLOptions } from '../types/client.ts'
import { KafkaJSSASLAuthenticationError } from '../types/errors.ts'

const lengthBytes = 4

export function saslOf(options: SASLOptions | Mechanism, logger: Logger): Sasl | SaslMechanism {
  const mechanism = String(options.mechanism).toUpperCase()
  if ('authenticationProvider' in options) return customMechanism(mechanism, options, logger)
  // kafkajs accepts the names in either case.
  const sasl = { ...options, mechanism: mechanism.toLowerCase() } as SASLOptions
  const refuse = (problem: string) => new KafkaJSSASLAuthenticationError(`SASL ${mechanism}: ${problem}`)
  switch (sasl.mechanism) {
    case 'plain':
    case 'scram-sha-256':
    case 'scram-sha-512': {
      const { username, password } = sasl
      if (typeof username !== 'string' || typeof password !== 'string')
        throw refuse('Invalid username or password')
      return { mechanism: mechanism as 'PLAIN', username, password }
    }
    case 'oauthbearer':
      if (typeof sasl.oauthBearerProvider !== 'function') throw refuse('Missing OAuth bearer token provider')
      return oauthOf(sasl)
    case 'aws': {
      const { authorizationIdentity, accessKeyId, secretAccessKey, sessionToken = '' } = sasl
      if (!authorizationIdentity || !accessKeyId || !secretAccessKey)
        throw refuse('Missing authorizationIdentity, accessKeyId or secretAccessKey')
      const message = Buffer.from(
        [authorizationIdentity, accessKeyId, secretAccessKey, sessionToken].join('\0'),
      )
      return { mechanism, authenticate: async exchange => void (await exchange(message)) }
    }
    default:
      throw refuse('this mechanism is not built in, so it needs an authenticationProvider')
  }
}

function oauthOf(options: SASLOptions & { mechanism: 'oauthbearer' }): Sasl {
  const sasl: Sasl = {
    mechanism: 'OAUTHBEARER',
    token: async () => {
      const { value, extensions = {} } = await options.oauthBearerProvider()
      if (typeof value !== 'string') throw new Error('oauthBearerProvider must resolve to { value: token }')
      // The client reads the extensions after it has the token.
      Object.assign(sasl, { extensions })
      return value
    },
  }
  return sasl
}

function customMechanism(
  mechanism: string,
  { authenticationProvider }: Mechanism,
  root: Logger,
): SaslMechanism {
  const logger = root.namespace(`SaslAuthenticator-${mechanism}`)
  return {
    mechanism,
    authenticate: (exchange, { host, port }) =>
      authenticationProvider({
        host,
        port,
        logger,
        saslAuthenticate: async ({ request, response }) => {
          const reply = await exchange((await request.encode()).subarray(lengthBytes))
          if (response === undefined) return undefined
          const framed = Buffer.concat([Buffer.alloc(lengthBytes), reply])
          framed.writeInt32BE(reply.length)
          return response.parse(await response.decode(framed))
        },
      }).authenticate(),
  }
}
