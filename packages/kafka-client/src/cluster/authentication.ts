import { OAuthRefusal, type Sasl, SaslError, saslLogin } from '@vivarium/kafka-protocol'
import type { Address, Clock } from '@vivarium/platform'
import { checkChoice } from '../common/checks.ts'
import { asError, KafkaError, NonRetriableError, TokenError } from '../common/errors.ts'
import { settlesWithin } from '../common/timeouts.ts'

/** A SASL mechanism that is not built in, such as `AWS_MSK_IAM`. */
export interface SaslMechanism {
  /** Its name in the brokers' `sasl.enabled.mechanisms`. */
  mechanism: string
  /**
   * Authenticates one connection. `exchange` sends a message to the broker and resolves to its reply. An
   * error is final, unless it is a `KafkaError` with `isRetriable`.
   */
  authenticate(
    exchange: (message: Buffer) => Promise<Buffer>,
    broker: { host: string; port: number },
  ): Promise<void>
}

const builtIn = ['PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER', 'GSSAPI']
const tokenTimeoutMs = 30_000

export function checkSasl(sasl: Sasl | SaslMechanism): void {
  if ('authenticate' in sasl) {
    if (typeof sasl.mechanism !== 'string' || typeof sasl.authenticate !== 'function')
      throw new KafkaError('a custom SASL mechanism needs the string mechanism and the function authenticate')
    return
  }
  checkChoice('sasl.mechanism', sasl.mechanism ?? null, builtIn)
  // The values are secret, so the errors do not repeat them.
  if (sasl.mechanism === 'OAUTHBEARER') {
    if (typeof sasl.token !== 'function')
      throw new KafkaError('the option sasl.token takes a function that returns a token')
  } else if (typeof sasl.username !== 'string' || typeof sasl.password !== 'string')
    throw new KafkaError(`${sasl.mechanism} needs the strings sasl.username and sasl.password`)
}

/**
 * Returns the SASL mechanism for one connection. Any OAuth token is fetched here, before the connection is
 * opened, so that a slow token provider does not keep the broker waiting.
 */
export async function mechanismOf(sasl: Sasl | SaslMechanism, clock: Clock): Promise<SaslMechanism> {
  if ('authenticate' in sasl) return sasl
  const credentials = await withToken(sasl, clock)
  return { mechanism: sasl.mechanism, authenticate: exchange => saslLogin(credentials, exchange) }
}

/**
 * Authenticates a connection with a SASL mechanism. Every rejection is a KafkaError. If the mechanism itself
 * has failed, the error's cause is a `SaslError`.
 */
export async function authenticate(
  sasl: SaslMechanism,
  exchange: (message: Buffer) => Promise<Buffer>,
  { host, port }: Address,
): Promise<void> {
  try {
    await sasl.authenticate(exchange, { host, port })
  } catch (thrown) {
    if (thrown instanceof KafkaError) throw thrown
    const error = asError(thrown)
    const cause = error instanceof SaslError ? error : new SaslError(error.message, { cause: error })
    throw new KafkaError(`${host}:${port}: ${error.message}`, { cause })
  }
}

async function withToken(sasl: Sasl, clock: Clock): Promise<Sasl> {
  if (sasl.mechanism !== 'OAUTHBEARER') return sasl
  const asking = (async () => sasl.token())()
  if (!(await settlesWithin(clock, asking, tokenTimeoutMs)))
    throw new TokenError(`no OAuth token within ${tokenTimeoutMs} ms`)
  try {
    const token = await asking
    return { ...sasl, token: () => token }
  } catch (thrown) {
    const error = asError(thrown)
    const message = `no OAuth token: ${error.message}`
    const isFinal = error instanceof OAuthRefusal || error instanceof NonRetriableError
    throw isFinal ? new KafkaError(message, { cause: error }) : new TokenError(message, error)
  }
}
