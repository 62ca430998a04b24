import { MalformedBytesError } from '@vivarium/bytes'
import {
  BatchCursor,
  batchFromMessageSet,
  batchHeaderBytes,
  batchOverheadBytes,
  CorruptBatchError,
  errorCode,
  errorName,
  type ProduceRequest,
  produce,
} from '@vivarium/kafka-protocol'
import type { RecordError } from '@vivarium/log-storage'
import { background } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { internalTopics } from '../metadata/topic-names.ts'
import { type Appender, Deadline } from '../replication/acknowledgements.ts'
import type { AppendOutcome, AppendRequest } from '../replication/appends.ts'
import { pipelinedHandler, type Reply, type RequestContext } from '../requests/handler.ts'
import { staleReason } from '../requests/late-requests.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'
import { produceError, type TransactionalProducer } from '../transactions/verification.ts'

export const permission: Permission = {
  needs: ['Write TransactionalId'],
  listed: eachTopic('Write', refusedBatches, ['topicData', 'responses']),
}

function refusedBatches({ name, partitionData }: ProduceRequest['topicData'][number], code: number) {
  const partitionResponses = partitionData.map(({ index }) => ({ index, errorCode: code, baseOffset: -1 }))
  return { name, partitionResponses }
}

/** Older versions carry message sets (formats 0 and 1) instead of record batches. */
const firstVersionWithBatches = 3
/** First version with TRANSACTION_ABORTABLE. */
const firstVersionWithAbortable = 11
/** From this version on, producers send no AddPartitionsToTxn: the leader adds the partition (KIP-890). */
const firstVersionThatAdds = 12
/** Position of the magic byte, in both a message and a batch. */
const magicAt = 16
/** Position of a batch's attributes byte, and its transactional flag. */
const attributesAt = 22
const transactional = 0x10
const recordCountAt = 57

/**
 * Appends one batch to each partition, and responds once the batches are replicated as `acks` requires. The
 * client's next request is processed in the meantime.
 *
 *  v0–2   records come as message sets and are stored as record batches
 *  v3     record batches, idempotent producers (KIP-98)
 *  v8     a rejected batch says which of its records are wrong (KIP-467)
 *  v10    an error names the partition's current leader (KIP-951)
 *  v12    adds the partition to the producer's transaction (KIP-890)
 */
export default pipelinedHandler(
  produce,
  [0, 12],
  (request, context, broker, reply) => {
    if (isStale(request, context, broker)) {
      reply.release(true)
      return reply.close(staleReason)
    }
    const produced = new ProducedRequest(broker, context, request, reply)
    const joinsTransaction = context.apiVersion >= firstVersionThatAdds && request.transactionalId !== null
    if (joinsTransaction && broker.features.level('transaction.version') < 2) context.reconnect()
    const isAnonymous = request.transactionalId === null && request.topicData.some(hasTransactionalBatch)
    for (const { name, partitionData } of request.topicData) {
      const partitionResponses = partitionData.map(({ index, records }) => {
        const batch = new ProducedBatch(produced, name, index)
        if (isAnonymous) batch.refuse(errorCode.TRANSACTIONAL_ID_AUTHORIZATION_FAILED)
        else append(batch, records, request, context)
        return batch
      })
      produced.responses.push({ name, partitionResponses })
    }
    produced.end()
  },
  { feature: 'transaction.version', otherwise: [0, 11] },
)

/** A request whose batches are being written and replicated. */
class ProducedRequest {
  readonly broker: Broker
  readonly responses: { name: string; partitionResponses: ProducedBatch[] }[] = []
  readonly deadline: Deadline
  readonly #context: RequestContext
  readonly #acks: number
  readonly #reply: Reply<{ responses: ProducedRequest['responses'] }>
  /**
   * The number of batches whose memory the log still uses, and the number of unacknowledged batches. Both
   * counters start at 1, and that 1 is subtracted only when all appends have started, so that neither counter
   * can reach zero early.
   */
  #unwritten = 1
  #unsettled = 1
  #hasFailed = false
  readonly #startedMs: number
  #writtenMs: number | null = null

  constructor(
    broker: Broker,
    context: RequestContext,
    { acks, timeoutMs }: ProduceRequest,
    reply: Reply<{ responses: ProducedRequest['responses'] }>,
  ) {
    this.broker = broker
    this.deadline = new Deadline(broker.clock, timeoutMs)
    this.#context = context
    this.#acks = acks
    this.#reply = reply
    this.#startedMs = broker.clock.monotonicMs()
  }

  /** Counts a batch that will be appended. */
  begin(): void {
    this.#unwritten++
    this.#unsettled++
  }

  /** Call when a batch is rejected, and once after all appends have started. */
  end(): void {
    this.batchWritten(false)
    this.batchSettled()
  }

  batchWritten(hasFailed: boolean): void {
    if (hasFailed) this.#hasFailed = true
    if (--this.#unwritten > 0) return
    this.#writtenMs = this.broker.clock.monotonicMs()
    this.#reply.release(!this.#hasFailed)
  }

  batchSettled(): void {
    if (--this.#unsettled === 0) this.#finish()
  }

  countRejection(topic: string, code: number): void {
    // Every change of a leader causes this error, and clients recover from it by themselves.
    if (code === errorCode.NOT_LEADER_OR_FOLLOWER) return
    const { client, clientId } = this.#context
    const { clientFailures } = this.broker.metrics
    clientFailures.add({
      kind: 'write',
      reason: errorName(code),
      resource: topic,
      principal: client.principal,
      clientId,
    })
  }

  #finish(): void {
    // A follower may acknowledge a batch before it is written here.
    const nowMs = this.broker.clock.monotonicMs()
    this.#context.waitedMs = nowMs - (this.#writtenMs ?? nowMs)
    this.broker.metrics.traffic.acknowledged(this.#context, this.responses, this.#startedMs, nowMs)
    if (this.#acks !== 0) return this.#reply.send({ responses: this.responses })
    // With acks=0 the client reads no response. Closing the connection tells it to look for the new leader.
    const failed = this.responses
      .flatMap(topic => topic.partitionResponses)
      .find(batch => batch.errorCode !== errorCode.NONE)
    if (failed === undefined) this.#reply.send(null)
    else this.#reply.close(`a produce request with acks=0 failed with error ${failed.errorCode}`)
  }
}

const unknownLeader = { leaderId: -1, leaderEpoch: -1 }

/** One batch of a request, with the fields of its response. */
class ProducedBatch implements Appender {
  readonly index: number
  errorCode: number = errorCode.NONE
  errorMessage: string | null = null
  recordErrors: readonly RecordError[] = []
  baseOffset = -1
  logAppendTimeMs = -1
  logStartOffset = -1
  currentLeader: { leaderId: number; leaderEpoch: number } = unknownLeader
  recordCount = 0
  sizeBytes = 0
  readonly topic: string
  readonly request: ProducedRequest

  constructor(request: ProducedRequest, topic: string, index: number) {
    this.request = request
    this.topic = topic
    this.index = index
  }

  written(hasFailed: boolean): void {
    this.request.batchWritten(hasFailed)
  }

  settled(code: number): void {
    if (code !== errorCode.NONE) this.refuse(code)
    this.request.batchSettled()
  }

  /** Appends the batch when its records have been inspected. If it is rejected, the response fields hold the reason. */
  append(appended: AppendRequest): void {
    const { appends } = this.request.broker.replicas
    this.recordCount = appended.records.readInt32BE(recordCountAt)
    this.sizeBytes = appended.records.length
    appends.whenInspected(appended, findings => {
      appended.findings = findings
      this.#take(appends.begin(appended, this))
    })
  }

  #take(outcome: AppendOutcome): void {
    const isRefused = outcome.errorCode !== errorCode.NONE
    if (isRefused) this.refuse(outcome.errorCode, outcome.errorMessage)
    this.recordErrors = outcome.recordErrors
    this.baseOffset = outcome.baseOffset
    this.logAppendTimeMs = outcome.logAppendTimeMs
    this.logStartOffset = outcome.logStartOffset
    if (isRefused) this.request.end()
  }

  refuse(code: number, message: string | null = null): void {
    this.request.countRejection(this.topic, code)
    this.errorCode = code
    this.errorMessage = message
    this.baseOffset = -1
    this.logAppendTimeMs = -1
    this.logStartOffset = -1
    if (code === errorCode.NOT_LEADER_OR_FOLLOWER)
      this.currentLeader = leaderOf(this.request.broker, this.topic, this.index)
  }
}

function append(
  batch: ProducedBatch,
  records: Buffer | null,
  { acks, transactionalId }: ProduceRequest,
  { apiVersion, clientId, reconnect }: RequestContext,
): void {
  const { request, topic, index } = batch
  const { broker } = request
  if (broker.metadata.partition(topic, index) === null)
    return batch.refuse(broker.replicas.missingError(topic, index))
  if (records === null || records.length === 0) return batch.refuse(errorCode.INVALID_RECORD)
  if (apiVersion >= firstVersionWithBatches && !isOneBatch(records))
    return batch.refuse(errorCode.INVALID_RECORD)
  if (acks !== -1 && acks !== 0 && acks !== 1) return batch.refuse(errorCode.INVALID_REQUIRED_ACKS)
  if (internalTopics.has(topic) && clientId !== '__admin_client')
    return batch.refuse(errorCode.INVALID_TOPIC_EXCEPTION)
  // Some old clients send record batches in versions for message sets.
  const batches = isBatch(records) ? records : fromMessages(broker, records)
  if (typeof batches === 'number') return batch.refuse(batches)
  const appended: AppendRequest = {
    topic,
    partition: index,
    records: batches,
    acks,
    deadline: request.deadline,
    origin: 'client',
    findings: null,
  }
  const protocol = apiVersion >= firstVersionThatAdds ? 2 : 0
  const verdict = transactionalId === null ? null : verified(batch, batches, { transactionalId, protocol })
  request.begin()
  if (verdict === null) return batch.append(appended)
  const refuseOrAppend = (code: number) => {
    // A client that connected before transaction protocol 2 was enabled may still expect this broker to add
    // the partition to the transaction. Make it reconnect, so that it fetches the current features.
    const isOutdated = protocol < 2 && broker.features.level('transaction.version') >= 2
    if (code === errorCode.INVALID_TXN_STATE && isOutdated) reconnect()
    if (code === errorCode.NONE) return batch.append(appended)
    batch.refuse(produceError(code, apiVersion >= firstVersionWithAbortable))
    request.end()
  }
  background(verdict.then(refuseOrAppend), error => {
    broker.log.named('kafka.server.ReplicaManager').error(`Could not append to ${topic}-${index}`, error)
    refuseOrAppend(errorCode.UNKNOWN_SERVER_ERROR)
  })
}

/**
 * Whether a request from a transactional producer without KIP-890 has arrived on a connection that the
 * producer has abandoned. Only the first batch is checked, because all batches of a request come from the
 * same producer.
 */
function isStale(
  { transactionalId, topicData }: ProduceRequest,
  context: RequestContext,
  broker: Broker,
): boolean {
  if (transactionalId === null || context.apiVersion >= firstVersionThatAdds) return false
  const records = topicData[0]?.partitionData[0]?.records ?? null
  if (records === null || !beginsWithBatch(records)) return false
  const batch = new BatchCursor(records)
  return batch.isTransactional && !broker.verification.lateProducers.admit('leader', batch, context)
}

function hasTransactionalBatch({ partitionData }: ProduceRequest['topicData'][number]): boolean {
  return partitionData.some(
    ({ records }) =>
      records !== null && beginsWithBatch(records) && (records[attributesAt]! & transactional) !== 0,
  )
}

function isBatch(records: Buffer): boolean {
  return records.length >= batchHeaderBytes && records[magicAt] === 2
}

/** Whether the records begin with a complete batch. */
function beginsWithBatch(records: Buffer): boolean {
  return isBatch(records) && records.length >= batchOverheadBytes + records.readInt32BE(8)
}

function isOneBatch(records: Buffer): boolean {
  return isBatch(records) && records.length === batchOverheadBytes + records.readInt32BE(8)
}

/**
 * Verifies that the partition is part of the producer's transaction before the broker accepts the
 * transaction's first batch (KIP-890). Returns null if there is nothing to wait for.
 */
function verified(
  { request, topic, index }: ProducedBatch,
  records: Buffer,
  sender: Pick<TransactionalProducer, 'transactionalId' | 'protocol'>,
): Promise<number> | null {
  const { replicas, verification } = request.broker
  const batch = new BatchCursor(records)
  // The log rejects corrupt batches.
  if (records.length < batchHeaderBytes || !batch.isTransactional) return null
  const partition = replicas.partition(topic, index)
  if (partition === null || !partition.isSureLeader) return null
  const { producerId, producerEpoch, baseSequence } = batch
  return verification.verify(partition, { ...sender, producerId, producerEpoch }, baseSequence)
}

/**
 * Converts a message set from a producer older than Kafka 0.11 into a record batch. Returns an error code if
 * the message set is corrupt. The old Produce versions that carry message sets also matter for current
 * librdkafka, which compresses only if ApiVersions lists those versions (KAFKA-18659).
 */
function fromMessages(broker: Broker, messages: Buffer): Buffer | number {
  try {
    return batchFromMessageSet(messages, broker.settings.values['socket.request.max.bytes'])
  } catch (error) {
    if (error instanceof CorruptBatchError) return errorCode.CORRUPT_MESSAGE
    if (error instanceof MalformedBytesError) return errorCode.INVALID_RECORD
    throw error
  }
}

/** The partition's current leader, which saves the client a Metadata request (KIP-951). */
function leaderOf(broker: Broker, topic: string, index: number): ProducedBatch['currentLeader'] {
  const known = broker.metadata.partition(topic, index)
  return known === null ? unknownLeader : { leaderId: known.leader, leaderEpoch: known.leaderEpoch }
}
