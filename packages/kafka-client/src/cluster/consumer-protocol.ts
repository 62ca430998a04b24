import {
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  decodeStored,
  encodeStored,
} from '@vivarium/kafka-protocol'
import { byTopic } from '@vivarium/kafka-protocol/internal'
import type { TopicPartition } from '../common/records.ts'

export interface Subscription {
  topics: readonly string[]
  /** Data of this member for the assignor, in the assignor's own format. */
  userData: Buffer | null
}

export interface Assignment {
  partitions: readonly TopicPartition[]
  userData: Buffer | null
}

/**
 * The partitions that a member keeps during a cooperative rebalance, and the generation in which those
 * partitions were assigned to the member (KIP-429).
 */
export interface Holding {
  owned: readonly TopicPartition[]
  generationId: number
}

/** Encodes and decodes the messages between the members of a group and their assignor. */
export const consumerProtocol = {
  /** Writes the fields that all versions have. */
  encodeSubscription: ({ topics, userData }: Subscription, version = 0): Buffer =>
    withVersion(encodeStored(consumerProtocolSubscription, 0, { topics: [...topics], userData }), version),
  encodeAssignment: (assignment: Assignment, version = 0): Buffer =>
    withVersion(encodeAssignment(assignment), version),
  decodeSubscription: (bytes: Buffer): Subscription & { version: number } => ({
    ...decodeSubscription(bytes),
    version: bytes.readInt16BE(0),
  }),
  /** The assignment of a member without partitions may be empty; its version is then 0. */
  decodeAssignment: (bytes: Buffer): Assignment & { version: number } => ({
    ...decodeAssignment(bytes),
    version: bytes.length === 0 ? 0 : bytes.readInt16BE(0),
  }),
} as const

function withVersion(bytes: Buffer, version: number): Buffer {
  const copy = Buffer.from(bytes)
  if (copy.length >= 2) copy.writeInt16BE(version)
  return copy
}

export function encodeSubscription({ topics, userData }: Subscription): Buffer {
  return encodeStored(consumerProtocolSubscription, 1, { topics: [...topics], userData })
}

export function encodeCooperativeSubscription(topics: readonly string[], holding: Holding): Buffer {
  // Assignors before Kafka 3.4 look for the generation here.
  const userData = Buffer.alloc(4)
  userData.writeInt32BE(holding.generationId)
  return encodeStored(consumerProtocolSubscription, 2, {
    topics: [...topics],
    userData,
    ownedPartitions: byTopic('topic', holding.owned),
    generationId: holding.generationId,
  })
}

/**
 * Decodes a subscription as version 0, and ignores its version field. That is safe, because later versions
 * only append fields. It is also necessary, because assignors written for kafkajs put their own version
 * number in the version field.
 */
export function decodeSubscription(bytes: Buffer): Subscription {
  const { topics, userData } = decodeStored(consumerProtocolSubscription, withVersion(bytes, 0)).value
  return { topics, userData }
}

export function decodeHolding(bytes: Buffer): Holding {
  const { version, value } = decodeStored(consumerProtocolSubscription, bytes)
  const { ownedPartitions, generationId, userData } = value
  const isInUserData = version < 2 && userData !== null && userData.length >= 4
  return { owned: flat(ownedPartitions), generationId: isInUserData ? userData.readInt32BE(0) : generationId }
}

export function encodeAssignment({ partitions, userData }: Assignment): Buffer {
  return encodeStored(consumerProtocolAssignment, 1, {
    assignedPartitions: byTopic('topic', partitions),
    userData,
  })
}

/** A member without any partition may get zero bytes instead of an encoded empty assignment. */
export function decodeAssignment(bytes: Buffer): Assignment {
  if (bytes.length === 0) return { partitions: [], userData: null }
  const { assignedPartitions, userData } = decodeStored(
    consumerProtocolAssignment,
    withVersion(bytes, 0),
  ).value
  return { partitions: flat(assignedPartitions), userData }
}

function flat(topics: readonly { topic: string; partitions: readonly number[] }[]): TopicPartition[] {
  return topics.flatMap(({ topic, partitions }) => partitions.map(partition => ({ topic, partition })))
}

/** The partitions that a member has but must give up. */
export function missing(
  owned: readonly TopicPartition[],
  assigned: readonly TopicPartition[],
): TopicPartition[] {
  const names = new Set(assigned.map(({ topic, partition }) => `${topic} ${partition}`))
  return owned.filter(({ topic, partition }) => !names.has(`${topic} ${partition}`))
}
