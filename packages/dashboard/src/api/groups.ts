import type { GroupRecord } from '@vivarium/monitor'
import { z } from 'zod'

export interface GroupMemberView {
  id: string
  clientId: string
  host: string
  /** Partitions as `topic-partition`. */
  partitions: string[]
}

export interface GroupPartition {
  topic: string
  partition: number
  /** The committed offset, or a share group's start offset; null if it has none. */
  committed: number | null
  /** The offset from which the lag is counted; null if there is none. */
  position: number | null
  /** For a share group, its unfinished jobs. null if the position is unknown, or the partition is unavailable. */
  lag: number | null
  /** Records that the group may or may not have read; null while the partition is unavailable. */
  unknown: number | null
  /** The log end offset; null while its leader does not answer. */
  end: number | null
  /**
   * The timestamp of the oldest unconsumed record; null if there is no lag. The timestamp is looked up only
   * for the partitions with the highest lag, and is null for the other partitions.
   */
  oldestMs: number | null
  /**
   * The client id of the member that consumes this partition; null if no member does. If several members of a
   * share group consume the partition, this field gives the number of these members instead.
   */
  reader: string | null
}

/** A share group's delivery attempt limit, and the dead letter topic for records that reach the limit. */
export interface GivenUpJobs {
  /** The maximum number of delivery attempts per record; null if there is no limit, or the brokers do not report it. */
  mostAttempts: number | null
  /** The dead-letter topic; null if the queue has none. */
  topic: string | null
  /** Number of records in it; null if it does not exist. */
  letters: number | null
}

/** An unfinished job of a share group. */
export interface JobView {
  topic: string
  partition: number
  offset: number
  deliveries: number
  /** `archiving` jobs wait for the group's dead-letter topic. */
  state: 'available' | 'held' | 'archiving'
}

/** The single jobs of a share group. */
export interface QueueView {
  /** The oldest unfinished job of each partition that has one. */
  oldest: JobView[]
  /** Up to 100 of the jobs that have been delivered more than once, those with the most deliveries first. */
  failing: JobView[]
  failingCount: number
  /** The delivered but unfinished jobs, by delivery count; null if some are unknown. */
  attempts: GroupLook['attempts']
  /** Says why the jobs of some partitions are missing here; null if none are. */
  unknown: string | null
}

/** The monitor's latest sample of a group. */
export interface GroupLook
  extends Pick<
    GroupRecord,
    'verdict' | 'lag' | 'members' | 'lost' | 'belowStart' | 'beyondEnd' | 'expiry' | 'unknown'
  > {
  /** The time of the sample. */
  ts?: number
  /**
   * A share group's delivered but unacknowledged records, by delivery count; null if they are not known, or
   * if this is not a share group.
   */
  attempts: NonNullable<GroupRecord['attempts']> | null
  /** Some of the committed offsets that do not advance, if the group is stuck. */
  stuck?: GroupRecord['stuck']
  /** The open transaction behind which the group waits. */
  waitsFor?: GroupRecord['waitsFor']
  /**
   * How long the group has had lag without committing. This field is set as soon as the pause is unusually
   * long. The monitor classifies the group as `stuck` only later.
   */
  stalledMs?: number | undefined
  /** The time lag: a lower bound on how long the oldest unconsumed record has waited. */
  oldestMs?: number | undefined
  trend?: GroupRecord['trend']
  /** Topics in which the group has committed offsets, but to which no member subscribes. */
  unsubscribed?: string[] | undefined
}

export interface GroupDetails {
  id: string
  state: string
  members: GroupMemberView[]
  partitions: GroupPartition[]
  /** null if the monitor has not sampled the group yet. */
  look: GroupLook | null
  /** Whether it is a queue (share group). */
  isQueue: boolean
  /** Null for other groups, and if the dashboard may not see the queue's settings. */
  givenUp: GivenUpJobs | null
  /** Only for a share group. */
  queue?: QueueView
}

export interface GroupPage {
  /** Says why groups may be missing. */
  problem?: string
  /** The total number of groups. `found` counts the groups that match the search. */
  total: number
  found: number
  /** In each row, `topics` lists up to 20 of the topics that the group reads, highest lag first. */
  rows: (Pick<GroupDetails, 'id' | 'look'> & { topics?: string[] })[]
}

/** A group that reads a topic. */
export interface Reader extends Pick<GroupDetails, 'id' | 'look'> {
  /** Its lag in this topic; null if that is unknown. */
  lag: number | null
  /** Set if the true lag may be higher. */
  isPartial?: true
}

export const lagQuery = z.object({
  search: z.string().default(''),
  /** `true` includes the groups of schema registries. */
  internal: z.enum(['true', 'false']).default('false'),
  from: z.coerce.number<string>().int().min(0).default(0),
  count: z.coerce.number<string>().int().min(1).max(500).default(100),
})
export type LagQuery = z.output<typeof lagQuery>

export interface OffsetMove {
  topic: string
  partition: number
  from: number | null
  to: number
  /** The log start offset, if the group has no committed offset. */
  start?: number
  /**
   * For a share group: the unfinished jobs that the reset drops, and the finished ones that it repeats. Unless
   * `isExact`, these are upper bounds.
   */
  jobs?: { dropped: number; repeated: number; isExact: boolean }
}

export const offsetReset = z
  .strictObject({
    topic: z.string(),
    partition: z.number().int().min(0).optional(),
    /**
     * The target of the reset. With `offset` or `time`, `at` contains the offset or the timestamp. With
     * `shift`, `at` is added to the committed offset. The result is clamped to the log's start and end
     * offsets.
     */
    to: z.enum(['earliest', 'latest', 'offset', 'time', 'shift']),
    at: z.number().int().optional(),
    /** Only reports what would happen. */
    isPreview: z.boolean(),
  })
  .refine(({ to, at }) => at !== undefined || to === 'earliest' || to === 'latest', {
    path: ['at'],
    error: 'is missing: it says to which time or offset, or how far',
  })
  .transform(({ at = 0, ...rest }) => ({ ...rest, at }))
export type OffsetReset = z.output<typeof offsetReset>

export const recordToSkip = z.strictObject({
  topic: z.string().min(1),
  partition: z.number().int().min(0),
  /** The offset of the next record that the group would consume. */
  offset: z.number().int().min(0),
})
export type RecordToSkip = z.output<typeof recordToSkip>

export const jobToSkip = z.strictObject({
  topic: z.string().min(1),
  partition: z.number().int().min(0),
  offset: z.number().int().min(0),
  /** The topic that gets a copy of the job. null drops the job. */
  deadLetterTopic: z.string().min(1).nullable(),
})
export type JobToSkip = z.output<typeof jobToSkip>
