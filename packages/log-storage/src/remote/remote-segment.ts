import type { EpochStart } from '../leader-epochs.ts'
import type { ReadableLog } from '../readable-log.ts'
import { offsetName } from '../segments/segment-files.ts'
import { isRemote, type TopicLogConfig } from '../topic-log-config.ts'

/** A segment in remote storage, as `__remote_log_metadata` describes it. */
export interface RemoteSegment {
  readonly id: string
  readonly topic: string
  readonly topicId: string
  readonly partition: number
  readonly startOffset: number
  /** Offset of the last record. */
  readonly endOffset: number
  readonly sizeBytes: number
  readonly maxTimestampMs: number
  /** The leader epochs of its records, and where each begins. */
  readonly epochs: readonly EpochStart[]
  readonly brokerId: number
  readonly createdMs: number
  /** The time at which the cluster got its last record, if that is known. It was no later than `createdMs`. */
  readonly arrivedMs?: number
}

/** A partition with a directory in remote storage. Its topic may no longer exist. */
export type RemotePartition = Pick<RemoteSegment, 'topic' | 'topicId' | 'partition'>

/** The fields of a segment that are encoded in its object names. */
export type SegmentName = RemotePartition & Pick<RemoteSegment, 'id' | 'startOffset'>

/** The prefix of a log whose segments are in remote storage. */
export interface RemotePart {
  startOffset: number
  epochs: readonly EpochStart[]
  /** The producer state at its end, as a `.snapshot` file; null if it is unknown. */
  producers: Buffer | null
}

/**
 * Returns the remote part that a log keeps when it is truncated to an `offset` before its first local
 * segment. Returns null if no remote part remains.
 */
export function remotePartBefore(
  { config, logStartOffset, leaderEpochs }: ReadableLog & { config: TopicLogConfig },
  offset: number,
): RemotePart | null {
  if (!isRemote(config) || offset <= logStartOffset) return null
  const epochs = leaderEpochs.entries.filter(({ startOffset }) => startOffset < offset)
  return { startOffset: logStartOffset, epochs, producers: null }
}

/** The objects of a segment: its batches, its concatenated indexes, and the manifest. */
export const objectEndings = ['log', 'indexes', 'rsm-manifest'] as const
type ObjectEnding = (typeof objectEndings)[number]

/** `orders-lZ6vvmajTWKDBUTV6SQAtQ/42/` */
export function folderOf({ topic, topicId, partition }: RemotePartition): string {
  return `${topic}-${topicId}/${partition}/`
}

/** `orders-lZ6vvmajTWKDBUTV6SQAtQ/42/00000000000000000100-adh9f8BMS4anaUnD8KWfWg.log` */
export function objectName(segment: SegmentName, ending: ObjectEnding): string {
  return `${folderOf(segment)}${offsetName(segment.startOffset)}-${segment.id}.${ending}`
}

/** Returns the id of the segment that an object belongs to; null if the object is not one of a segment. */
export function segmentIdOf(object: string): string | null {
  return /\/\d{20}-([\w-]{22})\.[\w.-]+$/.exec(object)?.[1] ?? null
}

/** Returns the segment whose manifest has this name; null for all other objects. */
export function segmentOfManifest(object: string): SegmentName | null {
  const match = /^([^/]+)-([\w-]{22})\/(\d{1,9})\/(\d{20})-([\w-]{22})\.rsm-manifest$/.exec(object)
  if (match === null) return null
  const [, topic, topicId, partition, startOffset, id] = match as unknown as string[]
  return {
    topic: topic!,
    topicId: topicId!,
    partition: Number(partition),
    startOffset: Number(startOffset),
    id: id!,
  }
}
