import {
  BatchCursor,
  batchFromMessageSet,
  coordinatorPartition,
  type DecodedRecord,
  decodeRecords,
  errorCode,
} from '@vivarium/kafka-protocol'
import { background, type Clock, type Log, sleep } from '@vivarium/platform'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { RecentTimes } from '../metrics/recent-times.ts'
import { Deadline } from '../replication/acknowledgements.ts'
import type { LeaderChange, ReplicaManager } from '../replication/replica-manager.ts'

/**
 * A coordinator's state for one partition of an internal topic. It does no I/O, and is rebuilt by replaying
 * the partition's records in offset order.
 */
export interface CoordinatorState {
  /**
   * Applies a record. `producerId` is −1 unless the record belongs to a transaction that has not ended yet.
   */
  replay(record: DecodedRecord, producerId: number): void
  endTransaction(producerId: number, isCommit: boolean): void
  /** Responds to pending requests, because another broker is now the coordinator. */
  resign(): void
}

/** A partition that this broker coordinates. */
export interface Coordinated<S> {
  readonly index: number
  /** Leader epoch of the partition. Appends in another epoch are rejected. */
  readonly epoch: number
  readonly isLoaded: boolean
  readonly state: S
}

export interface CoordinatorOptions<S> {
  /** The internal topic that keeps the state. */
  topic: string
  /** Partition count to create the topic with. */
  partitionCount: number
  loadBufferBytes: number
  /** Required acknowledgements, as in a Produce request. */
  acks: -1 | 0 | 1
  appendTimeoutMs: number
  /** Records how long each partition took to load. */
  loads: RecentTimes
  create(index: number): S
  /** Called when all records are replayed, so that requests can be served. */
  onLoaded(coordinated: Coordinated<S>): void
}

/** The parts of its broker that a coordinator uses. */
interface RuntimeHost {
  readonly replicas: ReplicaManager
  readonly metadata: MetadataCache
  readonly clock: Clock
}

interface Held<S> extends Coordinated<S> {
  epoch: number
  isLoaded: boolean
}

const repairPollMs = 200
const maxConvertedBytes = 256 * 1024 * 1024
/** Types of control records. Others do not end a transaction. */
const abort = 0
const commit = 1

/**
 * Keeps a coordinator's state in an internal topic. The leader of a partition coordinates every key (such as
 * a group id) that maps to that partition. A broker loads the partition's state when it becomes the leader,
 * and unloads the state when another broker takes over. Each change is appended to the partition before the
 * change takes effect.
 */
export class CoordinatorRuntime<S extends CoordinatorState> {
  readonly #broker: RuntimeHost
  readonly #log: Log
  readonly #options: CoordinatorOptions<S>
  readonly #partitions = new Map<number, Held<S>>()

  constructor(broker: RuntimeHost, log: Log, options: CoordinatorOptions<S>) {
    this.#broker = broker
    this.#log = log
    this.#options = options
  }

  start(): void {
    this.#broker.replicas.onLeaderChange(change => this.#follow(change))
  }

  stop(): void {
    for (const index of [...this.#partitions.keys()]) this.#resign(index, Number.MAX_SAFE_INTEGER)
  }

  partitionFor(key: string): number {
    const { topic, partitionCount } = this.#options
    return coordinatorPartition(key, this.#broker.metadata.topic(topic)?.partitions.size ?? partitionCount)
  }

  /**
   * Returns the partition that holds `key`. Returns an error code for the client instead if another broker
   * coordinates the key, or if this broker is still loading the partition.
   */
  coordinated(key: string): Coordinated<S> | number {
    return this.at(this.partitionFor(key))
  }

  at(index: number): Coordinated<S> | number {
    const held = this.#partitions.get(index)
    const isLost = held === undefined || this.#broker.replicas.isCutOff(this.#options.topic, index)
    if (isLost) return errorCode.NOT_COORDINATOR
    return held.isLoaded ? held : errorCode.COORDINATOR_LOAD_IN_PROGRESS
  }

  /**
   * Whether the given coordinator state has not been unloaded. Unlike `at`, this method also succeeds while
   * the broker is isolated. Background tasks must keep retrying during an isolation, because the broker may
   * still be the coordinator afterwards.
   */
  holds(coordinated: Coordinated<S>): boolean {
    return this.#partitions.get(coordinated.index) === coordinated
  }

  /** All partitions that this broker coordinates. */
  all(): Iterable<Coordinated<S>> {
    return this.#partitions.values()
  }

  /** The partitions whose records have been replayed. */
  loaded(): Iterable<Coordinated<S>> {
    return this.#partitions.values().filter(({ isLoaded }) => isLoaded)
  }

  /**
   * Whether a list of this coordinator's groups or transactions may be incomplete. That is the case while
   * this broker loads a partition of the internal topic. It is also the case while a dead broker is still the
   * leader of such a partition, because clients no longer ask the dead broker, and the controller has yet to
   * move the partition.
   */
  get isLoading(): boolean {
    const { metadata } = this.#broker
    const known = metadata.topic(this.#options.topic)?.partitions.values() ?? []
    for (const { leader } of known) if (leader >= 0 && !metadata.isAlive(leader)) return true
    return this.#partitions.values().some(({ isLoaded }) => !isLoaded)
  }

  /**
   * Appends a batch synchronously. `settled` resolves to the error code once the batch is replicated as
   * `acks` requires. If the append is rejected, the base offset is −1.
   */
  append(at: Coordinated<S>, records: Buffer): { baseOffset: number; settled: Promise<number> } {
    const { promise, resolve } = Promise.withResolvers<number>()
    const { topic, acks, appendTimeoutMs } = this.#options
    const outcome = this.#broker.replicas.appends.begin(
      {
        topic,
        partition: at.index,
        leaderEpoch: at.epoch,
        records,
        acks,
        deadline: new Deadline(this.#broker.clock, appendTimeoutMs),
        origin: 'coordinator',
      },
      { written: () => {}, settled: resolve },
    )
    if (outcome.errorCode !== errorCode.NONE) resolve(outcome.errorCode)
    return { baseOffset: outcome.baseOffset, settled: promise }
  }

  /**
   * Handles a transaction marker in a partition. If the partition is still loading, does nothing, because the
   * load replays the marker together with the other records.
   */
  endTransaction(index: number, producerId: number, isCommit: boolean): void {
    const held = this.#partitions.get(index)
    if (held?.isLoaded) held.state.endTransaction(producerId, isCommit)
  }

  #follow({ topic, partition, role, leaderEpoch }: LeaderChange): void {
    if (topic !== this.#options.topic) return
    if (role === 'leader') this.#takeOver(partition, leaderEpoch)
    else this.#resign(partition, leaderEpoch)
  }

  #takeOver(index: number, epoch: number): void {
    const known = this.#partitions.get(index)
    if (known !== undefined && known.epoch >= epoch) return
    if (known !== undefined) {
      // This broker has been the leader throughout, so it has seen every record.
      known.epoch = epoch
      return
    }
    const held: Held<S> = { index, epoch, isLoaded: false, state: this.#options.create(index) }
    this.#partitions.set(index, held)
    background(this.#load(held), error => {
      this.#log.error(`Could not load ${this.#options.topic}-${index}`, error)
      if (this.#partitions.get(index) === held) this.#partitions.delete(index)
    })
  }

  async #load(held: Held<S>): Promise<void> {
    const { topic, loadBufferBytes, loads, onLoaded } = this.#options
    const { clock } = this.#broker
    const startMs = clock.monotonicMs()
    const log = this.#broker.replicas.partition(topic, held.index)?.log
    if (log === undefined) throw new Error('this broker has no such partition')
    const isWanted = () => this.holds(held)
    let offset = log.logStartOffset
    while (offset < log.logEndOffset && isWanted()) {
      await log.spotCheck(offset, loadBufferBytes)
      const { isDamaged } = log
      const pieces = await log.read(offset, loadBufferBytes, log.logEndOffset)
      if (pieces.length === 0 && !(log.isOpen && (isDamaged || log.isDamaged))) break
      if (pieces.length === 0) await sleep(clock, repairPollMs)
      for (const piece of pieces) offset = replayAll(piece, held.state)
    }
    if (!isWanted()) return
    const nowMs = clock.monotonicMs()
    loads.record(nowMs - startMs, nowMs)
    held.isLoaded = true
    onLoaded(held)
  }

  #resign(index: number, epoch: number): void {
    const held = this.#partitions.get(index)
    if (held === undefined || held.epoch > epoch) return
    this.#partitions.delete(index)
    held.state.resign()
  }
}

/**
 * Replays whole batches and returns the next offset. That offset also moves past the empty batches that
 * compaction leaves behind.
 */
export function replayAll(batches: Buffer, state: CoordinatorState): number {
  const batch = new BatchCursor(batches)
  let nextOffset = -1
  while (batch.next()) {
    const { isControl, isTransactional, producerId } = batch
    const bytes = batches.subarray(batch.start, batch.position)
    const records = decodeRecords(batch.isLegacy ? batchFromMessageSet(bytes, maxConvertedBytes) : bytes)
    for (const record of records) {
      const type = isControl && record.key !== null && record.key.length >= 4 ? record.key.readInt16BE(2) : -1
      if (type === commit || type === abort) state.endTransaction(producerId, type === commit)
      else if (!isControl) state.replay(record, isTransactional ? producerId : -1)
    }
    nextOffset = batch.lastOffset + 1
  }
  return nextOffset
}
