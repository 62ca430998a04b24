import type { GroupRecord } from '@vivarium/monitor'

/**
 * Returns the lag of a group in one topic according to the monitor, or undefined if the monitor has not
 * reported it. Pages prefer this figure to their own measurement, so that they agree with each other and with
 * the alerts.
 */
export function sampledLag(record: GroupRecord | null, topic: string): number | undefined {
  if (record?.unsubscribed?.includes(topic)) return 0
  return record?.topicLags?.find(entry => entry.topic === topic)?.lag
}
