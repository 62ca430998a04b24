import {
  decodeTyped,
  encodeTyped,
  extendedRemoteLogSegmentMetadata,
  extendedRemoteLogSegmentUpdate,
} from '@vivarium/kafka-protocol'
import type { RemoteSegment } from '@vivarium/log-storage'
import { type SegmentState, segmentStates } from './remote-log.ts'

/** A record of `__remote_log_metadata`: a new segment, or the next state of a known one. */
export type MetadataEvent =
  | { kind: 'segment'; segment: RemoteSegment; state: SegmentState }
  | { kind: 'state'; id: string; topicId: string; partition: number; state: SegmentState; isOrphaned?: true }

const schemas = [extendedRemoteLogSegmentMetadata, extendedRemoteLogSegmentUpdate] as const

function idOf({ id, topic, topicId, partition }: RemoteSegment) {
  return { topicIdPartition: { name: topic, id: topicId, partition }, id }
}

/** Encodes the first event of a segment, which comes before any of its objects. */
export function writeSegment(segment: RemoteSegment): Buffer {
  return encodeTyped(extendedRemoteLogSegmentMetadata, 0, {
    remoteLogSegmentId: idOf(segment),
    startOffset: segment.startOffset,
    endOffset: segment.endOffset,
    brokerId: segment.brokerId,
    maxTimestampMs: segment.maxTimestampMs,
    eventTimestampMs: segment.createdMs,
    segmentLeaderEpochs: segment.epochs.map(({ epoch, startOffset }) => ({
      leaderEpoch: epoch,
      offset: startOffset,
    })),
    segmentSizeInBytes: segment.sizeBytes,
    remoteLogSegmentState: segmentStates.indexOf('copying'),
    arrivedMs: segment.arrivedMs ?? -1,
  })
}

export function writeState(
  segment: RemoteSegment,
  state: SegmentState,
  { brokerId, nowMs, isOrphaned = false }: { brokerId: number; nowMs: number; isOrphaned?: boolean },
): Buffer {
  return encodeTyped(extendedRemoteLogSegmentUpdate, 0, {
    remoteLogSegmentId: idOf(segment),
    brokerId,
    eventTimestampMs: nowMs,
    remoteLogSegmentState: segmentStates.indexOf(state),
    isOrphaned,
  })
}

/**
 * Returns null for a record that says nothing about a segment. Throws a MalformedBytesError if it is corrupt.
 */
export function readEvent(bytes: Buffer): MetadataEvent | null {
  const decoded = decodeTyped(schemas, bytes)
  if (decoded === null) return null
  const { value } = decoded
  const { id, topicIdPartition } = value.remoteLogSegmentId
  const { name: topic, id: topicId, partition } = topicIdPartition
  const state = segmentStates[value.remoteLogSegmentState]
  if (state === undefined) return null
  if (!('startOffset' in value))
    return { kind: 'state', id, topicId, partition, state, ...(value.isOrphaned && { isOrphaned: true }) }
  const segment = {
    id,
    topic,
    topicId,
    partition,
    startOffset: value.startOffset,
    endOffset: value.endOffset,
    sizeBytes: value.segmentSizeInBytes,
    maxTimestampMs: value.maxTimestampMs,
    epochs: value.segmentLeaderEpochs
      .map(({ leaderEpoch, offset }) => ({ epoch: leaderEpoch, startOffset: offset }))
      .sort((a, b) => a.epoch - b.epoch),
    brokerId: value.brokerId,
    createdMs: value.eventTimestampMs,
    ...(value.arrivedMs >= 0 && { arrivedMs: value.arrivedMs }),
  }
  return { kind: 'segment', segment, state }
}
