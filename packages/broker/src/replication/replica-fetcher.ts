import {
  CorruptBatchError,
  errorCode,
  errorName,
  type FetchResponse,
  fetch,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import { LogError, type RemotePart } from '@vivarium/log-storage'
import { background, backoff, type Clock, type Log } from '@vivarium/platform'
import { alignedDelayMs, firstCount, isBug, logIfBug, onlyIfBug } from '@vivarium/platform/internal/base'
import type { BrokerChannels } from '../cluster/broker-channels.ts'
import { hasSpaceToFollow, mayAppendFetched, mayCopy } from '../disk-space/full-disks.ts'
import { FailureStreak } from '../failure-streak.ts'
import type { Release } from '../requests/block-pool.ts'
import { byTopicId } from './by-topic-id.ts'
import { type CommittedTruncations, removesCommitted } from './committed-truncations.ts'
import { Countdown } from './countdown.ts'
import { FetchPlan, type FollowedPartition, type PlannedFetch } from './fetch-plan.ts'
import { hasNewGaps, incompleteBatchOffset, plausibleBatches } from './fetched-batches.ts'
import { earliestLocalOffset, earliestOffset, LeaderLookups, latestOffset } from './leader-lookups.ts'
import type { Partition } from './partition.ts'
import { RefusedFetches } from './refused-fetches.ts'
import type { ReplicationThrottle } from './replication-throttle.ts'
import { truncationOffset } from './truncation.ts'

/** KIP-903: the leader learns this broker's epoch. Identifies topics by id. */
const fetchVersion = 15
/** For older leaders, and topics without an id. */
const fetchVersionWithNames = 12
/** How long the next request waits for logs that are still being written. */
const writeWaitMs = 50
/**
 * A follower shortens the wait of a fetch by up to this fraction, so that all idle fetches end at the same
 * moment. Every new record ends a fetch early, and so undoes the alignment. A large fraction restores the
 * alignment within two fetches.
 */
const maxWaitShortening = 0.5
/** Initial backoff after a partition error. Usually its leader has simply not got its role yet. */
const initialBackoffMs = 10

/**
 * Looks up the state that a follower needs in order to skip the part of the leader's log that is only in
 * remote storage.
 */
export type FindRemotePart = (
  partition: Partition,
  from: { leader: number; localStartOffset: number },
) => Promise<{ endOffset: number } & Omit<RemotePart, 'startOffset'>>

export interface FetcherOptions {
  /** This broker. Its epoch changes when it registers again. */
  broker: { readonly id: number; readonly epoch: number }
  channels: BrokerChannels
  clock: Clock
  log: Log
  /** How long a leader may delay an empty Fetch response. */
  waitMs: number
  /** How much longer a leader may be silent before the connection is considered dead. */
  silenceMs: number
  backoffMs: number
  minBytes: number
  maxBytes: number
  maxPartitionBytes: number
  /** Whether the other brokers support Kafka 3.5's protocol. */
  sendsBrokerEpoch: boolean
  throttle: ReplicationThrottle
  findRemotePart: FindRemotePart
  committedTruncations: CommittedTruncations
}

type Fetched = FetchResponse['responses'][number]['partitions'][number]
type LeaderOffsets = Pick<Fetched, 'logStartOffset' | 'highWatermark'>

/**
 * Replicates the partitions that one broker leads. Sends one request at a time, and appends all records of a
 * response together. A partition whose log is corrupt, busy or being truncated is left out of the requests,
 * without affecting the other partitions.
 */
export class ReplicaFetcher {
  readonly #leader: number
  /** Each fetcher of a leader has its own connection. */
  readonly #id: number
  readonly #options: FetcherOptions
  readonly #log: Log
  readonly #lookups: LeaderLookups
  readonly #plan = new FetchPlan()
  /** Logs that are being truncated. */
  readonly #cuts = new Map<Partition, Promise<void>>()
  #isRunning = false
  #isStopped = false
  /** Wakes an idle fetcher. */
  #wake: (() => void) | null = null
  readonly #failures: FailureStreak
  readonly #refusals: RefusedFetches
  /** Whether the session names topics by id. */
  #usesIds = true
  /** This broker's epoch in the last request. */
  #brokerEpoch = -1
  /** When the request in flight was sent. */
  #askedMs = Number.POSITIVE_INFINITY

  constructor({ leader, id }: { leader: number; id: number }, options: FetcherOptions) {
    this.#leader = leader
    this.#id = id
    this.#options = options
    this.#log = options.log
    this.#lookups = new LeaderLookups(leader, options)
    this.#failures = new FailureStreak(options.clock, options.log)
    this.#refusals = new RefusedFetches(options.clock, options.log, this.#name)
  }

  add(partition: Partition): void {
    const followed = this.#plan.add(partition)
    const { log } = partition
    // The records of an earlier role may still be on their way to the disk.
    if (log.safeOffset < log.logEndOffset) this.#write(followed, log, () => {})
    this.#wake?.()
    this.#leaveIfLate()
    if (this.#isRunning || this.#isStopped) return
    this.#isRunning = true
    this.#run().catch(error => {
      this.#isRunning = false
      this.#log.error(`${this.#name} stopped because of a bug`, error)
    })
  }

  /**
   * Closes the connection if the fetch response is overdue. The leader may have restarted on another machine,
   * after its old machine lost power without closing the connection.
   */
  #leaveIfLate(): void {
    const { clock, waitMs, channels } = this.#options
    if (clock.monotonicMs() - this.#askedMs > 2 * waitMs) channels.disconnect(this.#leader, this.#purpose)
  }

  /** Stops following a partition. Resolves when its log is not being truncated any more. */
  async remove(partition: Partition): Promise<void> {
    this.#plan.remove(partition)
    await this.#cuts.get(partition)
  }

  stop(): void {
    this.#isStopped = true
    this.#wake?.()
  }

  get #name(): string {
    return `[ReplicaFetcher replicaId=${this.#options.broker.id}, leaderId=${this.#leader}, fetcherId=${this.#id}]`
  }

  get #purpose(): string {
    return `replication ${this.#id}`
  }

  async #run(): Promise<void> {
    const { clock, backoffMs } = this.#options
    while (this.#plan.size > 0 && !this.#isStopped) {
      const request = this.#plan.next(clock.monotonicMs())
      if (request === null) {
        const dueMs = this.#plan.nextDueMs
        await this.#pause(dueMs === null ? Number.POSITIVE_INFINITY : dueMs - clock.monotonicMs())
        continue
      }
      try {
        await this.#fetch(request)
        this.#failures.succeeded()
      } catch (error) {
        if (this.#isStopped) break
        this.#failures.failed(`${this.#name} cannot fetch, and will retry`, error)
        this.#plan.restartSession()
        await this.#pause(backoffMs)
      }
    }
    this.#isRunning = false
  }

  #pause(ms: number): Promise<void> {
    return new Promise(resolve => {
      const end = () => {
        timer?.cancel()
        this.#wake = null
        resolve()
      }
      const timer = ms === Number.POSITIVE_INFINITY ? null : this.#options.clock.after(ms, end)
      this.#wake = end
    })
  }

  async #fetch(planned: PlannedFetch): Promise<void> {
    const { broker, channels, clock, waitMs, silenceMs, minBytes, maxBytes, sendsBrokerEpoch } = this.#options
    const usesIds = sendsBrokerEpoch && this.#plan.hasTopicIds
    // Restart the fetch session if this broker's epoch has changed. The leader records the epoch per
    // partition, and an incremental fetch would not update idle partitions.
    if (usesIds !== this.#usesIds || broker.epoch !== this.#brokerEpoch) {
      this.#usesIds = usesIds
      this.#brokerEpoch = broker.epoch
      if (planned.sessionEpoch > 0) return this.#plan.restartSession()
    }
    const withEpoch = { replicaState: { replicaId: broker.id, replicaEpoch: broker.epoch } }
    const body = {
      maxWaitMs: alignedDelayMs(clock, waitMs, maxWaitShortening),
      minBytes,
      maxBytes,
      sessionId: planned.sessionId,
      sessionEpoch: planned.sessionEpoch,
      topics: byTopicId(
        planned.named,
        ({ partition }) => partition,
        followed => this.#positionOf(followed),
      ),
      forgottenTopicsData: byTopicId(
        planned.forgotten,
        partition => partition,
        ({ partition }) => partition,
      ),
    }
    let release: Release = () => {}
    this.#askedMs = clock.monotonicMs()
    const answer = channels.request(
      this.#leader,
      fetch,
      [fetchVersionWithNames, usesIds ? fetchVersion : fetchVersionWithNames],
      version => ({ ...body, ...(version < fetchVersion ? { replicaId: broker.id } : withEpoch) }),
      {
        timeoutMs: waitMs + silenceMs,
        purpose: this.#purpose,
        onMemory: given => {
          release = given
        },
      },
    )
    const response = await answer.finally(() => {
      this.#askedMs = Number.POSITIVE_INFINITY
    })
    if (response.errorCode !== errorCode.NONE) {
      release(true)
      // The leader has evicted the session, or missed one of its requests.
      this.#plan.restartSession()
      if (planned.sessionEpoch > 0) return
      throw new Error(`the leader returned ${errorName(response.errorCode)}`)
    }
    this.#plan.answered(response.sessionId, firstCount(clock, 1))
    await this.#takeAll(response, release)
  }

  #positionOf({ partition, leaderEpoch, fetchOffset, startOffset }: FollowedPartition) {
    return {
      partition: partition.partition,
      currentLeaderEpoch: leaderEpoch,
      fetchOffset,
      lastFetchedEpoch: partition.log.leaderEpochs.latest,
      logStartOffset: startOffset,
      partitionMaxBytes: hasSpaceToFollow(partition.log) ? this.#options.maxPartitionBytes : 1,
    }
  }

  // ---- responses ------------------------------------------------------------------------------------------

  /** Releases the memory of the response when the logs have written its records. */
  async #takeAll(response: FetchResponse, release: Release): Promise<void> {
    const written = Promise.withResolvers<boolean>()
    const writes = new Countdown(written.resolve)
    const uses = new Countdown(release)
    for (const { topic, topicId, partitions } of response.responses) {
      for (const fetched of partitions) {
        const followed = this.#plan.find(topicId === ZERO_UUID ? topic : topicId, fetched.partitionIndex)
        if (followed === null) {
          // The leader's session still holds a partition that is not followed any more.
          this.#plan.restartSession()
        } else if (isAwaited(followed) && this.#take(followed, fetched)) {
          this.#write(followed, fetched, writes.add())
        }
        // Also after an error: the batches before a corrupt one have been appended.
        if (followed !== null && fetched.records !== null && fetched.records.length > 0)
          followed.partition.log.whenWritten(uses.add())
      }
    }
    uses.close()
    writes.close()
    if (!writes.hasEnded) await this.#waitBriefly(written.promise)
  }

  #waitBriefly(work: Promise<unknown>): Promise<void> {
    return new Promise(resolve => {
      const timer = this.#options.clock.after(writeWaitMs, resolve)
      void work.then(() => {
        timer.cancel()
        resolve()
      })
    })
  }

  /** Appends the fetched records. Returns true if some are still being written. */
  #take(followed: FollowedPartition, fetched: Fetched): boolean {
    const { partition } = followed
    const { log } = partition
    if (fetched.errorCode !== errorCode.NONE) this.#refusals.refused(followed, errorName(fetched.errorCode))
    else if (fetched.divergingEpoch.epoch >= 0) this.#refusals.refused(followed, 'the logs diverge')
    else this.#refusals.accepted(followed)
    switch (fetched.errorCode) {
      case errorCode.NONE:
        break
      case errorCode.OFFSET_OUT_OF_RANGE:
        this.#plan.suspend(followed)
        background(this.#findRange(followed), error => this.#delay(followed, error))
        return false
      case errorCode.OFFSET_MOVED_TO_TIERED_STORAGE:
        this.#plan.suspend(followed)
        background(this.#startAfterRemotePart(followed), error => this.#delay(followed, error))
        return false
      case errorCode.FENCED_LEADER_EPOCH:
        this.#plan.fail(followed)
        return false
      default:
        this.#delay(followed, null)
        return false
    }
    const { divergingEpoch, records, highWatermark, logStartOffset } = fetched
    if (divergingEpoch.epoch >= 0) {
      // A truncation rewrites checkpoints, so it can wait for space too.
      partition.lacksSpace = log.reserve?.isExhausted === true
      const offset = truncationOffset(log, divergingEpoch)
      const save = () => this.#saveIfLost(followed, offset, divergingEpoch.epoch)
      this.#cut(followed, () => log.truncateDiverging(offset, save))
      return false
    }
    try {
      partition.lacksSpace = records !== null && !this.#hasSpaceFor(partition, records)
      if (records !== null && records.length > 0 && !partition.lacksSpace) {
        const incomplete = incompleteBatchOffset(partition, records)
        if (incomplete !== null) {
          this.#cut(followed, () => log.truncateDiverging(incomplete))
          return false
        }
        if (hasNewGaps(partition, records, highWatermark)) {
          // The leader has compacted these batches, so they may lack tombstones. First record in the log's
          // checkpoint that tombstones may be missing, and then fetch the batches again. The checkpoint
          // covers all offsets up to the high watermark, so it need not be written again for later gaps below
          // that offset.
          this.#cut(followed, () => log.expiredTombstones.raiseTo(highWatermark))
          return false
        }
        log.appendAsFollower(plausibleBatches(partition, records), fetched)
        this.#options.throttle.record(partition, records.length)
        partition.traffic.replicationBytesIn += records.length
        if (partition.state.adding.includes(this.#options.broker.id))
          partition.traffic.reassignmentBytesIn += records.length
      }
    } catch (error) {
      if (!(error instanceof LogError || error instanceof CorruptBatchError)) throw error
      // The batches before the bad one are appended. The leader may send a good copy next time.
      this.#delay(followed, error)
      return false
    }
    partition.followHighWatermark(highWatermark)
    const hasChanged = log.logEndOffset !== followed.fetchOffset || logStartOffset > followed.startOffset
    if (partition.lacksSpace && !hasChanged) this.#delay(followed, null)
    return hasChanged
  }

  #hasSpaceFor(partition: Partition, records: Buffer): boolean {
    return this.#options.throttle.isBeingAdded(partition)
      ? mayCopy(partition.log, records.length)
      : mayAppendFetched(partition.log, records)
  }

  /**
   * Waits until the fetched records are written before fetching more, because the next fetch tells the leader
   * that this broker has all earlier records.
   */
  #write(followed: FollowedPartition, leader: LeaderOffsets, done: (failure: Error | null) => void): void {
    const { log } = followed.partition
    this.#plan.suspend(followed)
    const finish = (failure: Error | null) => {
      // Only bugs are logged here, because the partition log has already reported any disk failure.
      if (isBug(failure)) this.#log.error(`${this.#name} stopped following ${log.name}`, failure!)
      this.#plan.moveToEnd(followed)
      if (failure === null) this.#resumeAtRate(followed)
      else this.#plan.fail(followed)
      done(failure)
    }
    const hasStartMoved = Math.max(leader.logStartOffset, log.logStartOffset) > log.storedStartOffset
    if (hasStartMoved && leader.logStartOffset <= log.logEndOffset)
      void this.#raiseStart(followed, leader).then(() => log.whenWritten(finish), finish)
    else log.whenWritten(finish)
  }

  /**
   * Advances the log start offset to match the leader's. A lagging replica waits until the new offset is
   * checkpointed, so that the checkpoint is complete before the replica joins the ISR. An in-sync replica
   * waits only briefly, because a slow checkpoint would delay `acks=all` producers whenever retention runs.
   */
  async #raiseStart(
    followed: FollowedPartition,
    { logStartOffset, highWatermark }: LeaderOffsets,
  ): Promise<void> {
    const isNew = logStartOffset > followed.partition.log.logStartOffset
    const stored = followed.partition.log.deleteRecordsBefore(logStartOffset)
    if (followed.fetchOffset < highWatermark) return stored
    // The error is not logged here, because the partition log reports disk failures itself.
    const reported = stored
      .then(() => this.#plan.noteChange(followed))
      .catch(error => {
        logIfBug(this.#log, error)
        this.#plan.fail(followed)
      })
    if (isNew) await this.#waitBriefly(reported)
  }

  /** Asks for more when the throttle allows it. */
  #resumeAtRate(followed: FollowedPartition): void {
    const { throttle, broker, clock } = this.#options
    const waitMs = throttle.waitMs(followed.partition, broker.id)
    if (waitMs === 0) return this.#resume(followed)
    clock.after(waitMs, () => {
      if (!this.#isStopped && this.#plan.isFollowed(followed)) this.#resumeAtRate(followed)
    })
  }

  #resume(followed: FollowedPartition): void {
    this.#plan.resume(followed)
    this.#wake?.()
  }

  #delay(followed: FollowedPartition, error: Error | null): void {
    const { clock, backoffMs } = this.#options
    // A shutdown interrupts the pending requests, so their errors are expected.
    if (error !== null && (!this.#isStopped || isBug(error)))
      this.#log.error(`${this.#name} ${followed.partition.log.name}: ${error.message}`, onlyIfBug(error))
    const delayMs =
      error === null
        ? backoff({ initialMs: initialBackoffMs, maxMs: backoffMs }, followed.retries++)
        : backoffMs
    this.#plan.delay(followed, clock.monotonicMs() + delayMs)
    this.#wake?.()
  }

  // ---- truncation -----------------------------------------------------------------------------------------

  /** Truncates a log. The partition gets no new role until that is complete. */
  #cut(followed: FollowedPartition, task: () => Promise<void>): void {
    const { partition } = followed
    this.#plan.suspend(followed)
    const done = task().then(
      // A truncation that changes nothing would otherwise be repeated without any backoff.
      () => (this.#refusals.isStuck(followed) ? this.#delay(followed, null) : this.#resume(followed)),
      error => this.#delay(followed, error),
    )
    this.#cuts.set(partition, done)
    void done.then(() => this.#cuts.delete(partition))
  }

  /**
   * A compacted log also seems to diverge if this follower has missed a tombstone (`outdated-followers.ts`), or
   * if compaction has left nothing of a leader epoch. The leader has then begun no other epoch at `offset`.
   */
  async #saveIfLost(followed: FollowedPartition, offset: number, divergingEpoch: number): Promise<void> {
    const { partition } = followed
    const { log } = partition
    if (!removesCommitted(log, offset)) return
    const wasCompacted = log.config.cleanupPolicy.includes('compact') || log.cleanedTo > 0
    const { latest } = log.leaderEpochs
    // The topic may have been compacted only while this follower was down.
    const mayBeOutdated = offset === 0 && divergingEpoch === latest
    if ((wasCompacted || mayBeOutdated) && (await this.#lookups.endOfEpoch(followed, latest)) > offset) return
    await this.#options.committedTruncations.before(partition, offset)
  }

  /** Handles a leader whose log ends before this one, or begins after it. */
  async #findRange(followed: FollowedPartition): Promise<void> {
    const { partition } = followed
    const { log } = partition
    const latest = await this.#lookups.offset(followed, latestOffset)
    const earliest = await this.#lookups.offset(followed, earliestOffset)
    if (!this.#plan.isFollowed(followed)) return
    this.#cut(followed, async () => {
      if (latest < log.logEndOffset) {
        await this.#options.committedTruncations.before(partition, latest)
        await log.truncateTo(latest)
      } else if (earliest > log.logEndOffset) {
        await log.truncateFullyAndStartAt(earliest)
        partition.followHighWatermark(earliest)
      } else if (earliest > log.logStartOffset) {
        await log.deleteRecordsBefore(earliest)
      }
    })
  }

  /** Handles a leader that has the next records only in remote storage. This replica skips them, too. */
  async #startAfterRemotePart(followed: FollowedPartition): Promise<void> {
    const { partition } = followed
    const localStartOffset = await this.#lookups.offset(followed, earliestLocalOffset)
    const startOffset = await this.#lookups.offset(followed, earliestOffset)
    const { findRemotePart } = this.#options
    const { endOffset, ...remote } = await findRemotePart(partition, {
      leader: this.#leader,
      localStartOffset,
    })
    if (!this.#plan.isFollowed(followed)) return
    this.#cut(followed, async () => {
      await partition.log.truncateFullyAndStartAt(endOffset, { startOffset, ...remote })
      partition.followHighWatermark(endOffset)
    })
  }
}

/**
 * Whether a response still applies to the partition: its role or its log may have changed in the meantime.
 */
function isAwaited({ partition, leaderEpoch, fetchOffset, state }: FollowedPartition): boolean {
  const isCurrent = partition.leaderEpoch === leaderEpoch && !partition.isLeader
  return isCurrent && state.kind === 'fetching' && partition.log.logEndOffset === fetchOffset
}
