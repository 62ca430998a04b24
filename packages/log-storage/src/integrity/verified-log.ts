import { BatchCursor, CorruptBatchError } from '@vivarium/kafka-protocol'
import { background } from '@vivarium/platform'
import { AppendableLog } from '../appendable-log.ts'
import { readSnapshot } from '../producer-snapshots.ts'
import { ProducerState } from '../producer-state.ts'
import type { LogSlice } from '../readable-log.ts'
import type { Expiry } from '../retention.ts'
import type { SegmentFiles } from '../segment-files.ts'
import type { SegmentInfo } from '../segment-info.ts'
import { IndexAudit } from './index-audit.ts'
import { indexedEnd, readAt, scanValid } from './raw-segment.ts'
import { fitsEpoch, isFlawed, type OffsetRange, type SegmentPart, Survey } from './survey.ts'

const maxSkewMs = 60_000

/** A segment that must be rewritten. If all its parts are intact, an index or a snapshot is the reason. */
export interface Damage {
  parts: readonly SegmentPart[]
  /** Without the transaction index, consumers of any earlier offset could get aborted records. */
  blocksReads: boolean
  /** The offsets of which no good copy was found; undefined while the search goes on. */
  lost?: readonly OffsetRange[]
}

/** Finds the damage in a log, and keeps readers away from it. */
export class VerifiedLog extends AppendableLog {
  /** @internal Whether the leader epoch checkpoint was lost, so that the epochs of damaged batches are guesses. */
  hasRebuiltEpochs = false
  readonly #damage = new Map<SegmentInfo, Damage>()
  /** @internal Segments whose gaps or epochs are odd, but no sign of damage. */
  protected readonly excused = new WeakSet<SegmentInfo>()
  /** @internal Segments from before this run that have not been verified. */
  protected readonly unverified = new WeakSet(this.segments)
  /** For segments without a snapshot: the producer state at the end of the previous segment's survey. */
  readonly #audited = new WeakMap<SegmentInfo, ProducerState>()
  /** The last survey on request, because a replica that is being repaired asks for one part after another. */
  #surveyed: { info: SegmentInfo; parts: Promise<readonly SegmentPart[]>; isPending: boolean } | null = null

  /** @internal */
  get damage(): Map<SegmentInfo, Damage> {
    for (const info of this.#damage.keys()) if (this.files.get(info) === undefined) this.#damage.delete(info)
    return this.#damage
  }

  /** @internal */
  get isDamaged(): boolean {
    return this.lacksProducers || (this.#damage.size > 0 && this.damage.size > 0)
  }

  /** @internal Whether it has damage that another replica may still repair. */
  get isBeingRepaired(): boolean {
    return this.damage.values().some(({ lost }) => lost === undefined)
  }

  /** @internal */
  protected noteDamage(info: SegmentInfo, damage: Damage): void {
    if (!this.isDamaged)
      this.context.log.warn(`${this.files.get(info)!.path('log')} or a file that describes it seems damaged`)
    this.#damage.set(info, { ...this.#damage.get(info), ...damage })
    this.context.scrubbing?.damaged.add(this)
  }

  /** @internal */
  protected isCompacted({ baseOffset }: SegmentInfo): boolean {
    return this.config.cleanupPolicy.includes('compact') || baseOffset < this.cleanedTo
  }

  #filesOf(offset: number): SegmentFiles | undefined {
    return offset < this.readableOffset
      ? this.files.get(this.segments[this.catalogue.indexOf(offset)]!)
      : undefined
  }

  /** @internal Reads a segment and its indexes, and notes any damage. Resolves to its parts; to none if it is gone. */
  async verify(
    info: SegmentInfo,
    throttle?: (sizeBytes: number) => Promise<void>,
  ): Promise<readonly SegmentPart[]> {
    await this.upkeep.idle()
    const files = this.files.get(info)
    const isGone = () => this.files.get(info) === undefined || !this.isOpen || this.failure !== null
    if (isGone() || (files === this.files.active && info.sizeBytes === 0)) return []
    try {
      const { isSound, ...damage } = await this.#survey(files!, async sizeBytes => {
        await throttle?.(sizeBytes)
        if (isGone()) throw new Error('the segment is gone')
      })
      if (isGone()) return []
      this.unverified.delete(info)
      if (!isSound || this.#damage.has(info)) this.noteDamage(info, damage)
      return damage.parts
    } catch (error) {
      if (isGone()) return []
      throw error
    }
  }

  async #survey(files: SegmentFiles, afterChunk: (sizeBytes: number) => Promise<void>) {
    const { info } = files
    const { baseOffset, nextOffset, sizeBytes, largestTimestampMs } = info
    const { location } = this.files
    const isExcused = this.excused.has(info)
    const isCompacted = isExcused || this.isCompacted(info)
    const [indexes] = await Promise.all([
      Promise.all(files.raw.indexes.map(index => index.readAll())),
      this.written(),
    ])
    const found = await location.disk.stat(files.path('log'))
    await afterChunk(0)
    if (found === null) await (await location.disk.open(files.path('log'), 'append-or-create')).close()
    const isComplete = (found?.sizeBytes ?? 0) >= sizeBytes
    const producers = isExcused || baseOffset < this.cleanedTo ? null : await this.#producersAt(info)
    const audit = new IndexAudit(baseOffset, indexes, producers)
    const epochOf = (offset: number) => (isExcused ? -1 : this.leaderEpochs.epochOf(offset))
    const provenOffset = await indexedEnd(location.disk, files)
    const survey = new Survey({
      offset: baseOffset,
      nextOffset,
      sizeBytes,
      isCompacted,
      provenOffset,
      epochOf,
    })
    const visit = (batch: BatchCursor, position: number) => {
      survey.add(batch, position)
      audit.add(batch, position)
    }
    await scanValid(files, sizeBytes, visit, afterChunk)
    const parts = survey.finish()
    const isIntact = !parts.some(isFlawed)
    if (isIntact && survey.hasGaps && !isCompacted) this.excused.add(info)
    const blocksReads = isIntact ? !audit.areTransactionsRight : indexes[2] === null
    const areIndexesRight =
      audit.arePositionsRight && !blocksReads && audit.largestTimestampMs === largestTimestampMs
    const after = await readSnapshot(location, nextOffset)
    const next = this.segments[this.catalogue.indexOf(nextOffset)]
    if (isIntact && producers !== null && after === 'missing' && next?.baseOffset === nextOffset)
      this.#audited.set(next, producers)
    return { parts, blocksReads, isSound: isComplete && isIntact && areIndexesRight && after !== 'corrupt' }
  }

  /** The producer state before a segment, which the caller may change; null if it is unknown. */
  async #producersAt(info: SegmentInfo): Promise<ProducerState | null> {
    const audited = info.baseOffset === 0 ? new ProducerState() : this.#audited.get(info)
    this.#audited.delete(info)
    const found = audited ?? (await readSnapshot(this.files.location, info.baseOffset))
    return typeof found === 'string' ? null : found
  }

  /** @internal Verifies segments at full speed, if somebody would repair them. */
  async findsDamage(segments: readonly SegmentInfo[]): Promise<boolean> {
    for (const info of this.context.scrubbing === undefined ? [] : segments) await this.#verifyNow(info)
    return this.isDamaged
  }

  /** @internal A damaged time index could make new records look expired. So segments whose files are younger are verified, before a `retry`. */
  protected mayExpire(expired: readonly Expiry[], retry: () => void): boolean {
    const old = expired.find(({ reason }) => reason === 'retention.ms')?.segments ?? []
    if (this.context.scrubbing === undefined || this.reserve?.isFull) return true
    const odd = old.filter(
      info => this.unverified.has(info) && Math.abs(info.changedMs - info.newestMs) > maxSkewMs,
    )
    if (odd.length > 0)
      background(this.findsDamage(odd).then(retry), error =>
        this.context.log.error(`Cannot verify ${this.name}`, error),
      )
    return odd.length === 0 && !(old.length > 0 && this.isBeingRepaired)
  }

  /** Verifies a segment at full speed. Concurrent callers share the work. */
  #verifyNow(info: SegmentInfo): Promise<readonly SegmentPart[]> {
    if (this.#surveyed?.info === info && this.#surveyed.isPending) return this.#surveyed.parts
    const surveyed = { info, parts: this.verify(info), isPending: true }
    this.#surveyed = surveyed
    return surveyed.parts.finally(() => {
      surveyed.isPending = false
    })
  }

  /** @internal Reads from `offset` as a consumer would, and verifies the whole segment if anything is odd. Resolves to the bytes read. */
  async spotCheck(offset: number, maxBytes: number): Promise<number> {
    const files = this.#filesOf(offset)
    if (files === undefined || this.#damage.has(files.info) || !this.isOpen) return 0
    const isExcused = this.excused.has(files.info)
    const mayHaveGaps = isExcused || this.isCompacted(files.info)
    try {
      const slice = await files.slice(offset, maxBytes, this.readableOffset)
      if (slice === null && mayHaveGaps) return 0
      const batch = new BatchCursor(
        (await slice?.read(Buffer.allocUnsafe).finally(slice.release)) ?? Buffer.alloc(0),
      )
      for (let next = offset; batch.next(); next = batch.lastOffset + 1) {
        batch.validate()
        const isInOrder = batch.lastOffset >= next && batch.lastOffset < files.info.nextOffset
        if (!isInOrder || (batch.baseOffset > next && !mayHaveGaps)) break
        if (!isExcused && !fitsEpoch(batch, this.leaderEpochs.epochOf(batch.baseOffset))) break
        if (batch.position === batch.end) return batch.end
      }
    } catch {
      // The verification finds the cause, or fails with it.
    }
    await this.#verifyNow(files.info)
    return maxBytes
  }

  /** @internal Sends batches unchecked, but never moves on to the next segment past missing records. */
  protected override async sliceOf(
    files: SegmentFiles,
    offset: number,
    maxBytes: number,
    upTo: number,
  ): Promise<LogSlice | null | 'damaged'> {
    const { info } = files
    const reads = this.context.scrubbing?.reads
    if (reads === undefined) return files.slice(offset, maxBytes, upTo)
    if (offset < (reads.get(this) ?? Number.POSITIVE_INFINITY)) reads.set(this, offset)
    if (this.isDamaged && (this.lacksProducers || this.#damage.values().some(one => one.blocksReads)))
      return 'damaged'
    if (!this.#damage.has(info)) {
      try {
        const slice = await files.slice(offset, maxBytes, upTo)
        if (slice !== null || this.isCompacted(info) || this.excused.has(info)) return slice
        if (offset >= info.nextOffset || info.nextOffset > Math.min(upTo, this.readableOffset)) return null
      } catch {
        // The verification finds the cause, or fails with it.
      }
      await this.#verifyNow(info)
      if (this.files.get(info) === undefined) return 'damaged'
      if (!this.#damage.has(info)) return files.slice(offset, maxBytes, upTo)
    }
    for (const part of this.#damage.get(info)!.parts) {
      if (part.nextOffset <= offset) continue
      const found = isFlawed(part)
        ? null
        : await this.readPart(files, part, { offset, nextOffset: upTo }, maxBytes)
      if (found === null || this.files.get(info) === undefined) return 'damaged'
      if (found.records.length === 0) continue
      await files.hold()
      return files.raw.batches.heldSlice(part.position + found.start, found.records.length, found.nextOffset)
    }
    return (this.#damage.get(info)?.parts.at(-1)?.nextOffset ?? 0) < info.nextOffset ? 'damaged' : null
  }

  /** @internal Resolves to null if the part has been damaged since its survey. */
  protected async readPart(files: SegmentFiles, part: SegmentPart, wanted: OffsetRange, maxBytes?: number) {
    const range = { offset: wanted.offset, nextOffset: Math.min(wanted.nextOffset, part.nextOffset) }
    const found = batchesWithin(await readAt(files, part.position, part.end), range, maxBytes)
    if (found === null) await this.#verifyNow(files.info)
    return found
  }

  /** @internal Returns all batches up to `nextOffset` for another replica's repair; null if this log lacks them, too. */
  async readVerified(
    wanted: OffsetRange,
  ): Promise<{ records: Buffer | null; nextOffset: number; isDoubtful?: boolean }> {
    const { offset } = wanted
    const files = this.#filesOf(offset)
    const { baseOffset } = this.segments[0]!
    if (files === undefined)
      return { records: null, nextOffset: offset < baseOffset ? baseOffset : wanted.nextOffset }
    const { info } = files
    // A follower's copy of a compacted log has gaps between its segments.
    if (offset >= info.nextOffset)
      return {
        records: Buffer.alloc(0),
        nextOffset: this.segments[this.catalogue.indexOf(offset) + 1]!.baseOffset,
      }
    const holds = ({ nextOffset }: SegmentPart) => nextOffset > offset
    const known =
      this.#damage.get(info)?.parts ??
      (this.#surveyed?.info === info ? await this.#surveyed.parts.catch(() => []) : [])
    const part = known.find(holds) ?? (await this.#verifyNow(info)).find(holds)
    if (part !== undefined && !isReadable(part)) return { records: null, nextOffset: part.nextOffset }
    const found = part && this.files.get(info) && (await this.readPart(files, part, wanted))
    if (!found) throw new Error(`${this.name} has changed during the read`)
    return { ...found, isDoubtful: part.kind === 'doubtful' }
  }
}

export function isReadable({ kind, position, end }: SegmentPart): boolean {
  return kind === 'intact' || (kind === 'doubtful' && end > position)
}

/** Picks the batches that end within a range, and says up to which offset they are all. Returns null if one is corrupt. */
export function batchesWithin(bytes: Buffer, { offset, nextOffset }: OffsetRange, maxBytes = bytes.length) {
  const batch = new BatchCursor(bytes)
  let start = 0
  try {
    while (batch.next()) {
      batch.validate()
      if (batch.lastOffset < offset) start = batch.position
      else if (batch.lastOffset >= nextOffset || (batch.start > start && batch.position - start > maxBytes))
        return {
          start,
          records: bytes.subarray(start, batch.start),
          nextOffset: Math.min(nextOffset, batch.baseOffset),
        }
    }
  } catch (error) {
    if (error instanceof CorruptBatchError) return null
    throw error
  }
  return batch.position === bytes.length ? { start, records: bytes.subarray(start), nextOffset } : null
}
