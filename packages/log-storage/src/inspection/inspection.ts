import { MalformedBytesError } from '@vivarium/bytes'
import {
  BatchCursor,
  batchHeaderBytes,
  CorruptBatchError,
  checkRecords,
  decompress,
  errorCode,
} from '@vivarium/kafka-protocol'
import type { RecordError } from '../log-error.ts'
import type { TopicLogConfig } from '../topic-log-config.ts'
import { free } from './free.ts'
import { decompressToScratch } from './scratch-decompression.ts'

const maxRecordBytes = 256 * 1024 * 1024
const minThreadBytes = { compressed: 16 * 1024, uncompressed: 256 * 1024 }

/**
 * The topic's validation rules for each record. The rules and the findings are plain data, so that both can
 * be sent between threads.
 */
export interface RecordRules {
  needsKeys: boolean
  /** Timestamps must be within these bounds; null: all are allowed. */
  times: { earliestMs: number; latestMs: number; nowMs: number } | null
}

export interface Refusal {
  code: number
  reason: string
  recordErrors: readonly RecordError[]
}

/** The result of inspecting the records of a batch. */
export interface Findings {
  /** Null if the records are valid. */
  refusal: Refusal | null
  /** The newest timestamp of the records. The one in the batch's header may be wrong. */
  maxTimestampMs: number
  /** Whether the checksum of the batch is known to match. */
  isValidated?: boolean
}

/** Inspects the records of a batch in another thread. Returns null if the caller must inspect them itself. */
export type Inspect = (batch: Buffer, rules: RecordRules) => Promise<Findings> | null

const neverMs = Number.MAX_SAFE_INTEGER

export function recordRules(config: TopicLogConfig, nowMs: number): RecordRules {
  const { timestampBeforeMaxMs, timestampAfterMaxMs, messageTimestampType, cleanupPolicy } = config
  const hasBounds = timestampBeforeMaxMs < neverMs || timestampAfterMaxMs < neverMs
  const checksTimes = hasBounds && messageTimestampType === 'CreateTime'
  return {
    needsKeys: cleanupPolicy.includes('compact'),
    times: checksTimes
      ? { earliestMs: nowMs - timestampBeforeMaxMs, latestMs: nowMs + timestampAfterMaxMs, nowMs }
      : null,
  }
}

/**
 * Whether a batch is large enough that handing it to the worker thread is cheaper than inspecting it
 * directly.
 */
export function isWorthAThread(bytes: Buffer): boolean {
  if (bytes.length < minThreadBytes.compressed) return false
  return bytes.length >= minThreadBytes.uncompressed || new BatchCursor(bytes).compression !== 0
}

/**
 * Validates that consumers can read the records of a batch, and that the records follow the rules of the
 * topic. Costs about half a second of CPU per GB, plus the time to decompress the records. Does not check the
 * header of the batch.
 */
export function inspectRecords(bytes: Buffer, rules: RecordRules): Findings {
  try {
    return findingsOf(bytes, rules)
  } catch (error) {
    if (!(error instanceof MalformedBytesError || error instanceof CorruptBatchError)) throw error
    const reason = `no consumer could read the batch: ${error.message}`
    return { refusal: { code: errorCode.INVALID_RECORD, reason, recordErrors: [] }, maxTimestampMs: -1 }
  }
}

function findingsOf(bytes: Buffer, { needsKeys, times }: RecordRules): Findings {
  const batch = new BatchCursor(bytes)
  if (!batch.next()) throw new CorruptBatchError('it is incomplete')
  const { baseTimestampMs, compression, recordCount } = batch
  const stored = bytes.subarray(batch.start + batchHeaderBytes, batch.position)
  const wrongTimes: RecordError[] = []
  const withoutKey: RecordError[] = []
  let batchIndex = 0
  const checkRecord = (timestampDelta: number, hasKey: boolean) => {
    const timestampMs = baseTimestampMs + timestampDelta
    if (times !== null && timestampMs !== -1)
      if (timestampMs < times.earliestMs || timestampMs > times.latestMs) {
        const batchIndexErrorMessage = `timestamp ${timestampMs} is too far from the broker's clock, ${times.nowMs}`
        wrongTimes.push({ batchIndex, batchIndexErrorMessage })
      }
    if (needsKeys && !hasKey) withoutKey.push({ batchIndex, batchIndexErrorMessage: keyIsMissing })
    batchIndex++
  }
  const records = decompressToScratch(compression, stored) ?? decompress(compression, stored, maxRecordBytes)
  const largestDelta = checkRecords(records, recordCount, needsKeys || times !== null ? checkRecord : null)
  if (records !== stored) free(records)
  return {
    refusal:
      refusalFor(errorCode.INVALID_TIMESTAMP, wrongTimes) ?? refusalFor(errorCode.INVALID_RECORD, withoutKey),
    maxTimestampMs: baseTimestampMs + largestDelta,
  }
}

const keyIsMissing = 'a compacted topic does not accept records without a key'

function refusalFor(code: number, recordErrors: readonly RecordError[]): Refusal | null {
  if (recordErrors.length === 0) return null
  return { code, reason: recordErrors[0]!.batchIndexErrorMessage, recordErrors }
}
