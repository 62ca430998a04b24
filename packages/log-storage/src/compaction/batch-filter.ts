import { ByteWriter, MalformedBytesError } from '@vivarium/bytes'
import { type BatchCursor, buildBatch, decodeRecords } from '@vivarium/kafka-protocol'
import { recordBytesOf, withoutRecords, withRecords } from '../segments/batch-rewrite.ts'
import type { KeyMap } from './key-map.ts'
import { RecordCursor } from './record-cursor.ts'

/** The effect of compaction on a batch as a whole. */
export interface BatchRetention {
  /**
   * Whether all records of the batch are removed, because their transaction was aborted, or because the batch
   * is a marker that is no longer needed.
   */
  isDropped: boolean
  /**
   * Whether to keep the batch header even if all records are removed, for example because the header holds
   * the last sequence number of an active producer.
   */
  keepsHeader: boolean
  /**
   * Whether the batch is a marker whose transaction has no records left. Such a marker gets a delete horizon,
   * which is the time after which compaction removes the marker.
   */
  isIdleMarker: boolean
}

export interface FilterOptions {
  newest: KeyMap
  nowMs: number
  /** Whether tombstones stay although their delete horizon has passed. */
  keepsExpired?: boolean
  deleteRetentionMs: number
}

/**
 * Returns the part of a batch that survives compaction: null if nothing does, and 'unchanged' if everything
 * does. Offsets, sequence numbers and producer id stay the same. Records are copied without decoding, unless
 * the batch gets a delete horizon. The horizon replaces the base timestamp, so the records' timestamp deltas
 * must then be rewritten.
 */
export function filterBatch(
  batch: BatchCursor,
  retention: BatchRetention,
  options: FilterOptions,
): Buffer | 'unchanged' | null {
  if (retention.isDropped || batch.recordCount === 0) {
    if (!retention.keepsHeader) return null
    return batch.recordCount === 0 ? 'unchanged' : withoutRecords(batch)
  }
  const records = recordsOf(batch)
  const horizonMs = batch.deleteHorizonMs
  const kept: Kept = { pieces: [], count: 0, hasTombstone: false, maxTimestampMs: -1 }
  const { isControl, baseOffset, baseTimestampMs } = batch
  const keepsTombstones = horizonMs === null || options.nowMs < horizonMs || options.keepsExpired === true
  while (records.next()) {
    if (!isControl && !staysAlive(records, baseOffset, keepsTombstones, options.newest)) continue
    kept.count++
    if (!records.hasValue) kept.hasTombstone = true
    kept.maxTimestampMs = Math.max(kept.maxTimestampMs, baseTimestampMs + records.timestampDelta)
    const last = kept.pieces.at(-1)
    if (last?.end === records.start) last.end = records.end
    else kept.pieces.push({ start: records.start, end: records.end })
  }
  if (kept.count === 0) return retention.keepsHeader ? withoutRecords(batch) : null
  const needsHorizon = horizonMs === null && (kept.hasTombstone || retention.isIdleMarker)
  if (kept.count === batch.recordCount && !needsHorizon) return 'unchanged'
  const newHorizonMs = needsHorizon ? options.nowMs + options.deleteRetentionMs : horizonMs
  const body = needsHorizon
    ? moved(records.bytes, kept.pieces, batch.baseTimestampMs - newHorizonMs!)
    : joined(records.bytes, kept.pieces)
  return withRecords(batch, body, {
    count: kept.count,
    deleteHorizonMs: newHorizonMs,
    maxTimestampMs: batch.isLogAppendTime ? batch.maxTimestampMs : kept.maxTimestampMs,
  })
}

export function recordsOf(batch: BatchCursor): RecordCursor {
  return new RecordCursor(recordBytesOf(batch))
}

interface Kept {
  /** Byte ranges. Adjacent records share one. */
  pieces: { start: number; end: number }[]
  count: number
  hasTombstone: boolean
  maxTimestampMs: number
}

function staysAlive(
  record: RecordCursor,
  baseOffset: number,
  keepsTombstones: boolean,
  newest: KeyMap,
): boolean {
  const offset = baseOffset + record.offsetDelta
  if (offset > newest.latestOffset) return true
  // Compacted topics reject records without a key. This one was written before the topic was compacted.
  if (record.keyStart === -1) return false
  if (newest.get(record.bytes, record.keyStart, record.keyEnd) > offset) return false
  return record.hasValue || keepsTombstones
}

function joined(bytes: Buffer, pieces: Kept['pieces']): Buffer {
  const result = Buffer.allocUnsafe(pieces.reduce((sum, { start, end }) => sum + end - start, 0))
  let at = 0
  for (const { start, end } of pieces) at += bytes.copy(result, at, start, end)
  return result
}

/** Re-encodes records for a base timestamp that is `shiftMs` earlier. */
function moved(bytes: Buffer, pieces: readonly { start: number; end: number }[], shiftMs: number): Buffer {
  const out = new ByteWriter(bytes.length + 64)
  const record = new ByteWriter(256)
  for (const { start, end } of pieces) {
    const cursor = new RecordCursor(bytes.subarray(start, end))
    while (cursor.next()) {
      record.reset()
      record.int8(0)
      record.varlong(cursor.timestampDelta + shiftMs)
      record.bytes(cursor.bytes.subarray(cursor.restStart, cursor.end))
      out.varint(record.length)
      out.bytes(record.written())
    }
  }
  return out.written()
}

/**
 * Converts messages of formats 0 and 1 into a batch of format 2 with the same offsets, because the old
 * formats cannot hold a delete horizon.
 */
export function upgraded(batch: BatchCursor): Buffer {
  const records = [...decodeRecords(batch.buffer.subarray(batch.start, batch.position))]
  return buildBatch({ baseOffset: records[0]?.offset ?? batch.baseOffset, records })
}

/** Earlier versions stored unreadable batches. These must not prevent the compaction of a log. */
export function ifReadable<T>(otherwise: T, task: () => T): T {
  try {
    return task()
  } catch (error) {
    if (error instanceof MalformedBytesError) return otherwise
    throw error
  }
}
