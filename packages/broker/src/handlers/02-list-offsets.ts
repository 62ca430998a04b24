import { errorCode, type ListOffsetsRequest, listOffsets } from '@vivarium/kafka-protocol'
import type { PartitionLog, TimestampedOffset } from '@vivarium/log-storage'
import { Semaphore } from '@vivarium/platform'
import type { Broker } from '../broker.ts'
import { handler } from '../requests/handler.ts'
import { eachTopic, type Permission } from '../requests/permissions.ts'

export const permission: Permission = { listed: eachTopic('Describe') }

const consumer = -1
const debuggingConsumer = -2

const latest = -1
const earliest = -2
const maxTimestamp = -3
const earliestLocal = -4
const latestTiered = -5
/** Special timestamps, and the first version that supports each. */
const firstVersionOf = new Map([
  [latest, 0],
  [earliest, 0],
  [maxTimestamp, 7],
  [earliestLocal, 8],
  [latestTiered, 9],
])

/** A search for a timestamp reads up to a megabyte at a time. */
const maxSearches = 32

interface Found {
  errorCode: number
  offset: number
  timestamp: number
  leaderEpoch: number
}

/** 'unavailable': remote storage is not responding. */
type Search = TimestampedOffset | null | 'unavailable'

const nothing: Found = { errorCode: errorCode.NONE, offset: -1, timestamp: -1, leaderEpoch: -1 }

/**
 * Finds the first or last offset of a partition, or the first record at or after a timestamp.
 *
 *  v0   returns the first offsets of segments, newest first, instead of a record's offset
 *  v2   `isolationLevel`: the end is the last stable offset (KIP-98)
 *  v4   returns the leader epoch and fences clients with stale metadata (KIP-320)
 *  v5   OFFSET_NOT_AVAILABLE while a new leader does not know its high watermark (KIP-207)
 *  v7   timestamp −3: the record with the largest timestamp (KIP-734)
 *  v8   timestamp −4: the first offset on this broker's disk (KIP-405)
 *  v9   timestamp −5: the last offset in remote storage (KIP-1005)
 */
export default handler(listOffsets, [0, 9], async (request, { apiVersion }, broker) => {
  if (apiVersion === 0) return { topics: boundsOf(broker, request) }
  return { topics: await offsetsOf(broker, request, apiVersion) }
})

function offsetsOf(broker: Broker, request: ListOffsetsRequest, apiVersion: number) {
  const searches = new Semaphore(maxSearches)
  return Promise.all(
    request.topics.map(async ({ name, partitions }) => ({
      name,
      partitions: await Promise.all(
        partitions.map(async ({ partitionIndex, currentLeaderEpoch, timestamp }) => {
          const { leaderEpoch, ...found } = await searches.run(() =>
            find(broker, name, partitionIndex, {
              currentLeaderEpoch,
              timestamp,
              replicaId: request.replicaId,
              isCommittedOnly: request.isolationLevel === 1,
              apiVersion,
            }),
          )
          // Older versions have no field for the epoch.
          return { partitionIndex, ...found, ...(apiVersion >= 4 ? { leaderEpoch } : {}) }
        }),
      ),
    })),
  )
}

/** Version 0: first offsets of the segments that are not younger than the timestamp, newest first. */
function boundsOf(broker: Broker, request: ListOffsetsRequest) {
  return request.topics.map(({ name, partitions }) => ({
    name,
    partitions: partitions.map(({ partitionIndex, timestamp, maxNumOffsets }) => {
      if (timestamp < earliest)
        return { partitionIndex, errorCode: errorCode.UNSUPPORTED_VERSION as number, oldStyleOffsets: [] }
      const partition = broker.replicas.partition(name, partitionIndex)
      if (partition === null || !partition.isSureLeader)
        return {
          partitionIndex,
          errorCode: broker.replicas.missingError(name, partitionIndex),
          oldStyleOffsets: [],
        }
      const bounds = partition.log.segmentBounds()
      const found =
        timestamp === latest
          ? bounds
          : timestamp === earliest
            ? bounds.slice(-1)
            : bounds.filter(bound => bound.timestampMs <= timestamp)
      const end = request.replicaId === consumer ? partition.highWatermark : partition.log.logEndOffset
      const offsets = found.map(({ offset }) => Math.min(offset, end)).slice(0, Math.max(0, maxNumOffsets))
      return { partitionIndex, errorCode: errorCode.NONE as number, oldStyleOffsets: offsets }
    }),
  }))
}

async function find(
  broker: Broker,
  topic: string,
  index: number,
  {
    currentLeaderEpoch,
    timestamp,
    replicaId,
    isCommittedOnly,
    apiVersion,
  }: {
    currentLeaderEpoch: number
    timestamp: number
    replicaId: number
    isCommittedOnly: boolean
    apiVersion: number
  },
): Promise<Found> {
  if (timestamp < 0 && apiVersion < (firstVersionOf.get(timestamp) ?? Number.POSITIVE_INFINITY))
    return { ...nothing, errorCode: errorCode.UNSUPPORTED_VERSION }
  const partition = broker.replicas.partition(topic, index)
  if (partition === null || !(partition.isSureLeader || replicaId === debuggingConsumer))
    return { ...nothing, errorCode: broker.replicas.missingError(topic, index) }
  const epochError = partition.checkEpoch(currentLeaderEpoch)
  if (epochError !== errorCode.NONE) return { ...nothing, errorCode: epochError }
  const { log } = partition
  const readable = isCommittedOnly ? partition.lastStableOffset : partition.highWatermark
  // Replicas and debugging consumers also see records that are not on all in-sync replicas yet.
  const end = replicaId === consumer ? readable : log.logEndOffset
  const at = (offset: number, timestampMs: number): Found => ({
    errorCode: errorCode.NONE,
    offset,
    timestamp: timestampMs,
    leaderEpoch: log.leaderEpochs.epochOf(offset),
  })
  // Consumers may have read further than a new leader's high watermark. Returning it would rewind them.
  const isEndKnown = replicaId !== consumer || partition.isHighWatermarkKnown
  const notYet = {
    ...nothing,
    errorCode: apiVersion >= 5 ? errorCode.OFFSET_NOT_AVAILABLE : errorCode.LEADER_NOT_AVAILABLE,
  }
  switch (timestamp) {
    case earliest:
      return at(log.logStartOffset, -1)
    case earliestLocal:
      return at(log.localLogStartOffset, -1)
    case latest:
      return isEndKnown ? { ...at(end, -1), leaderEpoch: partition.leaderEpoch } : notYet
    case maxTimestamp: {
      const found = await newest(broker, log)
      if (found === 'unavailable') return notYet
      return found === null || found.offset >= end ? nothing : at(found.offset, found.timestampMs)
    }
    case latestTiered:
      return log.remoteEndOffset > log.logStartOffset ? at(log.remoteEndOffset - 1, -1) : nothing
    default: {
      const found = await search(broker, log, timestamp)
      if (found === 'unavailable') return notYet
      if (found !== null && found.offset < end) return at(found.offset, found.timestampMs)
      return isEndKnown ? nothing : notYet
    }
  }
}

/** Returns the first record at or after `timestampMs`, which may be in remote storage. */
async function search({ tiered }: Broker, log: PartitionLog, timestampMs: number): Promise<Search> {
  return (await tiered?.reads.tryToFind(log, timestampMs)) ?? (await log.offsetForTimestamp(timestampMs))
}

/** Returns the first record with the largest timestamp. */
async function newest({ tiered }: Broker, log: PartitionLog): Promise<Search> {
  const remote = (await tiered?.reads.tryToFind(log, 'newest')) ?? null
  const local = await log.offsetOfMaxTimestamp()
  if (remote === null || remote === 'unavailable') return remote ?? local
  return local !== null && local.timestampMs > remote.timestampMs ? local : remote
}
