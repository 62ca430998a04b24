import { crc32 } from 'node:zlib'
import { BatchCursor, CorruptBatchError } from './batch.ts'
import { readMessages } from './legacy-messages.ts'
import { buildBatch, type DecodedRecord, decodeRecords } from './records.ts'

/** Size of the offset and length that precede each message. */
const overheadBytes = 12

/**
 * Converts a message set (formats 0 and 1, used before Kafka 0.11) into an uncompressed record batch with
 * base offset 0. Messages may decompress to `maxBytes` in total. Throws the same errors as `readMessages`.
 */
export function batchFromMessageSet(bytes: Buffer, maxBytes: number): Buffer {
  const records = readMessages(bytes, maxBytes)
  if (records.length === 0) throw new CorruptBatchError('the message set is empty')
  return buildBatch({ baseOffset: 0, records: records.map(({ offset: _, ...record }) => record) })
}

/**
 * Converts record batches into a message set for consumers older than Kafka 0.11. The set begins at
 * `fromOffset` and is limited to `maxBytes`, except that the first message is always included. The old
 * formats cannot hold headers, producer ids or control batches, so these are dropped. Messages are not
 * compressed, so that the set can be cut off after any message.
 */
export function messageSetFromBatches(
  batches: readonly Buffer[],
  { format, fromOffset, maxBytes }: { format: 0 | 1; fromOffset: number; maxBytes: number },
): Buffer {
  const messages: Buffer[] = []
  let left = maxBytes
  for (const bytes of batches) {
    const batch = new BatchCursor(bytes)
    while (batch.next()) {
      if (batch.isControl || batch.lastOffset < fromOffset) continue
      for (const record of decodeRecords(bytes.subarray(batch.start, batch.position))) {
        if (record.offset < fromOffset) continue
        const message = messageOf(record, format, batch.isLogAppendTime)
        left -= message.length
        if (left < 0 && messages.length > 0) return Buffer.concat(messages)
        messages.push(message)
      }
    }
  }
  return Buffer.concat(messages)
}

function messageOf(record: DecodedRecord, format: 0 | 1, isLogAppendTime: boolean): Buffer {
  const { key, value } = record
  const keyAt = format === 1 ? 26 : 18
  const valueAt = keyAt + 4 + (key?.length ?? 0)
  const message = Buffer.alloc(valueAt + 4 + (value?.length ?? 0))
  message.writeBigInt64BE(BigInt(record.offset), 0)
  message.writeInt32BE(message.length - overheadBytes, 8)
  message[16] = format
  message[17] = format === 1 && isLogAppendTime ? 8 : 0
  if (format === 1) message.writeBigInt64BE(BigInt(record.timestampMs), 18)
  message.writeInt32BE(key?.length ?? -1, keyAt)
  key?.copy(message, keyAt + 4)
  message.writeInt32BE(value?.length ?? -1, valueAt)
  value?.copy(message, valueAt + 4)
  message.writeUInt32BE(crc32(message.subarray(16)), 12)
  return message
}
