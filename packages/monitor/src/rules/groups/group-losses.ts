/**
 * Counts the records that were deleted before a group read them, and forecasts the next deletion. Pure.
 *
 * A loss shows in one of two ways:
 *
 *     gap    committed ─── lost ───► log start            the group is stopped or stuck
 *     jump   previous commit ─── lost ───► log start ≤ committed
 *
 * A running consumer closes a gap within seconds through `auto.offset.reset`, so samples may show only the
 * jump. But a consumer that reads records and then deletes them leaves the same offsets behind. A jump
 * therefore counts only if the group had been behind for several samples, and has never advanced nearly as
 * far in one step.
 *
 * Invariants:
 * - No offset is counted twice.
 * - A gap counts only when a second sample confirms it, because the commits are read before the log start
 *   offsets.
 * - A jump of a group without members is a deliberate reset. It is no loss, and it acknowledges earlier
 *   losses.
 */
import { countJobs, type JobRange } from '@vivarium/kafka-client/internal'
import type { GroupLosses } from '../../records/clients.ts'
import type { GroupRecord } from '../../records.ts'
import type { Moment } from '../lifecycle.ts'

export interface RetainedPartition {
  topic: string
  partition: number
  committed: number
  /** The offset of the first unread record, if transaction markers or aborted records precede it. */
  next?: number | undefined
  /** Set if the monitor may not read the topic, and `next` only presumes that the last offset is a marker. */
  isPresumed?: boolean
  start: number
  end: number
  /** The age of the first unread record. */
  waitedMs: number
  /** How much of `retention.ms` that record has used, if that is less than its age. */
  retainedMs?: number
  /** The deleted records that a broker has skipped for a share group since the last sample. */
  reportedLost?: number
  /** The unfinished jobs of a share group, if they are known. Its other records cannot be lost. */
  unfinished?: readonly JobRange[] | undefined
  sizeBytes?: number | undefined
  /** Returns a setting of the topic, if it is known. */
  setting(key: string): string | undefined
}

interface Tracked extends Pick<RetainedPartition, 'committed' | 'start' | 'end' | 'waitedMs' | 'unfinished'> {
  /** Every offset below this one has been read, holds no record, or has been counted as lost. */
  settled: number
  /** Set while the group has lost records here, and has not committed past them. */
  hasGap: boolean
  /** The number of consecutive samples in which the group had not reached the end of the sample before. */
  samplesBehind: number
  longestStep: number
  /** Whether the committed offset is known to hold no transaction marker. */
  isAtRecord?: boolean
}

const minSamplesBehind = 3
const jumpFactor = 3
/** A loss stays in the samples for this long after the group has moved on. */
const reportedForMs = 60 * 60_000
const maxTopics = 5
const maxSingleRecords = 20
/** A loss has ended after this time, unless unread records have used this share of their retention. */
const quietMs = 18_000
const endangeredShare = 0.9

export class LossTracker {
  #partitions = new Map<string, Tracked>()
  #lost: GroupLosses['lost']
  #hadMembers = false
  #activeMs: number | null = null
  /** The last sample of the monitor's previous run, until the first sample of this run. */
  #earlier: Partial<GroupRecord>

  constructor(earlier: Partial<GroupRecord> = {}) {
    this.#earlier = earlier
    this.#lost = earlier.lost
  }

  add(sampled: readonly RetainedPartition[], hasMembers: boolean, { nowMs, wallMs }: Moment): GroupLosses {
    const atRecords = new Set(sampled.filter(now => this.#isAtRecord(now)).map(keyOf))
    const partitions = sampled.map(now =>
      now.isPresumed && atRecords.has(keyOf(now)) ? { ...now, next: now.committed } : now,
    )
    const singleRecords = partitions
      .filter(now => atRecords.has(keyOf(now)) && [now.start, now.end].includes(now.committed + 1))
      .slice(0, maxSingleRecords)
      .map(positionOf)
    const known = this.#partitions
    const hadGap = known.values().some(({ hasGap }) => hasGap)
    const isRunning = hasMembers || this.#hadMembers
    let hasCommitted = false
    let belowStart = 0
    const unconfirmed = new Set<string>()
    this.#partitions = new Map()
    for (const now of partitions) {
      const key = keyOf(now)
      const before = known.get(key)
      hasCommitted ||= before !== undefined && before.committed !== now.committed
      const isContinuous =
        before !== undefined && now.committed >= before.committed && now.start >= before.start
      const tracked =
        isContinuous && canLose(now)
          ? this.#follow(before, now, isRunning, wallMs)
          : this.#begin(now, atRecords.has(key))
      tracked.isAtRecord = atRecords.has(key)
      tracked.unfinished = now.unfinished
      this.#partitions.set(key, tracked)
      if (tracked.settled < now.start && unconfirmed.size < maxTopics) unconfirmed.add(now.topic)
      // A stopped group must not look healthy while its loss awaits confirmation.
      if (tracked.hasGap || (!isRunning && tracked.settled < now.start))
        belowStart += unreadBetween(now, now.committed, now.start)
    }
    if (hasMembers || hasCommitted) this.#activeMs = nowMs
    this.#activeMs ??= nowMs - (this.#earlier.inactiveMs ?? inactiveAtFirstSight(partitions, belowStart))
    const isAcknowledged = hadGap && !isRunning
    if (belowStart === 0 && (isAcknowledged || wallMs - (this.#lost?.ts ?? 0) > reportedForMs))
      this.#lost = undefined
    this.#hadMembers = hasMembers
    this.#earlier = {}
    const beyond = partitions.find(({ committed, end }) => committed > end)
    const expiries = partitions
      .filter(canLose)
      .flatMap(expiriesOf)
      .sort((a, b) => b.share - a.share)
    const [expiry] = expiries
    if (this.#lost && belowStart === 0 && hasEnded(this.#lost, expiries, wallMs))
      this.#lost = { ...this.#lost, hasEnded: true }
    return {
      inactiveMs: Math.round(nowMs - this.#activeMs),
      ...(this.#lost && { lost: this.#lost }),
      ...(!this.#lost && unconfirmed.size > 0 && { unconfirmed: [...unconfirmed] }),
      ...(singleRecords.length > 0 && { singleRecords }),
      ...(belowStart > 0 && { belowStart }),
      ...(beyond && {
        beyondEnd: {
          topic: beyond.topic,
          partition: beyond.partition,
          offset: beyond.committed,
          end: beyond.end,
        },
      }),
      ...(expiry && { expiry }),
    }
  }

  #isAtRecord(now: RetainedPartition): boolean {
    const { committed, next, end, isPresumed } = now
    if (next !== undefined && !isPresumed) return next === committed
    // A marker follows the records of its transaction, so a group that has read everything gets a record next.
    if (committed === end) return true
    const before = this.#partitions.get(keyOf(now))
    if (before === undefined) return this.#earlier.singleRecords?.includes(positionOf(now)) === true
    return before.committed === committed && before.isAtRecord === true
  }

  #begin(now: RetainedPartition, isAtRecord: boolean): Tracked {
    const { topic, committed, next = committed, start, end, waitedMs } = now
    // A gap of one offset is usually a transaction marker.
    const hasGap = canLose(now) && start - next > (isAtRecord ? 0 : 1)
    // A gap has an unknown age, unless the monitor's previous run still saw the group waiting for these
    // records.
    const { lagging = [], unconfirmed = [], belowStart } = this.#earlier
    const isNew = hasGap && (unconfirmed.includes(topic) || (lagging.includes(topic) && !belowStart))
    const settled = isNew ? next : Math.max(next, start)
    return { committed, start, end, waitedMs, settled, hasGap, samplesBehind: 0, longestStep: 0 }
  }

  #follow(before: Tracked, now: RetainedPartition, isRunning: boolean, wallMs: number): Tracked {
    const { topic, committed, next = committed, start, end } = now
    const step = committed - before.committed
    const skipped = unreadBetween(before, before.settled, Math.min(start, committed, before.end))
    const isJump =
      isRunning &&
      committed >= start &&
      before.samplesBehind >= minSamplesBehind &&
      skipped > jumpFactor * before.longestStep
    const position = Math.max(before.settled, next)
    // The records of a gap have been counted before a broker skips them.
    const reported = before.hasGap ? 0 : (now.reportedLost ?? 0)
    const records = reported || (isJump ? skipped : unreadBetween(now, position, before.start))
    if (records > 0)
      this.#lost = {
        records: (this.#lost?.records ?? 0) + records,
        topics: [...new Set([topic, ...(this.#lost?.topics ?? [])])].slice(0, maxTopics),
        ts: wallMs,
        waitedMs: Math.round(before.waitedMs),
      }
    const settled = Math.max(position, reported > 0 ? start : before.start)
    return {
      committed,
      start,
      end,
      // Keep the age of the deleted records until their loss is confirmed.
      waitedMs: settled < start ? before.waitedMs : now.waitedMs,
      settled,
      hasGap: committed < start && (before.hasGap || records > 0),
      samplesBehind: position < before.end ? before.samplesBehind + 1 : 0,
      longestStep: isJump || before.hasGap ? before.longestStep : Math.max(before.longestStep, step),
    }
  }
}

function unreadBetween(
  { unfinished }: Pick<RetainedPartition, 'unfinished'>,
  from: number,
  to: number,
): number {
  return unfinished === undefined ? to - from : countJobs(unfinished, from, to)
}

const keyOf = ({ topic, partition }: RetainedPartition) => `${topic}-${partition}`
const positionOf = (now: RetainedPartition) => `${keyOf(now)}@${now.committed}`

/** Retention runs every few minutes, so a group that stays at the start of a log loses records each time. */
function hasEnded(
  { ts, topics }: NonNullable<GroupLosses['lost']>,
  expiries: readonly NonNullable<GroupLosses['expiry']>[],
  wallMs: number,
): boolean {
  const isEndangered = expiries.some(({ topic, share }) => share > endangeredShare && topics.includes(topic))
  return !isEndangered && wallMs - ts >= quietMs
}

/**
 * Compaction keeps the latest value of each key, and stream applications purge only what they have processed.
 */
function canLose({ topic, setting }: RetainedPartition): boolean {
  return !topic.endsWith('-repartition') && (setting('cleanup.policy') ?? 'delete').includes('delete')
}

/** A group without members that has already fallen off its log counts as abandoned for a year. */
function inactiveAtFirstSight(partitions: readonly RetainedPartition[], belowStart: number): number {
  return belowStart > 0
    ? 365 * 24 * 3_600_000
    : partitions.reduce((longest, { waitedMs }) => Math.max(longest, waitedMs), 0)
}

/** The limit of the retention that is closest to deleting the first unread record. */
export function nextExpiry(now: RetainedPartition): GroupLosses['expiry'] {
  return canLose(now) ? expiriesOf(now).sort((a, b) => b.share - a.share)[0] : undefined
}

/** Estimates when each limit of the retention reaches the first unread record, if the group does not move. */
function expiriesOf(now: RetainedPartition): NonNullable<GroupLosses['expiry']>[] {
  const {
    topic,
    committed,
    next = committed,
    start,
    end,
    waitedMs,
    retainedMs = waitedMs,
    sizeBytes = 0,
  } = now
  const unread = end - Math.max(next, start)
  if (unread <= 0) return []
  const limits = [
    { setting: 'retention.ms', amount: retainedMs, tookMs: retainedMs },
    { setting: 'retention.bytes', amount: (sizeBytes * unread) / (end - start), tookMs: waitedMs },
  ]
  return limits.flatMap(({ setting, amount, tookMs }) => {
    const share = Math.min(1, amount / Number(now.setting(setting)))
    if (!(share >= 0.01)) return []
    return {
      topic,
      setting,
      share,
      leftMs: Math.round((tookMs * (1 - share)) / share),
      waitedMs: Math.round(waitedMs),
    }
  })
}
