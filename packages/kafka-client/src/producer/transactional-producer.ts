import {
  addOffsetsToTxn,
  describeTransactions,
  endTxn,
  errorCode,
  txnOffsetCommit,
} from '@vivarium/kafka-protocol'
import { anyBroker } from '../cluster/any-broker.ts'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { check, KafkaError, ServerError } from '../common/errors.ts'
import type { Membership, OutgoingRecord, PartitionOffset } from '../common/records.ts'
import { type Identity, requestIdentity } from './identity.ts'
import { Producer, type ProducerOptions } from './producer.ts'
import { TransactionState } from './transaction-state.ts'

export interface TransactionOptions extends ProducerOptions {
  transactionalId: string
  /** Time after which brokers abort an open transaction. */
  transactionTimeoutMs?: number
}

/**
 * A producer with transactions: consumers see either all of a transaction's records and offsets, or none. A transaction starts
 * with the first record or offset, and ends with `commit` or `abort`. If a record or offset fails, its transaction can only be
 * aborted.
 *
 * Another producer that starts with the same transactional id takes over. This one is then fenced: all its calls reject.
 */
export class TransactionalProducer extends Producer {
  readonly #transaction: TransactionState
  /** Whether the brokers may have committed although no answer confirms it. */
  #isCommitUnsure = false
  #fenced: Error | null = null

  constructor(cluster: Cluster, options: TransactionOptions) {
    const { transactionalId, transactionTimeoutMs = 60_000 } = options
    if (typeof transactionalId !== 'string' || transactionalId === '')
      throw new KafkaError(
        'a transactional producer needs a transactionalId, which stays the same after a restart',
      )
    const transaction = new TransactionState(cluster, transactionalId, transactionTimeoutMs)
    super(cluster, { ...options, acks: 'all', isIdempotent: true }, transaction)
    this.#transaction = transaction
  }

  /**
   * Aborts the open transaction of an earlier producer with this id, and fences that producer. Throws a KafkaError if the
   * brokers do not support transactions. If this is not called, the first transaction does the same.
   */
  async start(): Promise<void> {
    this.sender.identity = await this.#transaction.identify()
  }

  /** Like `Producer.send`. Calls need not be awaited: if their records are not written, `commit` rejects. */
  override send(records: readonly OutgoingRecord[]): Promise<void> {
    const before = this.accepted
    const sent = super.send(records)
    // Without this, Node would end the program before it learns of the error from `commit`, or when it aborts by choice.
    if (this.accepted > before) sent.catch(() => {})
    return sent
  }

  /** Adds consumed offsets to the transaction. */
  async sendOffsets(offsets: readonly PartitionOffset[], member: Membership): Promise<void> {
    if (offsets.length === 0) return
    this.sender.checkOpen()
    const { round } = this.sender
    try {
      if (this.sender.identity === null) await this.start()
      await this.#sendOffsets(offsets, member)
    } catch (error) {
      this.sender.refuse(error as Error, round)
      throw error
    }
  }

  async #sendOffsets(offsets: readonly PartitionOffset[], member: Membership): Promise<void> {
    const transaction = this.#transaction
    if (member.memberId !== '' && !transaction.canCheckMembers)
      throw new KafkaError(
        `group ${member.groupId} needs Kafka 2.5 or newer for exactly once: older brokers take offsets from members that have lost their partitions`,
      )
    const { transactionalId } = transaction
    const who = { transactionalId, ...this.sender.identity!, groupId: member.groupId }
    if (transaction.state === 'none') transaction.state = 'unsure'
    if (transaction.joining === null) {
      await this.cluster.retry(async () => {
        const added = await this.cluster.coordinator(
          'transaction',
          transactionalId,
          addOffsetsToTxn,
          who,
          a => a.errorCode,
        )
        check(added.errorCode, `adding offsets of group ${member.groupId} to a transaction`)
      })
      transaction.state = 'open'
    }
    const topics = [...Map.groupBy(offsets, ({ topic }) => topic)].map(([name, list]) => ({
      name,
      partitions: list.map(({ partition, offset, metadata = '' }) => ({
        partitionIndex: partition,
        committedOffset: offset,
        committedMetadata: metadata,
      })),
    }))
    await this.cluster.retry(async () => {
      const answer = await this.cluster.coordinator(
        'group',
        member.groupId,
        txnOffsetCommit,
        {
          ...who,
          generationIdOrMemberEpoch: member.generationId,
          memberId: member.memberId,
          groupInstanceId: member.groupInstanceId,
          topics,
        },
        a => a.topics[0]?.partitions[0]?.errorCode ?? 0,
        { versions: transaction.joining?.offsets },
      )
      for (const { name, partitions } of answer.topics)
        for (const { partitionIndex, errorCode: code } of partitions)
          check(code, `committing the offset of ${name}-${partitionIndex} in a transaction`)
    })
  }

  /**
   * Commits the transaction, with the records of all calls of `send` until now, including those that are not awaited. If this
   * rejects, call `abort`.
   */
  async commit(): Promise<void> {
    const { round } = this.sender
    try {
      const problem = await this.placed()
      if (problem !== null) throw problem
      await this.sender.endTurn(async () => {
        if (this.#transaction.state !== 'none') await this.#commit()
      })
    } catch (error) {
      this.sender.refuse(error as Error, round)
      throw error
    }
  }

  async #commit(): Promise<void> {
    let hasNewEpoch: boolean
    this.#isCommitUnsure = true
    try {
      hasNewEpoch = await this.#end(true)
    } catch (error) {
      if (error instanceof ServerError && !error.isRetriable) this.#isCommitUnsure = false
      throw error
    }
    this.#isCommitUnsure = false
    if (!hasNewEpoch && this.#transaction.wantsNewEpoch)
      try {
        await this.#renewEpoch(this.sender.identity!)
        hasNewEpoch = true
      } catch (error) {
        // Transactions of the older kind still work.
        logOf(this.cluster).warn(error as Error)
      }
    this.#transaction.ended(hasNewEpoch)
  }

  /**
   * Aborts the transaction and continues with a new producer epoch, so that late records of it are refused. Rejects if the
   * transaction was in fact committed, because only the answer to `commit` was lost; the next transaction can begin in this
   * case, too.
   */
  async abort(): Promise<void> {
    if (this.#fenced !== null) throw this.#fenced
    await this.sender.abandon(new KafkaError('the transaction was aborted'))
    let isCommitted = false
    try {
      isCommitted = !(await this.#abort())
    } catch (error) {
      if (isFencing(error)) this.#fenced = this.sender.failure = error as Error
      throw error
    }
    this.#isCommitUnsure = false
    this.#transaction.ended()
    this.sender.resume()
    if (isCommitted)
      throw new CommittedError(
        `the transaction of ${this.#transaction.transactionalId} was committed already`,
      )
  }

  /** Returns false if the transaction was committed. */
  async #abort(): Promise<boolean> {
    const { state, joining } = this.#transaction
    const current = this.sender.identity
    if (current === null) return true
    let expected = current
    let isAborted = true
    if (state !== 'none' || joining !== null)
      try {
        // With transactions of the newer kind, this also returns the next epoch.
        if (await this.#end(false)) return true
      } catch (error) {
        if (isFencing(error) && state === 'open' && (await this.#hasTimedOut(current)))
          expected = { ...current, producerEpoch: current.producerEpoch + 1 }
        else if (!(error instanceof ServerError) || error.code !== errorCode.INVALID_TXN_STATE) throw error
        else isAborted = !this.#isCommitUnsure
      }
    if (this.#transaction.canCheckEpoch) await this.#renewEpoch(expected)
    // Old brokers report that this producer is fenced only at the end of a transaction.
    else if (state !== 'none') this.sender.identity = await this.#transaction.identify()
    return isAborted
  }

  /** Throws if another producer has taken over since `current`. */
  async #renewEpoch(current: Identity): Promise<void> {
    const { transactionalId, timeoutMs } = this.#transaction
    this.sender.identity = await requestIdentity(this.cluster, transactionalId, timeoutMs, current)
  }

  /** Ends the transaction. Returns whether the producer got a new epoch. */
  async #end(committed: boolean): Promise<boolean> {
    const { transactionalId, joining } = this.#transaction
    const { producerId, producerEpoch } = this.sender.identity!
    const next: Identity = await this.cluster.retry(async () => {
      const answer = await this.cluster.coordinator(
        'transaction',
        transactionalId,
        endTxn,
        { transactionalId, producerId, producerEpoch, committed },
        a => a.errorCode,
        { versions: joining?.end },
      )
      check(answer.errorCode, `${committed ? 'committing' : 'aborting'} a transaction of ${transactionalId}`)
      return answer
    })
    if (next.producerId < 0) return false
    this.sender.identity = { producerId: next.producerId, producerEpoch: next.producerEpoch }
    return true
  }

  /**
   * Whether the brokers have aborted this producer's transaction, because it was open for too long. They then use the next
   * epoch. Another producer would have a later one.
   */
  async #hasTimedOut({ producerId, producerEpoch }: Identity): Promise<boolean> {
    const { transactionalId } = this.#transaction
    const connection = await anyBroker(this.cluster)
    if (!this.#transaction.canCheckEpoch || connection.versionOf(describeTransactions) === null) return false
    const { transactionStates } = await this.cluster.coordinator(
      'transaction',
      transactionalId,
      describeTransactions,
      { transactionalIds: [transactionalId] },
      a => a.transactionStates[0]?.errorCode ?? 0,
    )
    const [found] = transactionStates
    return (
      found?.producerId === producerId &&
      found.producerEpoch === producerEpoch + 1 &&
      found.transactionState.endsWith('Abort')
    )
  }
}

/** A transaction cannot be aborted because it was committed: only the answer was lost. */
export class CommittedError extends KafkaError {}

function isFencing(error: unknown): boolean {
  const codes: readonly number[] = [errorCode.PRODUCER_FENCED, errorCode.INVALID_PRODUCER_EPOCH]
  return error instanceof ServerError && codes.includes(error.code)
}
