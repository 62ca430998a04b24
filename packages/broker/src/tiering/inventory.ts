import { partitionName } from '@vivarium/kafka-protocol/internal'
import {
  folderOf,
  hasSegment,
  type LeaderEpochs,
  listSegments,
  type ObjectStore,
  type PartitionLog,
  type RemoteSegment,
} from '@vivarium/log-storage'
import type { Clock, Log } from '@vivarium/platform'
import { logIfBug } from '@vivarium/platform/internal/base'
import { type MetadataTopic, metadataTopic } from './metadata-topic.ts'
import type { RemoteLog } from './remote-log.ts'
import { orphanChanges, ownSegments } from './remote-retention.ts'
import { readSegments } from './stored-segments.ts'

const storeCheckIntervalMs = 60_000
const mountHint =
  'Fix: check that all brokers use the same bucket and prefix, or have mounted the same directory'

/**
 * Reconciles the three places that know a partition's segments. Each place can lose data independently: the
 * local log, the segment list in `__remote_log_metadata`, and the object store as this broker sees it.
 */
export class Inventory {
  readonly #store: ObjectStore
  readonly #topic: MetadataTopic
  readonly #clock: Clock
  readonly #log: Log
  /** When `checkStore` last succeeded for each log. */
  readonly #checkedMs = new WeakMap<PartitionLog, number>()
  /** The listed segments that this broker has seen in the store. */
  readonly #confirmed = new WeakSet<RemoteSegment>()
  /** Segment lists that have been compared with the store, or for which that failed. */
  readonly #discoveries = new WeakMap<RemoteLog, 'done' | 'failed'>()
  readonly #running = new WeakMap<RemoteLog, Promise<void>>()

  constructor(store: ObjectStore, topic: MetadataTopic, { clock, log }: { clock: Clock; log: Log }) {
    this.#clock = clock
    this.#store = store
    this.#topic = topic
    this.#log = log.named('kafka.log.remote.RemoteLogManager')
  }

  /** Records the upload of an announced segment, which then needs no confirmation. */
  noteUploaded(uploaded: RemoteSegment): void {
    const listed = this.#topic.logOf(uploaded)?.segment(uploaded.id)
    if (listed !== undefined) this.#confirmed.add(listed)
  }

  /**
   * Allows the log to delete the local segments whose copies this broker can see in the object store. An
   * entry in `__remote_log_metadata` is not enough, because the leader may have written to an empty mount
   * point, or to another bucket. Returns a description of the problem if a listed segment is missing from the
   * store.
   */
  async confirm(log: PartitionLog, remote: RemoteLog): Promise<string | null> {
    const absent = new Set<RemoteSegment>()
    // A lagging replica cannot know yet whether it will get the same records.
    const isReached = ({ endOffset }: RemoteSegment) => endOffset < log.logEndOffset
    for (;;) {
      const isConfirmed = (segment: RemoteSegment) => isReached(segment) && this.#confirmed.has(segment)
      const end = remote.endFrom(log.localLogStartOffset, log.leaderEpochs, isConfirmed)
      log.remoteEndOffset = end
      const next = remote.find(end, log.leaderEpochs, segment => isReached(segment) && !absent.has(segment))
      if (next === null) {
        const isMissing = [...absent].some(
          ({ id, endOffset }) => endOffset >= end && remote.stateOf(id) === 'copied',
        )
        return isMissing
          ? `${this.#store.address} lacks the uploaded segment with offset ${end}. ${mountHint}`
          : null
      }
      if (await hasSegment(this.#store, next)) this.#confirmed.add(next)
      else absent.add(next)
    }
  }

  /**
   * Rejects if the object store lacks the log's remote segments, which means that this broker is not using
   * the same store as the other brokers.
   */
  async checkStore(log: PartitionLog, remote: RemoteLog): Promise<void> {
    const nowMs = this.#clock.monotonicMs()
    if (nowMs - (this.#checkedMs.get(log) ?? Number.NEGATIVE_INFINITY) < storeCheckIntervalMs) return
    const older = ownSegments(remote, log).filter(
      ({ startOffset, endOffset }) =>
        startOffset < log.localLogStartOffset && endOffset >= log.logStartOffset,
    )
    const isThere = async (segment: RemoteSegment | undefined) =>
      segment === undefined || hasSegment(this.#store, segment)
    if (!(await isThere(older.at(-1))) && !(await isThere(older[0])))
      throw new Error(
        `${this.#store.address} lacks the segments before offset ${log.localLogStartOffset}. ${mountHint}`,
      )
    this.#checkedMs.set(log, nowMs)
  }

  /** Whether the list is known to have every segment in the store. */
  hasListed(remote: RemoteLog): boolean {
    return this.#discoveries.get(remote) === 'done'
  }

  /**
   * Runs `discover` until it has succeeded once. Errors are only logged, because uploads can continue without
   * the permission to list the store.
   */
  async tryToDiscover(remote: RemoteLog): Promise<void> {
    if (this.hasListed(remote)) return
    try {
      await this.discover(remote)
    } catch (error) {
      logIfBug(this.#log, error)
      if (!this.#discoveries.has(remote))
        this.#log.warn(
          `[${partitionName(remote)}] Cannot check remote storage for unlisted segments: ${(error as Error).message}`,
        )
      this.#discoveries.set(remote, 'failed')
    }
  }

  /**
   * Finds the segments that are in the object store but not listed in `__remote_log_metadata`, and adds them
   * to that topic. Such segments exist if the topic has lost records.
   */
  discover(remote: RemoteLog): Promise<void> {
    const running =
      this.#running.get(remote) ?? this.#discover(remote).finally(() => this.#running.delete(remote))
    this.#running.set(remote, running)
    return running
  }

  async #discover(remote: RemoteLog): Promise<void> {
    const stored = await listSegments(this.#store, folderOf(remote))
    // Read the metadata topic after listing the store. A segment is announced in that topic before its first
    // object is stored, and is marked as deleted only after its last object is removed. With this order of
    // reads, a segment that is being uploaded cannot seem to be missing from the topic.
    if (stored.length > 0)
      await this.#topic.catchUp(this.#topic.partitionFor(remote.topicId, remote.partition))
    const abandoned = new Set(remote.abandoned.map(({ id }) => id))
    const unlisted = stored.filter(({ id }) => remote.stateOf(id) === 'deleted' && !abandoned.has(id))
    const { segments, unreadable } = await readSegments(this.#store, unlisted)
    for (const problem of unreadable)
      this.#log.error(`[${partitionName(remote)}] Ignoring a remote segment: ${problem}`)
    await this.#topic.adopt(segments)
    if (segments.length > 0)
      this.#log.warn(
        `[${partitionName(remote)}] Found ${segments.length} segments in ${this.#store.address} that ${metadataTopic} did not list`,
      )
    this.#discoveries.set(remote, 'done')
  }

  /** Records which segments the leader's log has lost or regained. `epochs`: as for `orphanChanges`. */
  async markOrphans(log: PartitionLog, remote: RemoteLog, epochs: LeaderEpochs): Promise<void> {
    const { orphaned, recovered } = orphanChanges(remote, log, epochs)
    await this.#topic.advance(orphaned, 'copied', true)
    await this.#topic.advance(recovered, 'copied', false)
    if (orphaned.length > 0)
      this.#log.error(
        `[${log.name}] The log has lost the records of ${orphaned.length} segments that are still in ${this.#store.address}. To see them, run: vivarium restore --topic ${log.topic} --dry-run`,
      )
  }
}
