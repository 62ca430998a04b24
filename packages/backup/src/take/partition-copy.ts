import { KafkaError } from '@vivarium/kafka-client'
import { BatchCursor, errorCode, fetch, offsetForLeaderEpoch } from '@vivarium/kafka-protocol'
import { type EpochStart, type RemotePartition, storeSegment } from '@vivarium/log-storage'
import { contentOf, epochIndex } from '@vivarium/log-storage/internal'
import { BackupError } from '../backup-error.ts'
import { atLeader, checked, DeletedTopicError } from '../common.ts'
import type { Connections } from '../connections.ts'
import { type SavedSegment, sizeOf } from '../repository/format.ts'
import { digestOf, objectsOf } from '../repository/repository.ts'
import type { CutTopic } from './cut.ts'

/** A segment is held in memory until it is stored, and is the most that a kill loses. */
const segmentBytes = 8 * 1024 * 1024
const fetchBytes = 1024 * 1024
const empty = Buffer.alloc(0)

interface Round {
  readonly topic: CutTopic
  readonly timeMs: number
  /** Size of the partition on a broker's disk. */
  readonly localBytes: number
  readonly worker: number
  onBytes(count: number): void
}

/** The copy of one partition: consecutive segments, which each backup extends. */
export class PartitionCopy {
  segments: SavedSegment[] = []
  /** End of the last cut that was copied. Compaction may have removed the records between the last segment and this. */
  copiedTo = 0
  readonly #connections: Connections
  readonly #source: RemotePartition
  readonly #name: string
  /** The names of all objects in the repository's `segments`. */
  readonly #stored: Set<string>

  constructor(connections: Connections, source: RemotePartition, stored: Set<string>) {
    this.#connections = connections
    this.#source = source
    this.#name = `${source.topic}-${source.partition}`
    this.#stored = stored
  }

  /**
   * Copies the records up to a cut. Returns false if some of them were gone: compaction or DeleteRecords may have removed them because
   * of something that happened after the cut, so only a later cut is consistent.
   */
  async extend(round: Round): Promise<boolean> {
    try {
      await this.#dropOutdated(round)
      return await this.#copy(round)
    } catch (error) {
      if (error instanceof DeletedTopicError) return false
      throw error
    }
  }

  #restart(reason: string): false {
    this.#connections.reporter.warn(`${this.#name} is copied in full again, because ${reason}`)
    this.segments = []
    this.copiedTo = 0
    return false
  }

  #isStored(segment: SavedSegment): boolean {
    return objectsOf({ ...this.#source, ...segment }).every(name => this.#stored.has(name))
  }

  async #dropOutdated({ topic, localBytes }: Round): Promise<void> {
    const { startOffset, endOffset, leaderEpoch } = topic.partitions[this.#source.partition]!
    this.segments = this.segments.filter(segment => segment.endOffset > startOffset)
    const last = this.segments.at(-1)
    if (last === undefined) return
    if (this.segments[0]!.startOffset > startOffset || !this.segments.every(one => this.#isStored(one)))
      this.#restart('the last backup lacks a part of it')
    else if (last.endOffset > endOffset || (last.leaderEpoch !== leaderEpoch && !(await this.#isInLog(last))))
      this.#restart('its log was truncated')
    else if (isCompacted(topic) && sizeOf([this]) > 2 * localBytes + segmentBytes)
      this.#restart('compaction has removed most of its records')
  }

  async #isInLog({ leaderEpoch, endOffset }: SavedSegment): Promise<boolean> {
    // Records from before Kafka 0.11 have no leader epoch.
    if (leaderEpoch < 0) return true
    const { cluster } = this.#connections
    const { topic, partition } = this.#source
    const topics = [{ topic, partitions: [{ partition, currentLeaderEpoch: -1, leaderEpoch }] }]
    return atLeader(cluster, this.#source, async leader => {
      const answer = await cluster.broker(leader, offsetForLeaderEpoch, { replicaId: -1, topics })
      const end = checked(answer.topics[0]!.partitions[0]!, `Checking ${this.#name}`)
      return end.leaderEpoch === leaderEpoch && end.endOffset >= endOffset
    })
  }

  async #copy(round: Round): Promise<boolean> {
    const { topic } = round
    const { startOffset, endOffset, leaderEpoch } = topic.partitions[this.#source.partition]!
    const last = this.segments.at(-1)
    // A tombstone or transaction marker for a record in the earlier segments stays in the log at least until then.
    const safeUntilMs =
      (last?.createdMs ?? Number.POSITIVE_INFINITY) + Number(topic.retention['delete.retention.ms'])
    let position = last?.endOffset ?? startOffset
    let pending: Buffer[] = []
    let isWhole = true
    while (position < endOffset) {
      const bytes = await this.#fetch(position, round)
      if (bytes === null) return false
      const batch = new BatchCursor(bytes)
      let sizeBytes = 0
      let hasGap = false
      for (; batch.next() && batch.baseOffset < endOffset; sizeBytes = batch.position) {
        if (batch.partitionLeaderEpoch > leaderEpoch) return this.#restart('its log was truncated')
        hasGap ||=
          batch.baseOffset > Math.max(position, this.copiedTo) || batch.recordCount <= batch.lastOffsetDelta
        position = batch.lastOffset + 1
      }
      if (sizeBytes > 0) pending.push(bytes.subarray(0, sizeBytes))
      else [position, hasGap] = [endOffset, endOffset > this.copiedTo]
      if (hasGap && this.#connections.cluster.clock.wallMs() >= safeUntilMs)
        return this.#restart('its last copy is older than delete.retention.ms')
      isWhole &&= !hasGap
      round.onBytes(sizeBytes)
      await this.#connections.throttle.take(sizeBytes)
      if (position < endOffset && contentOf(...pending).sizeBytes < segmentBytes) continue
      if (pending.length > 0)
        await this.#store(pending, this.segments.at(-1)?.endOffset ?? startOffset, round.timeMs)
      pending = []
    }
    this.copiedTo = endOffset
    return isWhole
  }

  /** Returns null if the offset is no longer in the log, and no bytes if compaction has removed all that follows. */
  #fetch(fetchOffset: number, round: Round): Promise<Buffer | null> {
    const { cluster } = this.#connections
    const { topic, topicId, partition } = this.#source
    const topics = [
      { topic, topicId, partitions: [{ partition, fetchOffset, partitionMaxBytes: fetchBytes }] },
    ]
    const request = {
      replicaId: -1,
      maxWaitMs: 500,
      minBytes: 1,
      maxBytes: fetchBytes,
      sessionEpoch: -1,
      topics,
    }
    return atLeader(cluster, this.#source, async leader => {
      if (cluster.known(topic)?.topicId !== topicId) return null
      const answer = await cluster.broker(leader, fetch, request, {
        lane: `fetch ${round.worker}`,
        versions: [4, 13],
      })
      const part = checked(answer, `Reading ${this.#name}`).responses[0]?.partitions[0]
      if (part?.errorCode === errorCode.OFFSET_OUT_OF_RANGE) return null
      const bytes = (part && checked(part, `Reading ${this.#name}`).records) ?? empty
      if (new BatchCursor(bytes).next()) return bytes
      const isServed =
        answer.throttleTimeMs === 0 &&
        (part?.highWatermark ?? 0) >= round.topic.partitions[partition]!.endOffset
      if (isServed && isCompacted(round.topic)) return empty
      throw new KafkaError(`${this.#name} returns no records at offset ${fetchOffset}`, { isRetriable: true })
    })
  }

  async #store(pieces: readonly Buffer[], startOffset: number, createdMs: number): Promise<void> {
    const batches = contentOf(...pieces)
    const { epochs, ...summary } = summarize(pieces, this.#name)
    const segment = {
      id: digestOf(...pieces),
      startOffset,
      sizeBytes: batches.sizeBytes,
      createdMs,
      ...summary,
    }
    const remote = { ...this.#source, ...segment, endOffset: segment.endOffset - 1, epochs, brokerId: -1 }
    // Brokers build the other indexes when they append the batches.
    const indexes = {
      offset: empty,
      timestamp: empty,
      producerSnapshot: empty,
      leaderEpoch: epochIndex(epochs),
      transaction: null,
    }
    if (!this.#isStored(segment))
      await storeSegment(this.#connections.repository.segments, remote, { batches, indexes }, segmentBytes)
    for (const name of objectsOf(remote)) this.#stored.add(name)
    this.segments.push(segment)
  }
}

const isCompacted = ({ retention }: CutTopic) => retention['cleanup.policy']!.includes('compact')

/** Validates batches, and describes them for a manifest. */
function summarize(pieces: readonly Buffer[], where: string) {
  const summary = { epochs: [] as EpochStart[], endOffset: 0, leaderEpoch: -1, maxTimestampMs: -1 }
  for (const batch of pieces.map(piece => new BatchCursor(piece)))
    while (batch.next()) {
      try {
        batch.validate()
      } catch (error) {
        throw new BackupError(
          `${where} is corrupt at offset ${batch.baseOffset}: ${(error as Error).message}`,
        )
      }
      const epoch = Math.max(0, batch.partitionLeaderEpoch)
      if (summary.epochs.at(-1)?.epoch !== epoch)
        summary.epochs.push({ epoch, startOffset: batch.baseOffset })
      summary.endOffset = batch.lastOffset + 1
      summary.leaderEpoch = batch.partitionLeaderEpoch
      summary.maxTimestampMs = Math.min(
        Math.max(summary.maxTimestampMs, batch.maxTimestampMs),
        Number.MAX_SAFE_INTEGER,
      )
    }
  return summary
}
