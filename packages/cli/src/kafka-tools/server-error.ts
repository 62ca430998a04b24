import { KafkaError, ServerError } from '@vivarium/kafka-client'
import { type ErrorName, errorCode, errorName } from '@vivarium/kafka-protocol'
import { ToolError } from '../tool/tool-error.ts'

/** The texts for error codes that brokers send without a message. Most are Apache's. */
const texts: Partial<Record<ErrorName, string>> = {
  UNKNOWN_SERVER_ERROR: 'The server experienced an unexpected error when processing the request.',
  OFFSET_OUT_OF_RANGE: 'The requested offset is not within the range of offsets maintained by the server.',
  UNKNOWN_TOPIC_OR_PARTITION: 'This server does not host this topic-partition.',
  LEADER_NOT_AVAILABLE:
    'There is no leader for this topic-partition as we are in the middle of a leadership election.',
  NOT_LEADER_OR_FOLLOWER: 'The broker is not the leader of this partition (any more).',
  REQUEST_TIMED_OUT: 'The request timed out.',
  NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    'The leader has made the change, but fewer than min.insync.replicas are in sync, so a failover can undo it. Start the other replicas, and try again.',
  COORDINATOR_LOAD_IN_PROGRESS: 'The coordinator is loading and hence cannot process requests.',
  COORDINATOR_NOT_AVAILABLE: 'The coordinator is not available.',
  NOT_COORDINATOR: 'This is not the correct coordinator.',
  INVALID_TOPIC_EXCEPTION: 'The request attempted to perform an operation on an invalid topic.',
  TOPIC_AUTHORIZATION_FAILED: 'Topic authorization failed.',
  GROUP_AUTHORIZATION_FAILED: 'Group authorization failed.',
  CLUSTER_AUTHORIZATION_FAILED: 'Cluster authorization failed.',
  UNSUPPORTED_VERSION: 'The version of API is not supported.',
  TOPIC_ALREADY_EXISTS: 'Topic with this name already exists.',
  NOT_CONTROLLER: 'This is not the correct controller for this cluster.',
  INVALID_GROUP_ID: 'The group id is invalid.',
  NON_EMPTY_GROUP: 'The group is not empty.',
  GROUP_ID_NOT_FOUND: 'The group id does not exist.',
  UNKNOWN_TOPIC_ID: 'This server does not host this topic ID.',
  TOPIC_DELETION_DISABLED: 'Topic deletion is disabled.',
  GROUP_SUBSCRIBED_TO_TOPIC:
    'Deleting offsets of a topic is forbidden while the consumer group is actively subscribed to it.',
}

/** Whether an error is an expected failure that should be reported to the user, as opposed to a bug. */
export function isFailure(error: unknown): error is ToolError | KafkaError {
  return error instanceof ToolError || error instanceof KafkaError
}

/** Returns the message of an error. An error from a broker gets the wording that Apache's tools use. */
export function failureText(error: Error): string {
  return error instanceof ServerError ? error.detail || errorText(error.code) : error.message
}

/** Resolves to the error message if the brokers reject the request, and to null if the request succeeds. */
export async function rejectionOf(request: Promise<unknown>): Promise<string | null> {
  try {
    await request
    return null
  } catch (error) {
    if (error instanceof ServerError) return failureText(error)
    throw error
  }
}

export function errorText(code: number): string {
  const name = errorName(code)
  return texts[name as ErrorName] ?? `The broker returned ${name} (${code}).`
}

/** Throws a ServerError unless the code means success. */
export function check(code: number, message: string | null = null): void {
  if (code !== errorCode.NONE) throw new ServerError(code, 'the request', message)
}

/** Formats an error as Apache's tools print it in results: with the name of the Java class. */
export function javaError(code: number, message: string | null = null): string {
  const words = errorName(code)
    .replace(/_EXCEPTION$/, '')
    .toLowerCase()
    .split('_')
  const name = words.map(word => word.slice(0, 1).toUpperCase() + word.slice(1)).join('')
  return `org.apache.kafka.common.errors.${name}Exception: ${message || errorText(code)}`
}
