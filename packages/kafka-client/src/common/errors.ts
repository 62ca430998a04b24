import { inspect, types } from 'node:util'
import { errorName, retriableErrors } from '@vivarium/kafka-protocol'

/** The base class of the client's errors. Some invalid arguments cause a TypeError or RangeError instead. */
export class KafkaError extends Error {
  override name = 'KafkaError'
  /** Whether a later attempt can succeed. */
  readonly isRetriable: boolean

  constructor(message: string, options: { isRetriable?: boolean; cause?: unknown } = {}) {
    super(message, options.cause === undefined ? undefined : { cause: options.cause })
    this.isRetriable = options.isRetriable ?? false
  }
}

/**
 * Thrown for records that no consumer can read, because their producer encoded them incorrectly or the disk
 * has damaged them. To skip the records, continue at `nextOffset`.
 */
export class DamagedRecordsError extends KafkaError {
  override name = 'DamagedRecordsError'
  readonly firstOffset: number
  readonly nextOffset: number

  constructor(
    place: string,
    { firstOffset, nextOffset }: { firstOffset: number; nextOffset: number },
    cause: Error,
  ) {
    super(`${place}offsets ${firstOffset} to ${nextOffset - 1} cannot be read: ${cause.message}`, { cause })
    this.firstOffset = firstOffset
    this.nextOffset = nextOffset
  }
}

/** This machine lacks the codec of some records. They are sound, so a reader must not skip them. */
export class CodecError extends KafkaError {}

/** A broker could not be reached, or the connection broke before it answered. */
export class ConnectionError extends KafkaError {
  override name = 'ConnectionError'

  constructor(message: string, cause?: unknown) {
    super(message, { isRetriable: true, cause })
  }
}

/** A broker did not answer in time, so its connection was closed. */
export class RequestTimeoutError extends ConnectionError {}

/**
 * No OAuth token or Kerberos ticket could be obtained for a new connection. The error may be temporary,
 * because the OAuth provider or the KDC may be down only briefly.
 */
export class TokenError extends ConnectionError {}

/**
 * Throw this error from a handler if no retry can succeed. The record then goes to the dead-letter topic
 * immediately. If there is no dead-letter topic, the error stops the consumer loop.
 */
export class NonRetriableError extends Error {
  override name = 'NonRetriableError'
}

/**
 * The producer already buffers `maxBufferedBytes`, and has accepted none of the call's records. Await
 * `ready()` to wait for free space.
 */
export class BufferFullError extends KafkaError {
  override name = 'BufferFullError'

  constructor(message: string) {
    super(message, { isRetriable: true })
  }
}

/** A partition acknowledged no records within `deliveryTimeoutMs`. They may have been written nevertheless. */
export class DeliveryTimeoutError extends KafkaError {}

/** A broker refused a request. `code` is one of Kafka's error codes. */
export class ServerError extends KafkaError {
  override name = 'ServerError'
  readonly code: number
  /** The broker's own explanation; null if it gave none. */
  readonly detail: string | null

  constructor(code: number, what: string, detail?: string | null) {
    super(`${what}: ${errorName(code)}${detail ? ` (${detail})` : ''}`, {
      isRetriable: retriableErrors.has(code),
    })
    this.code = code
    this.detail = detail ?? null
  }
}

/** A partition for which a broker refused something. */
export interface Refusal {
  readonly topic: string
  readonly partition: number
  readonly error: ServerError
}

/**
 * A request succeeded for some partitions and failed for others. `code` is the error code of the first failed
 * partition.
 */
export class PartitionsError extends ServerError {
  override name = 'PartitionsError'
  readonly refusals: readonly Refusal[]

  constructor(refusals: readonly Refusal[]) {
    const { code, detail, message } = refusals[0]!.error
    super(code, message, detail)
    const others = refusals.length - 1
    this.message = others === 0 ? message : `${message}; and ${others} more partitions`
    this.refusals = refusals
  }
}

/** Throws ServerError unless `code` is 0. */
export function check(code: number, what: string, detail?: string | null): void {
  if (code !== 0) throw new ServerError(code, what, detail)
}

export function isRetriable(error: unknown): boolean {
  return error instanceof KafkaError && error.isRetriable
}

/** Programs can throw any value. */
export function asError(thrown: unknown): Error {
  // In Jest, Node's own errors are no instances of the test's `Error`.
  return thrown instanceof Error || types.isNativeError(thrown)
    ? thrown
    : new Error(typeof thrown === 'string' ? thrown : inspect(thrown), { cause: thrown })
}
