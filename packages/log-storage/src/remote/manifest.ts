import { MalformedBytesError } from '@vivarium/bytes'
import type { RemoteSegment, SegmentName } from './remote-segment.ts'

const maxInt32 = 2 ** 31 - 1

/** The parts of the object with the indexes, in their order. */
export const indexNames = ['offset', 'timestamp', 'producerSnapshot', 'leaderEpoch', 'transaction'] as const
export type IndexName = (typeof indexNames)[number]

/** The location of an index in its object. */
export interface IndexLocation {
  readonly position: number
  readonly size: number
}

export type IndexLocations = Readonly<Record<IndexName, IndexLocation | null>>

/**
 * Writes the manifest that describes a segment's objects. The format is SegmentManifestV1, from Aiven's
 * tiered storage plugin for Apache's brokers. The plugin can divide a segment into chunks that it compresses
 * or encrypts. Without compression or encryption, the chunk size only sets how much the plugin reads at a
 * time.
 */
export function writeManifest(
  segment: RemoteSegment,
  segmentIndexes: IndexLocations,
  chunkBytes: number,
): string {
  const { topic, topicId, partition, id, sizeBytes } = segment
  return JSON.stringify({
    version: '1',
    chunkIndex: {
      type: 'fixed',
      originalChunkSize: chunkBytes,
      originalFileSize: sizeBytes,
      transformedChunkSize: chunkBytes,
      finalTransformedChunkSize: sizeBytes % chunkBytes || Math.min(sizeBytes, chunkBytes),
    },
    segmentIndexes,
    compression: false,
    remoteLogSegmentMetadata: {
      remoteLogSegmentId: { topicIdPartition: { topicId, topicPartition: { topic, partition } }, id },
      startOffset: segment.startOffset,
      endOffset: segment.endOffset,
      maxTimestampMs: segment.maxTimestampMs,
      brokerId: segment.brokerId,
      eventTimestampMs: segment.createdMs,
      segmentLeaderEpochs: Object.fromEntries(
        segment.epochs.map(({ epoch, startOffset }) => [epoch, startOffset]),
      ),
    },
  })
}

/** A manifest as JSON. Its values are not checked yet. */
interface StoredManifest {
  version?: unknown
  compression?: unknown
  encryption?: unknown
  chunkIndex?: { originalFileSize?: unknown }
  segmentIndexes?: Partial<Record<IndexName, unknown>>
  remoteLogSegmentMetadata?: Readonly<Record<string, unknown>>
}

function parse(text: string, where: string): StoredManifest {
  let manifest: StoredManifest
  try {
    manifest = JSON.parse(text)
  } catch (error) {
    throw new MalformedBytesError(`${where} is not valid JSON: ${(error as Error).message}`)
  }
  if (manifest?.version !== '1')
    throw new MalformedBytesError(`${where} has the unknown version ${manifest?.version}`)
  const transformed = [manifest.compression && 'compression', manifest.encryption && 'encryption'].find(
    Boolean,
  )
  if (transformed)
    throw new MalformedBytesError(
      `${where} describes a segment with ${transformed}, which only Aiven's plugin can read. Set rsm.config.${transformed}.enabled=false on Apache's brokers; existing segments must expire first`,
    )
  return manifest
}

/**
 * Returns the location of each index. Throws a MalformedBytesError if this broker cannot read the segment.
 */
export function readManifest(text: string, where: string): IndexLocations {
  const locations = parse(text, where).segmentIndexes
  return Object.fromEntries(
    indexNames.map(name => [name, locationOf(locations?.[name], name, where)]),
  ) as unknown as IndexLocations
}

/**
 * Returns the segment that a manifest describes. Throws a MalformedBytesError if the manifest is corrupt, or
 * belongs to another segment.
 */
export function describedSegment(text: string, name: SegmentName, where: string): RemoteSegment {
  const { chunkIndex, remoteLogSegmentMetadata: metadata } = parse(text, where)
  const integer = (value: unknown, what: string, min: number, max = Number.MAX_SAFE_INTEGER): number => {
    if (Number.isInteger(value) && (value as number) >= min && (value as number) <= max)
      return value as number
    throw new MalformedBytesError(`${where} has no valid ${what}`)
  }
  const startOffset = integer(metadata?.startOffset, 'startOffset', name.startOffset, name.startOffset)
  const endOffset = integer(metadata?.endOffset, 'endOffset', startOffset)
  const epochs = Object.entries(metadata?.segmentLeaderEpochs ?? {}).map(([epoch, offset]) => ({
    epoch: integer(Number(epoch), 'leader epoch', 0, maxInt32),
    startOffset: integer(offset, 'start of a leader epoch', 0),
  }))
  if (!epochs.some(entry => entry.startOffset <= endOffset))
    throw new MalformedBytesError(`${where} has no leader epochs`)
  return {
    ...name,
    endOffset,
    sizeBytes: integer(chunkIndex?.originalFileSize, 'originalFileSize', 0, maxInt32),
    maxTimestampMs: integer(metadata?.maxTimestampMs, 'maxTimestampMs', Number.MIN_SAFE_INTEGER),
    epochs: epochs.sort((a, b) => a.epoch - b.epoch),
    brokerId: integer(metadata?.brokerId, 'brokerId', -1, maxInt32),
    createdMs: integer(metadata?.eventTimestampMs, 'eventTimestampMs', -1),
  }
}

function locationOf(value: unknown, name: IndexName, where: string): IndexLocation | null {
  // Most segments have no aborted transactions.
  if (name === 'transaction' && (value === null || value === undefined)) return null
  const { position, size } = (value ?? {}) as Partial<IndexLocation>
  if (!isCount(position) || !isCount(size))
    throw new MalformedBytesError(`${where} does not say where the ${name} index is`)
  return { position, size }
}

function isCount(value: unknown): value is number {
  return Number.isInteger(value) && (value as number) >= 0 && (value as number) <= maxInt32
}
