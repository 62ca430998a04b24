/**
 * Finds the damage in one log, and keeps readers away from it.
 *
 * Brokers send batches to readers without checking them, so damage can stay unnoticed for months. The
 * verifier reads a segment when the scrubber asks, when a read finds something suspicious, and before
 * compaction or retention would hide the evidence. It divides the segment into intact and flawed parts
 * (`survey.ts`), and compares the indexes with the batches (`index-audit.ts`). It changes no record: that is
 * the job of `log-repairer.ts`.
 *
 * Invariants:
 * - A reader gets the intact parts of a damaged segment, but never moves on past missing records.
 * - While a transaction index or the producer state is unknown, the log serves nothing, because readers could
 *   get aborted records.
 * - Damage belongs to a segment object, and is forgotten when that segment is replaced or removed.
 */
import { BatchCursor, CorruptBatchError } from '@vivarium/kafka-protocol'
import { reportIfBug } from '@vivarium/platform/internal/base'
import type { AppendableLog, LogInternals } from '../appendable-log.ts'
import { readSnapshot } from '../producers/producer-snapshots.ts'
import { ProducerState } from '../producers/producer-state.ts'
import type { Expiry } from '../retention.ts'
import type { LogSlice } from '../segments/log-slice.ts'
import type { SegmentFiles } from '../segments/segment-files.ts'
import type { SegmentInfo } from '../segments/segment-info.ts'
import { IndexAudit } from './index-audit.ts'
import { indexedEnd, readAt, scanValid } from './raw-segment.ts'
import { fitsEpoch, isFlawed, type OffsetRange, type SegmentPart, Survey } from './survey.ts'

/**
 * Describes why a segment must be rewritten. If all `parts` are intact, the damage is in an index or a
 * producer snapshot.
 */
export interface Damage {
  parts: readonly SegmentPart[]
  /**
   * True if the transaction index is unreliable. Reads of the whole log are then blocked, because consumers
   * could receive aborted records.
   */
  blocksReads: boolean
  /** The offset ranges for which no intact copy was found; undefined while the repair is still searching. */
  lost?: readonly OffsetRange[]
}

// These narrow types list everything that the verifier may access in the log.
type Log = Pick<
  AppendableLog,
  | 'cleanedTo'
  | 'config'
  | 'failure'
  | 'isOpen'
  | 'leaderEpochs'
  | 'name'
  | 'readableOffset'
  | 'reserve'
  | 'segments'
  | 'written'
>
type Internals = Pick<LogInternals, 'catalogue' | 'context' | 'files' | 'lacksProducers' | 'upkeep'>

export class LogVerifier {
  readonly #log: Log
  readonly #internals: Internals
  readonly #damage = new Map<SegmentInfo, Damage>()
  /** Segments whose offset gaps or unexpected leader epochs have been examined and found to be harmless. */
  readonly excused = new WeakSet<SegmentInfo>()
  /** Segments that already existed when the log was opened, and have not been verified since. */
  readonly unverified: WeakSet<SegmentInfo>
  /**
   * The producer state at the start of each segment that has no snapshot, as computed while verifying the
   * preceding segment.
   */
  readonly #producersAtStart = new WeakMap<SegmentInfo, ProducerState>()
  /**
   * The cached result of the most recent on-demand verification. A replica under repair requests many ranges
   * of the same segment, and each request would otherwise verify the segment again.
   */
  #lastVerification: {
    info: SegmentInfo
    parts: Promise<readonly SegmentPart[]>
    isPending: boolean
  } | null = null

  constructor(log: Log, internals: Internals) {
    this.#log = log
    this.#internals = internals
    this.unverified = new WeakSet(log.segments)
  }

  get damage(): Map<SegmentInfo, Damage> {
    for (const info of this.#damage.keys())
      if (this.#internals.files.get(info) === undefined) this.#damage.delete(info)
    return this.#damage
  }

  get isDamaged(): boolean {
    return this.#internals.lacksProducers || (this.#damage.size > 0 && this.damage.size > 0)
  }

  /** Whether the log has damage that may still be repairable from another replica. */
  get isBeingRepaired(): boolean {
    return this.damage.values().some(({ lost }) => lost === undefined)
  }

  noteDamage(info: SegmentInfo, damage: Damage): void {
    if (!this.isDamaged)
      this.#internals.context.log.warn(
        `${this.#internals.files.get(info)!.path('log')} or one of its index, snapshot or checkpoint files seems damaged`,
      )
    this.#damage.set(info, { ...this.#damage.get(info), ...damage })
    this.#internals.context.scrubbing?.damaged.add(this.#log)
  }

  isCompacted({ baseOffset }: SegmentInfo): boolean {
    return this.#log.config.cleanupPolicy.includes('compact') || baseOffset < this.#log.cleanedTo
  }

  #filesOf(offset: number): SegmentFiles | undefined {
    return offset < this.#log.readableOffset
      ? this.#internals.files.get(this.#log.segments[this.#internals.catalogue.indexOf(offset)]!)
      : undefined
  }

  /**
   * Verifies a segment and its indexes, and records any damage. Resolves to the segment's intact and flawed
   * ranges, or to an empty array if the segment has been removed.
   */
  async verify(
    info: SegmentInfo,
    throttle?: (sizeBytes: number) => Promise<void>,
  ): Promise<readonly SegmentPart[]> {
    await this.#internals.upkeep.idle()
    const files = this.#internals.files.get(info)
    const isGone = () =>
      this.#internals.files.get(info) === undefined || !this.#log.isOpen || this.#log.failure !== null
    if (isGone() || (files === this.#internals.files.active && info.sizeBytes === 0)) return []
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
    const { location } = this.#internals.files
    const isExcused = this.excused.has(info)
    const isCompacted = isExcused || this.isCompacted(info)
    const [indexes] = await Promise.all([
      Promise.all(files.raw.indexes.map(index => index.readAll())),
      this.#log.written(),
    ])
    const found = await location.disk.stat(files.path('log'))
    await afterChunk(0)
    if (found === null) await (await location.disk.open(files.path('log'), 'append-or-create')).close()
    const isComplete = (found?.sizeBytes ?? 0) >= sizeBytes
    const producers = isExcused || baseOffset < this.#log.cleanedTo ? null : await this.#producersAt(info)
    const withProducers = new IndexAudit(baseOffset, indexes, producers)
    // A compaction that is running, or was interrupted, has rewritten segments beyond `cleanedTo`. Their
    // snapshots still list transactions whose batches and index entries are gone.
    const ifRewritten = isCompacted && producers !== null ? new IndexAudit(baseOffset, indexes, null) : null
    let hasDeleteHorizon = false
    const epochOf = (offset: number) => (isExcused ? -1 : this.#log.leaderEpochs.epochOf(offset))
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
      withProducers.add(batch, position)
      ifRewritten?.add(batch, position)
      hasDeleteHorizon ||= batch.deleteHorizonMs !== null
    }
    await scanValid(files, sizeBytes, visit, afterChunk)
    const parts = survey.finish()
    const isRewritten = ifRewritten !== null && (survey.hasGaps || hasDeleteHorizon)
    const audit = isRewritten ? ifRewritten : withProducers
    const isIntact = !parts.some(isFlawed)
    if (isIntact && survey.hasGaps && !isCompacted) this.excused.add(info)
    const blocksReads = isIntact ? !audit.areTransactionsRight : indexes[2] === null
    const areIndexesRight =
      audit.arePositionsRight && !blocksReads && audit.largestTimestampMs === largestTimestampMs
    const after = await readSnapshot(location, nextOffset)
    const next = this.#log.segments[this.#internals.catalogue.indexOf(nextOffset)]
    if (
      isIntact &&
      producers !== null &&
      !isRewritten &&
      after === 'missing' &&
      next?.baseOffset === nextOffset
    )
      this.#producersAtStart.set(next, producers)
    return { parts, blocksReads, isSound: isComplete && isIntact && areIndexesRight && after !== 'corrupt' }
  }

  /**
   * Returns the producer state at the start of a segment, or null if it is unknown. The caller may modify the
   * result.
   */
  async #producersAt(info: SegmentInfo): Promise<ProducerState | null> {
    const audited = info.baseOffset === 0 ? new ProducerState() : this.#producersAtStart.get(info)
    this.#producersAtStart.delete(info)
    const found = audited ?? (await readSnapshot(this.#internals.files.location, info.baseOffset))
    return typeof found === 'string' ? null : found
  }

  /**
   * Verifies segments without throttling, and returns whether the log is damaged. Verification is skipped if
   * no scrubber is attached, because nothing could repair the damage.
   */
  async findsDamage(segments: readonly SegmentInfo[]): Promise<boolean> {
    for (const info of this.#internals.context.scrubbing === undefined ? [] : segments)
      await this.#verifyNow(info)
    return this.isDamaged
  }

  /** Whether retention may delete the expired segments now. Deletion by time waits for a running repair. */
  mayExpire(expired: readonly Expiry[]): boolean {
    if (this.#internals.context.scrubbing === undefined || this.#log.reserve?.isFull) return true
    return !(this.isBeingRepaired && expired.some(({ reason }) => reason === 'retention.ms'))
  }

  /** Verifies a segment at full speed. Concurrent callers share the work. */
  #verifyNow(info: SegmentInfo): Promise<readonly SegmentPart[]> {
    if (this.#lastVerification?.info === info && this.#lastVerification.isPending)
      return this.#lastVerification.parts
    const surveyed = { info, parts: this.verify(info), isPending: true }
    this.#lastVerification = surveyed
    return surveyed.parts.finally(() => {
      surveyed.isPending = false
    })
  }

  /**
   * Checks the batches that a consumer would read from `offset`, and verifies the whole segment if they look
   * wrong. Resolves to the number of bytes read.
   */
  async spotCheck(offset: number, maxBytes: number): Promise<number> {
    const files = this.#filesOf(offset)
    if (files === undefined || this.#damage.has(files.info) || !this.#log.isOpen) return 0
    const isExcused = this.excused.has(files.info)
    const mayHaveGaps = isExcused || this.isCompacted(files.info)
    try {
      const slice = await files.slice(offset, maxBytes, this.#log.readableOffset)
      if (slice === null && mayHaveGaps) return 0
      const batch = new BatchCursor(
        (await slice?.read(Buffer.allocUnsafe).finally(slice.release)) ?? Buffer.alloc(0),
      )
      for (let next = offset; batch.next(); next = batch.lastOffset + 1) {
        batch.validate()
        const isInOrder = batch.lastOffset >= next && batch.lastOffset < files.info.nextOffset
        if (!isInOrder || (batch.baseOffset > next && !mayHaveGaps)) break
        if (!isExcused && !fitsEpoch(batch, this.#log.leaderEpochs.epochOf(batch.baseOffset))) break
        if (batch.position === batch.end) return batch.end
      }
    } catch (error) {
      // Fall through to a full verification, which either finds the damage or throws the underlying error.
      reportIfBug(error)
    }
    await this.#verifyNow(files.info)
    return maxBytes
  }

  /**
   * Returns the batches for a fetch, normally without validating their checksums. Returns 'damaged' if the
   * requested records are missing, so that the reader does not silently skip to the next segment.
   */
  async sliceOf(
    files: SegmentFiles,
    offset: number,
    maxBytes: number,
    upTo: number,
  ): Promise<LogSlice | null | 'damaged'> {
    const { info } = files
    const reads = this.#internals.context.scrubbing?.reads
    if (reads === undefined) return files.slice(offset, maxBytes, upTo)
    if (offset < (reads.get(this.#log) ?? Number.POSITIVE_INFINITY)) reads.set(this.#log, offset)
    if (
      this.isDamaged &&
      (this.#internals.lacksProducers || this.#damage.values().some(damage => damage.blocksReads))
    )
      return 'damaged'
    if (!this.#damage.has(info)) {
      try {
        const slice = await files.slice(offset, maxBytes, upTo)
        if (slice !== null || this.isCompacted(info) || this.excused.has(info)) return slice
        if (offset >= info.nextOffset || info.nextOffset > Math.min(upTo, this.#log.readableOffset))
          return null
      } catch (error) {
        // Fall through to a full verification, which either finds the damage or throws the underlying error.
        reportIfBug(error)
      }
      await this.#verifyNow(info)
      if (this.#internals.files.get(info) === undefined) return 'damaged'
      if (!this.#damage.has(info)) return files.slice(offset, maxBytes, upTo)
    }
    for (const part of this.#damage.get(info)!.parts) {
      if (part.nextOffset <= offset) continue
      const found = isFlawed(part)
        ? null
        : await this.readPart(files, part, { offset, nextOffset: upTo }, maxBytes)
      if (found === null || this.#internals.files.get(info) === undefined) return 'damaged'
      if (found.records.length === 0) continue
      await files.hold()
      return files.raw.batches.heldSlice(part.position + found.start, found.records.length, found.nextOffset)
    }
    return (this.#damage.get(info)?.parts.at(-1)?.nextOffset ?? 0) < info.nextOffset ? 'damaged' : null
  }

  /**
   * Reads and validates batches from a range that was found intact. Resolves to null if the range has been
   * damaged since.
   */
  async readPart(files: SegmentFiles, part: SegmentPart, wanted: OffsetRange, maxBytes?: number) {
    const range = { offset: wanted.offset, nextOffset: Math.min(wanted.nextOffset, part.nextOffset) }
    const found = batchesWithin(await readAt(files, part.position, part.end), range, maxBytes)
    if (found === null) await this.#verifyNow(files.info)
    return found
  }

  /**
   * Reads verified batches for another replica's repair. The result covers the offsets up to its
   * `nextOffset`. `records` is null if this log does not have those offsets either.
   */
  async readVerified(
    wanted: OffsetRange,
  ): Promise<{ records: Buffer | null; nextOffset: number; isDoubtful?: boolean }> {
    const { offset } = wanted
    const files = this.#filesOf(offset)
    const { baseOffset } = this.#log.segments[0]!
    if (files === undefined)
      return { records: null, nextOffset: offset < baseOffset ? baseOffset : wanted.nextOffset }
    const { info } = files
    // The offset lies in a gap between two segments, which is normal in a follower's copy of a compacted log.
    if (offset >= info.nextOffset)
      return {
        records: Buffer.alloc(0),
        nextOffset: this.#log.segments[this.#internals.catalogue.indexOf(offset) + 1]!.baseOffset,
      }
    const holds = ({ nextOffset }: SegmentPart) => nextOffset > offset
    const known =
      this.#damage.get(info)?.parts ??
      (this.#lastVerification?.info === info ? await this.#lastVerification.parts.catch(() => []) : [])
    const part = known.find(holds) ?? (await this.#verifyNow(info)).find(holds)
    if (part !== undefined && !isReadable(part)) return { records: null, nextOffset: part.nextOffset }
    const found = part && this.#internals.files.get(info) && (await this.readPart(files, part, wanted))
    if (!found) throw new Error(`${this.#log.name} has changed during the read`)
    return { ...found, isDoubtful: part.kind === 'doubtful' }
  }
}

export function isReadable({ kind, position, end }: SegmentPart): boolean {
  return kind === 'intact' || (kind === 'doubtful' && end > position)
}

/**
 * Returns the batches whose last offsets lie in the given range, and the offset up to which the result is
 * complete. Returns null if a batch is corrupt.
 */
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
