import { BatchCursor, batchHeaderBytes } from '@vivarium/kafka-protocol'
import type { AbortedTransaction } from '../aborted-transactions.ts'
import { emptyBatch } from '../batch-rewrite.ts'
import { LeaderEpochs } from '../leader-epochs.ts'
import { loadProducers, readSnapshot, removeSnapshotsAfter, storeSnapshot } from '../producer-snapshots.ts'
import { ProducerState } from '../producer-state.ts'
import { SegmentFiles } from '../segment-files.ts'
import { SegmentInfo } from '../segment-info.ts'
import { readAt } from './raw-segment.ts'
import { fitsEpoch, isFlawed, type OffsetRange, type SegmentPart } from './survey.ts'
import { batchesWithin, type Damage, isReadable, VerifiedLog } from './verified-log.ts'

export interface RepairSources {
  /**
   * Asks one source after another for a range. Each has all batches up to its `nextOffset`, or with null none of them. `isCommitted`:
   * they cannot differ from what this log had, whatever its leader epoch checkpoint says.
   */
  copiesOf(
    range: OffsetRange,
  ): AsyncIterable<{ records: Buffer | null; nextOffset: number; isCommitted: boolean }>
  /** False if a source has not responded. */
  haveAllResponded: boolean
  /** Whether they have had enough time to respond. */
  isOverdue: boolean
  /** The offsets that an operator has given up. */
  skipped?: OffsetRange | undefined
}

/** A piece of a repaired segment. */
interface Piece extends OffsetRange {
  origin: 'local' | 'copy' | 'skipped' | 'gap' | 'lost'
  records: Buffer
}

const noRecords = Buffer.alloc(0)
const keptPieceBytes = 1024 * 1024

/** Rewrites damaged segments from their intact batches and from other copies, and swaps them in as compaction does. */
export class RepairableLog extends VerifiedLog {
  /** The producer state after the last rewritten segment, which spares the next one a replay. */
  #replayed: { nextOffset: number; producers: ProducerState } | null = null

  /** @internal Restores the producer state from the files. If a damaged segment is in the way, the log waits for its repair. */
  protected async reloadProducers(): Promise<void> {
    const { location } = this.files
    const snapshots = await removeSnapshotsAfter(location, this.logEndOffset)
    const options = { log: this.context.log, rebuilt: [], snapshots, damaged: this.damage }
    this.awaitRepairFrom((await loadProducers(location, this.producers, this.files.all(), options)).stoppedAt)
  }

  /** @internal The transaction indexes and snapshots of all later segments depend on the producer state, too. */
  protected awaitRepairFrom(first: SegmentInfo | undefined): void {
    const isRepairable = first !== undefined && this.context.scrubbing !== undefined
    for (const info of isRepairable ? this.segments.slice(this.segments.indexOf(first)) : [])
      if (info.sizeBytes > 0 && !this.damage.has(info))
        this.noteDamage(info, { parts: [], blocksReads: true })
    this.lacksProducers = isRepairable
  }

  /** @internal Resolves to the number of segments that are whole again. */
  protected async repairSegments(sources: RepairSources): Promise<number> {
    let repaired = 0
    this.#replayed = null
    for (const info of this.segments) {
      if (!this.damage.has(info) || !this.isUsable) continue
      if (info === this.catalogue.active) this.roll(this.logEndOffset)
      await this.upkeep.idle()
      if (this.damage.get(info)?.parts.at(-1)?.nextOffset !== info.nextOffset) await this.verify(info)
      const damage = this.damage.get(info)
      if (damage !== undefined && (await this.#repair(this.files.get(info)!, damage, sources))) repaired++
    }
    if (this.lacksProducers && this.damage.size === 0 && this.isUsable)
      await this.upkeep.run(() => this.reloadProducers())
    return repaired
  }

  async #repair(files: SegmentFiles, damage: Damage, sources: RepairSources): Promise<boolean> {
    const flawed = damage.parts.filter(isFlawed)
    // A dry run comes first, because a rewrite takes long and may be in vain.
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
    if ((this.reserve?.freeBytes ?? Number.POSITIVE_INFINITY) < files.info.sizeBytes + copiedBytes)
      throw new Error('its disk has no space for a copy of the segment')
    const damaged = flawed.filter(({ kind }) => kind === 'damaged')
    const info = await this.#rewrite(files, damage.parts, sources)
    if (info === null) return false
    const left = (await this.verify(info)).filter(isFlawed)
    if (lost.length > 0 && left.length > 0) this.damage.get(info)!.lost = lost
    if (left.some(({ kind }) => kind === 'damaged')) return false
    if (left.length > 0) this.excused.add(info)
    this.damage.delete(info)
    const ranges = flawed
      .slice(0, 10)
      .map(({ offset, nextOffset }) => `offsets ${offset} to ${nextOffset - 1}, `)
    this.context.log.info(`Repaired segment ${info.baseOffset} of ${this.name}: ${ranges.join('')}indexes`)
    const damagedBytes = damaged.reduce((sum, { position, end }) => sum + end - position, 0)
    if (damaged.length > 0 && copiedBytes !== damagedBytes && this.config.cleanupPolicy.includes('compact'))
      await this.#copyAllAgain()
    return true
  }

  /** The source has compacted its log differently. A mix of both could have a value without the tombstone or marker that cancels it. */
  async #copyAllAgain(): Promise<void> {
    await this.expiredTombstones.raiseTo(Math.min(this.catalogue.active.baseOffset, this.highWatermark))
    this.cleanedTo = 0
    await this.context.saveCleanedOffsets()
    for (const info of this.segments.slice(0, -1)) {
      const parts = (await this.verify(info)).map(
        (part): SegmentPart => (isFlawed(part) ? part : { ...part, kind: 'doubtful' }),
      )
      if (parts.length > 0) this.noteDamage(info, { parts, blocksReads: false })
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
        if (matches(piece, at => this.leaderEpochs.epochOf(at))) return piece
        if (copy.isCommitted && matches(piece, () => -1)) committed ??= piece
      }
      if (nextOffset > offset) range.nextOffset = Math.min(range.nextOffset, nextOffset)
    }
    if (committed !== undefined && (sources.haveAllResponded || sources.isOverdue)) return committed
    if (this.files.get(files.info) === undefined || !this.isOpen) throw new Error('the segment is gone')
    if (isReadable(part)) {
      const found = await this.readPart(files, part, { offset, nextOffset: part.nextOffset })
      if (found === null) throw new Error('more of it has been damaged')
      return { origin: 'local', offset, nextOffset: part.nextOffset, records: found.records }
    }
    const { skipped, haveAllResponded } = sources
    if (skipped !== undefined && skipped.offset <= offset && range.nextOffset <= skipped.nextOffset)
      return {
        origin: 'skipped',
        ...range,
        records: emptyBatch(offset, range.nextOffset, this.leaderEpochs.epochOf(offset)),
      }
    const isGap = range.nextOffset <= this.logStartOffset || (part.kind === 'doubtful' && haveAllResponded)
    return { origin: isGap ? 'gap' : 'lost', ...range, records: noRecords }
  }

  /** Saves the damaged bytes for inspection, at their positions in a sparse file. */
  async #keep(files: SegmentFiles, parts: readonly SegmentPart[]): Promise<void> {
    if (parts.length === 0) return
    const { disk, clock } = this.context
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

  /** Resolves to the new segment; to null if the old one has to wait, or has been removed in the meantime. */
  async #rewrite(
    old: SegmentFiles,
    parts: readonly SegmentPart[],
    sources: RepairSources,
  ): Promise<SegmentInfo | null> {
    const { baseOffset, nextOffset } = old.info
    const { location } = this.files
    const producers = await this.#producersBefore(old.info)
    if (producers === null) return null
    const epochs = new LeaderEpochs()
    const files = new SegmentFiles({ ...location, suffix: '.cleaned' }, new SegmentInfo(baseOffset, 0), {
      isNew: true,
    })
    let isWhole = this.damage.keys().every(other => other.baseOffset >= baseOffset || !this.lacksProducers)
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
        isWhole &&= piece.origin !== 'lost'
      }
      await this.#keep(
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
    return this.upkeep.run(async () => {
      const info = this.isOpen ? await this.files.replace(this.catalogue, [old.info], 0) : null
      if (info === null) return null
      // Readers wait until the new segment is verified.
      this.damage.set(info, { parts: [], blocksReads: false })
      if (!isWhole) return info
      this.#replayed = { nextOffset, producers }
      if (typeof (await readSnapshot(location, nextOffset)) === 'string')
        await storeSnapshot(location, nextOffset, producers)
      this.leaderEpochs.correct(epochs.entries, nextOffset)
      this.leaderEpochs.truncateFromStart(this.logStartOffset)
      this.noteEpochChange(this.logEndOffset)
      await this.storeEpochs()
      return info
    })
  }

  async #noteMissing(
    { origin, offset, nextOffset }: Piece,
    old: SegmentFiles,
    files: SegmentFiles,
  ): Promise<void> {
    // Aborted records stay hidden, although their marker is gone.
    const aborted: AbortedTransaction[] = []
    if (!this.damage.get(old.info)?.blocksReads) await old.collectAborted(offset, nextOffset, aborted)
    for (const one of aborted) if (one.lastOffset < nextOffset) files.noteAborted(one)
    if (origin !== 'lost')
      return this.context.log.warn(
        `Skipping offsets ${offset} to ${nextOffset - 1} of ${this.name}: no replica has them`,
      )
    // Zeros keep the loss from looking like a gap that compaction has left.
    files.info.sizeBytes += batchHeaderBytes
    await files.write([Buffer.alloc(batchHeaderBytes)], batchHeaderBytes, nextOffset)
  }

  /** Resolves to null if an earlier segment must be repaired first. */
  async #producersBefore(info: SegmentInfo): Promise<ProducerState | null> {
    const replayed = this.#replayed
    this.#replayed = null
    if (replayed?.nextOffset === info.baseOffset) return replayed.producers
    const earlier = this.segments.slice(0, this.segments.indexOf(info))
    // Compaction may have removed the markers of the transactions that are open in a snapshot.
    const snapshots = this.isCompacted(info) ? [] : [...earlier, info].map(({ baseOffset }) => baseOffset)
    const producers = new ProducerState()
    const replay = { log: this.context.log, rebuilt: [], snapshots }
    const { from } = await loadProducers(
      this.files.location,
      producers,
      earlier.map(one => this.files.get(one)!),
      replay,
    )
    const used = earlier.filter(({ nextOffset }) => nextOffset > from)
    await this.findsDamage(used.filter(one => !this.damage.has(one)))
    return used.some(one => this.damage.has(one) && this.damage.get(one)!.lost === undefined)
      ? null
      : producers
  }
}

/** Batches with the same offset and leader epoch are the same on every replica. */
function matches({ records, offset }: Piece, epochOf: (offset: number) => number): boolean {
  const batch = new BatchCursor(records)
  for (let next = offset; batch.next(); next = batch.lastOffset + 1)
    if (batch.baseOffset < next || !fitsEpoch(batch, epochOf(batch.baseOffset))) return false
  return true
}
