import type { LeaderSession } from './leader-session.ts'

/** A member's view of the leader of some partitions. */
export interface Leader {
  readonly session: LeaderSession
  /** Whether a request is running. */
  isBusy: boolean
  /** Whether that request does nothing but wait for jobs. */
  isWaiting: boolean
  /** Jobs that the running request asks for. */
  asked: number
  /** Answers without a job since the last one with jobs. */
  emptyAnswers: number
  /** No request before this time. */
  notBeforeMs: number
  /** Increases with each request for jobs. */
  lastTurn: number
}

/** How many jobs to ask for, and how long the leader may wait for the first. */
export interface Portion {
  count: number
  waitMs: number
}

/** Longest time for which a leader may wait for new jobs. */
const longestWaitMs = 500
/**
 * The same for a member without jobs whose partitions have one leader. It has nothing to tell and nobody else
 * to ask, and thousands of such members must cost next to nothing.
 */
const longestIdleWaitMs = 5_000
/** First waits are short, because a leader that waits does not learn which jobs are finished. */
const firstWaitMs = 20

/**
 * Divides the free capacity for jobs among leaders. Never asks for more in all, so that no job waits here
 * while other programs have free workers. Leaders that gave jobs last time get most; those that had none are
 * asked for one, and each has its turn.
 *
 * `idle` are the leaders that can take a request now, `all` includes the others. `hasJobs` tells whether the
 * member has jobs, or news about some.
 */
export function divide(
  free: number,
  idle: readonly Leader[],
  all: readonly Leader[],
  hasJobs: boolean,
): Map<Leader, Portion> {
  const portions = new Map<Leader, Portion>()
  const gives = ({ emptyAnswers }: Leader) => emptyAnswers === 0
  const isAnyGiving = all.some(gives)
  let sharing = isAnyGiving ? idle.filter(gives).length : idle.length
  let left = free
  // With less capacity than leaders, they take turns, and all must have had one in the usual time.
  const longestMs = all.length === 1 && !hasJobs ? longestIdleWaitMs : longestWaitMs
  const turns = Math.ceil(all.length / Math.max(1, free))
  for (const leader of [...idle].sort((a, b) => a.lastTurn - b.lastTurn)) {
    if (left === 0) break
    const isSharing = !isAnyGiving || gives(leader)
    const count = isSharing ? Math.ceil(left / sharing--) : 1
    left -= count
    const waitMs = Math.min(longestMs, firstWaitMs * 2 ** leader.emptyAnswers) / turns
    portions.set(leader, { count, waitMs: isSharing ? Math.ceil(waitMs) : 0 })
  }
  return portions
}
