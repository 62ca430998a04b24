export interface IHeaders {
  [name: string]: Buffer | string | (Buffer | string)[] | undefined
}

/** A record to write. */
export interface Message {
  key?: Buffer | string | null
  value: Buffer | string | null
  headers?: IHeaders
  partition?: number
  timestamp?: string
}

type Received = {
  key: Buffer | null
  value: Buffer | null
  offset: string
  timestamp: string
  attributes: number
}

/**
 * A consumed record. The adapter's records always have headers. The variant without headers stands for the
 * oldest message format of kafkajs. It exists only so that code which handles that format still compiles.
 */
export type KafkaMessage =
  | (Received & { headers: IHeaders; size?: never })
  | (Received & { headers?: never; size: number })

export type TopicPartition = { topic: string; partition: number }
export type TopicPartitions = { topic: string; partitions: number[] }
export type TopicPartitionOffset = TopicPartition & { offset: string }
export type TopicPartitionOffsetAndMetadata = TopicPartitionOffset & { metadata?: string | null }

export interface PartitionOffset {
  partition: number
  offset: string
}

export interface TopicOffsets {
  topic: string
  partitions: PartitionOffset[]
}

export interface Offsets {
  topics: TopicOffsets[]
}
export type OffsetsByTopicPartition = Offsets

export type PartitionMetadata = {
  partitionId: number
  partitionErrorCode: number
  leader: number
  replicas: number[]
  isr: number[]
  offlineReplicas?: number[]
}

export type ConsumerGroupState =
  | 'Unknown'
  | 'PreparingRebalance'
  | 'CompletingRebalance'
  | 'Stable'
  | 'Dead'
  | 'Empty'

export type MemberDescription = Record<'memberId' | 'clientId' | 'clientHost', string> &
  Record<'memberMetadata' | 'memberAssignment', Buffer>

export type GroupDescription = {
  groupId: string
  state: ConsumerGroupState
  protocolType: string
  protocol: string
  members: MemberDescription[]
}
