// Tells a registry's verdict about a schema from trouble with the registry or with a proxy in front of it.
// Readers give a record up after a verdict, and retry after anything else.
import { asError, isRetriable, KafkaError } from '../common/errors.ts'
import { attribute } from '../common/faults.ts'
import { RefusedError, type RegistryRequests, UnknownSchemaError } from './registry-requests.ts'
import type { Steps } from './steps.ts'

const deniedStatuses = [401, 403, 407]
/** The statuses with which registries reject an id that cannot exist. */
const invalidStatuses = [400, 422]

/** Runs requests. If the registry denies access, throws a retriable error, because that may pass. */
export function* unlessDenied<T>(steps: Steps<T>): Steps<T> {
  try {
    return yield* steps
  } catch (error) {
    const isDenied = error instanceof RefusedError && deniedStatuses.includes(error.status)
    throw isDenied ? attribute(retriable(error), 'refusal') : error
  }
}

/** Runs a request for a record's schema. Every error is retriable, unless a working registry lacks the schema. */
export function* forRecord<T extends { schema: string }>(
  requests: RegistryRequests,
  steps: Steps<T>,
): Steps<T> {
  try {
    const found = yield* unlessDenied(steps)
    if (typeof found?.schema !== 'string')
      throw new Error('the response of the schema registry has no schema')
    return found
  } catch (error) {
    if (isRetriable(error) || (yield* isVerdict(requests, error))) throw error
    throw retriable(error)
  }
}

function* isVerdict(requests: RegistryRequests, error: unknown): Steps<boolean> {
  if (error instanceof UnknownSchemaError) return error.isConfirmed || (yield* isWorking(requests))
  return (
    error instanceof RefusedError && invalidStatuses.includes(error.status) && (yield* isWorking(requests))
  )
}

function* isWorking(requests: RegistryRequests): Steps<boolean> {
  try {
    return Array.isArray(yield* requests.ask('/schemas/types'))
  } catch {
    // The caller reports the error of its own request.
    return false
  }
}

function retriable(error: unknown): KafkaError {
  const subject =
    error instanceof SyntaxError ? 'the response of the schema registry is not valid JSON: ' : ''
  return new KafkaError(`${subject}${asError(error).message}`, { isRetriable: true, cause: error })
}
