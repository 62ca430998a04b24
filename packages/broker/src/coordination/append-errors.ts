import { errorCode } from '@vivarium/kafka-protocol'

/**
 * Maps an error from an append to an internal topic to the error for the client whose request caused the
 * append. Errors that are not listed are passed on unchanged.
 */
const forEveryone: readonly (readonly [number, number])[] = [
  [errorCode.UNKNOWN_TOPIC_OR_PARTITION, errorCode.COORDINATOR_NOT_AVAILABLE],
  [errorCode.NOT_ENOUGH_REPLICAS, errorCode.COORDINATOR_NOT_AVAILABLE],
  [errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND, errorCode.COORDINATOR_NOT_AVAILABLE],
  [errorCode.NOT_LEADER_OR_FOLLOWER, errorCode.NOT_COORDINATOR],
  [errorCode.KAFKA_STORAGE_ERROR, errorCode.NOT_COORDINATOR],
]

/** For clients that commit offsets. */
export const commitErrors: ReadonlyMap<number, number> = new Map([
  ...forEveryone,
  [errorCode.MESSAGE_TOO_LARGE, errorCode.INVALID_COMMIT_OFFSET_SIZE],
  [errorCode.RECORD_LIST_TOO_LARGE, errorCode.INVALID_COMMIT_OFFSET_SIZE],
])

/** For members that wait for their assignment. */
export const groupErrors: ReadonlyMap<number, number> = new Map([
  ...forEveryone,
  [errorCode.REQUEST_TIMED_OUT, errorCode.REBALANCE_IN_PROGRESS],
  [errorCode.MESSAGE_TOO_LARGE, errorCode.UNKNOWN_SERVER_ERROR],
  [errorCode.RECORD_LIST_TOO_LARGE, errorCode.UNKNOWN_SERVER_ERROR],
])

/** For transactional producers, and for group members that use the consumer protocol (KIP-848). */
export const coordinatorErrors: ReadonlyMap<number, number> = new Map([
  ...forEveryone,
  [errorCode.REQUEST_TIMED_OUT, errorCode.COORDINATOR_NOT_AVAILABLE],
  [errorCode.MESSAGE_TOO_LARGE, errorCode.UNKNOWN_SERVER_ERROR],
  [errorCode.RECORD_LIST_TOO_LARGE, errorCode.UNKNOWN_SERVER_ERROR],
])
