import type { TopicInfo } from '@vivarium/kafka-client'
import {
  type GroupPosition,
  groupLag,
  type LogBounds,
  partitionsOf,
  totalLag,
} from '@vivarium/kafka-client/internal'
import type { GroupRecord } from '@vivarium/monitor'

/** Returns the topics that a group reads, including those in which it has yet to commit. */
export function topicsOfGroup(topics: readonly string[], record: GroupRecord | null): string[] {
  return [...new Set([...topics, ...(record?.presumed ?? []).map(({ topic }) => topic)])]
}

/**
 * Returns the lag of a group in one topic, or null if it is unknown. If `isPartial`, the true lag may be
 * higher. The monitor's figure in `record` is preferred, so that the pages agree with each other and with the
 * alerts.
 */
export function topicLag(
  topic: TopicInfo,
  committed: readonly GroupPosition[],
  bounds: LogBounds,
  record: GroupRecord | null,
): { lag: number | null; isPartial?: true } {
  if (record?.unsubscribed?.includes(topic.name)) return { lag: 0 }
  const own = totalLag(groupLag({ committed }, partitionsOf([topic]), bounds, record?.presumed))
  const lag = record?.topicLags?.find(entry => entry.topic === topic.name)?.lag ?? own.lag
  return own.isPartial ? { lag: lag || null, isPartial: true } : { lag }
}
