import { errorCode } from '@vivarium/kafka-protocol'
import type { Timer } from '@vivarium/platform'
import type { Cluster } from '../../cluster/cluster.ts'
import { commitOnce } from '../../cluster/group-offsets.ts'
import { isRetriable, KafkaError, ServerError } from '../../common/errors.ts'
import type { Membership, PartitionOffset } from '../../common/records.ts'
import type { Positions } from './positions.ts'

/** Old brokers delete the offset of a partition without new records after some days, even if its consumer is connected. */
const repeatAllMs = 3_600_000
/** A rebalance or `close` waits no longer than this for the last commit. */
const lastCommitMs = 10_000
const firstPauseMs = 20
const longestPauseMs = 1_000

/** The group has rebalanced without this member, or this member did not know its latest epoch yet. */
const outdated: ReadonlySet<number> = new Set([
  errorCode.ILLEGAL_GENERATION,
  errorCode.UNKNOWN_MEMBER_ID,
  errorCode.REBALANCE_IN_PROGRESS,
  errorCode.STALE_MEMBER_EPOCH,
  errorCode.FENCED_MEMBER_EPOCH,
])

/** Commits the offsets of a group's member: at intervals, before partitions are given up, and on request. */
export class OffsetCommits {
  readonly #cluster: Cluster
  readonly #positions: Positions
  readonly #membership: () => Membership | null
  readonly #onFailure: (error: Error) => void
  readonly #timer: Timer | null
  /** Settles when the last commit has ended. Commits run one after another, so that a slow one never overwrites a later one. */
  #last: Promise<unknown> = Promise.resolve()
  #repeatedAllAtMs: number
  /** Commits the offsets in transactions; null outside of the exactly-once loop. */
  #transact: (() => Promise<void>) | null = null

  constructor(
    cluster: Cluster,
    positions: Positions,
    membership: () => Membership | null,
    intervalMs: number | null,
    onFailure: (error: Error) => void,
  ) {
    this.#cluster = cluster
    this.#positions = positions
    this.#membership = membership
    this.#onFailure = onFailure
    this.#repeatedAllAtMs = cluster.clock.monotonicMs()
    this.#timer = intervalMs === null ? null : cluster.clock.every(intervalMs, () => this.inBackground())
  }

  /**
   * Leaves the commits to transactions from now on, or no longer (null). Resolves when no other commit is under way: it could take
   * effect after the offsets of a transaction, and the group would read records again.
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
      if (!isRetriable(error) && !isOutdated(error) && !this.#cluster.isClosed) this.#onFailure(error)
    })
  }

  /**
   * Commits all processed records. Waits for the end of a rebalance. Rejects if the partitions have other owners by then. Does nothing
   * while transactions contain the offsets.
   */
  async now(): Promise<void> {
    if (this.#transact !== null) return
    const pending = this.#positions.uncommitted()
    const deadlineMs = this.#cluster.clock.monotonicMs() + this.#cluster.retryForMs
    let problem = new KafkaError('the offsets are not committed: the group still rebalances')
    let pauseMs = firstPauseMs
    while (pending.length > 0 && !this.#cluster.isClosed) {
      if (this.#membership() !== null)
        try {
          for (const { topic, partition } of pending) this.#refuseIfLost(topic, partition)
          return await this.#once()
        } catch (error) {
          if (error instanceof LostError || !(isOutdated(error) || isRetriable(error))) throw error
          problem = error as KafkaError
          pauseMs = Math.min(pauseMs * 2, longestPauseMs)
        }
      if (this.#cluster.clock.monotonicMs() > deadlineMs) throw problem
      await this.#cluster.pause(pauseMs)
    }
  }

  #refuseIfLost(topic: string, partition: number): void {
    const position = this.#positions.get(topic, partition)
    if (position?.state === 'gone' && position.done !== position.committed)
      throw new LostError(topic, partition)
  }

  /** Commits before partitions are given up. If that fails, their next owner reads again from the last commit. */
  async last(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = this.#cluster.clock.after(lastCommitMs, resolve)
    const commit = this.#cluster.retry(() => this.#once(), lastCommitMs)
    await Promise.race([commit.catch(() => {}), promise])
    timer.cancel()
  }

  stop(): void {
    this.#timer?.cancel()
  }

  /** Progress to commit. Omits deleted topics, because their offsets would apply to new ones with the same names. */
  uncommitted(all = false): PartitionOffset[] {
    return this.#positions.uncommitted(all).filter(({ topic }) => this.#cluster.known(topic) !== undefined)
  }

  #once(all = false): Promise<void> {
    if (this.#transact !== null) return this.#transact()
    const commit = this.#last.then(async () => {
      const membership = this.#membership()
      const positions = this.uncommitted(all)
      if (membership === null || positions.length === 0) return
      const { left, error } = await commitOnce(this.#cluster, positions, membership)
      this.#positions.committed(positions.filter(position => !left.includes(position)))
      if (error !== null) throw error
    })
    this.#last = commit.catch(() => {})
    return commit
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

function isOutdated(error: unknown): boolean {
  return error instanceof ServerError && outdated.has(error.code)
}
