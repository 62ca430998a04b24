/**
 * The records that store committed offsets in `__consumer_offsets`.
 *
 * The key names the topic, and a name can be used again. So each record also has the topic's id, and an offset
 * never applies to another topic. Kafka 4.1 has that id in version 4 of the value, which Apache's brokers before
 * 3.5 and some monitoring tools cannot read. Here it is in a header, which they all ignore.
 */
import {
  buildBatch,
  type DecodedRecord,
  decodeStored,
  encodeStored,
  offsetCommitKey,
  offsetCommitValue,
  type RecordToWrite,
  uuidBytes,
  ZERO_UUID,
} from '@vivarium/kafka-protocol'
import { commonUuidText } from '@vivarium/kafka-protocol/internal'
import { partitionKey, type TopicPartition } from '../coordination/topic-partitions.ts'
import type { CommittedOffset, CommittedOffsets } from './committed-offsets.ts'

const valueVersion = 3
const topicIdHeader = 'topicId'
const topicIdBytes = 16

export function offsetKey(group: string, { topic, partition }: TopicPartition): Buffer {
  return encodeStored(offsetCommitKey, 1, { group, topic, partition })
}

export function offsetRecord(
  groupId: string,
  commit: TopicPartition & Pick<CommittedOffset, 'offset' | 'leaderEpoch' | 'metadata' | 'topicId'>,
  timestampMs: number,
): RecordToWrite {
  const { offset, leaderEpoch, metadata, topicId } = commit
  const value = { offset, leaderEpoch, metadata, commitTimestamp: timestampMs }
  return {
    key: offsetKey(groupId, commit),
    value: encodeStored(offsetCommitValue, valueVersion, value),
    headers: topicId === ZERO_UUID ? [] : [{ key: topicIdHeader, value: uuidBytes(topicId) }],
    timestampMs,
  }
}

/**
 * Builds a batch for `__consumer_offsets`, and leaves out the topic ids if it would otherwise exceed `maxBytes`. They
 * add 25 bytes to each offset, so a commit for 10,000 partitions that Apache's brokers accept could fail for good.
 */
export function batchWithin(maxBytes: number | undefined, batch: Parameters<typeof buildBatch>[0]): Buffer {
  const whole = buildBatch(batch)
  if (maxBytes === undefined || whole.length <= maxBytes) return whole
  return buildBatch({ ...batch, records: batch.records.map(record => ({ ...record, headers: [] })) })
}

/** Applies a record whose key has version 0 or 1. Returns the group's id, or null for a tombstone. */
export function replayOffset(
  offsets: CommittedOffsets,
  { key, value, headers, offset: recordOffset }: DecodedRecord,
  producerId: number,
): string | null {
  const { group, ...partition } = decodeStored(offsetCommitKey, key!).value
  if (value === null) {
    offsets.delete(group, partitionKey(partition), recordOffset)
    return null
  }
  const { offset, leaderEpoch, metadata, commitTimestamp } = decodeStored(offsetCommitValue, value).value
  const id = headers.find(header => header.key === topicIdHeader)?.value
  const topicId = id?.length === topicIdBytes ? commonUuidText(id) : ZERO_UUID
  const commit = { offset, leaderEpoch, metadata, commitTimestampMs: commitTimestamp, recordOffset, topicId }
  offsets.commit(group, partitionKey(partition), commit, producerId)
  return group
}
