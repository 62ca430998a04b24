import type { Header, ReceivedRecord, TopicPartition } from '@vivarium/kafka-client'
import type { Batch } from '../types/consumer.ts'
import type { BatchProgress } from '../types/events.ts'
import type { IHeaders, KafkaMessage } from '../types/records.ts'

/** The offsets that a batch covers, including transaction markers and aborted records. */
export interface Span extends TopicPartition {
  offset: number
  nextOffset: number
  /** The partition's high watermark. */
  endOffset: number
}

/**
 * Caches the most recently formatted timestamp. Consecutive records usually have the same timestamp, and
 * formatting such a large number costs more than building the rest of a message.
 */
const lastTimestamp = { ms: 0, text: '0' }

export function messageOf({ timestampMs, offset, key, value, headers }: ReceivedRecord): KafkaMessage {
  if (timestampMs !== lastTimestamp.ms) {
    lastTimestamp.ms = timestampMs
    lastTimestamp.text = `${timestampMs}`
  }
  const message = {
    magicByte: 2,
    attributes: 0,
    timestamp: lastTimestamp.text,
    offset: `${offset}`,
    key,
    value,
    headers: headers.length === 0 ? {} : headersOf(headers),
    isControlRecord: false,
  }
  return message
}

/** Headers with the same name become an array. */
function headersOf(list: readonly Header[]): IHeaders {
  const headers: Record<string, unknown> = {}
  for (const [name, value] of list) {
    const all = Object.hasOwn(headers, name) ? headers[name] : undefined
    if (Array.isArray(all)) all.push(value)
    else if (all !== undefined) headers[name] = [all, value]
    else if (name !== '__proto__') headers[name] = value
    else Object.defineProperty(headers, name, { value, enumerable: true, writable: true, configurable: true })
  }
  return headers as IHeaders
}

export function progressOf(
  { topic, partition, offset, nextOffset, endOffset }: Span,
  batchSize: number,
): BatchProgress {
  return {
    topic,
    partition,
    highWatermark: `${endOffset}`,
    offsetLag: `${endOffset - nextOffset}`,
    offsetLagLow: `${endOffset - 1 - offset}`,
    batchSize,
    firstOffset: `${offset}`,
    lastOffset: `${nextOffset - 1}`,
  }
}

export function batchOf(progress: BatchProgress, records: readonly ReceivedRecord[]): Batch {
  const { topic, partition, highWatermark } = progress
  const messages = records.map(messageOf)
  return {
    topic,
    partition,
    highWatermark,
    messages,
    isEmpty: () => messages.length === 0,
    firstOffset: () => progress.firstOffset,
    lastOffset: () => progress.lastOffset,
    offsetLag: () => progress.offsetLag,
    offsetLagLow: () => progress.offsetLagLow,
  }
}
