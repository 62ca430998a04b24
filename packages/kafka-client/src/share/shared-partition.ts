import { keepNewest } from '@vivarium/platform/internal/base'
import { CodecError, ConnectionError, DamagedRecordsError } from '../common/errors.ts'
import { RecordCursor } from '../common/record-cursor.ts'
import type { ReceivedRecord, TopicPartition } from '../common/records.ts'
import { type Acknowledgement, type Verdict, verdict } from './acknowledgements.ts'
import { defaultDeliveryLimit } from './delivery-limit.ts'
import { HeldJob } from './job.ts'

/** Records that a broker has locked for this member. */
export interface Acquired {
  firstOffset: number
  lastOffset: number
  deliveryCount: number
}

/** Most verdicts to remember that no broker has accepted. */
const maxRemembered = 10_000
/**
 * A failed job's backoff is cut short once the member has accepted a job that is at least this many offsets
 * later. Apache's brokers deliver no job more than `group.share.partition.max.record.locks` (2,000) offsets past
 * the first unfinished job, so the partition would soon stall. The accepted jobs also show that the failure is
 * not a general outage.
 */
const hurryAfterOffsets = 1_000

/**
 * This member's jobs from one partition, and the acknowledgements (verdicts) that the partition leader has
 * not confirmed yet.
 *
 * The lock on a finished job can be lost before the job is acknowledged, if the leader changes or the
 * connection breaks. The brokers then redeliver the job. If this member receives the job again, it resends
 * the acknowledgement instead of processing the job again.
 */
export class SharedPartition implements TopicPartition {
  readonly topicId: string
  readonly topic: string
  readonly partition: number
  /** Whether this member may acquire records of the partition. */
  isAssigned = true
  /** Jobs without a verdict, or whose release is delayed, by offset. */
  readonly jobs = new Map<number, HeldJob>()
  #news: Acknowledgement[] = []
  #sent: Acknowledgement[] = []
  /**
   * The limit on acknowledgements per request. Brokers reject all acknowledgements for a partition if one of
   * them is invalid. After a rejection, the limit is halved in order to find the invalid acknowledgement.
   */
  #maxPerReport = Number.POSITIVE_INFINITY
  readonly #remembered = new Map<number, Verdict>()
  #lockMs = 0
  #lastAccepted = -1
  readonly #onNews: () => void

  constructor({ topic, partition }: TopicPartition, topicId: string, onNews: () => void) {
    this.topic = topic
    this.partition = partition
    this.topicId = topicId
    this.#onNews = onNews
  }

  /** Whether the leader need not hear of this member again. */
  get isDone(): boolean {
    return this.jobs.size === 0 && this.isConfirmed
  }

  /** Whether the partition leader has confirmed all acknowledgements. */
  get isConfirmed(): boolean {
    return this.#news.length === 0 && this.#sent.length === 0
  }

  /** Whether there are verdicts that the next report must contain. */
  get hasNews(): boolean {
    return this.#news.length > 0
  }

  /**
   * Releases failed jobs whose backoff is over, and gives up jobs whose lock has expired. Returns the jobs
   * that this member should retry itself.
   */
  tick(nowMs: number, canRenew: boolean): HeldJob[] {
    const retries: HeldJob[] = []
    for (const job of this.jobs.values()) {
      if (job.lockedUntilMs <= nowMs) job.lose()
      if (job.releaseAtMs === null) continue
      const isHoldingUp = job.mayHurry && this.#lastAccepted - job.offset >= hurryAfterOffsets
      // Without renewal, the backoff must end before the lock does.
      const mayWait = canRenew || job.renewAtMs > nowMs || job.isRetained
      if (job.releaseAtMs > nowMs && !isHoldingUp && mayWait) continue
      if ((job.retriesHere || job.isRetained) && !job.isLost) {
        job.retryHere()
        retries.push(job)
      } else this.settle(job, verdict.release)
    }
    return retries
  }

  /** Time at which the next lock ends unless it is renewed. */
  get nextExpiryMs(): number {
    let expiryMs = Number.POSITIVE_INFINITY
    for (const { isLost, lockedUntilMs } of this.jobs.values())
      if (!isLost) expiryMs = Math.min(expiryMs, lockedUntilMs)
    return expiryMs
  }

  /**
   * Number of failed jobs that wait for their release. Jobs that keep failing do not count, because they may stay for
   * good, and must not keep the queue from fetching others.
   */
  get resting(): number {
    let count = 0
    for (const { releaseAtMs, deliveries } of this.jobs.values())
      if (releaseAtMs !== null && deliveries < defaultDeliveryLimit) count++
    return count
  }

  /** Time of the next `tick` or, if the leader takes renewals now, of the next report. */
  nextDueMs(canRenew: boolean): number {
    let dueMs = Number.POSITIVE_INFINITY
    for (const job of this.jobs.values()) {
      if (job.releaseAtMs !== null) dueMs = Math.min(dueMs, job.releaseAtMs)
      if (!job.isLost)
        dueMs = Math.min(dueMs, canRenew || job.releaseAtMs !== null ? job.renewAtMs : job.lockedUntilMs)
    }
    return dueMs
  }

  /** The leader may have released the jobs of this member. A renewal shows which are still locked. */
  doubt(): void {
    for (const job of this.jobs.values()) job.renewAtMs = 0
  }

  /** Takes the program's verdict about a job. */
  settle(job: HeldJob, decision: Verdict): void {
    this.jobs.delete(job.offset)
    if (decision === verdict.accept) this.#lastAccepted = Math.max(this.#lastAccepted, job.offset)
    if (job.isLost) this.#remember(job.offset, decision)
    else this.#news.push({ first: job.offset, last: job.offset, verdict: decision })
    this.#onNews()
  }

  #remember(offset: number, decision: Verdict): void {
    if (decision !== verdict.accept && decision !== verdict.reject) return
    this.#remembered.set(offset, decision)
    keepNewest(this.#remembered, maxRemembered)
  }

  /**
   * Discards the acknowledgements that were kept for resending because no broker had accepted them. An
   * administrator may have reset the group's offsets, in which case the jobs must really be processed again.
   */
  forget(): void {
    this.#remembered.clear()
  }

  /** Releases all failed jobs without a further backoff. */
  releaseAll(): void {
    for (const job of this.jobs.values()) if (job.releaseAtMs !== null) this.settle(job, verdict.release)
  }

  /** Returns what to tell the leader now. Until the answer, `confirm`, `refuse` or `takeBack` must follow. */
  report(nowMs: number, canRenew: boolean): Acknowledgement[] {
    this.#sent = this.#news.splice(0, this.#maxPerReport)
    if (canRenew)
      for (const { offset, isLost, renewAtMs } of this.jobs.values())
        if (!isLost && renewAtMs <= nowMs && this.#sent.length < this.#maxPerReport)
          this.#sent.push({ first: offset, last: offset, verdict: verdict.renew })
    return this.#sent
  }

  /** The leader has accepted the last report, which was sent at `sentMs`. */
  confirm(sentMs: number): void {
    for (const { first, verdict: kind } of this.#sent)
      if (kind === verdict.renew) this.jobs.get(first)?.lock(sentMs, this.#lockMs)
    this.#sent = []
    this.#maxPerReport *= 2
  }

  /**
   * Handles the leader's rejection of the last acknowledgements, which means that at least one of the records
   * is not locked by this member. Returns the offsets of the lost jobs. The result is empty if smaller
   * requests must first find out which record caused the rejection.
   */
  refuse(): number[] {
    const refused = this.#sent
    if (refused.length <= 1) return this.refuseAll()
    this.#maxPerReport = Math.ceil(refused.length / 2)
    this.takeBack()
    return []
  }

  /** No record in the last report is locked for this member. Returns the offsets of lost jobs. */
  refuseAll(): number[] {
    const refused = this.#sent
    this.#sent = []
    for (const { first, verdict: kind } of refused) {
      this.jobs.get(first)?.lose()
      this.#remember(first, kind)
    }
    return refused.filter(({ verdict: kind }) => kind !== verdict.gap).map(({ first }) => first)
  }

  /** The last report may not have arrived. */
  takeBack(): void {
    this.#news.unshift(...this.#sent.filter(({ verdict: kind }) => kind !== verdict.renew))
    this.#sent = []
  }

  /** Returns new jobs. Damaged records are released; their errors go to `warn`. Throws a CodecError. */
  acquire(
    ranges: readonly Acquired[],
    bytes: Buffer | null,
    { sentMs, lockMs, warn }: { sentMs: number; lockMs: number; warn: (error: Error) => void },
  ): HeldJob[] {
    this.#lockMs = lockMs
    // The leader may have refused these verdicts because it had released the jobs. Now it can take them.
    const settled = new Set(this.#news.map(({ first }) => first))
    const fresh: HeldJob[] = []
    const records = this.#read(bytes, warn)
    let record = records.next()
    for (const { firstOffset, lastOffset, deliveryCount } of ranges)
      for (let offset = firstOffset; offset <= lastOffset; ) {
        while (record.done !== true && endOf(record.value) < offset) record = records.next()
        const next = record.done === true ? lastOffset + 1 : record.value.offset
        if (next > offset) {
          const last = Math.min(next - 1, lastOffset)
          this.#news.push({ first: offset, last, verdict: verdict.gap })
          offset = last + 1
          continue
        }
        const found = record.value as ReceivedRecord | Damage
        if ('cause' in found) {
          const last = Math.min(found.last, lastOffset)
          this.#news.push({ first: offset, last, verdict: verdict.release })
          offset = last + 1
        } else {
          const job = settled.has(offset) ? null : this.#take(found, deliveryCount, sentMs)
          if (job !== null) fresh.push(job)
          offset++
        }
      }
    return fresh
  }

  /** Returns null if this member already works on the job, or has finished it. */
  #take(record: ReceivedRecord, deliveries: number, sentMs: number): HeldJob | null {
    const { offset } = record
    const running = this.jobs.get(offset)
    if (running !== undefined) {
      running.deliveries = deliveries
      running.lock(sentMs, this.#lockMs)
      return null
    }
    const decision = this.#remembered.get(offset)
    if (decision !== undefined) {
      this.#remembered.delete(offset)
      this.#news.push({ first: offset, last: offset, verdict: decision })
      return null
    }
    const job = new HeldJob(record, deliveries, (settled, decision) => this.settle(settled, decision))
    job.lock(sentMs, this.#lockMs)
    this.jobs.set(offset, job)
    return job
  }

  *#read(bytes: Buffer | null, warn: (error: Error) => void): Generator<ReceivedRecord | Damage> {
    if (bytes === null || bytes.length === 0) return
    const cursor = new RecordCursor(bytes, 0)
    const { topic, partition } = this
    for (;;)
      try {
        if (!cursor.next()) return
        const { offset, timestampMs, timestampType, key, value, headers } = cursor
        yield { topic, partition, offset, timestampMs, timestampType, key, value, headers }
      } catch (error) {
        if (error instanceof CodecError) throw error
        const cause = error as Error
        const isDamaged = cause instanceof DamagedRecordsError
        const name = `${topic}-${partition}`
        warn(
          isDamaged
            ? new DamagedRecordsError(`${name}: `, cause, cause)
            : new ConnectionError(`${name}: ${cause.message}`, cause),
        )
        // After other errors, the rest of the answer is unusable, and another attempt may bring it whole.
        const offset = isDamaged ? cause.firstOffset : cursor.offset + 1
        const last = isDamaged ? cause.nextOffset - 1 : Number.MAX_SAFE_INTEGER
        yield { offset, last, cause }
        if (!isDamaged) return
      }
  }
}

/** Records that cannot be read, from `offset` to `last`. */
interface Damage {
  offset: number
  last: number
  cause: Error
}

function endOf(found: ReceivedRecord | Damage): number {
  return 'last' in found ? found.last : found.offset
}
