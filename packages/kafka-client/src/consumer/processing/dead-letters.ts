import { errorCode } from '@vivarium/kafka-protocol'
import type { Cluster } from '../../cluster/cluster.ts'
import { logOf } from '../../cluster/internals.ts'
import { diagnostics, type OutgoingLetter, originalRecord } from '../../common/diagnostics.ts'
import { messageWithCauses, stackWithCauses } from '../../common/error-text.ts'
import { KafkaError, ServerError } from '../../common/errors.ts'
import type { OutgoingRecord, ReceivedRecord } from '../../common/records.ts'
import { Producer, senderOf } from '../../producer/producer.ts'
import type { TransactionalProducer } from '../../producer/transactional-producer.ts'

/** The part that a dead letter leaves out in order to fit into its topic. Without content, it has no stack either. */
type Omission = 'nothing' | 'stack' | 'content'

/**
 * Writes records that a program cannot process to a dead letter queue. The headers are named as in KIP-1191.
 * A dead letter has the time of the failure, so that its retention starts then, however old its record is.
 */
export class DeadLetters {
  readonly topic: string
  readonly #cluster: Cluster
  readonly #groupId: string
  readonly #producer: Producer
  readonly #isShared: boolean
  /** Records that the topic has refused as too large. */
  readonly #oversized = new Map<string, Omission>()

  /** With a `producer`, dead letters are part of its transactions. */
  constructor(cluster: Cluster, topic: string, groupId: string, producer: TransactionalProducer | null) {
    this.#cluster = cluster
    this.topic = topic
    this.#groupId = groupId
    this.#producer = producer ?? new Producer(cluster)
    this.#isShared = producer !== null
    // A record may have fitted into its own topic only because it was compressed.
    senderOf(this.#producer).compressedTopics.add(topic)
  }

  /** Checks that the topic exists, so that a missing one is noticed before the first dead letter. */
  async start(): Promise<void> {
    try {
      await this.#cluster.topic(this.topic)
    } catch (error) {
      if (!(error instanceof ServerError)) throw error
      if (error.code !== errorCode.UNKNOWN_TOPIC_OR_PARTITION) throw error
      throw new KafkaError(`no topic '${this.topic}' for dead letters: create it first`, { cause: error })
    }
  }

  /**
   * Writes a dead letter. If the record is too large for the dead-letter topic even when compressed, only the
   * headers are written; they identify the original record.
   */
  async add(record: ReceivedRecord, error: Error, attempts: number): Promise<void> {
    const { topic, partition, offset } = record
    const name = `${topic}-${partition} at offset ${offset}`
    const omitted = this.#oversized.get(name) ?? 'nothing'
    const isOversized = omitted === 'content'
    try {
      const letter: OutgoingLetter = {
        ...this.#letterOf(record, error, attempts, omitted),
        [originalRecord]: record,
      }
      await this.#producer.send([letter])
    } catch (problem) {
      // A later attempt begins with the whole letter, because the topic's limit may have been raised by then.
      if (isOversized && isTooLarge(problem)) this.#oversized.delete(name)
      if (isOversized || !isTooLarge(problem)) throw problem
      this.#oversized.set(name, omitted === 'nothing' ? 'stack' : 'content')
      if (!this.#isShared) return this.add(record, error, attempts)
      // The broker rejected the dead letter as too large, so the current transaction must be aborted. Throw a
      // retriable error, so that the next transaction writes a shortened dead letter.
      throw new KafkaError(`the dead letter of ${name} is too large`, { isRetriable: true, cause: problem })
    }
    this.#oversized.delete(name)
    const { clientId } = this.#cluster
    diagnostics.deadLetter.publish({
      clientId,
      groupId: this.#groupId,
      topic,
      partition,
      offset,
      deadLetterTopic: this.topic,
      error,
    })
    const omission = isOversized ? ', without its content, which is too large for that topic' : ''
    logOf(this.#cluster).warn(
      new KafkaError(
        `group ${this.#groupId}: the record of ${name} went to the dead-letter topic ${this.topic}${omission}: ${messageWithCauses(error)}`,
        { cause: error },
      ),
      // The stack of a first attempt has just been logged.
      attempts > 1 ? stackWithCauses(error) : undefined,
    )
  }

  #letterOf(record: ReceivedRecord, error: Error, attempts: number, omitted: Omission): OutgoingRecord {
    const isOversized = omitted === 'content'
    const { topic, partition, offset, key, value, timestampMs, headers } = record
    const facts = {
      topic,
      partition,
      offset,
      timestamp: timestampMs,
      group: this.#groupId,
      'delivery.count': attempts,
      message: messageWithCauses(error),
      ...(omitted === 'nothing' && { stacktrace: stackWithCauses(error) }),
      ...(isOversized && { 'content.omitted': true }),
    }
    const reasons = Object.entries(facts).map(([name, fact]) => [`__dlq.errors.${name}`, `${fact}`] as const)
    return isOversized
      ? { topic: this.topic, value: null, headers: reasons }
      : { topic: this.topic, key, value, headers: [...headers, ...reasons] }
  }

  /** Stops at once. Pending calls of `add` reject. */
  stop(): void {
    if (!this.#isShared) this.#producer.stop()
  }
}

function isTooLarge(error: unknown): boolean {
  const codes: readonly number[] = [errorCode.MESSAGE_TOO_LARGE, errorCode.RECORD_LIST_TOO_LARGE]
  return error instanceof ServerError && codes.includes(error.code)
}
