import { errorCodes, type Header, KafkaError, ServerError } from '@vivarium/kafka-client'
import type { RecordError } from '../record-error.ts'

/** Delay before a retry after a temporary failure. The client has backed off already. */
export const retryDelayMs = 100

/** Errors of a member that was replaced or whose transaction timed out. It joins the group again and begins a new transaction. */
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

/** Whether the instance can return to the last commit and try again. */
export function canGoOn(error: unknown): boolean {
  return (
    error instanceof KafkaError &&
    (error.isRetriable || (error instanceof ServerError && replaced.has(error.code)))
  )
}

/** Returns an error after which a retry makes sense, and throws others. */
export async function passingFailure(act: () => Promise<void>): Promise<Error | null> {
  try {
    await act()
    return null
  } catch (error) {
    if (canGoOn(error)) return error as Error
    throw error
  }
}

/** Headers of a dead letter with its origin and its error, named as in KIP-1034. */
export function deadLetterHeaders(error: RecordError): Header[] {
  const { topic, partition, offset, headers } = error.record
  const cause = error.cause instanceof Error ? error.cause : error
  const facts = {
    exception: cause.name,
    message: cause.message,
    stacktrace: cause.stack ?? '',
    topic,
    partition: `${partition}`,
    offset: `${offset}`,
  }
  return [
    ...headers,
    ...Object.entries(facts).map(([name, text]) => [`__streams.errors.${name}`, Buffer.from(text)] as const),
  ]
}
