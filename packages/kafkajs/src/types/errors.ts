import type { PartitionMetadata } from './records.ts'

/** A message, or an error whose message is taken over. */
type Problem = string | { message: string }
type ProtocolProblem = string | { message: string; type?: string; code?: number; retriable?: boolean }

export type KafkaJSErrorMetadata = { retriable?: boolean | undefined; cause?: Error | undefined }
export type KafkaJSOffsetOutOfRangeMetadata = { topic: string; partition: number }
export type KafkaJSNumberOfRetriesExceededMetadata = { retryCount: number; retryTime: number }
export type KafkaJSConnectionErrorMetadata = { broker?: string | undefined; code?: string | undefined }
export type KafkaJSRequestTimeoutErrorMetadata = Record<'broker' | 'clientId', string> &
  Record<'correlationId' | 'createdAt' | 'sentAt' | 'pendingDuration', number>
export type KafkaJSTopicMetadataNotLoadedMetadata = { topic: string }
export type KafkaJSStaleTopicMetadataAssignmentMetadata = {
  topic: string
  unknownPartitions: PartitionMetadata[]
}
export type KafkaJSServerDoesNotSupportApiKeyMetadata = { apiKey: number; apiName: string }
export type KafkaJSDeleteGroupsErrorGroups = {
  groupId: string
  errorCode: number
  error: KafkaJSProtocolError
}
export type KafkaJSDeleteTopicRecordsErrorPartition = {
  partition: number
  offset: string
  error: KafkaJSError
}
export type KafkaJSDeleteTopicRecordsErrorTopic = {
  topic?: string
  partitions: KafkaJSDeleteTopicRecordsErrorPartition[]
}

export class KafkaJSError extends Error {
  override name = 'KafkaJSError'
  readonly retriable: boolean
  declare readonly cause?: Error
  declare readonly helpUrl?: string

  constructor(problem: Problem = '', { retriable = true, cause }: KafkaJSErrorMetadata = {}) {
    super(typeof problem === 'string' ? problem : problem.message, cause && { cause })
    this.retriable = retriable
  }
}

export class KafkaJSNonRetriableError extends KafkaJSError {
  override name = 'KafkaJSNonRetriableError'

  constructor(problem: Problem = '', { cause }: Pick<KafkaJSErrorMetadata, 'cause'> = {}) {
    super(problem, { retriable: false, cause })
  }
}

export class KafkaJSNumberOfRetriesExceeded extends KafkaJSNonRetriableError {
  override name = 'KafkaJSNumberOfRetriesExceeded'
  declare readonly stack: string
  readonly retryCount: number
  readonly retryTime: number

  constructor(
    problem: Error | string,
    { retryCount, retryTime }: KafkaJSNumberOfRetriesExceededMetadata = { retryCount: 0, retryTime: 0 },
  ) {
    super(problem, { cause: typeof problem === 'string' ? undefined : problem })
    this.retryCount = retryCount
    this.retryTime = retryTime
  }
}

/** A broker has refused a request. */
export class KafkaJSProtocolError extends KafkaJSError {
  override name = 'KafkaJSProtocolError'
  /** The name of the error code, such as `UNKNOWN_TOPIC_OR_PARTITION`. */
  readonly type: string
  readonly code: number

  constructor(problem: ProtocolProblem, { retriable, cause }: KafkaJSErrorMetadata = {}) {
    const details = typeof problem === 'string' ? { message: problem } : problem
    super(problem, { retriable: retriable ?? details.retriable, cause })
    this.type = details.type ?? 'UNKNOWN'
    this.code = details.code ?? -1
  }
}

export class KafkaJSCreateTopicError extends KafkaJSProtocolError {
  override name = 'KafkaJSCreateTopicError'
  readonly topic: string

  constructor(problem: ProtocolProblem, topic: string) {
    super(problem, { cause: (problem as KafkaJSError).cause })
    this.topic = topic
  }
}

export class KafkaJSAlterPartitionReassignmentsError extends KafkaJSProtocolError {
  override name = 'KafkaJSAlterPartitionReassignmentsError'
  readonly topic: string | undefined
  readonly partition: number | undefined

  constructor(problem: ProtocolProblem, topic?: string, partition?: number) {
    super(problem, { cause: (problem as KafkaJSError).cause })
    this.topic = topic
    this.partition = partition
  }
}

export class KafkaJSAggregateError extends Error {
  override name = 'KafkaJSAggregateError'
  readonly errors: (Error | string)[]

  constructor(problem: Problem, errors: (Error | string)[]) {
    super(typeof problem === 'string' ? problem : problem.message)
    this.errors = errors
  }
}

export class KafkaJSDeleteGroupsError extends KafkaJSError {
  override name = 'KafkaJSDeleteGroupsError'
  readonly groups: KafkaJSDeleteGroupsErrorGroups[]

  constructor(problem: Problem, groups: KafkaJSDeleteGroupsErrorGroups[] = []) {
    super(problem)
    this.groups = groups
  }
}

export class KafkaJSDeleteTopicRecordsError extends KafkaJSError {
  override name = 'KafkaJSDeleteTopicRecordsError'
  readonly partitions: KafkaJSDeleteTopicRecordsErrorPartition[]

  constructor({ partitions }: KafkaJSDeleteTopicRecordsErrorTopic) {
    super('Error while deleting records', { retriable: partitions.every(({ error }) => error.retriable) })
    this.partitions = partitions
  }
}

export class KafkaJSOffsetOutOfRange extends KafkaJSProtocolError {
  override name = 'KafkaJSOffsetOutOfRange'
  declare readonly topic: string
  declare readonly partition: number

  constructor(problem: ProtocolProblem, details?: KafkaJSOffsetOutOfRangeMetadata) {
    super(problem)
    Object.assign(this, details)
  }
}

export class KafkaJSConnectionError extends KafkaJSError {
  override name = 'KafkaJSConnectionError'
  declare readonly broker: string
  declare readonly code: string | undefined

  constructor(problem: Problem = '', details?: KafkaJSConnectionErrorMetadata) {
    super(problem)
    Object.assign(this, details)
  }
}

export class KafkaJSRequestTimeoutError extends KafkaJSError {
  override name = 'KafkaJSRequestTimeoutError'
  declare readonly broker: string
  declare readonly correlationId: number
  declare readonly createdAt: number
  declare readonly sentAt: number
  declare readonly pendingDuration: number

  constructor(problem: Problem = '', details?: Partial<KafkaJSRequestTimeoutErrorMetadata>) {
    super(problem)
    Object.assign(this, details)
  }
}

export class KafkaJSSASLAuthenticationError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSSASLAuthenticationError'
}

export class KafkaJSNotImplemented extends KafkaJSNonRetriableError {
  override name = 'KafkaJSNotImplemented'
}

// The adapter throws none of the following. Programs can still test for them, and throw them in their mocks.

export class KafkaJSBrokerNotFound extends KafkaJSError {
  override name = 'KafkaJSBrokerNotFound'
}

export class KafkaJSMetadataNotLoaded extends KafkaJSError {
  override name = 'KafkaJSMetadataNotLoaded'
}

export class KafkaJSNoBrokerAvailableError extends KafkaJSError {
  override name = 'KafkaJSNoBrokerAvailableError'
}

export class KafkaJSFetcherRebalanceError extends Error {
  override name = 'KafkaJSFetcherRebalanceError'
}

export class KafkaJSGroupCoordinatorNotFound extends KafkaJSNonRetriableError {
  override name = 'KafkaJSGroupCoordinatorNotFound'
}

export class KafkaJSInvalidLongError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSInvalidLongError'
}

export class KafkaJSInvalidVarIntError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSInvalidVarIntError'
}

export class KafkaJSInvariantViolation extends KafkaJSNonRetriableError {
  override name = 'KafkaJSInvariantViolation'
}

export class KafkaJSPartialMessageError extends KafkaJSNonRetriableError {
  override name = 'KafkaJSPartialMessageError'
}

export class KafkaJSTimeout extends KafkaJSNonRetriableError {
  override name = 'KafkaJSTimeout'
}

export class KafkaJSUnsupportedMagicByteInMessageSet extends KafkaJSNonRetriableError {
  override name = 'KafkaJSUnsupportedMagicByteInMessageSet'
}

export class KafkaJSLockTimeout extends KafkaJSTimeout {
  override name = 'KafkaJSLockTimeout'
}

export class KafkaJSConnectionClosedError extends KafkaJSConnectionError {
  override name = 'KafkaJSConnectionClosedError'
  declare readonly host: string
  declare readonly port: number

  constructor(problem: Problem = '', details?: { host: string; port: number }) {
    super(problem)
    Object.assign(this, details, details && { broker: `${details.host}:${details.port}` })
  }
}

export class KafkaJSMemberIdRequired extends KafkaJSProtocolError {
  override name = 'KafkaJSMemberIdRequired'
  declare readonly memberId: string

  constructor(problem: ProtocolProblem, details?: { memberId: string }) {
    super(problem)
    Object.assign(this, details)
  }
}

export class KafkaJSTopicMetadataNotLoaded extends KafkaJSMetadataNotLoaded {
  override name = 'KafkaJSTopicMetadataNotLoaded'
  declare readonly topic: string

  constructor(problem: Problem = '', details?: KafkaJSTopicMetadataNotLoadedMetadata) {
    super(problem)
    Object.assign(this, details)
  }
}

export class KafkaJSStaleTopicMetadataAssignment extends KafkaJSError {
  override name = 'KafkaJSStaleTopicMetadataAssignment'
  declare readonly topic: string
  declare readonly unknownPartitions: number

  constructor(problem: Problem = '', details?: KafkaJSStaleTopicMetadataAssignmentMetadata) {
    super(problem)
    Object.assign(this, details)
  }
}

export class KafkaJSServerDoesNotSupportApiKey extends KafkaJSNonRetriableError {
  override name = 'KafkaJSServerDoesNotSupportApiKey'
  declare readonly apiKey: number
  declare readonly apiName: string

  constructor(problem: Problem = '', details?: KafkaJSServerDoesNotSupportApiKeyMetadata) {
    super(problem)
    Object.assign(this, details)
  }
}
