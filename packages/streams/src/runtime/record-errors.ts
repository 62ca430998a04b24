import { errorCodes, type Header, KafkaError, ServerError } from '@vivarium/kafka-client'
import { DeliveryTimeoutError, messageWithCauses, stackWithCauses } from '@vivarium/kafka-client/internal'
import type { RecordError } from '../record-error.ts'

/** Backoff after a retriable error. It is short because the client has already backed off. */
export const retryDelayMs = 100

/**
 * Error codes that mean that this member was fenced, or that its transaction timed out. The member then
 * rejoins the group and begins a new transaction.
 */
const replaced: ReadonlySet<number> = new Set([
  errorCodes.ILLEGAL_GENERATION,
  errorCodes.UNKNOWN_MEMBER_ID,
  errorCodes.REBALANCE_IN_PROGRESS,
  errorCodes.INVALID_PRODUCER_EPOCH,
  errorCodes.PRODUCER_FENCED,
  errorCodes.INVALID_TXN_STATE,
  errorCodes.INVALID_PRODUCER_ID_MAPPING,
  errorCodes.TRANSACTION_ABORTABLE,
])

/** Whether the instance can roll back to the last commit and retry. */
export function isRecoverable(error: unknown): boolean {
  if (error instanceof DeliveryTimeoutError) return true
  return (
    error instanceof KafkaError &&
    (error.isRetriable || (error instanceof ServerError && replaced.has(error.code)))
  )
}

/** Runs `act`. Returns its error if that is retriable, and rethrows any other. `onError` sees both kinds. */
export async function catchRecoverable(
  act: () => Promise<void>,
  onError?: (error: Error) => void,
): Promise<Error | null> {
  try {
    await act()
    return null
  } catch (error) {
    onError?.(error as Error)
    if (isRecoverable(error)) return error as Error
    throw error
  }
}

/** `cause` is the error that has prevented the commit, if there was one. */
export function noFinalCommitWarning(cause: Error | null): string {
  const detail = cause === null ? '' : `: ${messageWithCauses(cause)}`
  return `the instance is closing without a final commit, so its most recent records will be processed again${detail}`
}

/** Headers of a dead letter with its origin and its error, named as in KIP-1034. */
export function deadLetterHeaders(error: RecordError): Header[] {
  const { topic, partition, offset, timestampMs, headers } = error.record
  const cause = error.cause instanceof Error ? error.cause : error
  const facts = {
    exception: cause.name,
    message: messageWithCauses(cause),
    stacktrace: stackWithCauses(cause),
    topic,
    partition: `${partition}`,
    offset: `${offset}`,
    timestamp: `${timestampMs}`,
  }
  return [
    ...headers,
    ...Object.entries(facts).map(([name, text]) => [`__streams.errors.${name}`, Buffer.from(text)] as const),
  ]
}
