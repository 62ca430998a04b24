import { lagIn } from '@vivarium/kafka-client/internal'
import type { GroupRecord, GroupVerdict } from '../../records.ts'
import { Absences } from '../absences.ts'
import { Arrivals } from './arrivals.ts'
import { LagTrend } from './lag-trend.ts'
import { Progress } from './progress.ts'
import { FinishedJobs, type QueueSample } from './queue-progress.ts'

/** One sample of a group: its committed offsets and the end offsets of the partitions. */
export interface GroupSample {
  ts: number
  members: number
  partitions: ReadonlyMap<string, PartitionProgress>
  /** The partitions of each member. */
  assignments?: readonly (readonly string[])[]
}

export interface PartitionProgress {
  /** The committed offset, or a share group's start offset. */
  committed: number
  /** Set for a share group. Each job that it finishes counts as a commit. */
  queue?: QueueSample | undefined
  /** The log start offset. */
  start: number
  end: number
  /**
   * The offset of the first record that consumers would receive. Set if `committed` points to transaction
   * markers or aborted records.
   */
  next?: number | undefined
  /** Its end offsets at earlier times, oldest first. Only the first sample needs them. */
  earlier?: readonly { ts: number; end: number }[]
}

interface PartitionHistory {
  progress: Progress
  arrivals: Arrivals
  finishedJobs: FinishedJobs
}

export function lagOf({ queue, ...offsets }: PartitionProgress): number {
  return queue?.unfinished ?? lagIn(offsets)
}

/** Consumers commit every five seconds by default, so a shorter gap is normal. */
const judgedAfterMs = 25_000
/**
 * Minimum time without a commit before a group or a member can count as stuck. Java's consumers may process
 * one batch for this long (`max.poll.interval.ms`).
 */
const minGroupGapMs = 5 * 60_000
/**
 * The minimum time without a commit before a single partition can count as stuck. A member may work on one
 * partition for a long time while its other partitions wait.
 */
const minPartitionGapMs = 10 * 60_000

/**
 * Evaluates a consumer group by its history of commits, as Burrow does, so that no threshold needs to be set.
 * No fixed threshold would suit all groups: a lag of ten thousand records, or a minute without a commit, is
 * normal for one group and a disaster for another.
 */
export class GroupHistory {
  readonly #group = new Progress(minGroupGapMs)
  #partitions = new Map<string, PartitionHistory>()
  #committed = new Map<string, number>()
  #firstMs: number | null = null
  /**
   * The number of commits since the group became empty. Apache Flink, for example, commits without joining
   * the group.
   */
  #commitsWithoutMembers = 0
  #hadMembers = true
  readonly #absences = new Absences()
  /** The committed offsets that do not advance, by partition. */
  #stuck: ReadonlyMap<string, number>
  /** Whether the previous verdict was `stuck`. */
  #wasStuck: boolean
  readonly #trend = new LagTrend()

  /** `stuck`: what an earlier run of the monitor has found. It holds until those offsets advance. */
  constructor(stuck: ReadonlyMap<string, number> = new Map()) {
    this.#stuck = stuck
    this.#wasStuck = stuck.size > 0
  }

  get trend(): GroupRecord['trend'] {
    return this.#trend.current
  }

  /** When the record at this offset was first seen; null if it has not been written yet. */
  arrivalOf(key: string, offset: number): number | null {
    return this.#partitions.get(key)?.arrivals.timeOf(offset) ?? null
  }

  /** Since when records have waited in this partition without a commit; null if none waits. */
  waitingSinceMs(key: string): number | null {
    return this.#partitions.get(key)?.progress.waitingSinceMs ?? null
  }

  /** The partitions on which the group is stuck. */
  get stuck(): string[] {
    return [...this.#stuck.keys()]
  }

  /**
   * Returns how long the group or one of its members has made no progress, or 0 if the pause is normal for
   * this group. A stall is reported earlier than the `stuck` verdict.
   */
  stalledMs(assignments: GroupSample['assignments'] = []): number {
    const ofMember = (keys: readonly string[]) => {
      const own = keys.flatMap(key => this.#partitions.get(key)?.progress ?? [])
      const committedMs = own.reduce((last, progress) => Math.max(last, progress.committedMs ?? 0), 0)
      return own.reduce((longest, progress) => {
        const ms = progress.stalledMs(judgedAfterMs)
        return ms > 0 && progress.waitingSinceMs! + ms - committedMs > judgedAfterMs
          ? Math.max(longest, ms)
          : longest
      }, 0)
    }
    return Math.round(Math.max(this.#group.stalledMs(judgedAfterMs), ...assignments.map(ofMember)))
  }

  /** `oldestMs`: how long the oldest unread record has waited, at least; 0 if there is none. */
  add(sample: GroupSample): { verdict: GroupVerdict; lag: number; oldestMs: number } {
    const { ts, partitions } = sample
    this.#firstMs ??= ts
    let lag = 0
    let allWaiting = 0
    let written = 0
    const moved = new Set<string>()
    let oldestMs = 0
    const known = new Map<string, PartitionHistory>()
    for (const [key, partition] of partitions) {
      const { queue, committed, start, end } = partition
      const waiting = queue?.waiting ?? lagOf(partition)
      const unread = queue === undefined ? end - waiting : Math.max(committed, start)
      const before = this.#committed.get(key)
      const history = this.#partitions.get(key) ?? {
        progress: new Progress(minPartitionGapMs),
        arrivals: arrivalsSince(partition, unread),
        finishedJobs: new FinishedJobs(),
      }
      const { progress, arrivals, finishedJobs } = history
      const hasFinishedJob = queue !== undefined && finishedJobs.add(queue, end)
      const isCommit = hasFinishedJob || (before !== undefined && before !== committed)
      arrivals.add(ts, end, unread)
      if (waiting > 0)
        oldestMs = Math.max(oldestMs, ts - (arrivals.timeOf(queue?.firstWaiting ?? unread) ?? ts))
      progress.add({ ts, waiting, written: end }, isCommit)
      known.set(key, history)
      lag += lagOf(partition)
      allWaiting += waiting
      written += end
      if (isCommit) moved.add(key)
    }
    const hasMoved = moved.size > 0
    // Reset the trend when the partition count changes, because a new partition's offsets would look like a
    // burst of records.
    if (known.size !== this.#partitions.size) this.#trend.clear()
    this.#partitions = known
    this.#committed = new Map([...partitions].map(([key, { committed }]) => [key, committed]))
    if (sample.members > 0) this.#commitsWithoutMembers = 0
    else if (hasMoved && !this.#hadMembers) this.#commitsWithoutMembers++
    this.#hadMembers = sample.members > 0
    this.#absences.add(ts, sample.members > 0)
    this.#group.add({ ts, waiting: allWaiting, written }, hasMoved)
    this.#stuck = new Map(this.#findStuck(sample, moved).map(key => [key, partitions.get(key)!.committed]))
    const isBetweenCommits = !hasMoved && allWaiting > 0 && this.#group.stalledMs(judgedAfterMs) === 0
    if (!isBetweenCommits) this.#trend.add({ ts, waiting: lag, written })
    const verdict = this.#judge(sample, lag)
    this.#wasStuck = verdict === 'stuck'
    return { verdict, lag, oldestMs: Math.round(oldestMs) }
  }

  #findStuck({ ts, partitions, assignments = [] }: GroupSample, moved: ReadonlySet<string>): string[] {
    const isStuckMember = (keys: readonly string[]) => {
      const own = keys.flatMap(key => this.#partitions.get(key)?.progress ?? [])
      const waitingSinceMs = Math.min(...own.map(progress => progress.waitingSinceMs ?? ts))
      const sinceMs = Math.max(waitingSinceMs, ...own.map(({ committedMs }) => committedMs ?? 0))
      return ts - sinceMs > Math.max(minGroupGapMs, ...own.map(({ usualGapMs }) => usualGapMs))
    }
    const ofStuckMembers = new Set(assignments.filter(isStuckMember).flat())
    return [...this.#partitions].flatMap(([key, { progress }]) => {
      const isStill = !moved.has(key) && this.#stuck.get(key) === partitions.get(key)!.committed
      const isStuck = isStill || this.#group.isStuck || progress.isStuck || ofStuckMembers.has(key)
      return isStuck && progress.waitingSinceMs !== null ? [key] : []
    })
  }

  #judge({ ts, members }: GroupSample, lag: number): GroupVerdict {
    if (lag === 0) return 'keeping-up'
    // A stuck group stays `stuck` until its committed offsets advance, even if all its consumers have exited.
    if (this.#wasStuck && this.#stuck.size > 0) return 'stuck'
    if (members === 0 && this.#absences.isUsual(ts)) return 'keeping-up'
    const isUsed = members > 0 || (this.#commitsWithoutMembers > 0 && !this.#group.isStuck)
    if (!isUsed) return 'empty'
    if (this.#stuck.size > 0) return 'stuck'
    if (ts - this.#firstMs! < judgedAfterMs) return 'new'
    const all = [this.#group, ...[...this.#partitions.values()].map(({ progress }) => progress)]
    return all.some(progress => progress.isFallingBehind) ? 'falling-behind' : 'keeping-up'
  }
}

function arrivalsSince({ earlier = [] }: PartitionProgress, unread: number): Arrivals {
  const arrivals = new Arrivals()
  for (const { ts, end } of earlier) arrivals.add(ts, end, unread)
  return arrivals
}
