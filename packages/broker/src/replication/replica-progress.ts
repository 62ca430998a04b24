/** A follower's progress, as its leader knows it. */
export interface FollowerProgress {
  logEndOffset: number
  logStartOffset: number
  /** When it was last fully caught up. */
  caughtUpMs: number
  /** Time of its last request, and the leader's log end offset at that time. */
  lastFetchMs: number
  endAtLastFetch: number
  /** The follower's broker epoch, which changes with each restart (KIP-903); −1 if unknown. */
  brokerEpoch: number
  /**
   * The broker epoch under which the follower made this progress. If the follower sends its epoch, this
   * equals `brokerEpoch`. Otherwise it is the epoch with which the follower was registered at its last fetch.
   * The value is −1 before the first fetch.
   */
  registration: number
}

/**
 * Resets the catch-up times of a follower that is outside the ISR and has registered again, because it may
 * have lost records in its restart. Call this for each fetch, before `noteFetch`.
 */
export function noteRegistration(progress: FollowerProgress, registration: number, isInSync: boolean): void {
  if (registration === progress.registration) return
  progress.registration = registration
  if (isInSync) return
  progress.caughtUpMs = Number.NEGATIVE_INFINITY
  progress.lastFetchMs = Number.NEGATIVE_INFINITY
}

/**
 * Updates a follower's progress after a fetch, like Kafka's Replica.updateFetchStateOrThrow. The follower
 * counts as caught up as of the last time at which it had reached the leader's log end offset.
 */
export function noteFetch(
  progress: FollowerProgress,
  fetchOffset: number,
  logStartOffset: number,
  leaderEnd: number,
  nowMs: number,
): void {
  if (fetchOffset >= leaderEnd) progress.caughtUpMs = Math.max(progress.caughtUpMs, nowMs)
  else if (fetchOffset >= progress.endAtLastFetch)
    progress.caughtUpMs = Math.max(progress.caughtUpMs, progress.lastFetchMs)
  progress.logEndOffset = fetchOffset
  progress.logStartOffset = logStartOffset
  progress.endAtLastFetch = leaderEnd
  progress.lastFetchMs = nowMs
}

/**
 * Computes the high watermark of a leader: the end of the records that all required replicas have. The
 * required replicas are the in-sync replicas (including proposed members during an ISR change), and live
 * followers that keep up and could join the ISR. Dead followers are left out, because they would never catch
 * up. A restarted broker that has not fetched yet is left out too, because the controller may be unable to
 * reach it for a long time. The high watermark never decreases. Returns null if it stays the same.
 */
export function highWatermarkAfter(options: {
  current: number
  leaderEnd: number
  followers: ReadonlyMap<number, FollowerProgress>
  maximalIsr: ReadonlySet<number>
  committedIsrSize: number
  minIsr: number
  nowMs: number
  lagLimitMs: number
  isAlive: (broker: number, registration: number) => boolean
}): number | null {
  const { current, leaderEnd, followers, maximalIsr, committedIsrSize, minIsr, nowMs, lagLimitMs } = options
  // KIP-966: below min.insync.replicas, no further records are committed.
  if (committedIsrSize < minIsr) return null
  let candidate = leaderEnd
  for (const [id, progress] of followers) {
    const mustHold =
      maximalIsr.has(id) ||
      (nowMs - progress.caughtUpMs <= lagLimitMs && options.isAlive(id, progress.registration))
    if (mustHold && progress.logEndOffset < candidate) candidate = progress.logEndOffset
  }
  return candidate > current ? candidate : null
}

/** In-sync followers that have fallen behind for too long. */
export function laggards(
  isr: readonly number[],
  followers: ReadonlyMap<number, FollowerProgress>,
  leaderEnd: number,
  nowMs: number,
  lagLimitMs: number,
): number[] {
  return isr.filter(id => {
    const progress = followers.get(id)
    return progress !== undefined && isLagging(progress, leaderEnd, nowMs, lagLimitMs)
  })
}

/** Whether a follower lacks records, and has not reached the leader's log end offset for too long. */
export function isLagging(
  progress: FollowerProgress,
  leaderEnd: number,
  nowMs: number,
  lagLimitMs: number,
): boolean {
  return progress.logEndOffset !== leaderEnd && nowMs - progress.caughtUpMs > lagLimitMs
}
