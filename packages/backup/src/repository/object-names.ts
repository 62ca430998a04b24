/**
 * The names of the objects in a repository.
 *
 * A backup writes its new objects into one folder, its generation, which is named after the previous backup.
 * An interrupted run and its repetition therefore share a folder, and one short listing finds everything that
 * the repetition can reuse. The name of a segment holds its whole description for the same purpose.
 *
 * Every name includes a digest of the object's content, so a name is also a checksum.
 */
import { createHash } from 'node:crypto'
import type { RemotePartition } from '@vivarium/log-storage'
import { objectEndings, objectName } from '@vivarium/log-storage/internal'
import type { Backup, SavedPage, SavedSegment } from './format.ts'

export const markerName = 'vivarium-backup.json'
/** The folders of the objects that manifests refer to. Only version 1 wrote to `segments/` and `znodes/`. */
export const objectFolders = ['generations/', 'segments/', 'znodes/']
/** The generation of the first backup. It sorts before the id of every backup. */
export const firstGeneration = '0'

/** File systems allow 255 bytes for a name. The topic id identifies the topic, and the name only helps people. */
const maxTopicCharacters = 60

export function digestOf(pieces: readonly Buffer[]): string {
  const hash = createHash('sha256')
  for (const piece of pieces) hash.update(piece)
  return hash.digest().toString('base64url', 0, 16)
}

export const manifestName = (id: string): string => `backups/${id}.json.gz`

export const generationFolder = (generation: string): string => `generations/${generation}/`

/** Returns null for an object of version 1. */
export const generationOf = (name: string): string | null => /^generations\/(\w+)\//.exec(name)?.[1] ?? null

export const pageName = ({ id, generation }: SavedPage): string =>
  `${generationFolder(generation)}page.${id}.json.gz`

export function znodesName({ id, generation }: Pick<Backup['znodes'], 'id' | 'generation'>): string {
  if (generation === undefined) return `znodes/${id}.json.gz`
  return `${generationFolder(generation)}znodes.${id}.json.gz`
}

/** Identifies a partition across backups. A topic that was deleted and created again has another id. */
export function partitionKey({ topic, topicId, partition }: RemotePartition): string {
  const label =
    topic.length <= maxTopicCharacters
      ? topic
      : `${topic.slice(0, maxTopicCharacters)}-${digestOf([Buffer.from(topic)])}`
  return `${label}.${topicId}.${partition}`
}

/** Returns the name of the object that holds a segment's batches. */
export function segmentName(partition: RemotePartition, segment: SavedSegment): string {
  const { generation, startOffset, endOffset, leaderEpoch, maxTimestampMs, sizeBytes, hasGaps, id } = segment
  if (generation === undefined) return `segments/${objectName({ ...partition, ...segment }, 'log')}`
  const fields = [
    startOffset,
    endOffset,
    leaderEpoch,
    maxTimestampMs,
    sizeBytes,
    hasGaps ? 'gaps' : 'all',
    id,
  ]
  return `${generationFolder(generation)}${partitionKey(partition)}.${fields.join('.')}.log`
}

/** Returns the names of all objects of a segment. Version 1 stored three objects, as tiered storage does. */
export function segmentObjects(partition: RemotePartition, segment: SavedSegment): string[] {
  if (segment.generation !== undefined) return [segmentName(partition, segment)]
  return objectEndings.map(ending => `segments/${objectName({ ...partition, ...segment }, ending)}`)
}

/** Reverses `segmentName`. Returns null for the name of any other object. */
export function parseSegmentName(name: string): { key: string; segment: SavedSegment } | null {
  const match =
    /^generations\/(\w+)\/(.+)\.(\d+)\.(\d+)\.(-?\d+)\.(-?\d+)\.(\d+)\.(gaps|all)\.([\w-]{22})\.log$/.exec(
      name,
    )
  if (match === null) return null
  const [, generation, key, startOffset, endOffset, leaderEpoch, maxTimestampMs, sizeBytes, gaps, id] = match
  const segment = {
    id: id!,
    generation,
    startOffset: Number(startOffset),
    endOffset: Number(endOffset),
    leaderEpoch: Number(leaderEpoch),
    maxTimestampMs: Number(maxTimestampMs),
    sizeBytes: Number(sizeBytes),
    hasGaps: gaps === 'gaps',
  }
  return { key: key!, segment }
}

/** Whether a backup has written this object. Pruning leaves other people's files alone, even in our folders. */
export const isOwnObject = (name: string): boolean =>
  /[./-][\w-]{22}\.(log|indexes|rsm-manifest|json\.gz)(\.incomplete)?$/.test(name)
