import {
  consumedCount,
  groupLag,
  type LaggingGroup,
  topicsReadBy,
  totalLag,
} from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'

/** Offsets and leaders at one moment. */
export interface Sample {
  atMs: number
  clusterId: string
  controller: number
  brokers: readonly { id: number; address: string }[]
  partitions: readonly {
    topic: string
    partition: number
    leader: number
    replicas: number
    inSync: number
    /** Both are null if the partition has no leader, or its leader does not answer. */
    start: number | null
    end: number | null
  }[]
  groups: readonly (LaggingGroup & { id: string })[]
}

export type Activity = ReturnType<typeof activityBetween>

/**
 * Computes the traffic between two samples, in records per second. Topics are sorted by rate and groups by
 * lag, in descending order.
 */
export function activityBetween(before: Sample, now: Sample) {
  const seconds = Math.max(0.001, (now.atMs - before.atMs) / 1000)
  const endBefore = new Map(before.partitions.map(tp => [partitionKey(tp), tp.end]))
  const rateOf = (tp: Sample['partitions'][number]) =>
    tp.end === null ? 0 : Math.max(0, tp.end - (endBefore.get(partitionKey(tp)) ?? tp.end)) / seconds
  const sum = (values: readonly number[]) => values.reduce((a, b) => a + b, 0)
  const topics = [...Map.groupBy(now.partitions, ({ topic }) => topic)].map(([name, list]) => ({
    name,
    partitions: list.length,
    records: sum(list.map(({ end }) => end ?? 0)),
    rate: sum(list.map(rateOf)),
    underReplicated: list.filter(({ inSync, replicas }) => inSync < replicas).length,
    offline: list.filter(({ leader, end }) => leader < 0 || end === null).length,
  }))
  return {
    clusterId: now.clusterId,
    brokers: now.brokers
      .map(({ id, address }) => {
        const led = now.partitions.filter(({ leader }) => leader === id)
        return {
          id,
          address,
          isController: id === now.controller,
          leads: led.length,
          rate: sum(led.map(rateOf)),
        }
      })
      .sort((a, b) => a.id - b.id),
    topics: topics.sort((a, b) => b.rate - a.rate || (a.name < b.name ? -1 : 1)),
    groups: groupsIn(before, now, seconds),
  }
}

/** Computes the lag and the consumption rate (`rate`) of each consumer group. If `isPartial`, the true lag may be higher. */
function groupsIn(before: Sample, now: Sample, seconds: number) {
  const offsets = (at: 'start' | 'end') =>
    new Map(now.partitions.flatMap(tp => (tp[at] === null ? [] : [[partitionKey(tp), tp[at]]])))
  const bounds = { starts: offsets('start'), ends: offsets('end') }
  const byTopic = Map.groupBy(now.partitions, ({ topic }) => topic)
  const committedBefore = new Map(
    before.groups.flatMap(({ id, committed }) =>
      committed.map(tp => [`${id} ${partitionKey(tp)}`, consumedCount(tp)]),
    ),
  )
  return now.groups
    .map(group => {
      const { id, committed } = group
      const topics = topicsReadBy(group).filter(topic => byTopic.has(topic))
      const { lag, isPartial } = totalLag(
        groupLag(
          group,
          topics.flatMap(topic => byTopic.get(topic)!),
          bounds,
        ),
      )
      let read = 0
      for (const tp of committed) {
        const consumed = consumedCount(tp)
        read += Math.max(0, consumed - (committedBefore.get(`${id} ${partitionKey(tp)}`) ?? consumed))
      }
      return { id, topics: topics.length, lag, ...(isPartial && { isPartial }), rate: read / seconds }
    })
    .sort((a, b) => b.lag - a.lag || (a.id < b.id ? -1 : 1))
}
