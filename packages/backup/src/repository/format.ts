// The JSON objects of a repository. The README describes the format. These schemas read versions 1 and 2:
// every field that version 2 has added is optional or has a default.
import { z } from 'zod'

const count = z.int().min(0)
/** A topic id, or the digest of an object. */
const id = z.string().regex(/^[\w-]{22}$/)
/**
 * The name of the directory that contains an object (see object-names.ts). Objects in format version 1 have
 * no generation.
 */
const generation = z.string().regex(/^\w{1,32}$/)
const configs = z.record(z.string(), z.string())

export const markerSchema = z.object({ format: z.literal('vivarium-backup'), clusterId: z.string() })

const segment = z.object({
  id,
  startOffset: count,
  /** The offset after the segment's last record. */
  endOffset: count,
  sizeBytes: count.max(2 ** 31),
  /** Leader epoch of the last batch. */
  leaderEpoch: z.int(),
  maxTimestampMs: z.number(),
  /**
   * Whether compaction had already removed records from the segment's offset range when the backup copied it.
   */
  hasGaps: z.boolean().optional(),
  generation: generation.optional(),
})

/**
 * A page is a separate object that lists older segments of a partition. Manifests refer to the page, so that
 * they need not repeat the list.
 */
export const pageSchema = z.object({ segments: z.array(segment) })

const page = z.object({
  id,
  generation,
  segmentCount: count,
  /** Total size of the page's segments. */
  sizeBytes: count,
  /**
   * The end offset of the page's first segment. Once the log start offset reaches this offset, the page is
   * rewritten without that segment.
   */
  firstEndOffset: count,
})

const partition = z.object({
  startOffset: count,
  endOffset: count,
  pages: z.array(page).default([]),
  /** The newest segments, which follow the segments in the pages. */
  segments: z.array(segment),
})

/**
 * A topic's tombstone retention (`delete.retention.ms`) at the time of the backup (see take/tombstones.ts).
 */
const tombstones = z.object({ retentionMs: z.number(), configVersion: z.string() })

const topic = z.object({
  name: z.string().regex(/^[\w.-]{1,249}$/),
  topicId: id,
  replicationFactor: count,
  configs,
  /**
   * The effective values of the settings in `retentionKeys`, including values inherited from the brokers'
   * defaults.
   */
  retention: configs,
  tombstones: tombstones.optional(),
  partitions: z.array(partition),
})

export const backupSchema = z.object({
  version: z.int(),
  id: z.string(),
  clusterId: z.string(),
  timeMs: count,
  /** The path in `zookeeper.connect`; empty if there is none. */
  chroot: z.string(),
  znodes: z.object({
    id,
    generation: generation.optional(),
    zxid: z.string(),
    count,
    excluded: z.array(z.string()),
  }),
  topics: z.array(topic),
  /** The topics that existed at the time of the backup but were not backed up, each with the reason. */
  skipped: z.array(z.object({ name: z.string(), reason: z.string() })).default([]),
  /** Time at which a backup last checked that all the objects it reuses still exist. */
  objectsCheckedMs: count.default(0),
})

const znode = z.object({
  path: z.string(),
  /** The znode's data, in base64. */
  data: z.string().nullable(),
  acl: z.array(z.object({ perms: z.int(), id: z.object({ scheme: z.string(), id: z.string() }) })),
  /** The sequence number that the znode's next sequential child will get. */
  sequence: z.int(),
  modifiedMs: z.number(),
})

export const znodesSchema = z.object({ znodes: z.array(znode) })

export type Backup = z.infer<typeof backupSchema>
export type SavedTopic = z.infer<typeof topic>
export type SavedSegment = z.infer<typeof segment>
export type SavedPage = z.infer<typeof page>
export type SegmentList = Pick<z.infer<typeof partition>, 'pages' | 'segments'>
export type SavedPartition = ReturnType<typeof partitionsOf>[number]
export type TombstoneRetention = z.infer<typeof tombstones>
export type SavedZnode = z.infer<typeof znode>

export const formatVersion = 2
/**
 * The target size of a backup segment. A segment is buffered in memory until it is stored, so this size
 * bounds both memory use and the work lost in an interruption.
 */
export const segmentBytes = 8 * 1024 * 1024

export const retentionKeys = ['cleanup.policy', 'retention.ms', 'retention.bytes', 'delete.retention.ms']
export const offsetsTopic = '__consumer_offsets'
export const shareStateTopic = '__share_group_state'
/**
 * Whether a topic stores committed offsets or share-group state. These topics are backed up like any other
 * topic, but a restore replays them and sends the resulting state to the coordinators.
 */
export const holdsPositions = (topic: string): boolean => topic === offsetsTopic || topic === shareStateTopic

export function partitionsOf(topics: readonly SavedTopic[]) {
  return topics.flatMap(({ name, topicId, partitions }) =>
    partitions.map((saved, partition) => ({ topic: name, topicId, partition, ...saved })),
  )
}

export function sizeOf(partitions: readonly SegmentList[]): number {
  let sizeBytes = 0
  for (const { pages, segments } of partitions) {
    for (const page of pages) sizeBytes += page.sizeBytes
    for (const segment of segments) sizeBytes += segment.sizeBytes
  }
  return sizeBytes
}

/** Returns the id of a backup, which is the backup's point in time in UTC, such as `20260131T080000000Z`. */
export const backupIdAt = (timeMs: number): string => new Date(timeMs).toISOString().replace(/\W/g, '')

export const timeOfBackup = (id: string): number =>
  Date.parse(id.replace(/^(\d{4})(\d\d)(\d\dT\d\d)(\d\d)(\d\d)/, '$1-$2-$3:$4:$5.'))
