/**
 * Rewrites the damaged segments of one log from their intact batches and from other copies.
 *
 * Truncating at the first bad batch would discard the good batches after it, which may be the last copy.
 * Instead, the repairer keeps every intact part, and asks its sources only for the missing offsets. It writes
 * a new segment with new indexes, and swaps that in as compaction does.
 *
 * Invariants:
 * - A copied batch is used only if its leader epoch matches this log's epoch at that offset, or if the source
 *   knows that the batch is committed. Any other batch may belong to a truncated history.
 * - The old segment is replaced only after the new segment is synced, so a crash leaves one of the two.
 * - If no source can supply a copy of a damaged range, the range stays marked as damaged until an operator
 *   skips it. Such a range never looks like a gap that compaction has left.
 */
import { BatchCursor, batchHeaderBytes } from '@vivarium/kafka-protocol'
import type { AppendableLog, LogInternals } from '../appendable-log.ts'
import { LeaderEpochs } from '../leader-epochs.ts'
import {
  loadProducers,
  readSnapshot,
  removeSnapshotsAfter,
  storeSnapshot,
} from '../producers/producer-snapshots.ts'
import { ProducerState } from '../producers/producer-state.ts'
import type { AbortedTransaction } from '../segments/aborted-transactions.ts'
import { emptyBatch } from '../segments/batch-rewrite.ts'
import { SegmentFiles } from '../segments/segment-files.ts'
import { SegmentInfo } from '../segments/segment-info.ts'
import { batchesWithin, type Damage, isReadable, type LogVerifier } from './log-verifier.ts'
import { readAt } from './raw-segment.ts'
import { fitsEpoch, isFlawed, type OffsetRange, type SegmentPart } from './survey.ts'

export interface RepairSources {
  /**
   * Requests an offset range from each source in turn, and yields the responses.
   * - `records` holds all batches up to `nextOffset`, or is null if the source lacks those batches.
   * - `isCommitted` means that the batches are known to be committed, so they can be used even if they
   *   contradict this log's leader epoch checkpoint.
   */
  copiesOf(
    range: OffsetRange,
  ): AsyncIterable<{ records: Buffer | null; nextOffset: number; isCommitted: boolean }>
  /** Whether every repair source has responded. */
  haveAllResponded: boolean
  /**
   * Whether the deadline for responses has passed, so that the repair may proceed without the remaining
   * sources.
   */
  isOverdue: boolean
  /** An offset range that an operator has declared lost, and that the repair may skip. */
  skipped?: OffsetRange | undefined
}

/** An offset range of the repaired segment, with its batches and where they came from. */
interface Piece extends OffsetRange {
  origin: 'local' | 'copy' | 'skipped' | 'gap' | 'lost'
  records: Buffer
}

const noRecords = Buffer.alloc(0)
const keptPieceBytes = 1024 * 1024

// These narrow types list everything that the repairer may access in the log and its collaborators.
type Log = Pick<
  AppendableLog,
  | 'cleanedTo'
  | 'config'
  | 'expiredTombstones'
  | 'highWatermark'
  | 'isOpen'
  | 'leaderEpochs'
  | 'logEndOffset'
  | 'logStartOffset'
  | 'name'
  | 'producers'
  | 'reserve'
  | 'segments'
>
type Internals = Pick<
  LogInternals,
  | 'catalogue'
  | 'context'
  | 'files'
  | 'isUsable'
  | 'lacksProducers'
  | 'noteEpochChange'
  | 'roll'
  | 'storeEpochs'
  | 'upkeep'
>
type Verifier = Pick<
  LogVerifier,
  'damage' | 'excused' | 'findsDamage' | 'isCompacted' | 'noteDamage' | 'readPart' | 'verify'
>

export class LogRepairer {
  readonly #log: Log
  readonly #internals: Internals
  readonly #verifier: Verifier
  /**
   * The producer state at the end of the last repaired segment. It is cached so that repairing the next
   * segment does not have to replay the log.
   */
  #replayed: { nextOffset: number; producers: ProducerState } | null = null

  constructor(log: Log, internals: Internals, verifier: Verifier) {
    this.#log = log
    this.#internals = internals
    this.#verifier = verifier
  }

  /**
   * Rebuilds the producer state from snapshots and segments. If the replay reaches a damaged segment, the
   * state stays incomplete until that segment is repaired.
   */
  async reloadProducers(): Promise<void> {
    const { location } = this.#internals.files
    const snapshots = await removeSnapshotsAfter(location, this.#log.logEndOffset)
    const options = {
      log: this.#internals.context.log,
      rebuilt: [],
      snapshots,
      damaged: this.#verifier.damage,
    }
    this.awaitRepairFrom(
      (await loadProducers(location, this.#log.producers, this.#internals.files.all(), options)).stoppedAt,
    )
  }

  /**
   * Marks `first` and all later segments for repair. Their transaction indexes and snapshots depend on the
   * producer state, which is unknown from `first` on.
   */
  awaitRepairFrom(first: SegmentInfo | undefined): void {
    const isRepairable = first !== undefined && this.#internals.context.scrubbing !== undefined
    for (const info of isRepairable ? this.#log.segments.slice(this.#log.segments.indexOf(first)) : [])
      if (info.sizeBytes > 0 && !this.#verifier.damage.has(info))
        this.#verifier.noteDamage(info, { parts: [], blocksReads: true })
    this.#internals.lacksProducers = isRepairable
  }

  /** Tries to repair each damaged segment. Resolves to the number of segments that were fully repaired. */
  async repairSegments(sources: RepairSources): Promise<number> {
    let repaired = 0
    this.#replayed = null
    for (const info of this.#log.segments) {
      if (!this.#verifier.damage.has(info) || !this.#internals.isUsable) continue
      if (info === this.#internals.catalogue.active) this.#internals.roll(this.#log.logEndOffset)
      await this.#internals.upkeep.idle()
      if (this.#verifier.damage.get(info)?.parts.at(-1)?.nextOffset !== info.nextOffset)
        await this.#verifier.verify(info)
      const damage = this.#verifier.damage.get(info)
      if (damage !== undefined && (await this.#repair(this.#internals.files.get(info)!, damage, sources)))
        repaired++
    }
    if (this.#internals.lacksProducers && this.#verifier.damage.size === 0 && this.#internals.isUsable)
      await this.#internals.upkeep.run(() => this.reloadProducers())
    return repaired
  }

  async #repair(files: SegmentFiles, damage: Damage, sources: RepairSources): Promise<boolean> {
    const flawed = damage.parts.filter(isFlawed)
    // First check which ranges the sources can supply, because rewriting the segment is slow, and is
    // pointless if no source has any of the missing batches.
    const lost: OffsetRange[] = []
    let copiedBytes = 0
    let isIncomplete = false
    for await (const { origin, records, ...range } of this.#pieces(files, flawed, sources)) {
      if (origin === 'copy' || origin === 'skipped') copiedBytes += records.length
      else isIncomplete = true
      if (origin === 'lost')
        lost.push({
          ...range,
          offset: lost.at(-1)?.nextOffset === range.offset ? lost.pop()!.offset : range.offset,
        })
    }
    if (isIncomplete && !sources.haveAllResponded && !sources.isOverdue) return false
    if (lost.length > 0) damage.lost = lost
    if (lost.length > 0 && copiedBytes === 0 && !damage.blocksReads) return false
    if ((this.#log.reserve?.freeBytes ?? Number.POSITIVE_INFINITY) < files.info.sizeBytes + copiedBytes)
      throw new Error('the disk has no space for a repaired copy of the segment')
    const damaged = flawed.filter(({ kind }) => kind === 'damaged')
    const info = await this.#rewrite(files, damage.parts, sources)
    if (info === null) return false
    const left = (await this.#verifier.verify(info)).filter(isFlawed)
    if (lost.length > 0 && left.length > 0) this.#verifier.damage.get(info)!.lost = lost
    if (left.some(({ kind }) => kind === 'damaged')) return false
    if (left.length > 0) this.#verifier.excused.add(info)
    this.#verifier.damage.delete(info)
    const ranges = flawed
      .slice(0, 10)
      .map(({ offset, nextOffset }) => `offsets ${offset} to ${nextOffset - 1}, `)
    this.#internals.context.log.info(
      `Repaired segment ${info.baseOffset} of ${this.#log.name}: ${ranges.join('')}indexes`,
    )
    const damagedBytes = damaged.reduce((sum, { position, end }) => sum + end - position, 0)
    if (
      damaged.length > 0 &&
      copiedBytes !== damagedBytes &&
      this.#log.config.cleanupPolicy.includes('compact')
    )
      await this.#copyAllAgain()
    return true
  }

  /**
   * Marks all closed segments to be copied again, because the repair source has compacted its log
   * differently. Mixing data from both logs could leave a record without the tombstone or abort marker that
   * cancels it.
   */
  async #copyAllAgain(): Promise<void> {
    await this.#log.expiredTombstones.raiseTo(
      Math.min(this.#internals.catalogue.active.baseOffset, this.#log.highWatermark),
    )
    this.#log.cleanedTo = 0
    await this.#internals.context.saveCleanedOffsets()
    for (const info of this.#log.segments.slice(0, -1)) {
      const parts = (await this.#verifier.verify(info)).map(
        (part): SegmentPart => (isFlawed(part) ? part : { ...part, kind: 'doubtful' }),
      )
      if (parts.length > 0) this.#verifier.noteDamage(info, { parts, blocksReads: false })
    }
  }

  async *#pieces(
    files: SegmentFiles,
    parts: readonly SegmentPart[],
    sources: RepairSources,
  ): AsyncGenerator<Piece> {
    for (const part of parts)
      for (let { offset } = part; offset < part.nextOffset; ) {
        const piece = await this.#piece(files, part, offset, sources)
        yield piece
        offset = piece.nextOffset
      }
  }

  async #piece(
    files: SegmentFiles,
    part: SegmentPart,
    offset: number,
    sources: RepairSources,
  ): Promise<Piece> {
    const range = { offset, nextOffset: part.nextOffset }
    let committed: Piece | undefined
    for await (const copy of isFlawed(part) ? sources.copiesOf({ ...range }) : []) {
      const nextOffset = Math.min(copy.nextOffset, part.nextOffset)
      const found = copy.records && batchesWithin(copy.records, { offset, nextOffset })
      if (found && found.nextOffset > offset) {
        const piece: Piece = { origin: 'copy', offset, nextOffset: found.nextOffset, records: found.records }
        if (matches(piece, at => this.#log.leaderEpochs.epochOf(at))) return piece
        if (copy.isCommitted && matches(piece, () => -1)) committed ??= piece
      }
      if (nextOffset > offset) range.nextOffset = Math.min(range.nextOffset, nextOffset)
    }
    if (committed !== undefined && (sources.haveAllResponded || sources.isOverdue)) return committed
    if (this.#internals.files.get(files.info) === undefined || !this.#log.isOpen)
      throw new Error('the segment is gone')
    if (isReadable(part)) {
      const found = await this.#verifier.readPart(files, part, { offset, nextOffset: part.nextOffset })
      if (found === null) throw new Error('further damage has appeared in the segment during its repair')
      return { origin: 'local', offset, nextOffset: part.nextOffset, records: found.records }
    }
    const { skipped, haveAllResponded } = sources
    if (skipped !== undefined && skipped.offset <= offset && range.nextOffset <= skipped.nextOffset)
      return {
        origin: 'skipped',
        ...range,
        records: emptyBatch(offset, range.nextOffset, this.#log.leaderEpochs.epochOf(offset)),
      }
    const isGap =
      range.nextOffset <= this.#log.logStartOffset || (part.kind === 'doubtful' && haveAllResponded)
    return { origin: isGap ? 'gap' : 'lost', ...range, records: noRecords }
  }

  /**
   * Saves the damaged bytes in a sparse `.damaged` file, at their original positions, so that an operator can
   * inspect them.
   */
  async #saveDamagedBytes(files: SegmentFiles, parts: readonly SegmentPart[]): Promise<void> {
    if (parts.length === 0) return
    const { disk, clock } = this.#internals.context
    const kept = await disk.open(files.path(`${clock.wallMs()}.damaged`), 'append-or-create')
    try {
      for (const { position, end } of parts)
        for (let at = position; at < end; at += keptPieceBytes)
          await kept.write([await readAt(files, at, Math.min(end, at + keptPieceBytes))], at)
      await kept.sync()
    } finally {
      await kept.close()
    }
  }

  /**
   * Writes the repaired segment and swaps it in. Resolves to null if an earlier segment must be repaired
   * first, or if the old segment has been removed in the meantime.
   */
  async #rewrite(
    old: SegmentFiles,
    parts: readonly SegmentPart[],
    sources: RepairSources,
  ): Promise<SegmentInfo | null> {
    const { baseOffset, nextOffset } = old.info
    const { location } = this.#internals.files
    const producers = await this.#producersBefore(old.info)
    if (producers === null) return null
    const epochs = new LeaderEpochs()
    const files = new SegmentFiles({ ...location, suffix: '.cleaned' }, new SegmentInfo(baseOffset, 0), {
      isNew: true,
    })
    let isWhole = this.#verifier.damage
      .keys()
      .every(other => other.baseOffset >= baseOffset || !this.#internals.lacksProducers)
    await files.delete()
    try {
      for await (const piece of this.#pieces(old, parts, sources)) {
        for (const batch = new BatchCursor(piece.records); batch.next(); ) {
          files.append(batch)
          epochs.observe(batch.partitionLeaderEpoch, batch.baseOffset)
          const aborted = producers.update(batch)
          if (aborted !== null) files.noteAborted(aborted)
        }
        await files.write([piece.records], piece.records.length, piece.nextOffset)
        if (piece.origin !== 'local' && piece.origin !== 'copy') await this.#noteMissing(piece, old, files)
        if (piece.origin === 'lost') isWhole = false
      }
      await this.#saveDamagedBytes(
        old,
        parts.filter(({ kind }) => kind === 'damaged'),
      )
      await files.settle()
      await files.sync()
    } catch (error) {
      await files.delete()
      throw error
    } finally {
      await files.close()
    }
    return this.#internals.upkeep.run(async () => {
      const info = this.#log.isOpen
        ? await this.#internals.files.replace(this.#internals.catalogue, [old.info], 0)
        : null
      if (info === null) return null
      // Mark the new segment as damaged until it has been verified, so that readers wait.
      this.#verifier.damage.set(info, { parts: [], blocksReads: false })
      if (!isWhole) return info
      this.#replayed = { nextOffset, producers }
      if (typeof (await readSnapshot(location, nextOffset)) === 'string')
        await storeSnapshot(location, nextOffset, producers)
      this.#log.leaderEpochs.correct(epochs.entries, nextOffset)
      this.#log.leaderEpochs.truncateFromStart(this.#log.logStartOffset)
      this.#internals.noteEpochChange(this.#log.logEndOffset)
      await this.#internals.storeEpochs()
      return info
    })
  }

  async #noteMissing(
    { origin, offset, nextOffset }: Piece,
    old: SegmentFiles,
    files: SegmentFiles,
  ): Promise<void> {
    // Carry over the transaction index entries of the missing range, so that aborted records stay hidden even
    // though their abort marker is lost.
    const aborted: AbortedTransaction[] = []
    if (!this.#verifier.damage.get(old.info)?.blocksReads)
      await old.collectAborted(offset, nextOffset, aborted)
    for (const transaction of aborted) if (transaction.lastOffset < nextOffset) files.noteAborted(transaction)
    if (origin !== 'lost')
      return this.#internals.context.log.warn(
        `Skipping offsets ${offset} to ${nextOffset - 1} of ${this.#log.name}: no replica has them`,
      )
    // Write zero bytes in place of the lost batches, so that later verifications still see damage rather than
    // a compaction gap.
    files.info.sizeBytes += batchHeaderBytes
    await files.write([Buffer.alloc(batchHeaderBytes)], batchHeaderBytes, nextOffset)
  }

  /**
   * Rebuilds the producer state at the start of a segment. Resolves to null if an earlier segment must be
   * repaired first.
   */
  async #producersBefore(info: SegmentInfo): Promise<ProducerState | null> {
    const replayed = this.#replayed
    this.#replayed = null
    if (replayed?.nextOffset === info.baseOffset) return replayed.producers
    const earlier = this.#log.segments.slice(0, this.#log.segments.indexOf(info))
    // Do not use snapshots for a compacted log. A snapshot may list an open transaction whose marker has
    // since been removed by compaction.
    const snapshots = this.#verifier.isCompacted(info)
      ? []
      : [...earlier, info].map(({ baseOffset }) => baseOffset)
    const producers = new ProducerState()
    const replay = { log: this.#internals.context.log, rebuilt: [], snapshots }
    const { from } = await loadProducers(
      this.#internals.files.location,
      producers,
      earlier.map(segment => this.#internals.files.get(segment)!),
      replay,
    )
    const used = earlier.filter(({ nextOffset }) => nextOffset > from)
    await this.#verifier.findsDamage(used.filter(segment => !this.#verifier.damage.has(segment)))
    return used.some(
      segment => this.#verifier.damage.has(segment) && this.#verifier.damage.get(segment)!.lost === undefined,
    )
      ? null
      : producers
  }
}

/**
 * Whether copied batches are in offset order and have the expected leader epochs. That check is sufficient,
 * because batches with the same offset and leader epoch are identical on all replicas.
 */
function matches({ records, offset }: Piece, epochOf: (offset: number) => number): boolean {
  const batch = new BatchCursor(records)
  for (let next = offset; batch.next(); next = batch.lastOffset + 1)
    if (batch.baseOffset < next || !fitsEpoch(batch, epochOf(batch.baseOffset))) return false
  return true
}
