import type { Clock, Log } from '@vivarium/platform'
import type { FollowedPartition } from './fetch-plan.ts'

/** Refusals are normal for a moment, for example until a new leader has learned of its role. */
const stuckAfterMs = 30_000
const repeatMs = 60_000

/** Reports the partitions whose leader keeps refusing a fetch from the same offset. */
export class RefusedFetches {
  readonly #clock: Clock
  readonly #log: Log
  readonly #fetcherName: string
  readonly #streaks = new WeakMap<FollowedPartition, { offset: number; sinceMs: number; lastMs: number }>()
  #reportedMs = Number.NEGATIVE_INFINITY

  constructor(clock: Clock, log: Log, fetcherName: string) {
    this.#clock = clock
    this.#log = log
    this.#fetcherName = fetcherName
  }

  /** Notes a refusal, and warns of one stuck partition a minute. */
  refused(followed: FollowedPartition, reason: string): void {
    const { fetchOffset: offset, partition } = followed
    const nowMs = this.#clock.monotonicMs()
    const before = this.#streaks.get(followed)
    const sinceMs = before?.offset === offset && nowMs - before.lastMs < stuckAfterMs ? before.sinceMs : nowMs
    this.#streaks.set(followed, { offset, sinceMs, lastMs: nowMs })
    if (!this.isStuck(followed) || nowMs - this.#reportedMs < repeatMs) return
    this.#reportedMs = nowMs
    const seconds = Math.floor((nowMs - sinceMs) / 1000)
    const fix =
      reason === 'OFFSET_OUT_OF_RANGE'
        ? "if the leader is one of Apache's brokers with a message format below 0.11, remove log.message.format.version there, and message.format.version from the topic; otherwise see the leader's log"
        : "see the leader's log, and run vivarium doctor"
    this.#log.warn(
      `${this.#fetcherName} cannot replicate ${partition.log.name}: the leader has refused every fetch from offset ${offset} for ${seconds} s (${reason}). Fix: ${fix}`,
    )
  }

  accepted(followed: FollowedPartition): void {
    this.#streaks.delete(followed)
  }

  isStuck(followed: FollowedPartition): boolean {
    const streak = this.#streaks.get(followed)
    return streak !== undefined && this.#clock.monotonicMs() - streak.sinceMs >= stuckAfterMs
  }
}
