import { committedEpochOffsets } from '../../cluster/group-offsets.ts'
import { messageWithCauses } from '../../common/error-text.ts'
import { asError } from '../../common/errors.ts'
import type { Membership, TopicPartition } from '../../common/records.ts'
import { shareForWork } from '../consumer-options.ts'
import type { ConsumerContext } from '../context.ts'
import type { Fetcher } from '../fetcher.ts'
import type { OffsetCommits } from '../progress/offset-commits.ts'
import { nameOf, type Position } from '../progress/positions.ts'
import { startsOf } from '../progress/starts.ts'

/**
 * A group member that implements either the classic protocol or the consumer protocol (KIP-848), and passes
 * its assignments to a `Rebalancer`.
 */
export interface Member {
  readonly membership: Membership | null
  run(): Promise<void>
  /** Makes the group assign the partitions again, because the topics have changed. */
  rejoin(): void
  /** Leaves the group until `resume` is called. */
  suspend(): void
  resume(): void
  close(): Promise<void>
}

/** Applies partition assignments and revocations, and calls the application's rebalance callbacks. */
export class Rebalancer {
  /** Whether the consumer has ever had an assignment. */
  hasAssigned = false
  readonly #context: ConsumerContext
  readonly #fetcher: Fetcher
  readonly #commits: OffsetCommits

  constructor(context: ConsumerContext, fetcher: Fetcher, commits: OffsetCommits) {
    this.#context = context
    this.#fetcher = fetcher
    this.#commits = commits
  }

  /**
   * Makes `partitions` the consumer's complete assignment, and starts reading the new partitions.
   * `commitsAll` is true if the group's other members may be Java clients, which commit an offset for every
   * partition.
   */
  async assign(partitions: readonly TopicPartition[], commitsAll = true): Promise<void> {
    const { cluster, options, positions, events, changes } = this.#context
    this.keepOnly(partitions)
    const fresh = partitions.filter(
      partition => positions.get(partition.topic, partition.partition)?.state !== 'owned',
    )
    const leaving = new Set(positions.held.filter(({ state }) => state === 'leaving'))
    const committed = await committedEpochOffsets(cluster, options.groupId, fresh)
    // Positions that are kept must not hand out records before `onAssigned`, either.
    if (options.onAssigned !== undefined) this.#fetcher.withhold(true)
    const open = positions.adopt(fresh, committed)
    const starts = await startsOf(this.#context, open, commitsAll).catch((error: unknown) => {
      // The next attempt must find these partitions unassigned, or it would never start reading them.
      for (const { topic, partition } of fresh) {
        const position = positions.get(topic, partition)
        if (position?.state === 'owned') this.#fetcher.drop(position)
      }
      throw error
    })
    for (const start of starts) positions.start(start, null)
    for (const { topic, partition } of fresh) {
      const position = positions.get(topic, partition)!
      if (this.#context.isAllPaused && !leaving.has(position)) position.isPaused = true
      if (leaving.has(position)) this.#fetcher.updatePause(position)
      else this.#fetcher.readFrom(position, position.next)
    }
    // Commit the start offsets. Otherwise a group that starts at the log end and reads no record would skip
    // the records that are written while the group is stopped.
    if (open.length > 0 && options.commits !== false) this.#commits.inBackground()
    this.hasAssigned = true
    events.rebalanced('assigned', partitions)
    let isOver = false
    try {
      // The callback may wait for `close`.
      const closing = changes.until(() => isOver || this.#context.isClosing)
      await Promise.race([options.onAssigned?.(partitions), closing])
    } finally {
      isOver = true
      this.#fetcher.withhold(false)
    }
  }

  /**
   * Prepares to give up the given partitions, or all partitions by default. Waits until the application has
   * finished its records from those partitions, and then commits the offsets. Does not wait for handlers that
   * hang. The group waits for this member in the meantime, but continues without it after the rebalance
   * timeout.
   */
  async release(partitions?: readonly TopicPartition[]): Promise<void> {
    const { options, positions, events, changes } = this.#context
    const leaving = partitions?.map(partition => positions.assigned(partition)) ?? positions.held
    for (const position of leaving) {
      position.state = 'leaving'
      this.#fetcher.updatePause(position)
    }
    changes.notify()
    const limitMs = options.rebalanceTimeoutMs * shareForWork
    if (!(await changes.until(() => this.#isDrained, limitMs)))
      events.warn(
        `a rebalance has waited ${limitMs} ms for records in progress, which may now be processed twice; raise maxPollIntervalMs, and rebalanceTimeoutMs if it is set`,
      )
    if (leaving.length > 0) await this.#tellRevoked(leaving)
    if (options.commits !== false && !this.#isTransactionStuck) await this.#commits.last()
  }

  async #tellRevoked(leaving: readonly Position[]): Promise<void> {
    const { options, events, changes, callbacks } = this.#context
    events.rebalanced('revoked', leaving.map(nameOf))
    let isOver = false
    try {
      const running = callbacks.run(() => options.onRevoked?.(leaving.map(nameOf)))
      if (running !== null)
        await Promise.race([running, changes.until(() => isOver || this.#context.isStopped)])
    } catch (error) {
      // The callback may have failed to save the results of the last records, so these must not be committed.
      const held = this.#context.positions.held.filter(({ state }) => state === 'leaving')
      this.#context.positions.repeat(held)
      this.#drop(held)
      if (!this.#context.isClosing) throw error
      events.warn(
        `onRevoked has failed, so some records may be processed again: ${messageWithCauses(error)}`,
        error,
      )
    } finally {
      isOver = true
    }
  }

  get #isDrained(): boolean {
    const { isClosing, positions, watchdog } = this.#context
    if (isClosing || this.#isTransactionStuck) return true
    return positions.unfinished.every(position => watchdog.isStuckIn(position))
  }

  /** Whether the open transaction cannot end, because it contains the work with which the program hangs. */
  get #isTransactionStuck(): boolean {
    return this.#commits.areTransactional && this.#context.watchdog.isStuck
  }

  /** Drops all other partitions, which may already have other owners. */
  keepOnly(partitions: readonly TopicPartition[]): void {
    const { positions } = this.#context
    const kept = new Set(partitions.map(({ topic, partition }) => positions.get(topic, partition)))
    this.#drop(positions.held.filter(position => !kept.has(position)))
  }

  /** Drops all partitions, which may already have other owners. */
  lose(): void {
    const { options, positions } = this.#context
    // With manual commits, the application may still hold records from the lost partitions, and can no longer
    // commit their offsets. If this consumer later gets such a partition back, redeliver the uncommitted
    // records, so that the application has another chance to commit.
    if (options.commits === false) positions.repeat(positions.held)
    this.#drop(positions.held)
  }

  #drop(positions: readonly Position[]): void {
    const { cluster, options, events, changes, fail } = this.#context
    const lost = positions.filter(({ state }) => state === 'owned').map(nameOf)
    for (const position of positions) {
      this.#fetcher.drop(position)
      this.#commits.dropped(position)
    }
    changes.notify()
    if (lost.length === 0 || cluster.isClosed) return
    events.rebalanced('lost', lost)
    const notify = async () => options.onLost?.(lost)
    notify().catch(error => fail(asError(error)))
  }
}
