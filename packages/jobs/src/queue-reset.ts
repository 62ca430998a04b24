// A reset gives a share group a new start offset, and forgets which of the later jobs it has finished. So one
// reset can both drop unfinished jobs and repeat finished ones.
import { countJobs, type GroupPosition } from '@vivarium/kafka-client/internal'

export interface QueueEffect {
  /** Unfinished jobs that will never run. */
  dropped: number
  /** Finished jobs that will run again. */
  repeated: number
  /** If false, both numbers are upper bounds, because the brokers do not tell which jobs are finished. */
  isExact: boolean
}

/** `position` is missing if the group has not read the partition. `start` and `end` are those of the log. */
export function queueEffect(
  position: GroupPosition | undefined,
  { offset, start, end }: { offset: number; start: number; end: number },
): QueueEffect {
  if (position === undefined) return { dropped: offset - start, repeated: 0, isExact: offset === start }
  const { jobs = null, unfinished = null } = position.queue ?? {}
  if (jobs !== null)
    return {
      dropped: countJobs(jobs.ranges, start, offset) + Math.max(0, offset - jobs.end),
      repeated: Math.max(0, jobs.end - offset) - countJobs(jobs.ranges, offset, jobs.end),
      isExact: true,
    }
  const first = Math.max(position.offset, start)
  const maxUnfinished = Math.min(unfinished ?? end - first, end - first)
  const maxFinished = unfinished === null ? end - first : end - first - maxUnfinished
  const isKnown = unfinished !== null && position.offset >= start
  return {
    dropped: Math.max(0, Math.min(maxUnfinished, offset - first)),
    repeated: offset <= first ? first - offset + maxFinished : Math.min(maxFinished, end - offset),
    isExact: isKnown && (offset <= first || offset === end || maxFinished === 0),
  }
}
