import { errorCode } from '@vivarium/kafka-protocol'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { backoff } from '@vivarium/platform'
import type { Cluster } from '../../cluster/cluster.ts'
import { commitOnce } from '../../cluster/group-offsets.ts'
import { logOf } from '../../cluster/internals.ts'
import { isRetriable, KafkaError, ServerError } from '../../common/errors.ts'
import { attribute } from '../../common/faults.ts'
import type { Membership, PartitionOffset, TopicPartition } from '../../common/records.ts'
import { settlesWithin } from '../../common/timeouts.ts'
import type { ConsumerContext } from '../context.ts'
import { CommitSchedule } from './commit-schedule.ts'
import { gapsTextIn } from './gaps.ts'
import { nameOf, type Position, type Positions } from './positions.ts'

/**
 * How often all offsets are committed again, even if they have not changed. Old brokers expire an offset some
 * days after its last commit, even if the consumer is still connected.
 */
const repeatAllMs = 3_600_000
/** A rebalance or `close` waits no longer than this for the last commit. */
const lastCommitMs = 10_000
const maxRebalanceWaitMs = 30_000
const retryBackoff = { initialMs: 20, maxMs: 1_000 }

/** The group has rebalanced without this member, or this member did not know its latest epoch yet. */
const outdated: ReadonlySet<number> = new Set([
  errorCode.ILLEGAL_GENERATION,
  errorCode.UNKNOWN_MEMBER_ID,
  errorCode.REBALANCE_IN_PROGRESS,
  errorCode.STALE_MEMBER_EPOCH,
  errorCode.FENCED_MEMBER_EPOCH,
])

/** Commits the offsets of a group's member: on a schedule, before partitions are given up, and on request. */
export class OffsetCommits {
  readonly #cluster: Cluster
  readonly #positions: Positions
  readonly #context: ConsumerContext
  readonly #schedule: CommitSchedule | null
  /**
   * Settles when the most recent commit has finished. Commits run one at a time, so that a slow commit never
   * overwrites a later commit.
   */
  #last: Promise<unknown> = Promise.resolve()
  #repeatedAllAtMs: number
  #isStopped = false
  /** By partition, the positions that were given up with uncommitted records since the last `takeMissed`. */
  readonly #dropped = new Map<string, Position>()
  /** Commits the offsets in transactions; null outside of the exactly-once loop. */
  #transact: (() => Promise<void>) | null = null

  constructor(context: ConsumerContext) {
    const { cluster, positions, options } = context
    const { commits = true, commitIntervalMs } = options
    this.#context = context
    this.#cluster = cluster
    this.#positions = positions
    this.#repeatedAllAtMs = cluster.clock.monotonicMs()
    this.#schedule = commits
      ? new CommitSchedule(cluster.clock, commitIntervalMs, () => this.inBackground())
      : null
  }

  /** The program has finished the records that it had received. */
  progressed(): void {
    if (this.#transact === null) this.#schedule?.progressed()
  }

  /**
   * Delegates offset commits to transactions, or ends the delegation if `transact` is null. Resolves when no
   * non-transactional commit is in flight. The caller must wait for that, because a late commit could
   * overwrite a transaction's newer offsets, and the group would then read records again.
   */
  async leaveTo(transact: (() => Promise<void>) | null): Promise<void> {
    this.#transact = transact
    await this.#last
  }

  /** Whether transactions contain the offsets. */
  get areTransactional(): boolean {
    return this.#transact !== null
  }

  /** Commits soon. After temporary errors, the next interval tries again; others are reported. */
  inBackground(): void {
    const isTimeForAll = this.#cluster.clock.monotonicMs() - this.#repeatedAllAtMs > repeatAllMs
    if (isTimeForAll) this.#repeatedAllAtMs = this.#cluster.clock.monotonicMs()
    this.#once(isTimeForAll).catch((error: Error) => {
      if (isOutdated(error) || this.#cluster.isClosed) return
      if (isRetriable(error)) logOf(this.#cluster).retrying(error)
      // Unless this member is fenced, a later commit may succeed, and makes up for this one.
      else this.#context.fail(isRefusedCommit(error) ? attribute(error, 'refusal') : error)
    })
  }

  /** Notes that a partition may have another owner now. */
  dropped(position: Position): void {
    if (position.next !== (position.committed ?? position.first))
      this.#dropped.set(partitionKey(position), position)
  }

  /**
   * Call it after `now`. Returns the partitions whose records that commit has not covered, because the consumer
   * lost them before.
   */
  takeMissed(): TopicPartition[] {
    const missed = [...this.#dropped.values()].filter(({ topic, partition, state, next }) => {
      const { committed } = this.#positions.get(topic, partition)!
      return state === 'gone' && (committed ?? -1) < next
    })
    this.#dropped.clear()
    return missed.map(nameOf)
  }

  /**
   * Commits the given offsets, or by default the offsets of all processed records. If the group is
   * rebalancing, waits until the rebalance ends, and rejects if the partitions have other owners by then.
   * With exactly-once processing, the transactions commit the offsets of processed records instead.
   */
  async now(offsets?: readonly PartitionOffset[]): Promise<void> {
    if (this.#transact !== null && offsets === undefined) return
    if (this.#transact !== null) throw new KafkaError('with exactlyOnce, only transactions commit offsets')
    const pending = offsets ?? this.#positions.uncommitted()
    const before = offsets?.map(({ topic, partition }) => this.#positions.get(topic, partition))
    const deadlineMs = this.#cluster.clock.monotonicMs() + this.#cluster.retryForMs
    let problem = new KafkaError('the offsets are not committed: the group still rebalances')
    let retries = 0
    let mayThrowIfLost = true
    while (pending.length > 0) {
      if (this.#cluster.isClosed || this.#isStopped)
        throw new KafkaError('the offsets are not committed: the consumer is closed')
      if (this.#context.membership() !== null)
        try {
          for (const { topic, partition } of mayThrowIfLost ? pending : [])
            this.#refuseIfLost(topic, partition, offsets !== undefined)
          for (const [index, offset] of (offsets ?? []).entries())
            this.#refuseIfOvertaken(offset, before![index])
          await this.#once(false, offsets)
          // A rebalance may have begun while this commit waited for the previous one.
          if (offsets !== undefined || this.#context.membership() !== null || this.uncommitted().length === 0)
            return
          mayThrowIfLost = false
        } catch (error) {
          if (error instanceof LostError || !(isOutdated(error) || isRetriable(error))) throw error
          problem = error as KafkaError
          retries++
        }
      const leftMs = deadlineMs - this.#cluster.clock.monotonicMs()
      if (leftMs < 0) throw problem
      await this.awaitMembership(Math.min(leftMs, maxRebalanceWaitMs))
      await this.#cluster.pause(backoff(retryBackoff, retries))
    }
  }

  /** Waits for the end of a rebalance. Returns null if that takes too long. */
  async awaitMembership(timeoutMs = maxRebalanceWaitMs): Promise<Membership | null> {
    const { changes, membership } = this.#context
    await changes.until(() => membership() !== null || this.#isStopped, timeoutMs)
    return membership()
  }

  #refuseIfLost(topic: string, partition: number, isExplicit: boolean): void {
    const position = this.#positions.get(topic, partition)
    if (position === undefined) throw new KafkaError(`${topic}-${partition} is not assigned to this consumer`)
    if (position.state === 'gone' && (isExplicit || position.done !== position.committed))
      throw new LostError(topic, partition)
  }

  /**
   * Rejects a commit that would overwrite another member's progress. While the commit was waiting for a
   * rebalance, the partition may have been assigned to another member and then back to this consumer.
   */
  #refuseIfOvertaken({ topic, partition, offset }: PartitionOffset, before: Position | undefined): void {
    const { committed } = this.#positions.get(topic, partition)!
    if (committed !== null && committed !== before?.committed && committed > offset)
      throw new LostError(topic, partition)
  }

  /**
   * Makes the final commit before partitions are revoked. If the commit fails, the next owner of the
   * partitions resumes at the previously committed offsets.
   */
  async last(): Promise<void> {
    if (this.#context.isStopped && !this.#cluster.isClosed) return
    const commit = this.#cluster.retry(() => this.#once(), lastCommitMs)
    const isOver = await settlesWithin(this.#cluster.clock, commit, lastCommitMs)
    const problem = isOver
      ? await commit.then(
          () => null,
          (error: Error) => error.message,
        )
      : `no response within ${lastCommitMs} ms`
    if (problem !== null && this.uncommitted().length > 0)
      this.#context.events.warn(
        `the last commit has failed, so some records may be processed again: ${problem}`,
      )
  }

  stop(): void {
    this.#isStopped = true
    this.#schedule?.stop()
  }

  /**
   * Returns the offsets that need to be committed. Omits deleted topics, because their offsets would apply to
   * a new topic with the same name.
   */
  uncommitted(all = false): PartitionOffset[] {
    return this.#positions.uncommitted(all).filter(({ topic }) => this.#cluster.known(topic) !== undefined)
  }

  #once(all = false, explicit?: readonly PartitionOffset[]): Promise<void> {
    if (this.#transact !== null) return this.#transact()
    const commit = this.#last.then(async () => {
      const membership = this.#context.membership()
      const offsets = explicit ?? this.uncommitted(all)
      if (membership === null && explicit !== undefined)
        throw new ServerError(errorCode.REBALANCE_IN_PROGRESS, 'committing offsets')
      if (membership === null || offsets.length === 0) return
      const { left, error } = await commitOnce(this.#cluster, offsets, membership).catch(
        (failure: Error) => ({ left: offsets, error: failure }),
      )
      const refused = new Set(left)
      const written = offsets.filter(offset => !refused.has(offset))
      this.#positions.committed(written)
      this.#context.events.committed(written, null)
      this.#context.events.committed(left, error)
      if (error === null) return
      throw explicit === undefined && this.#givesUpGaps(left, error)
        ? new KafkaError(error.message, { isRetriable: true, cause: error })
        : error
    })
    this.#last = commit.catch(() => {})
    return commit
  }

  /** Commits only plain offsets from now on, if the brokers allow too little metadata. */
  #givesUpGaps(refused: readonly PartitionOffset[], error: Error): boolean {
    const isTooLarge = error instanceof ServerError && error.code === errorCode.OFFSET_METADATA_TOO_LARGE
    if (!isTooLarge || refused.every(({ metadata }) => gapsTextIn(metadata) === '')) return false
    this.#positions.commitsGaps = false
    this.#context.events.warn(
      "the brokers refuse the list of records that were processed out of order, so a restart will repeat those; raise the brokers' offset.metadata.max.bytes to 4096",
    )
    return true
  }
}

class LostError extends ServerError {
  constructor(topic: string, partition: number) {
    super(
      errorCode.ILLEGAL_GENERATION,
      `committing the offset of ${topic}-${partition}`,
      'the group has given the partition to another member, which reads again from the last committed offset',
    )
  }
}

function isRefusedCommit(error: Error): boolean {
  return error instanceof ServerError && error.code !== errorCode.FENCED_INSTANCE_ID
}

export function isOutdated(error: unknown): boolean {
  return error instanceof ServerError && outdated.has(error.code)
}
