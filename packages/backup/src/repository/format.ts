// Version 1 of the backup format. docs/guides/backup.md describes it, and every later release must read it.
import { z } from 'zod'

const count = z.int().min(0)
/** A topic id, or the digest of an object. */
const id = z.string().regex(/^[\w-]{22}$/)
const configs = z.record(z.string(), z.string())

export const markerSchema = z.object({ format: z.literal('vivarium-backup'), clusterId: z.string() })

const segment = z.object({
  id,
  startOffset: count,
  /** Exclusive. */
  endOffset: count,
  sizeBytes: count.max(2 ** 31),
  /** Leader epoch of the last batch. */
  leaderEpoch: z.int(),
  maxTimestampMs: z.number(),
  /** Time of the cut for which it was copied. */
  createdMs: count,
})

const partition = z.object({ startOffset: count, endOffset: count, segments: z.array(segment) })

const topic = z.object({
  name: z.string().regex(/^[\w.-]{1,249}$/),
  topicId: id,
  replicationFactor: count,
  configs,
  /** The values of `retentionKeys`, whether they were the topic's own or the brokers' defaults. */
  retention: configs,
  partitions: z.array(partition),
})

export const backupSchema = z.object({
  id: z.string(),
  clusterId: z.string(),
  timeMs: count,
  /** The path in `zookeeper.connect`; empty if there is none. */
  chroot: z.string(),
  znodes: z.object({ id, zxid: z.string(), count, excluded: z.array(z.string()) }),
  topics: z.array(topic),
})

const znode = z.object({
  path: z.string(),
  /** In base64. */
  data: z.string().nullable(),
  acl: z.array(z.object({ perms: z.int(), id: z.object({ scheme: z.string(), id: z.string() }) })),
  /** The number of its next sequential child. */
  sequence: z.int(),
  modifiedMs: z.number(),
})

export const znodesSchema = z.object({ znodes: z.array(znode) })

export type Backup = z.infer<typeof backupSchema>
export type SavedTopic = z.infer<typeof topic>
export type SavedSegment = z.infer<typeof segment>
export type SavedZnode = z.infer<typeof znode>

export const retentionKeys = ['cleanup.policy', 'retention.ms', 'retention.bytes', 'delete.retention.ms']
export const offsetsTopic = '__consumer_offsets'
export const shareStateTopic = '__share_group_state'
/** These are saved like any other topic. A restore replays them, and hands the result to the coordinators. */
export const holdsPositions = (topic: string): boolean => topic === offsetsTopic || topic === shareStateTopic

export function partitionsOf(topics: readonly SavedTopic[]) {
  return topics.flatMap(({ name, topicId, partitions }) =>
    partitions.map((saved, partition) => ({ topic: name, topicId, partition, ...saved })),
  )
}

export function sizeOf(partitions: readonly { segments: readonly SavedSegment[] }[]): number {
  return partitions.flatMap(({ segments }) => segments).reduce((sum, { sizeBytes }) => sum + sizeBytes, 0)
}
