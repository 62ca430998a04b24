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
 * The longest fetch wait time for a member that holds no jobs and whose partitions all have the same leader.
 * Such a member has no acknowledgements to send and no other leader to poll. The long wait keeps thousands of
 * idle members cheap for the brokers.
 */
const longestIdleWaitMs = 5_000
/** First waits are short, because a leader that waits does not learn which jobs are finished. */
const firstWaitMs = 20

/**
 * Divides the member's free job capacity among the partition leaders. The total never exceeds `free`, so that
 * no job waits in this member while other members have free workers. Leaders whose last fetch returned jobs
 * get most of the capacity. The other leaders take turns, and are asked for one job each.
 *
 * `idle` lists the leaders that can take a request now, and `all` also includes the busy leaders. `hasJobs`
 * is true if the member holds jobs or has acknowledgements to send.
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
