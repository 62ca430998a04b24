import { BatchCursor, CorruptBatchError, errorCode } from '@vivarium/kafka-protocol'
import { type Findings, inspectRecords, recordRules } from './inspection/inspection.ts'
import { LogError } from './log-error.ts'
import { recordBytesOf, withRecords } from './segments/batch-rewrite.ts'
import type { TopicLogConfig } from './topic-log-config.ts'

export interface AppendResult {
  baseOffset: number
  lastOffset: number
  /** −1 unless the topic uses LogAppendTime. */
  logAppendTimeMs: number
  /** The log already holds this batch. The offsets are those of the first copy. */
  isDuplicate: boolean
}

function checkSize(sizeBytes: number, { maxMessageBytes }: TopicLogConfig): void {
  if (sizeBytes <= maxMessageBytes) return
  throw new LogError(
    errorCode.MESSAGE_TOO_LARGE,
    `the batch is ${sizeBytes} bytes, but the topic's max.message.bytes is ${maxMessageBytes}`,
  )
}

/**
 * Validates the single batch that was sent for a partition, and leaves the cursor on it. Throws a LogError if
 * the log must reject the batch. `findings` is the result of inspecting the batch's records, if that has
 * already been done.
 */
export function checkAppended(
  batch: BatchCursor,
  config: TopicLogConfig,
  { origin, nowMs, findings }: { origin: 'client' | 'coordinator'; nowMs: number; findings: Findings | null },
): void {
  try {
    if (!batch.next()) throw new LogError(errorCode.CORRUPT_MESSAGE, 'the records are not a complete batch')
    if (findings?.isValidated !== true) batch.validate()
  } catch (error) {
    if (error instanceof CorruptBatchError) throw new LogError(errorCode.CORRUPT_MESSAGE, error.message)
    throw error
  }
  const refuse = (code: number, reason: string): never => {
    throw new LogError(code, reason)
  }
  const { sizeBytes, recordCount, lastOffsetDelta } = batch
  if (batch.magic !== 2) refuse(errorCode.INVALID_RECORD, `the batch has magic ${batch.magic}, not 2`)
  if (batch.position !== batch.end)
    refuse(errorCode.INVALID_RECORD, 'a request may contain only one batch per partition')
  checkSize(sizeBytes, config)
  if (sizeBytes > config.segmentBytes)
    refuse(errorCode.RECORD_LIST_TOO_LARGE, 'the batch is larger than the topic’s segment size')
  if (recordCount <= 0 || lastOffsetDelta !== recordCount - 1) {
    refuse(
      errorCode.INVALID_RECORD,
      `the batch declares ${recordCount} records and a last offset delta of ${lastOffsetDelta}`,
    )
  }
  if (origin !== 'client') return
  if (batch.isControl) refuse(errorCode.INVALID_RECORD, 'clients may not write control batches')
  if (batch.producerId >= 0 && batch.baseSequence < 0)
    refuse(errorCode.INVALID_RECORD, 'a batch from an idempotent producer has no sequence number')
  if (batch.isLogAppendTime && config.messageTimestampType === 'CreateTime')
    refuse(errorCode.INVALID_TIMESTAMP, 'the topic uses CreateTime, but the batch has no timestamp')
  if (batch.baseOffset !== 0)
    refuse(errorCode.INVALID_RECORD, `the batch has base offset ${batch.baseOffset}, not 0`)
  const bytes = batch.buffer.subarray(batch.start, batch.position)
  const { refusal, maxTimestampMs } = findings ?? inspectRecords(bytes, recordRules(config, nowMs))
  if (refusal !== null) throw new LogError(refusal.code, refusal.reason, refusal.recordErrors)
  // Retention and timestamp lookups rely on the header.
  if (batch.maxTimestampMs !== maxTimestampMs) batch.setMaxTimestamp(maxTimestampMs)
}

/** Returns the batch with the `compression.type` of the topic. */
export function recompressed(batch: BatchCursor, config: TopicLogConfig): BatchCursor {
  const { compression, compressionLevel } = config
  if (compression === null || compression === batch.compression || batch.isControl) return batch
  const other = new BatchCursor(withRecords(batch, recordBytesOf(batch), { compression, compressionLevel }))
  other.next()
  checkSize(other.sizeBytes, config)
  return other
}
