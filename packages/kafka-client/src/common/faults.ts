/**
 * Decides whose fault an error of the client is.
 *
 * A record may be given up, or made a dead letter, only for a fault of its own bytes or of its own handler. Any
 * other error would hit the next record too, so giving records up would empty the topic and fix nothing.
 *
 *     fault      for example                                 a loop …
 *     record     an output is too large                      counts an attempt
 *     outage     a broker or the schema registry is down     waits
 *     refusal    an ACL is missing, a password is rejected   waits for `retryForMs`, and then stops
 *     worker     the producer is fenced, a codec is missing  stops
 *
 * Invariant: an unknown error is never the record's fault.
 */
import { errorCode } from '@vivarium/kafka-protocol'
import { DeliveryTimeoutError, isRetriable, ServerError } from './errors.ts'

export type Fault = 'record' | 'outage' | 'refusal' | 'worker'

const faultsByCode = new Map<number, Fault>([
  [errorCode.MESSAGE_TOO_LARGE, 'record'],
  [errorCode.RECORD_LIST_TOO_LARGE, 'record'],
  [errorCode.INVALID_RECORD, 'record'],
  [errorCode.INVALID_TIMESTAMP, 'record'],
  [errorCode.INVALID_TOPIC_EXCEPTION, 'record'],
  [errorCode.TOPIC_AUTHORIZATION_FAILED, 'refusal'],
  [errorCode.GROUP_AUTHORIZATION_FAILED, 'refusal'],
  [errorCode.CLUSTER_AUTHORIZATION_FAILED, 'refusal'],
  [errorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, 'refusal'],
  [errorCode.SASL_AUTHENTICATION_FAILED, 'refusal'],
])

const attributed = new WeakMap<object, Fault>()

/**
 * Records whose fault an error is, where only its origin can tell, and returns the error. Programs still get
 * the error with its own type. The first attribution counts.
 */
export function attribute<E>(error: E, fault: Fault): E {
  if (typeof error === 'object' && error !== null && !attributed.has(error)) attributed.set(error, fault)
  return error
}

/** Attributes an error from checking or encoding a record to that record, unless the error is temporary. */
export function blameRecord<E>(error: E): E {
  return isRetriable(error) ? error : attribute(error, 'record')
}

export function faultOf(error: unknown): Fault {
  const known =
    attributed.get(error as object) ??
    (error instanceof ServerError ? faultsByCode.get(error.code) : undefined)
  return known ?? (isRetriable(error) || error instanceof DeliveryTimeoutError ? 'outage' : 'worker')
}
