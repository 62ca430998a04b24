import type { Sasl } from '@vivarium/kafka-protocol'
import type { KerberosOptions } from '@vivarium/platform'
import { GssapiClient, KerberosError, kerberosOptionsProblem } from '@vivarium/platform/internal'
import { KafkaError, TokenError } from '../common/errors.ts'
import type { SaslMechanism } from './authentication.ts'

/** Kerberos, such as `{ mechanism: 'GSSAPI', principal: 'app@EXAMPLE.COM', keytab: '/etc/app.keytab' }`. */
export interface GssapiSasl extends KerberosOptions {
  readonly mechanism: 'GSSAPI'
}

function isGssapi(sasl: Sasl | GssapiSasl | SaslMechanism): sasl is GssapiSasl {
  return sasl.mechanism === 'GSSAPI' && !('authenticate' in sasl)
}

/**
 * Converts Kerberos credentials to a GSSAPI mechanism, and returns any other SASL credentials unchanged.
 * Calls `warn` if a ticket cannot be renewed. Throws a KafkaError if an option is invalid.
 */
export function withGssapi(
  sasl: Sasl | GssapiSasl | SaslMechanism,
  warn: (error: Error) => void = () => {},
): Sasl | SaslMechanism {
  if (!isGssapi(sasl)) return sasl
  const problem = kerberosOptionsProblem(sasl)
  if (problem !== null) throw new KafkaError(`the option sasl for GSSAPI ${problem}`)
  return {
    mechanism: sasl.mechanism,
    async authenticate(exchange, { host }) {
      const target = { host, serviceName: 'kafka', canonicalizeHostName: false }
      try {
        await new GssapiClient(sasl, target, message => warn(new KafkaError(message))).authenticate(exchange)
      } catch (error) {
        throw error instanceof KerberosError && error.isRetriable
          ? new TokenError(error.message, error)
          : error
      }
    },
  }
}
