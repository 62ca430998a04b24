/**
 * The fetch session of one consumer or follower (KIP-227).
 *
 * A reader may fetch thousands of partitions, of which few get records. So the session subscribes to each partition
 * once, and a request looks only at the partitions that it names, and at those that are due:
 *
 *                 a change that the reader can see              the next request
 *     resting ───────────────────────────────────────► due ───────────────────────► taken
 *        ▲                                              ▲                             │
 *        │                                              └── the reader lacks more ────┤
 *        └───────────────────────────────────────────────── the reader has it all ────┘
 *
 * Invariants:
 * - A partition is subscribed while it rests, and while a request waits for it. So the session misses no change.
 * - A session serves one request at a time, so a position never changes while it is being read.
 * - The partitions that a request names are read after those that were due, so none starves.
 */
import { assert } from '@vivarium/platform'
import { CatchUpBudget } from './catch-up-budget.ts'
import type { Partition, PartitionState } from './partition.ts'
import { PartitionMap } from './partition-map.ts'

/** A partition that stays due for this many changes unsubscribes, so that an abandoned session slows no writer. */
const maxIgnoredChanges = 32

/** The reader's position in a partition, as a Fetch request gives it. */
export interface FetchPosition {
  readonly partition: number
  readonly currentLeaderEpoch: number
  readonly fetchOffset: number
  readonly lastFetchedEpoch: number
  readonly logStartOffset: number
  readonly partitionMaxBytes: number
}

/** A request's attempt to read one partition of its session. */
export interface Reading {
  readonly from: FetchedFrom
  readonly partition: Partition | null
  /** Whether the request must read the partition again. */
  readonly hasMoved: boolean
  /** Whether the reader has caught up. */
  readonly isRead: boolean
}

/** A partition that a session requests. */
export class FetchedFrom {
  /** Empty while the topic of `topicId` is unknown. */
  topic = ''
  readonly topicId: string
  readonly partition: number
  currentLeaderEpoch = -1
  fetchOffset = 0
  lastFetchedEpoch = -1
  logStartOffset = -1
  maxBytes = 0
  /** Sent with the last response. If nothing has changed, the next response leaves the partition out. */
  lastHighWatermark = -1
  lastLogStartOffset = -1
  state: 'resting' | 'due' | 'taken' | 'removed' = 'resting'
  readonly #session: FetchSession
  #subscribed: Partition | null = null
  #unsubscribe: (() => void) | null = null
  #ignoredChanges = 0
  #reading: Reading | null = null
  /** The partition's state when a consumer began to rest. It is null for a follower, which sees every change. */
  #restedState: PartitionState | null = null

  constructor(session: FetchSession, topicId: string, partition: number) {
    this.#session = session
    this.topicId = topicId
    this.partition = partition
  }

  moveTo(position: FetchPosition): void {
    // A follower drops a response that was meant for an earlier leader epoch. After a change of the epoch,
    // the offsets must therefore be sent again, or the follower of an idle partition would never learn them.
    if (position.currentLeaderEpoch !== this.currentLeaderEpoch) {
      this.lastHighWatermark = -1
      this.lastLogStartOffset = -1
    }
    this.currentLeaderEpoch = position.currentLeaderEpoch
    this.fetchOffset = position.fetchOffset
    this.lastFetchedEpoch = position.lastFetchedEpoch
    this.logStartOffset = position.logStartOffset
    this.maxBytes = position.partitionMaxBytes
  }

  /** Makes the session's request stop waiting when `reading` has moved. */
  waitFor(reading: Reading): void {
    this.#reading = reading
    this.#subscribeTo(reading.partition)
  }

  /** Ends a request's use of the partition. Call this right after the response has taken its offsets. */
  giveBack({ partition, isRead }: Reading, seesUncommitted: boolean): void {
    this.#reading = null
    this.#subscribeTo(partition)
    if (partition === null || !isRead) return this.#session.markDue(this)
    this.state = 'resting'
    this.#restedState = seesUncommitted ? null : partition.state
  }

  remove(): void {
    this.state = 'removed'
    this.#subscribeTo(null)
  }

  #subscribeTo(partition: Partition | null): void {
    this.#ignoredChanges = 0
    if (partition === this.#subscribed) return
    this.#unsubscribe?.()
    this.#subscribed = partition
    this.#unsubscribe = partition?.onChange(() => this.#changed(partition)) ?? null
  }

  #changed(partition: Partition): void {
    if (this.state === 'resting' && !this.#looksTheSame(partition)) this.#session.markDue(this)
    else if (this.state === 'taken' && this.#reading?.hasMoved) this.#session.wake()
    else if (this.state === 'due' && ++this.#ignoredChanges > maxIgnoredChanges) this.#subscribeTo(null)
  }

  #looksTheSame({ state, highWatermark, log }: Partition): boolean {
    return (
      state === this.#restedState &&
      highWatermark === this.lastHighWatermark &&
      log.logStartOffset === this.lastLogStartOffset
    )
  }
}

export class FetchSession {
  /** It is 0 if the session lasts only for one request. */
  readonly id: number
  epoch = 1
  lastUsedMs: number
  readonly catchUp = new CatchUpBudget()
  /** Whether a request is being served. */
  isBusy = false
  isClosed = false
  /** By topic id, or by name if the reader uses no ids. */
  readonly #partitions = new PartitionMap<FetchedFrom>()
  /** It may still list partitions that a request has named or forgotten since. */
  #due: FetchedFrom[] = []
  #onWake: (() => void) | null = null

  constructor(id: number, nowMs: number) {
    this.id = id
    this.lastUsedMs = nowMs
  }

  get size(): number {
    return this.#partitions.size
  }

  get hasDue(): boolean {
    return this.#due.length > 0
  }

  /** Sets the position in a partition, and takes it for the request. Returns null if the request has named it before. */
  takeNamed(topicKey: string, topicId: string, position: FetchPosition): FetchedFrom | null {
    let from = this.#partitions.get(topicKey, position.partition)
    if (from === undefined) {
      from = new FetchedFrom(this, topicId, position.partition)
      this.#partitions.set(topicKey, position.partition, from)
    }
    from.moveTo(position)
    if (from.state === 'taken') return null
    from.state = 'taken'
    return from
  }

  /** Takes the partitions that are due for the request, the longest waiting first. */
  takeDue(): FetchedFrom[] {
    const due = this.#due.filter(({ state }) => state === 'due')
    this.#due = []
    for (const from of due) from.state = 'taken'
    return due
  }

  /** Ends a request, which must have a reading for each partition that it has taken. */
  finish(readings: readonly Reading[], { seesUncommitted }: { seesUncommitted: boolean }): void {
    assert(this.isBusy, 'a session serves one request at a time')
    this.isBusy = false
    if (this.id === 0) this.close()
    if (this.isClosed) return
    for (const reading of readings) reading.from.giveBack(reading, seesUncommitted)
  }

  markDue(from: FetchedFrom): void {
    from.state = 'due'
    this.#due.push(from)
    this.wake()
  }

  /** Makes the next request check all partitions, including the resting ones. */
  markAllDue(): void {
    for (const from of this.#partitions.values()) if (from.state === 'resting') this.markDue(from)
  }

  forget(topicKey: string, partition: number): void {
    this.#partitions.get(topicKey, partition)?.remove()
    this.#partitions.delete(topicKey, partition)
  }

  /** A request that is still waiting is answered. */
  close(): void {
    this.isClosed = true
    for (const from of this.#partitions.values()) from.remove()
    this.#partitions.clear()
    this.#due = []
    this.wake()
  }

  wake(): void {
    this.#onWake?.()
  }

  /** Calls `listener` when the waiting request has something to read. Returns a function that removes the listener. */
  onWake(listener: () => void): () => void {
    this.#onWake = listener
    return () => {
      this.#onWake = null
    }
  }
}
