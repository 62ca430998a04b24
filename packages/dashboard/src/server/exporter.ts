import type { Cluster, TopicInfo } from '@vivarium/kafka-client'
import {
  groupLag,
  type PartitionLag,
  type PresumedOffset,
  partitionsOf,
  topicsReadBy,
} from '@vivarium/kafka-client/internal'
import { type Metric, prometheusText, type Sample } from '@vivarium/platform'
import { isRestricted } from '../api/users.ts'
import { offsetsOfGroups } from './groups/group-offsets.ts'
import { boundsOf } from './topics/partition-offsets.ts'
import { everybody, type User } from './users/user.ts'
import { isVisible } from './users/visible-names.ts'

/** Several Prometheus servers may ask; they share an answer for this long. */
const sharedMs = 10_000

/**
 * If the cluster has more committed offsets than this, a scrape would be megabytes long. The exporter then
 * reports only each group's per-topic totals, unless the request asks for all partitions.
 */
const maxGroupPartitions = 10_000

/** The cluster at one moment. */
interface Scrape {
  brokers: number
  topics: readonly TopicInfo[]
  /** Offsets by `topic partition`. Partitions whose leader does not answer are left out. */
  starts: ReadonlyMap<string, number>
  ends: ReadonlyMap<string, number>
  groups: readonly { id: string; rows: readonly PartitionLag[] }[]
  members: ReadonlyMap<string, number>
  /** Number of committed offsets that have no series of their own. */
  omitted: number
}

/** Progress of groups and topics, under the names that Kafka Exporter has made common. */
// biome-ignore format: one line for each metric
const metrics: readonly Metric<Scrape>[] = [
  gauge('kafka_brokers', 'Live brokers.', ({ brokers }) => brokers),
  gauge('kafka_topic_partitions', 'Partitions of a topic.', ({ topics }) => topics.map(({ name: topic, partitions }): Sample => [{ topic }, partitions.length])),
  eachPartition('current_offset', 'Next offset of a partition.', (_, name, { ends }) => ends.get(name)),
  eachPartition('oldest_offset', 'First offset of a partition.', (_, name, { starts }) => starts.get(name)),
  eachPartition('replicas', 'Replicas of a partition.', ({ replicas }) => replicas.length),
  eachPartition('in_sync_replica', 'In-sync replicas of a partition.', ({ isr }) => isr.length),
  eachPartition('leader', 'Id of the broker that leads a partition; -1 if none does.', ({ leader }) => leader),
  eachPartition('leader_is_preferred', 'Whether the first replica leads a partition.', ({ leader, replicas }) => Number(leader === replicas[0])),
  eachPartition('under_replicated_partition', 'Whether a replica of a partition is not in sync.', ({ isr, replicas }) => Number(isr.length < replicas.length)),
  eachOffset('current_offset', 'Offset from which a group continues.', ({ committed }) => committed),
  eachOffset('lag', 'Records of a partition that a group has not read.', ({ lag }) => lag),
  eachTopic('current_offset_sum', 'Sum of the offsets from which a group continues, by topic.', ({ committed }) => committed ?? 0),
  eachTopic('lag_sum', 'Records of a topic that a group has not read.', ({ lag }) => lag),
  gauge('vivarium_consumergroup_partitions_omitted', 'Committed offsets without series by partition, because there are so many. /metrics?partitions=all has them.', ({ omitted }) => omitted),
  gauge('kafka_consumergroup_members', 'Members of a group.', ({ members }) => [...members].map(([consumergroup, count]): Sample => [{ consumergroup }, count])),
]

/** Exports the lag of each consumer group to Prometheus. No single broker knows these metrics. */
export class Exporter {
  readonly #cluster: Cluster
  readonly #members: () => ReadonlyMap<string, number>
  readonly #presumedOf: (group: string) => readonly PresumedOffset[] | undefined
  #sample: Promise<Scrape> | null = null
  #scrapedMs = Number.NEGATIVE_INFINITY

  /** `members` returns the number of members of each group, and `presumedOf` what the monitor knows about uncommitted partitions. */
  constructor(
    cluster: Cluster,
    members: () => ReadonlyMap<string, number>,
    presumedOf: (group: string) => readonly PresumedOffset[] | undefined = () => [],
  ) {
    this.#presumedOf = presumedOf
    this.#cluster = cluster
    this.#members = members
  }

  /** The metrics in Prometheus' text format. Rejects if the brokers do not answer. */
  async text({ allPartitions = false, user = everybody } = {}): Promise<string> {
    const nowMs = performance.now()
    if (this.#sample === null || nowMs - this.#scrapedMs >= sharedMs) {
      this.#scrapedMs = nowMs
      this.#sample = this.#scrape().catch(error => {
        this.#sample = null
        throw error
      })
    }
    const sample = await this.#sample
    const offsets = sample.groups.reduce((sum, { rows }) => sum + rows.length, 0)
    const omitted = allPartitions || offsets <= maxGroupPartitions ? 0 : offsets
    return [
      ...prometheusText(
        metrics.map(metric => limitedTo(user, metric)),
        { ...sample, omitted },
      ),
    ].join('')
  }

  async #scrape(): Promise<Scrape> {
    const topics = await this.#cluster.refresh(null)
    const all = partitionsOf(topics)
    const byTopic = Map.groupBy(all, ({ topic }) => topic)
    const [{ starts, ends }, offsets] = await Promise.all([
      boundsOf(this.#cluster, all),
      offsetsOfGroups(this.#cluster),
    ])
    const groups = offsets.map(group => {
      const partitions = topicsReadBy(group).flatMap(topic => byTopic.get(topic) ?? [])
      const rows = groupLag(group, partitions, { starts, ends }, this.#presumedOf(group.id))
      return { id: group.id, rows: rows.filter(({ position }) => position !== null) }
    })
    return {
      brokers: this.#cluster.brokers.size,
      topics,
      starts,
      ends,
      groups,
      members: this.#members(),
      omitted: 0,
    }
  }
}

/** Leaves out the series of the topics and groups that are closed to a user. */
function limitedTo(user: User, metric: Metric<Scrape>): Metric<Scrape> {
  if (!isRestricted(user)) return metric
  const read = (scrape: Scrape) => {
    const samples = metric.read(scrape)
    if (typeof samples !== 'object' || samples === null) return samples
    return [...samples].filter(([labels]) => isVisible(user, labels))
  }
  return { ...metric, read }
}

function gauge(name: string, about: string, read: Metric<Scrape>['read']): Metric<Scrape> {
  return { name, kind: 'gauge', about, read }
}

function eachPartition(
  name: string,
  about: string,
  read: (partition: TopicInfo['partitions'][number], name: string, look: Scrape) => number | undefined,
): Metric<Scrape> {
  return gauge(`kafka_topic_partition_${name}`, about, function* (look) {
    for (const { name: topic, partitions } of look.topics)
      for (const [partition, info] of partitions.entries()) {
        const value = read(info, `${topic} ${partition}`, look)
        if (value !== undefined) yield [{ topic, partition }, value]
      }
  })
}

/** Reads a value from a group's progress in a partition; null if it is not known. */
type ReadOffset = (row: PartitionLag) => number | null

/** Declares a metric of each topic that a group has read: the sum over its partitions, if all are available. */
function eachTopic(name: string, about: string, read: ReadOffset): Metric<Scrape> {
  return gauge(`kafka_consumergroup_${name}`, about, function* ({ groups }) {
    for (const { id: consumergroup, rows } of groups)
      for (const [topic, own] of Map.groupBy(rows, row => row.topic))
        if (!own.some(row => row.unknown === null && read(row) === null))
          yield [{ consumergroup, topic }, own.reduce((sum, row) => sum + (read(row) ?? 0), 0)]
  })
}

/** Declares a metric of each partition that a group has read. */
function eachOffset(name: string, about: string, read: ReadOffset): Metric<Scrape> {
  return gauge(`kafka_consumergroup_${name}`, about, function* ({ groups, omitted }) {
    if (omitted > 0) return
    for (const { id: consumergroup, rows } of groups)
      for (const row of rows) {
        const value = read(row)
        if (value !== null) yield [{ consumergroup, topic: row.topic, partition: row.partition }, value]
      }
  })
}
