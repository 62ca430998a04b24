import { join } from 'node:path'
import { BatchCursor } from '@vivarium/kafka-protocol'
import type { Disk } from '@vivarium/platform'
import { readIfPresent } from '../checkpoint-file.ts'
import { type EpochStart, LeaderEpochs } from '../leader-epochs.ts'
import type { PartitionLog } from '../partition-log.ts'
import { ProducerState } from '../producers/producer-state.ts'
import type { LogSlice } from '../segments/log-slice.ts'
import { offsetName } from '../segments/segment-files.ts'
import type { SegmentInfo } from '../segments/segment-info.ts'
import { contentOf } from './object-store.ts'
import { epochIndex } from './segment-indexes.ts'
import type { SegmentContent } from './segment-objects.ts'
import { verifiedBatches } from './verified-batches.ts'

const pieceBytes = 1024 * 1024

/** A closed segment that is ready to be copied. */
export interface LocalSegment extends SegmentContent {
  /** The leader epochs of its records, and where each begins. */
  readonly epochs: readonly EpochStart[]
  /**
   * Releases the segment's files. If a copy is in progress, that copy fails. The log cannot be closed or
   * deleted until the files are released.
   */
  release(): void
}

/**
 * Opens a closed segment for an upload to remote storage. The uploaded range extends to the start of the next
 * segment, even if compaction has removed the segment's last records. Returns null if the segment has been
 * removed in the meantime.
 */
export async function openSegment(
  disk: Disk,
  log: PartitionLog,
  info: SegmentInfo,
): Promise<LocalSegment | null> {
  const { baseOffset, nextOffset, sizeBytes } = info
  const end = log.segments.find(later => later.baseOffset > baseOffset)?.baseOffset ?? nextOffset
  // Verify the segment before it is uploaded. A damaged upload would become the only copy once the other
  // replicas delete their local segments.
  await log.findsDamage([info])
  if (log.damage.has(info))
    throw new Error(`segment ${baseOffset} of ${log.name} is corrupt, and must be repaired first`)
  // Compaction may have left no batch at all.
  const slice = sizeBytes === 0 ? null : await log.slice(baseOffset, Number.MAX_SAFE_INTEGER, nextOffset)
  const held = slice === null ? null : new HeldSlice(slice)
  try {
    const read = (offset: number, ending: string) =>
      readIfPresent(disk, join(log.folder, `${offsetName(offset)}.${ending}`))
    const offset = await read(baseOffset, 'index')
    const timestamp = await read(baseOffset, 'timeindex')
    const transaction = await read(baseOffset, 'txnindex')
    const producerSnapshot = (await read(end, 'snapshot')) ?? (await producersAt(log, end))
    if (!log.segments.includes(info)) {
      held?.release()
      return null
    }
    const name = join(log.folder, `${offsetName(baseOffset)}.log`)
    if (offset === null || timestamp === null || (slice?.length ?? 0) !== sizeBytes)
      throw new Error(`${name} is incomplete, or lacks an index`)
    const known = new LeaderEpochs(log.leaderEpochs.entries)
    known.truncateFromEnd(end)
    const leaderEpoch = epochIndex(known.entries)
    known.truncateFromStart(baseOffset)
    return {
      // Records from before Kafka 0.11 have no epoch. Apache's brokers need at least one for each segment.
      epochs: known.entries.length > 0 ? known.entries : [{ epoch: 0, startOffset: baseOffset }],
      // A corrupt copy must not replace the intact ones of the followers.
      batches:
        held === null ? contentOf() : { sizeBytes, pieces: () => verifiedBatches(held.pieces(), name) },
      indexes: { offset, timestamp, producerSnapshot, leaderEpoch, transaction },
      release: () => held?.release(),
    }
  } catch (error) {
    held?.release()
    throw error
  }
}

/** Lets a slice be released at any time, but defers the release while it is being read. */
class HeldSlice {
  readonly #slice: LogSlice
  #isReading = false
  #isReleased = false

  constructor(slice: LogSlice) {
    this.#slice = slice
  }

  release(): void {
    if (this.#isReleased) return
    this.#isReleased = true
    if (!this.#isReading) this.#slice.release()
  }

  async *pieces(): AsyncGenerator<Buffer> {
    const { file, position, length } = this.#slice
    for (let at = 0; at < length; ) {
      if (this.#isReleased) throw new Error('the copy of a segment was aborted')
      const piece = Buffer.allocUnsafe(Math.min(pieceBytes, length - at))
      this.#isReading = true
      const count = await file.read(piece, position + at).finally(() => this.#readEnded())
      if (count === 0) throw new Error('a segment was truncated while it was copied')
      at += count
      yield piece.subarray(0, count)
    }
  }

  #readEnded(): void {
    this.#isReading = false
    if (this.#isReleased) this.#slice.release()
  }
}

/**
 * Rebuilds the producer state from the local batches. This is needed if the broker software that previously
 * used this log directory has removed the producer snapshot.
 */
async function producersAt(log: PartitionLog, offset: number): Promise<Buffer> {
  const producers = new ProducerState()
  for (let at = log.localLogStartOffset; at < offset; ) {
    const [bytes] = await log.read(at, pieceBytes, offset)
    if (bytes === undefined) break
    const batch = new BatchCursor(bytes)
    while (batch.next()) {
      producers.update(batch)
      at = batch.lastOffset + 1
    }
  }
  return producers.encode()
}
