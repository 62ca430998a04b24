import { nextCount } from '@vivarium/platform/internal/base'
import type { Partition } from './partition.ts'
import { PartitionMap } from './partition-map.ts'

/**
 * How a follower treats a partition:
 *
 *     fetching   part of each request
 *     busy       left out while its log is being written or truncated
 *     delayed    left out until `untilMs`, after a temporary error
 *     failed     left out until the controller names a leader again
 */
export type FetchState =
  | { kind: 'fetching' }
  | { kind: 'busy' }
  | { kind: 'delayed'; untilMs: number }
  | { kind: 'failed' }

export interface FollowedPartition {
  readonly partition: Partition
  /** The leader epoch in which it is followed. Responses for another epoch are ignored. */
  readonly leaderEpoch: number
  state: FetchState
  /** Its log end offset at the last request. */
  fetchOffset: number
  /** Its log start offset at the last request. */
  startOffset: number
  /** How many times it was delayed in this leader epoch. */
  retries: number
  /** Whether the leader's side of the fetch session has it. */
  isInSession: boolean
  /** Full requests list the partitions in this order. */
  rank: number
}

export interface PlannedFetch {
  sessionId: number
  sessionEpoch: number
  /**
   * The partitions to list in the request. In an established fetch session, these are only the partitions
   * whose position has changed, because the leader remembers the rest.
   */
  named: readonly FollowedPartition[]
  /** Partitions that the leader must remove from the session. */
  forgotten: readonly Partition[]
}

const fetching: FetchState = { kind: 'fetching' }
const busy: FetchState = { kind: 'busy' }
const failed: FetchState = { kind: 'failed' }

/**
 * Decides which partitions to request from a leader. Keeps the follower's side of an incremental fetch
 * session (KIP-227), so that unchanged partitions cost nothing. This class does no I/O, and callers pass in
 * the time.
 */
export class FetchPlan {
  readonly #followed = new Map<Partition, FollowedPartition>()
  readonly #byTopic = new PartitionMap<FollowedPartition>()
  /**
   * The followed partitions by topic name. Fetch responses use names instead of ids if any topic has no id,
   * or if the brokers use an older protocol.
   */
  readonly #byName = new PartitionMap<FollowedPartition>()
  readonly #delayed = new Set<FollowedPartition>()
  #fetchingCount = 0
  #withoutId = 0
  #sessionId = 0
  /** 0 opens a new session. */
  #sessionEpoch = 0
  /** The partitions whose state or position has changed since the last request, including removed ones. */
  readonly #changed = new Set<FollowedPartition>()
  #lastRank = 0

  get size(): number {
    return this.#followed.size
  }

  /** Whether all topics have an id, as they do unless a tool older than Kafka 2.8 has created one. */
  get hasTopicIds(): boolean {
    return this.#withoutId === 0
  }

  /** Looks up a followed partition. `topic` is either a topic id or a topic name. */
  find(topic: string, index: number): FollowedPartition | null {
    return this.#byTopic.get(topic, index) ?? this.#byName.get(topic, index) ?? null
  }

  isFollowed(followed: FollowedPartition): boolean {
    return this.#followed.get(followed.partition) === followed
  }

  /** Starts following a partition in its current epoch. */
  add(partition: Partition): FollowedPartition {
    this.remove(partition)
    const { leaderEpoch } = partition
    const followed: FollowedPartition = {
      partition,
      leaderEpoch,
      state: failed,
      fetchOffset: -1,
      startOffset: -1,
      retries: 0,
      isInSession: false,
      rank: ++this.#lastRank,
    }
    this.#followed.set(partition, followed)
    this.#byTopic.set(topicKeyOf(partition), partition.partition, followed)
    this.#byName.set(partition.topic, partition.partition, followed)
    if (partition.log.topicId === null) this.#withoutId++
    this.resume(followed)
    return followed
  }

  remove(partition: Partition): void {
    const followed = this.#followed.get(partition)
    if (followed === undefined) return
    this.#enter(followed, failed)
    this.#followed.delete(partition)
    this.#byTopic.delete(topicKeyOf(partition), partition.partition)
    // Remove the entry only if it is still this partition's, because a recreated topic with the same name may
    // have replaced it.
    if (this.#byName.get(partition.topic, partition.partition) === followed)
      this.#byName.delete(partition.topic, partition.partition)
    if (partition.log.topicId === null) this.#withoutId--
  }

  /**
   * Includes the partition in the next request. Call this when its log end offset has changed, or when it is
   * no longer blocked.
   */
  resume(followed: FollowedPartition): void {
    this.#enter(followed, fetching)
  }

  /** Marks the partition's offsets as changed, so that the next fetch request sends them to the leader. */
  noteChange(followed: FollowedPartition): void {
    if (followed.state.kind === 'fetching') this.resume(followed)
  }

  suspend(followed: FollowedPartition): void {
    this.#enter(followed, busy)
  }

  delay(followed: FollowedPartition, untilMs: number): void {
    this.#enter(followed, { kind: 'delayed', untilMs })
  }

  fail(followed: FollowedPartition): void {
    this.#enter(followed, failed)
  }

  /** Does nothing if the partition is not followed any more, or in another epoch by now. */
  #enter(followed: FollowedPartition, state: FetchState): void {
    if (!this.isFollowed(followed)) return
    if (isFetching(followed)) this.#fetchingCount--
    if (followed.state.kind === 'delayed') this.#delayed.delete(followed)
    followed.state = state
    if (isFetching(followed)) this.#fetchingCount++
    if (state.kind === 'delayed') this.#delayed.add(followed)
    this.#changed.add(followed)
  }

  /** When the next delayed partition is due; null if there is none. */
  get nextDueMs(): number | null {
    let next: number | null = null
    for (const { state } of this.#delayed)
      if (state.kind === 'delayed' && (next === null || state.untilMs < next)) next = state.untilMs
    return next
  }

  /** The next request; null if there is nothing to ask for now. */
  next(nowMs: number): PlannedFetch | null {
    for (const followed of [...this.#delayed])
      if (followed.state.kind === 'delayed' && followed.state.untilMs <= nowMs) this.resume(followed)
    if (this.#fetchingCount === 0) return null
    const isFull = this.#sessionEpoch === 0
    const changed = [...this.#changed]
    this.#changed.clear()
    const named = isFull ? this.#allFetching() : changed.filter(isFetching)
    const forgotten = isFull
      ? []
      : changed.filter(one => this.#hasLeft(one)).map(({ partition }) => partition)
    for (const followed of changed) followed.isInSession = isFetching(followed)
    for (const followed of named) {
      const { logEndOffset, storedStartOffset } = followed.partition.log
      followed.fetchOffset = logEndOffset
      followed.startOffset = storedStartOffset
    }
    return { sessionId: this.#sessionId, sessionEpoch: this.#sessionEpoch, named, forgotten }
  }

  #allFetching(): FollowedPartition[] {
    return [...this.#followed.values()].filter(isFetching).sort((a, b) => a.rank - b.rank)
  }

  /** Whether the session must forget a partition. It must not if the same request names it in a new leader epoch. */
  #hasLeft(followed: FollowedPartition): boolean {
    if (!followed.isInSession || isFetching(followed)) return false
    const current = this.#byTopic.get(topicKeyOf(followed.partition), followed.partition.partition)
    return current === undefined || !isFetching(current)
  }

  /** Call when the leader has responded. `sessionId`: 0 if it has no room for a session. */
  answered(sessionId: number, firstEpoch = 1): void {
    this.#sessionId = sessionId
    if (sessionId === 0) this.#sessionEpoch = 0
    else this.#sessionEpoch = this.#sessionEpoch === 0 ? firstEpoch : nextCount(this.#sessionEpoch)
  }

  /**
   * Makes the next request replace the fetch session with a new session. Call this when the session's state
   * on the leader is unknown.
   */
  restartSession(): void {
    this.#sessionEpoch = 0
  }

  /** Moves a partition that has got records to the end of full requests, so that others come first. */
  moveToEnd(followed: FollowedPartition): void {
    followed.rank = ++this.#lastRank
  }
}

function isFetching({ state }: FollowedPartition): boolean {
  return state.kind === 'fetching'
}

function topicKeyOf({ topic, log }: Partition): string {
  return log.topicId ?? topic
}
