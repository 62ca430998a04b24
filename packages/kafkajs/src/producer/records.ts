import type { OutgoingRecord, PartitionResult } from '@vivarium/kafka-client'
import { need, partitionOf } from '../common/checks.ts'
import type { RecordMetadata, TopicMessages } from '../types/producer.ts'
import type { IHeaders, Message } from '../types/records.ts'

export function checkMessages(topicMessages: readonly TopicMessages[]): void {
  for (const { topic, messages } of topicMessages) {
    need(topic, 'Invalid topic')
    if (!Array.isArray(messages)) need(false, `Invalid messages array [${messages}] for topic "${topic}"`)
    const at = messages.findIndex(message => message?.value === undefined)
    if (at >= 0)
      need(false, `Invalid message without value for topic "${topic}": ${JSON.stringify(messages[at])}`)
  }
}

export function recordOf(
  topic: string,
  { key = null, value, headers, timestamp }: Message,
  partition: unknown,
): OutgoingRecord {
  const record: OutgoingRecord = { topic, key, value }
  if (partition !== undefined && partition !== null)
    record.partition = typeof partition === 'number' ? partition : partitionOf(partition)
  if (timestamp) record.timestampMs = Number(timestamp)
  if (headers) record.headers = headersOf(headers)
  return record
}

/** An array of values becomes one header for each. */
function headersOf(headers: IHeaders): [string, Buffer | string | null][] {
  const list: [string, Buffer | string | null][] = []
  for (const [name, value] of Object.entries(headers))
    if (Array.isArray(value)) for (const item of value) list.push([name, item])
    else list.push([name, value ?? null])
  return list
}

export function metadataOf(result: PartitionResult): RecordMetadata {
  return {
    topicName: result.topic,
    partition: result.partition,
    errorCode: 0,
    baseOffset: `${result.baseOffset}`,
    logAppendTime: `${result.logAppendTimeMs}`,
    logStartOffset: `${result.logStartOffset}`,
  }
}
