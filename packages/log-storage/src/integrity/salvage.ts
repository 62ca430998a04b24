/**
 * Distinguishes torn writes from disk damage when a log is opened.
 *
 * Both look like invalid bytes, but they need opposite treatment. A torn write was never durable, and must be
 * truncated. Truncating at damaged bytes would discard the good records after them, which may be the last
 * copy (Alagappan et al., "Protocol-Aware Recovery for Consensus-Based Storage", 2018). The checkpoints
 * decide between the two cases, because they show how far the log had been written.
 *
 * Invariants:
 * - Offsets that the log provably had are never dropped silently. If their batches or their whole segment
 *   file are missing, the offsets are reported as damaged, so that another replica can supply them.
 * - A flaw that is followed by valid batches counts as a torn write only after a power loss, and only beyond
 *   the recovery point. A process crash can tear only the end of the log.
 * - Damage that one startup has found is found again by the next, until it is repaired.
 */
import { join } from 'node:path'
import type { LeaderEpochs } from '../leader-epochs.ts'
import { offsetName, SegmentFiles, type SegmentLocation } from '../segments/segment-files.ts'
import { SegmentInfo } from '../segments/segment-info.ts'
import { indexedEnd, scanValid } from './raw-segment.ts'
import { isFlawed, type SegmentPart, Survey } from './survey.ts'

type Checkpoint = { isClean: boolean; recoveryPoint: number | null; highWatermark: number }

/**
 * Decides at startup whether a flaw in a log is a torn write, which is truncated, or damage, which is kept
 * for repair.
 */
export class Salvage {
  readonly damaged = new Map<SegmentInfo, readonly SegmentPart[]>()
  /**
   * An offset that the log is known to have reached. The evidence comes from the recovery point, the high
   * watermark and the last snapshot. Any of these values may be damaged, so at least two of the three values
   * must reach the offset. If a checkpoint is missing, a single value can suffice.
   */
  readonly provenEnd: number
  /**
   * Below this offset, a flaw that is followed by valid batches cannot be a torn write, and must be damage.
   */
  readonly #safeOffset: number
  readonly #location: SegmentLocation

  constructor(location: SegmentLocation, known: Checkpoint, names: readonly string[], hasLostPower: boolean) {
    const { isClean, highWatermark } = known
    const recoveryPoint = known.recoveryPoint ?? 0
    // A graceful shutdown writes a snapshot at the log end offset.
    const snapshot = isClean ? names.findLast(name => /^\d{20}\.snapshot$/.test(name)) : undefined
    const recordedOffsets = [
      recoveryPoint,
      hasLostPower && recoveryPoint === 0 ? 0 : highWatermark,
      Number.parseInt(snapshot ?? '0', 10),
    ]
    const isCheckpointMissing = known.recoveryPoint === null || highWatermark === 0
    const [highest, second] = recordedOffsets.sort((a, b) => b - a)
    this.provenEnd = second || (isCheckpointMissing ? highest! : 0)
    this.#safeOffset = hasLostPower && !isClean ? recoveryPoint : Number.POSITIVE_INFINITY
    this.#location = location
  }

  /**
   * Creates placeholder files for segments that have disappeared, so that they can be repaired. A leftover
   * index file, or a gap at the log start offset, reveals such a segment. Returns the updated list of file
   * names.
   */
  async restoreNames(names: readonly string[], startOffset: number | null): Promise<readonly string[]> {
    const { disk, folder } = this.#location
    if (names.some(name => name.endsWith('.swap'))) return names
    const offsetsOf = (pattern: RegExp) =>
      names.filter(name => pattern.test(name)).map(name => Number.parseInt(name, 10))
    const present = new Set(offsetsOf(/^\d{20}\.log(\.deleted)?$/))
    const end = Math.max(this.provenEnd, [...present].at(-1) ?? 0)
    const missing = [...new Set(offsetsOf(/^\d{20}\.(time)?index$/))].filter(
      base => !present.has(base) && base < end,
    )
    const [first = this.provenEnd] = [...present, ...missing].sort((a, b) => a - b)
    const bases = startOffset !== null && startOffset < first ? [startOffset, ...missing] : missing
    for (const base of bases) {
      const file = await disk.open(join(folder, `${offsetName(base)}.log`), 'create')
      // If the segment is certainly lost, give its placeholder one invalid byte. An empty file would look
      // like a segment that compaction has emptied.
      await file.truncate(missing.includes(base) ? 1 : 0).finally(() => file.close())
    }
    return [...names, ...bases.map(base => `${offsetName(base)}.log`)].sort()
  }

  /**
   * Scans a segment, and returns null if it is not damaged. A damaged segment is opened without its indexes,
   * after any torn write at its end has been truncated. `next` is the base offset of the next segment.
   */
  async open(
    offset: number,
    next: number | null,
    known: { epochs: LeaderEpochs; isCompacted: boolean },
  ): Promise<SegmentFiles | null> {
    const { disk, folder } = this.#location
    const { sizeBytes, modifiedMs } = (await disk.stat(join(folder, `${offsetName(offset)}.log`)))!
    const files = new SegmentFiles(this.#location, new SegmentInfo(offset, modifiedMs), { isNew: false })
    const survey = new Survey({
      offset,
      nextOffset: next ?? Number.POSITIVE_INFINITY,
      sizeBytes,
      isCompacted: known.isCompacted,
      provenOffset: next === null ? this.provenEnd : await indexedEnd(disk, files),
      epochOf: at => (at < this.#safeOffset ? known.epochs.epochOf(at) : -1),
    })
    await scanValid(files, sizeBytes, (batch, position) => survey.add(batch, position))
    const parts = survey.finish()
    const torn = parts.findIndex(
      part => isFlawed(part) && (part.nextOffset > this.#safeOffset || !Number.isFinite(part.nextOffset)),
    )
    const [tail] = torn === -1 ? [] : parts.splice(torn)
    if (tail !== undefined && tail.offset < this.provenEnd)
      parts.push({ ...tail, nextOffset: this.provenEnd })
    const last = parts.at(-1)
    if (last === undefined || !parts.some(isFlawed)) return files.close().then(() => null)
    if (next === null && last.position === last.end) await this.#markLostEnd(files, last)
    await files.raw.file.use(file => file.truncate(last.end).then(() => file.sync()))
    await disk.setModified?.(files.path('log'), modifiedMs)
    files.raw.batches.endAt(last.end, last.nextOffset)
    Object.assign(files.info, { sizeBytes: last.end, nextOffset: last.nextOffset, isSettled: true })
    this.damaged.set(files.info, parts)
    return files
  }

  /**
   * Gives the lost end of a log one invalid byte, and makes the next startup scan its segment. A new segment will follow
   * this one, and the missing offsets would then look like a gap that compaction has left.
   */
  async #markLostEnd(files: SegmentFiles, lost: SegmentPart): Promise<void> {
    lost.end++
    await this.#location.disk.remove(files.path('index'))
  }
}
