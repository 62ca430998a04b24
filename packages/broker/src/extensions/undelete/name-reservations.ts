import { errorCode, ZERO_UUID } from '@vivarium/kafka-protocol'
import type { Timer } from '@vivarium/platform'
import { keepNewest } from '@vivarium/platform/internal/base'
import type { UndeleteHost } from './host.ts'

const maxDurationMs = 60_000
const maxReservations = 1_000
/** An undelete creates its topic right after it has restored the offsets. */
const claimMs = 3_000

/**
 * The topic names that an undelete has reserved on this broker.
 *
 * Running clients recreate a deleted topic within milliseconds. To replace that new topic, an undelete
 * reserves the name on all brokers. Each broker confirms that its replicas of the new topic are empty, keeps
 * them empty, and creates no further topic of that name. Reservations are only in memory and expire, so an
 * interrupted undelete leaves nothing behind.
 */
export class NameReservations {
  readonly #broker: UndeleteHost
  readonly #reservations = new Map<string, { replacedTopicId: string; expiry: Timer }>()
  /** The time on the monotonic clock until which each name was last reserved, even if it has been released. */
  readonly #untilMs = new Map<string, number>()
  /** The topic whose offsets were last restored under each name, and when. */
  readonly #claims = new Map<string, { topicId: string; atMs: number }>()

  constructor(broker: UndeleteHost) {
    this.#broker = broker
  }

  has(name: string): boolean {
    return this.#reservations.has(name)
  }

  /** Whether an undelete of this name may be in progress. A second command may have released its reservation. */
  mayBeInUse(name: string): boolean {
    return this.#broker.clock.monotonicMs() < (this.#untilMs.get(name) ?? Number.NEGATIVE_INFINITY)
  }

  /**
   * Whether an undelete of this name is in progress, and has to replace another topic that was created under
   * the name after the deletion.
   */
  isReplacing(name: string): boolean {
    return (this.#reservations.get(name)?.replacedTopicId ?? ZERO_UUID) !== ZERO_UUID
  }

  /** Starts or renews a reservation, or ends it if `durationMs` is 0. Returns an error code. */
  reserve(name: string, replacedTopicId: string, durationMs: number): number {
    const { replicas, clock } = this.#broker
    this.#release(name)
    if (durationMs <= 0) return errorCode.NONE
    if (this.#reservations.size >= maxReservations) return errorCode.THROTTLING_QUOTA_EXCEEDED
    for (const { log } of replicas.partitions())
      if (log.topicId === replacedTopicId && log.logEndOffset > 0) return errorCode.TOPIC_ALREADY_EXISTS
    replicas.appends.closedTopicIds.add(replacedTopicId)
    const grantedMs = Math.min(durationMs, maxDurationMs)
    const expiry = clock.after(grantedMs, () => this.#release(name))
    this.#untilMs.delete(name)
    this.#untilMs.set(name, clock.monotonicMs() + grantedMs)
    keepNewest(this.#untilMs, maxReservations)
    this.#reservations.set(name, { replacedTopicId, expiry })
    return errorCode.NONE
  }

  /**
   * Returns whether offsets may be restored for this topic, which does not exist yet. Two topics of one name can be
   * undeleted at once, and a group has only one offset for both, so the later undelete must wait.
   */
  claim(name: string, topicId: string): boolean {
    const nowMs = this.#broker.clock.monotonicMs()
    const last = this.#claims.get(name)
    if (last !== undefined && last.topicId !== topicId && nowMs - last.atMs < claimMs) return false
    this.#claims.delete(name)
    this.#claims.set(name, { topicId, atMs: nowMs })
    keepNewest(this.#claims, maxReservations)
    return true
  }

  stop(): void {
    for (const { expiry } of this.#reservations.values()) expiry.cancel()
  }

  #release(name: string): void {
    const reservation = this.#reservations.get(name)
    if (reservation === undefined) return
    reservation.expiry.cancel()
    this.#broker.replicas.appends.closedTopicIds.delete(reservation.replacedTopicId)
    this.#reservations.delete(name)
  }
}
