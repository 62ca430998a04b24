import { errorCode, randomUuid } from '@vivarium/kafka-protocol'
import {
  folderOf,
  listSegments,
  type ObjectStore,
  paced,
  type RemotePartition,
  type RemoteReader,
  type SegmentName,
} from '@vivarium/log-storage'
import { type Log, sleep } from '@vivarium/platform'
import { onlyIfBug, reportIfBug } from '@vivarium/platform/internal/base'
import type { Partition } from '../replication/partition.ts'
import type { Inventory } from './inventory.ts'
import { findLineages, type Lineage } from './lineages.ts'
import type { MetadataTopic } from './metadata-topic.ts'
import type { RemoteLog } from './remote-log.ts'
import { type NewSegment, planRestore } from './restore-plan.ts'
import type { SegmentMaintenance, SegmentMaintenanceHost } from './segment-maintenance.ts'
import { readSegments } from './stored-segments.ts'

const retryBackoffMs = 1_000

/** A lineage of the same partition of some topic, as a dry run has described it. */
export interface RestoreSource {
  readonly topic: string
  readonly topicId: string
  readonly leaderEpoch: number
  readonly endOffset: number
}

/** A running or completed restore. */
export interface Restore {
  readonly key: string
  copiedBytes: number
  /** Resolves to the end of the restored log, once the leader has it. */
  readonly done: Promise<number>
}

/** The partition cannot be restored. `code` is for the response. */
export class RestoreError extends Error {
  override name = 'RestoreError'
  readonly code: number

  constructor(code: number, message: string) {
    super(message)
    this.code = code
  }
}

interface Parts {
  readonly store: ObjectStore
  readonly topic: MetadataTopic
  readonly reader: RemoteReader
  readonly inventory: Inventory
  readonly maintenance: SegmentMaintenance
  /** Runs the task while nothing else copies or deletes segments of the partition. */
  readonly exclusively: (partition: Partition, task: (remote: RemoteLog) => Promise<void>) => Promise<void>
}

/**
 * Fills an empty partition with segments from remote storage. The leader first adds any missing segments to
 * the store, and then restarts its log after the last segment in a single step. Followers catch up like any
 * new replica. No existing object is changed.
 */
export class Restorer {
  readonly #host: SegmentMaintenanceHost
  readonly #parts: Parts
  readonly #log: Log
  readonly #restores = new WeakMap<Partition, Restore>()
  #isStopped = false

  constructor(host: SegmentMaintenanceHost, parts: Parts) {
    this.#host = host
    this.#parts = parts
    this.#log = host.log.named('kafka.log.remote.RemoteLogManager')
  }

  stop(): void {
    this.#isStopped = true
  }

  /** Lists the partitions in remote storage of all topics that have had this name. */
  async partitionsOf(topic: string): Promise<RemotePartition[]> {
    const segments = (await listSegments(this.#parts.store, `${topic}-`)).filter(
      segment => segment.topic === topic,
    )
    return [...new Map(segments.map(segment => [folderOf(segment), segment])).values()]
  }

  /**
   * Reads the lineages of a partition from the store alone. `unreadable` has an error message for each
   * segment that is left out.
   */
  async lineagesOf(
    source: RemotePartition,
    accepts: (segment: SegmentName) => boolean = () => true,
  ): Promise<{ lineages: Lineage[]; unreadable: string[] }> {
    const { store, reader } = this.#parts
    const stored = await readSegments(store, (await listSegments(store, folderOf(source))).filter(accepts))
    const { lineages, unreadable } = await findLineages(stored.segments, segment => reader.indexes(segment))
    return { lineages, unreadable: [...stored.unreadable, ...unreadable] }
  }

  /** Starts a restore, or returns the same one if it was started before. */
  restore(partition: Partition, source: RestoreSource): Restore {
    const key = [partition.leaderEpoch, source.topicId, source.leaderEpoch, source.endOffset].join()
    const known = this.#restores.get(partition)
    if (known?.key === key) return known
    const check = this.#guard(partition)
    check()
    let endOffset = -1
    const done = this.#parts.exclusively(partition, async remote => {
      endOffset = await this.#restore(partition, remote, source, { check, restore })
    })
    const restore: Restore = { key, copiedBytes: 0, done: done.then(() => endOffset) }
    restore.done.catch((error: Error) =>
      this.#log.warn(`[${partition.log.name}] The restore failed: ${error.message}`, onlyIfBug(error)),
    )
    this.#restores.set(partition, restore)
    return restore
  }

  /** Lets the next request start over, after a failure has been reported. */
  forget(partition: Partition, restore: Restore): void {
    if (this.#restores.get(partition) === restore) this.#restores.delete(partition)
  }

  #leads(partition: Partition, leaderEpoch: number): boolean {
    return !this.#isStopped && partition.isLeader && partition.leaderEpoch === leaderEpoch
  }

  /** Returns a function that throws unless this broker still leads the partition, and it is still empty. */
  #guard(partition: Partition): () => void {
    const { log, leaderEpoch } = partition
    return () => {
      if (!this.#leads(partition, leaderEpoch) || partition.isCutOff)
        throw new RestoreError(errorCode.NOT_LEADER_OR_FOLLOWER, `The leader of ${log.name} has changed`)
      if (log.config.localRetention == null)
        throw new RestoreError(
          errorCode.INVALID_CONFIG,
          `The topic ${log.topic} needs remote.storage.enable=true`,
        )
      if (log.logEndOffset > 0)
        throw new RestoreError(
          errorCode.POLICY_VIOLATION,
          `${log.name} is not empty: its log end offset is ${log.logEndOffset}`,
        )
    }
  }

  async #restore(
    partition: Partition,
    remote: RemoteLog,
    source: RestoreSource,
    { check, restore }: { check: () => void; restore: Restore },
  ): Promise<number> {
    const { log, leaderEpoch } = partition
    const { id: brokerId, clock, random } = this.#host
    const { topic, reader } = this.#parts
    check()
    const lineage = await this.#lineageFor(partition, remote, source)
    const { added, last } = planRestore(lineage, {
      topic: log.topic,
      topicId: remote.topicId,
      partition: log.partition,
      leaderEpoch,
      brokerId,
      nowMs: clock.wallMs(),
      newId: () => randomUuid(count => random.bytes(count)),
    })
    const segments = added.map(({ segment }) => segment)
    const endOffset = last.endOffset + 1
    let start: Promise<void>
    try {
      check()
      await topic.announce(segments)
      for (const addition of added) await this.#upload(addition, check, restore)
      const { epochs, producers } = await reader.indexes(last)
      check()
      if (!(await topic.advance(segments, 'copied')))
        throw new RestoreError(
          errorCode.NOT_LEADER_OR_FOLLOWER,
          `Another leader of ${log.name} has removed the copies`,
        )
      check()
      // From this call on, the log rejects appends.
      start = log.truncateFullyAndStartAt(endOffset, { startOffset: lineage.startOffset, epochs, producers })
    } catch (error) {
      await this.#rollBack(partition, leaderEpoch, added)
      throw error
    }
    await start
    if (partition.isLeader) log.noteEpoch(partition.leaderEpoch, endOffset)
    partition.advance(clock.monotonicMs())
    partition.wake()
    this.#log.info(
      `[${log.name}] Restored offsets ${lineage.startOffset} to ${endOffset - 1} from ${folderOf({ ...source, partition: log.partition })}`,
    )
    return endOffset
  }

  async #lineageFor(
    { log, leaderEpoch }: Partition,
    remote: RemoteLog,
    source: RestoreSource,
  ): Promise<Lineage> {
    const isInPlace = source.topicId === remote.topicId
    if (isInPlace) await this.#parts.inventory.discover(remote)
    // The leader is about to delete unfinished uploads of its own partition.
    const isUsable = ({ id }: SegmentName) => !isInPlace || remote.stateOf(id) === 'copied'
    const { lineages } = await this.lineagesOf({ ...source, partition: log.partition }, isUsable)
    const lineage = lineages.find(candidate => candidate.leaderEpoch === source.leaderEpoch)
    if (lineage?.endOffset !== source.endOffset)
      throw new RestoreError(
        errorCode.OFFSET_OUT_OF_RANGE,
        `The segments of ${source.topic}-${log.partition} have changed since they were described. Fix: start the restore again`,
      )
    if (isInPlace && lineage.leaderEpoch > leaderEpoch)
      throw new RestoreError(
        errorCode.POLICY_VIOLATION,
        `${log.name} has leader epoch ${leaderEpoch}, but its segments have ${lineage.leaderEpoch}. Fix: restore into a new topic`,
      )
    return lineage
  }

  async #upload({ segment, content }: NewSegment, check: () => void, restore: Restore): Promise<void> {
    check()
    const { batches, indexes } = await content(this.#parts.store)
    await this.#parts.maintenance.upload(segment, { batches: paced(batches, async () => check()), indexes })
    restore.copiedBytes += segment.sizeBytes
  }

  /**
   * Withdraws the segments that a failed restore has added. They have the current leader epoch, so they would
   * be mistaken for copies of the records that producers write next. The withdrawal is therefore retried for
   * as long as that leader epoch lasts.
   */
  async #rollBack(partition: Partition, leaderEpoch: number, added: readonly NewSegment[]): Promise<void> {
    const segments = added.map(({ segment }) => segment)
    do {
      try {
        await this.#parts.topic.advance(segments, 'deleting')
        return
      } catch (error) {
        reportIfBug(error)
        this.#log.warn(
          `[${partition.log.name}] Cannot withdraw the segments of a failed restore: ${(error as Error).message}`,
        )
        await sleep(this.#host.clock, retryBackoffMs)
      }
    } while (this.#leads(partition, leaderEpoch))
  }
}
