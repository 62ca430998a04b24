import { errorCode, offsetForLeaderEpoch, ZERO_UUID } from '@vivarium/kafka-protocol'
import { byTopic } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import type { Lane } from '../cluster/connection-pool.ts'
import { offsetsOf } from '../cluster/log-offsets.ts'
import { KafkaError, ServerError } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'
import type { LeaderEpochs } from './leader-epochs.ts'
import type { TransactionWait } from './open-transactions.ts'

/** An offset that comes after all records which were acknowledged before a time. */
export interface KnownEnd {
  readonly offset: number
  /** By the clock of this machine. */
  readonly atMs: number
}

/** The state of one partition in a `PartitionReader`. */
export interface Reading extends TopicPartition {
  /** The offset to read next. */
  position: number
  epochs: LeaderEpochs
  /** The last leader epoch in which the position was known to lie within the leader's log. */
  validatedEpoch: number
  isPaused: boolean
  isFetching: boolean
  bufferedBytes: number
  notBeforeMs: number
  /** Number of the last response that had records of the partition. */
  lastAnswer: number
  /** The broker to read from instead of the leader; null if the leader has chosen none. */
  replica: number | null
  /**
   * The time at which the leader chose the preferred read replica, and the time at which that replica last
   * returned records.
   */
  replicaChosenMs: number
  replicaActiveMs: number
  /** Time since which no broker knows the partition; null if one did. */
  missingSinceMs: number | null
  knownEnd: KnownEnd | null
  /**
   * The time since which fetches have returned no records although the partition has unread records; null
   * while fetches work normally.
   */
  starvedSinceMs: number | null
  transactionWait: TransactionWait | null
}

export function newReading(
  start: Pick<Reading, 'topic' | 'partition' | 'position' | 'epochs'>,
  nowMs: number,
): Reading {
  return {
    ...start,
    validatedEpoch: -1,
    isPaused: false,
    isFetching: false,
    bufferedBytes: 0,
    notBeforeMs: 0,
    lastAnswer: 0,
    replica: null,
    replicaChosenMs: 0,
    replicaActiveMs: 0,
    knownEnd: null,
    starvedSinceMs: null,
    transactionWait: null,
    missingSinceMs: nowMs,
  }
}

const withoutTopicId = 'cluster '

/**
 * Returns an id that changes when the topic is recreated. Brokers before Kafka 2.8 have no topic ids, so the
 * cluster id is used instead, which detects only a recreated cluster.
 */
export function logIdOf(cluster: Cluster, topic: string): string | null {
  const topicId = cluster.known(topic)?.topicId ?? null
  return topicId === ZERO_UUID ? withoutTopicId + cluster.clusterId : topicId
}

/**
 * Extracts the topic id from a result of `logIdOf`. Returns null if `logId` is null, or contains only a
 * cluster id.
 */
export function topicIdIn(logId: string | null): string | null {
  return logId?.startsWith(withoutTopicId) ? null : logId
}

/**
 * Whether a change of the log id means that the topic was recreated. A topic that merely gains a topic id
 * during a broker upgrade is still the same log.
 */
export function isOtherLog(before: string | null, now: string): boolean {
  return before !== null && before !== now && (topicIdIn(before) === null) === (topicIdIn(now) === null)
}

/**
 * If a follower returns no records for this long, the consumer goes back to the leader. The follower may have
 * fallen out of the ISR, and its fetch responses would not show that.
 */
const idleReplicaMs = 5_000

/** Updates the partition's preferred read replica from a fetch response. */
export function noteReplica(
  reading: Reading,
  part: { preferredReadReplica: number; records: Buffer | null },
  nowMs: number,
): void {
  const isChoice = part.preferredReadReplica >= 0
  if (isChoice || part.records?.length) reading.replicaActiveMs = nowMs
  if (!isChoice) return
  reading.replica = part.preferredReadReplica
  reading.replicaChosenMs = nowMs
}

const starvationMs = 10_000

/**
 * Tracks how long fetches have returned no records although the partition has unread records. Returns a
 * warning once that has lasted longer than `starvationMs`.
 */
export function noteStarvation(reading: Reading, isStarved: boolean, nowMs: number): KafkaError | null {
  reading.starvedSinceMs = isStarved ? (reading.starvedSinceMs ?? nowMs) : null
  if (nowMs - (reading.starvedSinceMs ?? nowMs) <= starvationMs) return null
  return new KafkaError(
    `the broker has ${reading.topic}-${reading.partition} at offset ${reading.position}, but does not deliver it; check its remote storage and this client's quota`,
  )
}

/** Whether the leader must choose the replica to read from again (KIP-392). */
export function isReplicaExpired(reading: Reading, nowMs: number, maxAgeMs: number): boolean {
  // Keep a read replica for at least `idleReplicaMs`. With a very small `maxAgeMs`, the replica would
  // otherwise expire before the first fetch from it.
  const leaseMs = Math.max(maxAgeMs, idleReplicaMs)
  return nowMs - reading.replicaActiveMs > idleReplicaMs || nowMs - reading.replicaChosenMs > leaseMs
}

/**
 * Whether the position must be validated, because the partition has a new leader that may lack records which
 * were already read, as after an unclean election.
 */
export function needsValidation(reading: Reading, leaderEpoch: number): boolean {
  if (leaderEpoch <= reading.validatedEpoch) return false
  const lastEpoch = reading.epochs.epochBefore(reading.position)
  return lastEpoch >= 0 && lastEpoch < leaderEpoch
}

export interface Validation {
  readonly reading: Reading
  readonly leaderEpoch: number
  /** The offset up to which the leader has the records that were read. */
  commonEnd: number
  error: ServerError | null
}

/** Before this version, only brokers may send the request (Kafka 2.3). */
export const consumerVersions = [3, 99] as const

/** Asks a leader how much of what was read is in its log (KIP-320). */
export async function validate(
  cluster: Cluster,
  leader: number,
  lane: Lane,
  list: readonly Reading[],
): Promise<Validation[]> {
  const validations = new Map<string, Validation>()
  const topics = byTopic('topic', list, reading => {
    const { topic, partition, position, epochs } = reading
    const leaderEpoch = cluster.leaderEpochOf(topic, partition)
    validations.set(`${topic} ${partition}`, { reading, leaderEpoch, commonEnd: position, error: null })
    return { partition, currentLeaderEpoch: leaderEpoch, leaderEpoch: epochs.epochBefore(position) }
  })
  const connection = await cluster.connectionFor({ partitions: list }, leader, lane)
  if (connection.versionOf(offsetForLeaderEpoch, consumerVersions) === null) return [...validations.values()]
  const answer = await cluster.broker(
    leader,
    offsetForLeaderEpoch,
    { replicaId: -1, topics },
    { lane, versions: consumerVersions },
  )
  for (const { topic, partitions } of answer.topics)
    for (const { partition, errorCode: code, leaderEpoch, endOffset } of partitions) {
      const validation = validations.get(`${topic} ${partition}`)
      if (validation === undefined) continue
      const { position, epochs } = validation.reading
      if (code !== errorCode.NONE)
        validation.error = new ServerError(code, `validating the position in ${topic}-${partition}`)
      // A leader that does not know the leader epoch returns no end offset. The next fetch then shows whether
      // the position is in range.
      else if (endOffset >= 0) validation.commonEnd = Math.min(position, endOffset, epochs.endOf(leaderEpoch))
    }
  return [...validations.values()]
}

/** Finds the offset at which to continue if a position lies outside of its log. */
export async function offsetInRange(
  cluster: Cluster,
  { topic, partition, position }: Reading,
  beyondEnd: 'earliest' | 'latest',
  isReadCommitted: boolean,
): Promise<{ side: 'earliest' | 'latest'; offset: number; isAtEnd: boolean }> {
  const offsetAt = async (at: typeof beyondEnd) =>
    (await offsetsOf(cluster, [{ topic, partition }], at, at === 'latest' && isReadCommitted))[0]!.offset
  const side = position < (await offsetAt('earliest')) ? 'earliest' : beyondEnd
  const offset = await offsetAt(side)
  return { side, offset, isAtEnd: side === 'latest' || (await offsetAt('latest')) <= offset }
}

/** The warning that a log has lost the records from `offset` on. */
export function truncated({ topic, partition, position }: Reading, offset: number): KafkaError {
  return new KafkaError(
    `the log of ${topic}-${partition} was truncated, probably by an unclean leader election: the records that were read from offset ${offset} to ${position - 1} no longer exist; reading continues at ${offset}`,
  )
}
