import { errorCode, retriableErrors } from '@vivarium/kafka-protocol'
import { assert, backoff, type Random } from '@vivarium/platform'
import type { Compression } from '../common/codecs.ts'
import { DeliveryTimeoutError } from '../common/errors.ts'
import type { Batch } from './batch.ts'
import type { Identity } from './identity.ts'

const fullBatchBytes = 512 * 1024
/** Brokers recognise the duplicates of a producer's last five batches in a partition. */
export const maxInFlight = 5
/** With fewer bytes waiting, one larger request after the response costs less than a further request now. */
const worthwhileBytes = 64 * 1024
/** Batches follow each other only if one that was sent within this time has been acknowledged. */
const trustMs = 2_000
const retryBackoff = { initialMs: 50, maxMs: 1_000 }
/**
 * A short backoff for the first `failoverRetries` retries, which last about as long as Vivarium takes to
 * replace a failed leader. With the normal backoff, the producer could find the new leader up to a second
 * late.
 */
const failoverBackoff = { initialMs: 50, maxMs: 200 }
const failoverRetries = 15
const lastEpoch = 32_767

/** Errors after which the broker may still have written the batch. */
const uncertain: ReadonlySet<number> = new Set([
  errorCode.UNKNOWN_SERVER_ERROR,
  errorCode.REQUEST_TIMED_OUT,
  errorCode.NETWORK_EXCEPTION,
  errorCode.NOT_ENOUGH_REPLICAS_AFTER_APPEND,
  errorCode.NOT_LEADER_OR_FOLLOWER,
  errorCode.KAFKA_STORAGE_ERROR,
  errorCode.INVALID_PRODUCER_EPOCH,
])
const tooLarge: ReadonlySet<number> = new Set([errorCode.MESSAGE_TOO_LARGE, errorCode.RECORD_LIST_TOO_LARGE])
/** The broker no longer knows the batch's sequence numbers. */
const forgotten: ReadonlySet<number> = new Set([
  errorCode.UNKNOWN_PRODUCER_ID,
  errorCode.OUT_OF_ORDER_SEQUENCE_NUMBER,
])

/**
 * The action for a batch after a Produce response: treat it as written, resend it, split it and resend the
 * parts, or fail it permanently. `later` means that an earlier batch has failed, which explains this failure.
 */
export type Verdict = 'written' | 'again' | 'split' | 'refused' | 'later'

/**
 * The queued batches of one partition, in the order in which they must be written. All methods are synchronous.
 *
 * With idempotence, up to five batches may be in flight, because a broker refuses a batch whose predecessor it
 * lacks. That works only while nothing fails. Only the response to the first batch is ever acted on; a later batch
 * that fails is merely sent again, alone, when it has become the first.
 *
 * After a restart, Apache's brokers remember only the last of a producer's batches. They answer the retry of an earlier
 * one with OUT_OF_ORDER_SEQUENCE_NUMBER, as does a broker that has lost the producer's state. To tell the two apart,
 * the batches behind it that are in doubt are sent again one by one, with their old numbers. If the broker accepts one,
 * it has all the earlier ones too:
 *
 *     written, but unanswered    1    2    3
 *     retried                    ✗    ✗    ✓    a duplicate of the last batch, so 1 and 2 are written
 *
 * Invariants:
 * - A batch's sequence number is `nextSequence` plus the records before it in the queue, so it stays the same
 *   until the epoch changes.
 * - A batch follows only batches that are in flight on their first attempt, to the same leader.
 * - A batch follows others only shortly after an acknowledgement in this epoch. A broker that does not know the
 *   producer accepts any sequence number, and on a slow link the last request would time out.
 * - A batch that may have been written is not sent again under another epoch, unless a broker has lost its state.
 */
export class Outbox {
  readonly topic: string
  readonly partition: number
  readonly queue: Batch[] = []
  /** Earliest time for the next attempt after an error. */
  notBeforeMs = 0
  /** The last error of the first batch; null if it had none. */
  problem: Error | null = null
  /** Time at which brokers first reported the partition missing; null while it exists. */
  missingSinceMs: number | null = null
  /** Offset of the last record that was acknowledged; −1 before the first. */
  lastOffset = -1
  /** Size of the last batch that was written. The next ones are likely to need as much memory. */
  lastBytes = 0
  /** The identity under which this partition's batches are numbered; null before the first. */
  identity: Identity | null = null
  #nextSequence = 0
  /** The batches that a request has taken, each with its leader. They may have left the queue since. */
  readonly #sending = new Map<Batch, number>()
  /** The time at which the last acknowledged batch of this epoch was sent. */
  #confirmedMs = Number.NEGATIVE_INFINITY
  /** A later batch that is sent instead of the first, to learn whether the first is written. */
  #probe: Batch | null = null
  #retries = 0
  /** Size at which a batch is full. The last record may go a little beyond it. */
  #fullBytes = fullBatchBytes
  /** Size of the smallest batch that brokers found too large. */
  #refusedBytes = Number.POSITIVE_INFINITY

  constructor(topic: string, partition: number) {
    this.topic = topic
    this.partition = partition
  }

  get name(): string {
    return `${this.topic}-${this.partition}`
  }

  get isSending(): boolean {
    return this.#sending.size > 0
  }

  /** The first batch that is not in flight. Read it only if nothing is in flight, or if `mayFollow`. */
  get waiting(): Batch {
    return this.#sending.size === 0 ? this.#leading! : this.queue[this.#sending.size]!
  }

  get #leading(): Batch | undefined {
    return this.#probe !== null && this.queue.includes(this.#probe) ? this.#probe : this.queue[0]
  }

  /** Whether the outcome of this batch is acted on, instead of waiting for that of an earlier one. */
  isLeading(batch: Batch): boolean {
    return batch === this.#leading
  }

  /** Hands the waiting batch to a request, which must call `endAttempt`. */
  beginAttempt(leader: number): Batch {
    const batch = this.waiting
    this.#sending.set(batch, leader)
    return batch
  }

  endAttempt(batch: Batch): void {
    this.#sending.delete(batch)
  }

  /** Whether another batch may be sent to this leader behind those in flight. */
  mayFollow(leader: number | null, nowMs: number): boolean {
    const count = this.#sending.size
    const batch = this.queue[count]
    return (
      batch !== undefined &&
      count < maxInFlight &&
      this.#leading === this.queue[0] &&
      this.#isTrusted(nowMs) &&
      !batch.wasSent &&
      !this.#isTooLarge(batch) &&
      this.#sending.values().every(sentTo => sentTo === leader) &&
      this.sequenceOf(batch) !== null
    )
  }

  /** Whether the waiting batch justifies a request to a leader that has not answered the last one. */
  isWorthRequest(nowMs: number): boolean {
    const isFull = this.waiting !== this.queue.at(-1)
    return this.#isTrusted(nowMs) && (isFull || this.waiting.writer.sizeBytes >= worthwhileBytes)
  }

  #isTrusted(nowMs: number): boolean {
    return nowMs - this.#confirmedMs < trustMs
  }

  /** The sequence number of a batch; null if it must not be sent now, or has left the queue. */
  sequenceOf(batch: Batch): number | null {
    let sequence = this.#nextSequence
    for (const earlier of this.queue) {
      if (earlier === batch) return sequence % 2 ** 31
      const isInFlight = earlier.attempts === 1 && this.#sending.has(earlier)
      if (!(isInFlight || batch === this.#probe) || earlier.identity !== this.identity) break
      sequence += earlier.writer.recordCount
    }
    return null
  }

  /** Whether a record of about this size still fits into the last batch. */
  hasRoomFor(recordBytes: number, turn: number, compression: Compression): boolean {
    const last = this.queue.at(-1)
    return (
      last?.isOpen === true &&
      last.compression === compression &&
      last.turn === turn &&
      last.writer.sizeBytes + recordBytes <= this.#fullBytes
    )
  }

  /** Whether the waiting batch should wait for more records. */
  isLingering(nowMs: number): boolean {
    const batch = this.waiting
    return (
      batch.lingerUntilMs > nowMs && batch === this.queue.at(-1) && batch.writer.sizeBytes < this.#fullBytes
    )
  }

  /** The first batch. It is divided first if brokers have refused one of its size. */
  first(): Batch | undefined {
    let batch = this.queue[0]
    while (batch !== undefined && !batch.wasSent && this.#isTooLarge(batch)) batch = this.#divide()[0]
    return batch
  }

  #isTooLarge({ writer }: Batch): boolean {
    return writer.sizeBytes >= this.#refusedBytes && writer.recordCount > 1
  }

  /** Delays the first batch after an error, each time longer. */
  postpone(error: Error, nowMs: number, random: Random): void {
    this.problem = error
    const limits = this.#retries < failoverRetries ? failoverBackoff : retryBackoff
    this.notBeforeMs = nowMs + backoff(limits, this.#retries++, random)
  }

  /** Removes the first batch, which is written. */
  complete(): Batch {
    const batch = this.queue.shift()!
    const { baseOffset } = batch.receipt!
    if (baseOffset >= 0) this.lastOffset = baseOffset + batch.writer.recordCount - 1
    this.lastBytes = batch.writer.sizeBytes
    this.#advance(batch)
    if (batch.identity === this.identity) this.#confirmedMs = batch.sentMs
    this.problem = null
    this.#retries = 0
    return batch
  }

  /** Numbers the batches from 0 again, under another identity. */
  startOver(identity: Identity | null): void {
    this.identity = identity
    this.#probe = null
    this.#nextSequence = 0
    this.#confirmedMs = Number.NEGATIVE_INFINITY
  }

  /** Evaluates the response to a batch, and prepares the numbers for the next attempt. */
  judge(batch: Batch, code: number, isTransactional: boolean): Verdict {
    const isProbe = batch === this.#probe && this.isLeading(batch)
    if (code === errorCode.NONE || code === errorCode.DUPLICATE_SEQUENCE_NUMBER) {
      if (isProbe) this.#confirmBefore(batch)
      return 'written'
    }
    if (uncertain.has(code)) batch.isUncertain = true
    if (isProbe) return retriableErrors.has(code) && !forgotten.has(code) ? 'again' : this.#probeBehind(batch)
    if (batch !== this.queue[0] || batch.identity !== this.identity) return 'later'
    if (tooLarge.has(code) && batch.writer.recordCount > 1) return 'split'
    if (forgotten.has(code) && !isTransactional && this.identity !== null) {
      if (code === errorCode.OUT_OF_ORDER_SEQUENCE_NUMBER && batch.isUncertain)
        return this.#probeBehind(batch)
      this.#renumber()
      return 'again'
    }
    return retriableErrors.has(code) ? 'again' : 'refused'
  }

  /** Goes on to the next batch in doubt. If there is none, the broker has lost its state, and has none of them. */
  #probeBehind(batch: Batch): Verdict {
    const next = this.queue[this.queue.indexOf(batch) + 1]
    const mayBeWritten = next?.isUncertain || next?.receipt || (next && this.#sending.has(next))
    if (mayBeWritten && next.identity === this.identity) this.#probe = next
    else this.#renumber()
    return 'again'
  }

  /** Marks the batches before a written probe as written. The broker no longer knows their offsets. */
  #confirmBefore(probe: Batch): void {
    for (const batch of this.queue.slice(0, this.queue.indexOf(probe)))
      batch.receipt ??= { baseOffset: -1, logAppendTimeMs: -1 }
    this.#probe = null
  }

  /**
   * Gives up on the first batch, and returns the batches that it removes. If its sequence numbers may be in use, the
   * following batches get a new producer epoch, which also makes brokers reject the old attempts if they arrive late.
   *
   * A new epoch would duplicate the batches behind it that a broker has written too. If `hasExpired`, those in doubt
   * therefore expire with it. Otherwise they keep their numbers, and the response to their retry removes the doubt.
   */
  giveUp(hasExpired: boolean): Batch[] {
    const first = this.queue.shift()!
    this.#probe = null
    this.problem = null
    const isInDoubt = (batch: Batch) => batch.isUncertain || (batch.wasSent && this.#sending.has(batch))
    const doubtful = first.isUncertain ? this.queue.findLastIndex(isInDoubt) + 1 : 0
    if (doubtful > 0 && !hasExpired) {
      this.#advance(first)
      return [first]
    }
    if ((first.isUncertain || this.queue[0]?.wasSent) && this.identity !== null) this.#renumber()
    return [first, ...this.queue.splice(0, doubtful)]
  }

  #advance({ identity, writer }: Batch): void {
    if (identity === this.identity) this.#nextSequence = (this.#nextSequence + writer.recordCount) % 2 ** 31
  }

  /**
   * Bumps the producer epoch and restarts the sequence numbers, for this partition only. If the other
   * partitions were renumbered too, brokers would treat their retried batches as new batches.
   */
  #renumber(): void {
    const { producerId, producerEpoch } = this.identity!
    this.startOver({ producerId, producerEpoch: producerEpoch + 1 })
  }

  /** Whether all epochs of its producer id are used. */
  get isExhausted(): boolean {
    return this.identity !== null && this.identity.producerEpoch > lastEpoch
  }

  /** Divides the first batch, which brokers have refused. Later batches are no larger than the halves. */
  split(): void {
    this.#refusedBytes = Math.min(this.#refusedBytes, this.queue[0]!.writer.sizeBytes)
    const sizes = this.#divide().map(({ writer }) => writer.sizeBytes)
    this.#fullBytes = Math.min(this.#fullBytes, Math.max(...sizes))
  }

  /** Replaces the first batch by two smaller ones. */
  #divide(): [Batch, Batch] {
    assert(this.queue[0]!.writer.recordCount > 1, 'only a batch with several records can be split')
    const halves = this.queue.shift()!.split()
    this.queue.unshift(...halves)
    return halves
  }

  timeoutError(deliveryTimeoutMs: number): Error {
    const { name, problem } = this
    const detail = problem === null ? '' : `; the last problem: ${problem.message}`
    const message = `${name} acknowledged no records within ${deliveryTimeoutMs} ms, but may have stored them${detail}`
    return new DeliveryTimeoutError(message, { cause: problem ?? undefined })
  }
}
