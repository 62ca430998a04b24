/**
 * The backup's copy of one partition. The copy is a list of consecutive segments. Each backup extends the
 * list up to that backup's cut (its consistent set of end offsets).
 *
 * Brokers keep compacting while the copy is made. A gap in the newly read records is dangerous in two ways.
 *
 * 1. The missing record may have been replaced by a record after the cut. The copy would then lack a key that
 *    existed at the cut. A round that meets a gap is therefore incomplete, and the backup takes a later cut.
 *
 * 2. The missing record may have been a tombstone, or a transaction marker, for a record that was copied
 *    earlier:
 *
 *        log, earlier    a=1  b=1
 *        log, later           b=1  (a=null has expired)  c=1
 *        copy            a=1  b=1                        c=1      a restore would bring back the key a
 *
 *    Unless tombstones.ts proves that nothing can have expired, the copy is reconciled with the log.
 *    Compaction removes a record no later than its tombstone. The segments are therefore read again from the
 *    newest to the oldest, all from one replica. If a deleted record is still in the log when it is read, its
 *    tombstone was still there when the newer segments were read. Only the segments that have changed are
 *    stored again.
 *
 * Invariant: after a complete round, a consumer of the copy reaches the same state as a consumer of the log
 * up to the cut.
 */
import type { RemotePartition } from '@vivarium/log-storage'
import { assert, type Semaphore } from '@vivarium/platform'
import type { OffsetRange } from '../batches.ts'
import type { Connections } from '../connections.ts'
import { DeletedTopicError } from '../leaders.ts'
import {
  type SavedPartition,
  type SavedSegment,
  type SavedTopic,
  segmentBytes,
  sizeOf,
} from '../repository/format.ts'
import type { Generation } from '../repository/generation.ts'
import { type CutTopic, isCompacted } from './cut.ts'
import { fetchBytes, LogReader, OffsetGoneError } from './log-reader.ts'
import { SegmentChain } from './segment-chain.ts'
import { SegmentDraft } from './segment-draft.ts'
import { mayHaveExpired, type RetentionAtCut } from './tombstones.ts'

/**
 * The number of bytes by which a stored segment may grow when its offset range is read again. A segment can
 * grow if the second read goes to a replica that has compacted less.
 */
const maxGrowthBytes = 2 * segmentBytes

export interface Round {
  readonly topic: CutTopic
  readonly timeMs: number
  /** Size of the partition on a broker's disk; null if no broker has reported it. */
  readonly localBytes: number | null
  readonly worker: number
  /** Limits how many partition copies may buffer more than one fetch response in memory at the same time. */
  readonly largeCopies: Semaphore
  onBytes(count: number): void
}

/**
 * The state of one copy round for one partition, including the offset range to copy and the partition's
 * leader epoch.
 */
interface Pass extends Round, OffsetRange {
  readonly leaderEpoch: number
  readonly reader: LogReader
}

/**
 * Thrown when a partition's existing backup data cannot be extended, so that the partition must be copied
 * from scratch. The message gives the reason.
 */
class UnusableCopyError extends Error {}

export class PartitionCopy {
  readonly chain: SegmentChain
  readonly #connections: Connections
  readonly #generation: Generation
  readonly #source: RemotePartition
  /**
   * The offset range that has been copied so far. It can extend beyond the last stored record, because
   * compaction may have removed the records at its end.
   */
  #copied: OffsetRange = { startOffset: 0, endOffset: 0 }
  /**
   * The time of the cut that ended at `#copied.endOffset`, and the topic's `delete.retention.ms` at that
   * time. All records that are not copied yet were written after that cut.
   */
  #retention: RetentionAtCut | null = null
  /**
   * Set when the copy finds offsets that compaction has removed. If an expired tombstone was among them, the
   * backup may still hold a deleted key. Reset to null once the backup is known to hold no such key. `since`
   * is the value that `#retention` had before the removed records were written, or null if that value is
   * unknown.
   */
  #openGap: { since: RetentionAtCut | null } | null = null

  constructor(connections: Connections, generation: Generation, source: RemotePartition) {
    this.#connections = connections
    this.#generation = generation
    this.#source = source
    this.chain = new SegmentChain(connections.repository, generation, source)
  }

  /** Continues from the partition's data in the previous backup, which was taken at `timeMs`. */
  continueFrom(saved: SavedPartition, topic: SavedTopic, timeMs: number): void {
    this.chain.replace(saved)
    this.#copied = saved
    if (topic.tombstones !== undefined) this.#retention = { ...topic.tombstones, timeMs }
    // Backups in format version 1 may have missed tombstones, so compare their data with the log again before
    // reusing it.
    else if (isCompacted(topic)) this.#openGap = { since: null }
  }

  restart(reason: string): void {
    const { topic, partition } = this.#source
    this.#connections.reporter.warn(`${topic}-${partition} is copied in full again, because ${reason}`)
    this.chain.replace({ pages: [], segments: [] })
    this.#copied = { startOffset: 0, endOffset: 0 }
    this.#retention = null
    this.#openGap = null
  }

  /**
   * Copies the partition's records up to the round's end offset. Returns false if another round is needed to
   * make the copy consistent, for example because records were removed in the meantime.
   */
  async extend(round: Round): Promise<boolean> {
    const { topic, timeMs, worker } = round
    const bounds = topic.partitions[this.#source.partition]!
    const source = { ...this.#source, logStartOffset: bounds.startOffset, isCompacted: isCompacted(topic) }
    const pass = { ...round, ...bounds, reader: new LogReader(this.#connections, source, worker) }
    const retention = { ...topic.tombstones, timeMs }
    try {
      await this.#dropOutdated(pass)
      await this.#adoptLeftovers(pass)
      // Forget an offset gap from an earlier round if no tombstone in it can have expired by the start of
      // this round. Do this before copying: a gap that this round finds may have appeared after the round's
      // start, so only the next round can judge it.
      if (this.#openGap !== null && !mayHaveExpired(this.#openGap.since, retention)) this.#openGap = null
      const mustReconcile = this.#openGap !== null
      const hadNoGap = await this.#copyNewRecords(pass)
      this.#copied = bounds
      this.#retention = retention
      const wasUpToDate = !mustReconcile || (await this.#reconcile(pass))
      const isComplete = hadNoGap && wasUpToDate
      assert(!isComplete || this.#openGap === null, 'a complete copy has no unexplained gap')
      return isComplete
    } catch (error) {
      if (error instanceof UnusableCopyError) this.restart(error.message)
      else if (!(error instanceof DeletedTopicError || error instanceof OffsetGoneError)) throw error
      return false
    }
  }

  async #dropOutdated(pass: Pass): Promise<void> {
    const { topic, startOffset, localBytes } = pass
    if (!(await this.chain.dropBefore(startOffset))) return this.restart('the last backup lacks a part of it')
    const { last } = this.chain
    if (last === undefined) return
    if (this.#copied.startOffset > startOffset) this.restart('the last backup lacks a part of it')
    else if (!(await isInLog(last, pass))) this.restart('its log was truncated')
    else if (
      isCompacted(topic) &&
      localBytes !== null &&
      sizeOf([this.chain]) > 2 * localBytes + segmentBytes
    )
      this.restart('compaction has removed most of its records')
  }

  /**
   * Reuses the segments that an interrupted backup run has stored. A segment is reused only if it continues
   * this partition's segment list without a gap.
   */
  async #adoptLeftovers(pass: Pass): Promise<void> {
    for (const segment of this.#generation.takeLeftovers(this.#source)) {
      const { last } = this.chain
      const isNext =
        last === undefined
          ? segment.startOffset <= pass.startOffset && pass.startOffset < segment.endOffset
          : segment.startOffset === last.endOffset
      if (!isNext || !(await isInLog(segment, pass))) continue
      if (segment.hasGaps)
        this.#noteGap(segment.startOffset < this.#copied.endOffset ? null : this.#retention)
      this.#append(segment, pass)
    }
  }

  #append(segment: SavedSegment, { startOffset }: Pass): void {
    // Record the start offset now, because the next round needs it even if this round ends early.
    this.#copied = { startOffset, endOffset: this.#copied.endOffset }
    this.chain.append(segment)
  }

  #noteGap(since: RetentionAtCut | null): void {
    if (this.#openGap === null || since === null) this.#openGap = { since }
  }

  /**
   * Copies the records that are not in the backup yet. Returns false if it finds an offset gap, which means
   * that compaction has removed records before they were copied.
   */
  async #copyNewRecords(pass: Pass): Promise<boolean> {
    const { endOffset } = pass
    const knownEndOffset = this.#copied.endOffset
    let draft = new SegmentDraft(this.chain.last?.endOffset ?? pass.startOffset)
    let position = draft.position
    let hadNoGap = true
    const copyChunk = async () => {
      const { bytes, batches } = await this.#readInto(draft, endOffset, fetchBytes, pass)
      position = draft.position
      // After a switch of replicas, records can appear in a range that an earlier round found empty, because
      // the new replica may have compacted less.
      const hasOldRecords = batches.length > 0 && batches[0]!.startOffset < knownEndOffset
      if (hasOldRecords || draft.lastGapEndOffset > knownEndOffset) {
        hadNoGap = false
        this.#noteGap(hasOldRecords ? null : this.#retention)
      }
      pass.onBytes(bytes.length)
      await this.#connections.throttle.take(bytes.length)
      if (draft.sizeBytes === 0 || (position < endOffset && draft.sizeBytes < segmentBytes)) return
      this.#append(await this.#store(draft), pass)
      draft = new SegmentDraft(position)
    }
    const copyRest = async () => {
      while (position < endOffset) await copyChunk()
    }
    while (position < endOffset && draft.sizeBytes < fetchBytes / 2 && draft.pieces.length < 4)
      await copyChunk()
    if (position < endOffset) await pass.largeCopies.run(copyRest)
    return hadNoGap
  }

  /**
   * Compares the stored segments with the log, and drops from the segments any records that compaction has
   * since removed from the log. Returns true if nothing had to change and all reads came from one replica.
   */
  async #reconcile(pass: Pass): Promise<boolean> {
    const segments = await this.chain.readAll()
    if (segments === null) throw new UnusableCopyError('the last backup lacks a part of it')
    const { replicaChanges } = pass.reader
    const reconciled: SavedSegment[] = []
    let wasUpToDate = true
    for (const [index, segment] of [...segments.entries()].reverse()) {
      // Extend each segment's range back to the end of the previous segment, so that the offsets between
      // segments are compared too.
      const range = {
        startOffset: segments[index - 1]?.endOffset ?? pass.startOffset,
        endOffset: index === segments.length - 1 ? pass.endOffset : segment.endOffset,
      }
      const refresh = () => this.#refresh(segment, range, pass)
      const current = await (segment.sizeBytes > fetchBytes ? pass.largeCopies.run(refresh) : refresh())
      if (current !== segment) wasUpToDate = false
      if (current !== null) reconciled.push(current)
    }
    if (!wasUpToDate) this.chain.replace({ pages: [], segments: reconciled.reverse() })
    const isFromOneReplica = pass.reader.replicaChanges === replicaChanges
    this.#openGap = isFromOneReplica ? null : { since: null }
    return wasUpToDate && isFromOneReplica
  }

  /**
   * Reads an offset range again and returns a segment with its current content, or null if the range is
   * empty. Compaction can run between two fetches, so the range is read until two consecutive results are
   * identical.
   */
  async #refresh(segment: SavedSegment, range: OffsetRange, pass: Pass): Promise<SavedSegment | null> {
    const maxBytes = Math.min(fetchBytes, 2 * segment.sizeBytes)
    let readBytes = 0
    for (let earlierId = segment.id; ; ) {
      const draft = new SegmentDraft(range.startOffset)
      while (draft.position < range.endOffset) {
        await this.#readInto(draft, range.endOffset, maxBytes, pass)
        if (draft.sizeBytes > segment.sizeBytes + maxGrowthBytes)
          throw new UnusableCopyError('its new leader has compacted it less than the earlier leader')
      }
      readBytes += draft.sizeBytes
      const { id } = draft.describe()
      if (id !== earlierId && draft.sizeBytes > 0) {
        earlierId = id
        continue
      }
      await this.#connections.throttle.take(readBytes)
      if (id === segment.id) return segment
      pass.onBytes(draft.sizeBytes)
      return draft.sizeBytes === 0 ? null : this.#store(draft)
    }
  }

  async #readInto(draft: SegmentDraft, endOffset: number, maxBytes: number, { reader, leaderEpoch }: Pass) {
    const chunk = await reader.read({ startOffset: draft.position, endOffset }, maxBytes)
    if (chunk.batches.some(batch => batch.leaderEpoch > leaderEpoch || batch.endOffset > endOffset))
      throw new UnusableCopyError('its log was truncated')
    if (chunk.batches.length === 0) draft.skipTo(endOffset)
    else draft.add(chunk.bytes, chunk.batches)
    return chunk
  }

  #store(draft: SegmentDraft): Promise<SavedSegment> {
    return this.#generation.storeSegment(this.#source, draft.describe(), draft.pieces)
  }
}

async function isInLog(segment: SavedSegment, { endOffset, leaderEpoch, reader }: Pass): Promise<boolean> {
  if (segment.endOffset > endOffset) return false
  return segment.leaderEpoch === leaderEpoch || reader.isInLog(segment)
}
