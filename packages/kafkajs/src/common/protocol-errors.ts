import { errorCodes as codes, type ServerError } from '@vivarium/kafka-client'
import { KafkaJSProtocolError } from '../types/errors.ts'

/** kafkajs has the names that these codes had in earlier versions of Kafka. */
const types = new Map<number, string>([
  ...Object.entries(codes).map(([name, code]) => [code, name] as const),
  [codes.UNKNOWN_SERVER_ERROR, 'UNKNOWN'],
  [codes.NOT_LEADER_OR_FOLLOWER, 'NOT_LEADER_FOR_PARTITION'],
  [codes.COORDINATOR_LOAD_IN_PROGRESS, 'GROUP_LOAD_IN_PROGRESS'],
  [codes.COORDINATOR_NOT_AVAILABLE, 'GROUP_COORDINATOR_NOT_AVAILABLE'],
  [codes.NOT_COORDINATOR, 'NOT_COORDINATOR_FOR_GROUP'],
])

/**
 * Kafka's descriptions of common errors, in the exact wording that kafkajs applications match on. All other
 * errors keep the message of Vivarium's client.
 */
const messages = new Map<number, string>([
  [codes.UNKNOWN_SERVER_ERROR, 'The server experienced an unexpected error when processing the request'],
  [
    codes.OFFSET_OUT_OF_RANGE,
    'The requested offset is not within the range of offsets maintained by the server',
  ],
  [
    codes.CORRUPT_MESSAGE,
    'This message has failed its CRC checksum, exceeds the valid size, or is otherwise corrupt',
  ],
  [codes.UNKNOWN_TOPIC_OR_PARTITION, 'This server does not host this topic-partition'],
  [
    codes.LEADER_NOT_AVAILABLE,
    'There is no leader for this topic-partition as we are in the middle of a leadership election',
  ],
  [codes.NOT_LEADER_OR_FOLLOWER, 'This server is not the leader for that topic-partition'],
  [codes.REQUEST_TIMED_OUT, 'The request timed out'],
  [
    codes.MESSAGE_TOO_LARGE,
    'The request included a message larger than the max message size the server will accept',
  ],
  [codes.OFFSET_METADATA_TOO_LARGE, 'The metadata field of the offset request was too large'],
  [codes.COORDINATOR_NOT_AVAILABLE, 'The group coordinator is not available'],
  [codes.NOT_COORDINATOR, 'This is not the correct coordinator for this group'],
  [codes.INVALID_TOPIC_EXCEPTION, 'The request attempted to perform an operation on an invalid topic'],
  [
    codes.RECORD_LIST_TOO_LARGE,
    'The request included message batch larger than the configured segment size on the server',
  ],
  [codes.NOT_ENOUGH_REPLICAS, 'Messages are rejected since there are fewer in-sync replicas than required'],
  [
    codes.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
    'Messages are written to the log, but to fewer in-sync replicas than required',
  ],
  [codes.ILLEGAL_GENERATION, 'Specified group generation id is not valid'],
  [
    codes.INCONSISTENT_GROUP_PROTOCOL,
    "The group member's supported protocols are incompatible with those of existing members",
  ],
  [codes.INVALID_GROUP_ID, 'The configured groupId is invalid'],
  [codes.UNKNOWN_MEMBER_ID, 'The coordinator is not aware of this member'],
  [codes.REBALANCE_IN_PROGRESS, 'The group is rebalancing, so a rejoin is needed'],
  [codes.TOPIC_AUTHORIZATION_FAILED, 'Not authorized to access topics: [Topic authorization failed]'],
  [codes.GROUP_AUTHORIZATION_FAILED, 'Not authorized to access group: Group authorization failed'],
  [codes.CLUSTER_AUTHORIZATION_FAILED, 'Cluster authorization failed'],
  [codes.INVALID_TIMESTAMP, 'The timestamp of the message is out of acceptable range'],
  [codes.UNSUPPORTED_SASL_MECHANISM, 'The broker does not support the requested SASL mechanism'],
  [codes.UNSUPPORTED_VERSION, 'The version of API is not supported'],
  [codes.TOPIC_ALREADY_EXISTS, 'Topic with this name already exists'],
  [codes.INVALID_PARTITIONS, 'Number of partitions is invalid'],
  [codes.INVALID_REPLICATION_FACTOR, 'Replication-factor is invalid'],
  [codes.INVALID_REPLICA_ASSIGNMENT, 'Replica assignment is invalid'],
  [codes.INVALID_CONFIG, 'Configuration is invalid'],
  [codes.POLICY_VIOLATION, 'Request parameters do not satisfy the configured policy'],
  [codes.INVALID_TXN_STATE, 'The producer attempted a transactional operation in an invalid state'],
  [codes.TRANSACTIONAL_ID_AUTHORIZATION_FAILED, 'Transactional Id authorization failed'],
  [codes.SECURITY_DISABLED, 'Security features are disabled'],
  [codes.NON_EMPTY_GROUP, 'The group is not empty'],
  [codes.GROUP_ID_NOT_FOUND, 'The group id was not found'],
  [codes.TOPIC_DELETION_DISABLED, 'Topic deletion is disabled'],
  [codes.NO_REASSIGNMENT_IN_PROGRESS, 'No partition reassignment is in progress'],
  [codes.INVALID_RECORD, 'This record has failed the validation on broker and hence be rejected'],
])

/** The cause keeps the client's message, which names the topic or group and has the broker's explanation. */
export function protocolErrorOf(cause: ServerError): KafkaJSProtocolError {
  // Brokers report fencing with this code only to clients that know it, which kafkajs does not.
  const code = cause.code === codes.PRODUCER_FENCED ? codes.INVALID_PRODUCER_EPOCH : cause.code
  const message = messages.get(code) ?? cause.message
  return new KafkaJSProtocolError(
    { message, code, type: types.get(code) ?? 'UNKNOWN' },
    { retriable: cause.isRetriable, cause },
  )
}

/** Whether an error says that the group has moved on to another generation. */
export function isRebalanceError(error: unknown): boolean {
  const outdated: number[] = [codes.REBALANCE_IN_PROGRESS, codes.ILLEGAL_GENERATION, codes.UNKNOWN_MEMBER_ID]
  return error instanceof KafkaJSProtocolError && outdated.includes(error.code)
}
