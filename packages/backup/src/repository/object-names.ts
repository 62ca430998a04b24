/**
 * Defines the names of the objects in a backup repository.
 *
 * A backup writes its new objects into one directory, called its generation, which is named after the
 * previous backup. A retry of an interrupted backup therefore uses the same directory, and finds all reusable
 * objects with one listing. A segment's name encodes all of its metadata, so the retry does not have to
 * download the segment. Every name includes a digest of the object's content, which serves as a checksum.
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

/**
 * In object names, a topic name is shortened to this many characters, because file systems limit a name to
 * 255 bytes. This is safe because the topic id identifies the topic.
 */
const maxTopicCharacters = 60

export function digestOf(pieces: readonly Buffer[]): string {
  const hash = createHash('sha256')
  for (const piece of pieces) hash.update(piece)
  return hash.digest().toString('base64url', 0, 16)
}

export const manifestName = (id: string): string => `backups/${id}.json.gz`

export const generationFolder = (generation: string): string => `generations/${generation}/`

/**
 * Extracts the generation from an object's name. Returns null for objects in format version 1, which have no
 * generation.
 */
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

/**
 * Whether an object's name has the form that backups use. Pruning never deletes other files, even if they are
 * in the repository's directories.
 */
export const isOwnObject = (name: string): boolean =>
  /[./-][\w-]{22}\.(log|indexes|rsm-manifest|json\.gz)(\.incomplete)?$/.test(name)
