import { MalformedBytesError } from '@vivarium/bytes'
import {
  type ConsumerProtocolAssignment,
  type ConsumerProtocolSubscription,
  consumerProtocolAssignment,
  consumerProtocolSubscription,
  decodeStored,
} from '@vivarium/kafka-protocol'

const newestKnownVersion = 3

/** Parses a consumer's subscription metadata; null if it is malformed. */
export function subscriptionIn(metadata: Buffer): ConsumerProtocolSubscription | null {
  return decoded(metadata, known => decodeStored(consumerProtocolSubscription, known).value)
}

/** All topics that these consumers subscribe to; null if any of the metadata is malformed. */
export function subscribedTopics(metadata: readonly Buffer[]): ReadonlySet<string> | null {
  const subscriptions = metadata.map(subscriptionIn)
  if (subscriptions.includes(null)) return null
  return new Set(subscriptions.flatMap(subscription => subscription!.topics))
}

/** Parses a consumer's assignment, as written by the group leader; null if it is malformed. */
export function assignmentIn(assignment: Buffer): ConsumerProtocolAssignment | null {
  return decoded(assignment, known => decodeStored(consumerProtocolAssignment, known).value)
}

function decoded<T>(bytes: Buffer, decode: (known: Buffer) => T): T | null {
  if (bytes.length < 2) return null
  // Newer versions only add fields at the end.
  const known = Buffer.from(bytes)
  known.writeInt16BE(Math.min(bytes.readInt16BE(0), newestKnownVersion), 0)
  try {
    return decode(known)
  } catch (error) {
    if (error instanceof MalformedBytesError) return null
    throw error
  }
}
