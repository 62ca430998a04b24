import { z } from 'zod'

export interface TopicRow {
  name: string
  partitions: number
  replicas: number
  /** Partitions without a leader, and partitions with replicas that are not in sync. */
  offline: number
  behind: number
  /** Records in the topic now; null while a partition has no leader. */
  records: number | null
  /** Bytes on disk of one replica of each partition; null if the brokers do not report it. */
  sizeBytes: number | null
  /** Records written per second; null until there are two measurements. */
  recordsPerSecond: number | null
  /**
   * Present if the request has `configs=true` and the dashboard is authorized to describe the topic's
   * configuration. −1 means no limit.
   */
  retention?: { cleanupPolicy: string; ms: number; bytes: number } | undefined
}

/** A deleted topic whose records the brokers still keep. */
export interface DeletedTopic {
  name: string
  topicId: string
  deletedMs: number
  expiresMs: number
  sizeBytes: number
  partitions: number
}

export interface DeletedTopics {
  /** The 200 most recently deleted topics. `total` counts all deleted topics that are still kept. */
  topics: DeletedTopic[]
  total: number
  /**
   * The reason why deleted topics could not be listed, or null on success. For example, Apache Kafka does not
   * keep deleted topics.
   */
  problem: string | null
}

export interface TopicPage {
  /** The total number of topics. `found` counts the topics that match the search. */
  total: number
  found: number
  rows: TopicRow[]
  /** Set if the services' topics are listed because there are no others. */
  hasOnlyServices?: true
}

export interface PartitionView {
  partition: number
  /** −1: no leader. */
  leader: number
  replicas: number[]
  isr: number[]
  /** The log start offset and log end offset; null while the partition has no leader. */
  start: number | null
  end: number | null
  sizeBytes: number | null
  /**
   * `localStart` is the first offset on the leader's disk. `end` is the offset after the last record in
   * remote storage, or null if remote storage is empty. The whole field is null if the topic does not use
   * remote storage.
   */
  remote: { localStart: number; end: number | null } | null
}

export interface TopicSetting {
  name: string
  value: string | null
  /** True if the value is set on this topic, and false if it is the brokers' default. */
  isOwn: boolean
  about: string
}

export interface TopicDetails {
  name: string
  partitions: PartitionView[]
  settings: TopicSetting[]
  /** Why `settings` is empty, if the brokers did not answer the request for it. */
  settingsProblem?: string | undefined
}

export const topicQuery = z.object({
  search: z.string().default(''),
  sort: z.enum(['name', 'partitions', 'records', 'size', 'rate', 'trouble']).default('name'),
  descending: z.enum(['true', 'false']).default('false'),
  /** `true` includes Kafka's internal topics. */
  internal: z.enum(['true', 'false']).default('false'),
  /**
   * `false` leaves out the topics in which monitor and schema registry keep their data, and `alone` lists them
   * only if there are no others.
   */
  services: z.enum(['true', 'false', 'alone']).default('true'),
  /** `true` adds `retention` to each row. */
  configs: z.enum(['true', 'false']).optional(),
  from: z.coerce.number().int().min(0).default(0),
  count: z.coerce.number().int().min(1).max(500).default(100),
})
export type TopicQuery = z.output<typeof topicQuery>

const settings = z.record(z.string(), z.string().nullable())
export const newTopic = z.strictObject({
  name: z
    .string()
    .regex(/^[a-zA-Z0-9._-]{1,249}$/, 'takes letters, digits, dot, underscore and hyphen, 249 at most')
    .refine(name => name !== '.' && name !== '..', 'cannot be . or ..'),
  partitions: z.number().int().min(1).max(10_000),
  /** −1: the brokers' default. */
  replicas: z.number().int().min(-1).max(100).default(-1),
  settings: z.record(z.string(), z.string()).default({}),
})
export type NewTopic = z.output<typeof newTopic>

export const topicChange = z.strictObject({
  /** Must exceed the current partition count, because Kafka cannot remove partitions. */
  partitions: z.number().int().min(1).max(10_000).optional(),
  /** null removes the topic's own value. */
  settings: settings.optional(),
  /** Whether the user accepts that the change deletes or compacts existing records. */
  isConfirmed: z.boolean().optional(),
})
export type TopicChange = z.output<typeof topicChange>

/** An undelete request identifies the topic by id, because several deleted topics may have the same name. */
export const topicToUndelete = z.strictObject({
  topicId: z.string().min(1).max(64),
  /** Restores the topic although no live broker has some of its partitions. */
  isPartial: z.boolean().default(false),
})
export type TopicToUndelete = z.output<typeof topicToUndelete>
