import {
  ConnectionError,
  errorCodes,
  KafkaError,
  RequestTimeoutError,
  ServerError,
} from '@vivarium/kafka-client'
import { protocolErrorOf } from '../common/protocol-errors.ts'
import {
  KafkaJSConnectionError,
  KafkaJSError,
  KafkaJSNonRetriableError,
  KafkaJSRequestTimeoutError,
  KafkaJSSASLAuthenticationError,
} from '../types/errors.ts'

/** An error and its causes, the outermost first. */
export function causesOf(error: unknown): Error[] {
  const chain = new Set<Error>()
  for (
    let cause = error as Error | undefined;
    typeof cause === 'object' && cause !== null && !chain.has(cause);
    cause = cause.cause as Error
  )
    chain.add(cause)
  return [...chain]
}

/** Returns the error that kafkajs has for one of the client. `mechanism` is that of SASL. */
export function translate(error: KafkaError, mechanism = ''): KafkaJSError {
  const causes = causesOf(error)
  if (error instanceof ServerError && error.code !== errorCodes.SASL_AUTHENTICATION_FAILED)
    return protocolErrorOf(error)
  if (error instanceof ServerError || causes.some(({ name }) => name === 'SaslError')) {
    const title = mechanism.toUpperCase().replace('SCRAM-SHA-', 'SCRAM SHA')
    return new KafkaJSSASLAuthenticationError(`SASL ${title} authentication failed: ${error.message}`, {
      cause: error,
    })
  }
  if (causes.some(cause => cause instanceof ConnectionError)) {
    const [broker] = /[\w.:-]+:\d+/.exec(error.message) ?? ['']
    if (causes.some(cause => cause instanceof RequestTimeoutError))
      return new KafkaJSRequestTimeoutError(error.message, { broker })
    const { code } = causes.at(-1) as NodeJS.ErrnoException
    return new KafkaJSConnectionError(`Connection error: ${error.message}`, { broker, code })
  }
  // A send that has run out of time has its last problem as the cause.
  if (causes.some(cause => cause instanceof KafkaError && cause.isRetriable))
    return new KafkaJSError(error, { cause: error })
  return new KafkaJSNonRetriableError(error, { cause: error })
}
