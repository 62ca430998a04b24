import { join } from 'node:path'
import type { LeaderEpochs } from '../leader-epochs.ts'
import { offsetName, SegmentFiles, type SegmentLocation } from '../segments/segment-files.ts'
import { SegmentInfo } from '../segments/segment-info.ts'
import { indexedEnd, scanValid } from './raw-segment.ts'
import { isFlawed, type SegmentPart, Survey } from './survey.ts'

type Checkpoint = { isClean: boolean; recoveryPoint: number | null; highWatermark: number }

/** Tells damage from the traces of a crash at startup. Those are truncated, while a damaged segment is kept for its repair. */
export class Salvage {
  readonly damaged = new Map<SegmentInfo, readonly SegmentPart[]>()
  /** The log has reached this offset. Unless one is lost, two files must say so, because any one of them may be damaged, too. */
  readonly provenEnd: number
  /** No crash explains a flaw before this offset that has batches after it. */
  readonly #safeOffset: number
  readonly #location: SegmentLocation

  constructor(location: SegmentLocation, known: Checkpoint, names: readonly string[], hasLostPower: boolean) {
    const { isClean, highWatermark } = known
    const recoveryPoint = known.recoveryPoint ?? 0
    // A graceful shutdown writes a snapshot at the log end offset.
    const snapshot = isClean ? names.findLast(name => /^\d{20}\.snapshot$/.test(name)) : undefined
    const witnesses = [
      recoveryPoint,
      hasLostPower && recoveryPoint === 0 ? 0 : highWatermark,
      Number.parseInt(snapshot ?? '0', 10),
    ]
    const isOneLost = known.recoveryPoint === null || highWatermark === 0
    const [highest, second] = witnesses.sort((a, b) => b - a)
    this.provenEnd = second || (isOneLost ? highest! : 0)
    this.#safeOffset = hasLostPower && !isClean ? recoveryPoint : Number.POSITIVE_INFINITY
    this.#location = location
  }

  /** Creates a file for each segment that has left an index behind, or at which the log should start. Returns all names. */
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
      // A stray byte tells a certain loss from a segment that compaction has emptied.
      await file.truncate(missing.includes(base) ? 1 : 0).finally(() => file.close())
    }
    return [...names, ...bases.map(base => `${offsetName(base)}.log`)].sort()
  }

  /** Opens a segment without its indexes if it is damaged. It then ends at `next`, unless a crash has cut it short as well. */
  async open(
    offset: number,
    next: number | null,
    known: { epochs: LeaderEpochs; isCompacted: boolean; nowMs: number },
  ): Promise<SegmentFiles | null> {
    const files = new SegmentFiles(this.#location, new SegmentInfo(offset, known.nowMs), { isNew: false })
    const { sizeBytes } = (await this.#location.disk.stat(files.path('log')))!
    const survey = new Survey({
      ...{ offset, nextOffset: next ?? Number.POSITIVE_INFINITY, sizeBytes, isCompacted: known.isCompacted },
      provenOffset: next === null ? this.provenEnd : await indexedEnd(this.#location.disk, files),
      epochOf: at => (at < this.#safeOffset ? known.epochs.epochOf(at) : -1),
    })
    await scanValid(files, sizeBytes, (batch, position) => survey.add(batch, position))
    const parts = survey.finish()
    const torn = parts.findIndex(
      one => isFlawed(one) && (one.nextOffset > this.#safeOffset || !Number.isFinite(one.nextOffset)),
    )
    const [tail] = torn === -1 ? [] : parts.splice(torn)
    if (tail !== undefined && tail.offset < this.provenEnd)
      parts.push({ ...tail, nextOffset: this.provenEnd })
    const last = parts.at(-1)
    if (last === undefined || !parts.some(isFlawed)) return files.close().then(() => null)
    await files.raw.file.use(file => file.truncate(last.end).then(() => file.sync()))
    files.raw.batches.endAt(last.end, last.nextOffset)
    Object.assign(files.info, { sizeBytes: last.end, nextOffset: last.nextOffset, isSettled: true })
    this.damaged.set(files.info, parts)
    return files
  }
}
