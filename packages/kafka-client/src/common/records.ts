import { partitionKey, type TopicPartition } from '@vivarium/kafka-protocol/internal'

export type { TopicPartition }

export interface PartitionOffset extends TopicPartition {
  offset: number
  /** Text that a group stores with a committed offset; up to 4096 characters. */
  metadata?: string
}

/** A key, value or header value to write. Strings are encoded as UTF-8. */
export type Content = string | Uint8Array | null

export type OutgoingHeader = readonly [name: string, value: Content]

export interface OutgoingRecord {
  topic: string
  key?: string | Uint8Array | null
  value: string | Uint8Array | null
  partition?: number
  timestampMs?: number
  headers?: readonly OutgoingHeader[]
}

export type Header = readonly [name: string, value: Buffer | null]

/** Whether a record's timestamp was set by its producer or by the broker. */
export type TimestampType = 'CreateTime' | 'LogAppendTime'

/** A consumed record. Key and value are bytes, unless the topic was declared with `topic()`. */
export interface ReceivedRecord<K = Buffer, V = Buffer> extends TopicPartition {
  offset: number
  timestampMs: number
  timestampType: TimestampType
  key: K | null
  /** Null for a tombstone: the key was deleted. */
  value: V | null
  headers: readonly Header[]
}

/** Identifies a group member. After a rebalance, brokers refuse offsets from the old generation (KIP-447). */
export interface Membership {
  groupId: string
  generationId: number
  memberId: string
  groupInstanceId: string | null
}

/** Indexes items by their `partitionKey`. */
export function byPartition<T extends TopicPartition>(items: readonly T[]): Map<string, T> {
  return new Map(items.map(item => [partitionKey(item), item]))
}
