import type { Cluster, TopicInfo } from '@vivarium/kafka-client'
import { partitionsOf } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { serviceTopics } from '@vivarium/monitor/internal/system-topics'
import type { Remark, Remarks } from '../../api/usage.ts'
import { readable } from '../brokers/broker-pings.ts'
import { Cached } from '../cached.ts'
import type { AllOffsets } from '../groups/group-offsets.ts'
import { offsetsByKey } from './partition-offsets.ts'
import type { Topics } from './topics.ts'

/**
 * The idle time after which a topic can count as unused. It equals the brokers' default retention for the
 * offsets of an empty group.
 */
const unusedAfterMs = 7 * 24 * 3_600_000
/** With fewer records than this, partitions can be uneven by chance. */
const minSkewedRecords = 200
const skewFactor = 3
const maxListed = 200

/** Finds skewed and unused topics. */
export class TopicUsage {
  readonly #cluster: Cluster
  readonly #offsets: Pick<Cached<AllOffsets>, 'get'>
  readonly #all: Cached<Remark[]>

  constructor(cluster: Cluster, topics: Pick<Topics, 'all'>, offsets: Pick<Cached<AllOffsets>, 'get'>) {
    this.#cluster = cluster
    this.#offsets = offsets
    this.#all = new Cached(async () => this.#examine(await topics.all()))
  }

  async list(isOpen: (topic: string) => boolean): Promise<Remarks> {
    const all = (await this.#all.get()).filter(({ topic }) => isOpen(topic))
    const skewed = all.filter(remark => remark.kind === 'skewed').sort((a, b) => b.share - a.share)
    const unused = all
      .filter(remark => remark.kind === 'unused')
      .sort((a, b) => b.records - a.records || (a.topic < b.topic ? -1 : 1))
    return {
      counts: { skewed: skewed.length, unused: unused.length },
      remarks: [...skewed.slice(0, maxListed), ...unused.slice(0, maxListed)],
    }
  }

  async of(topic: string): Promise<Remark[]> {
    return this.#examine([await this.#cluster.topic(topic)])
  }

  /**
   * Finds skewed and unused topics. Skips a topic if one of its leaders does not respond. Reports no topic as
   * unused while the list of consumer groups may be incomplete.
   */
  async #examine(all: readonly TopicInfo[]): Promise<Remark[]> {
    const cluster = this.#cluster
    const topics = all.filter(({ name, isInternal }) => !isInternal && !serviceTopics.has(name))
    const led = await readable(cluster, partitionsOf(topics))
    const [ends, { groups, problems }] = await Promise.all([
      offsetsByKey(cluster, led, 'latest'),
      this.#offsets.get(),
    ])
    const consumed = new Set(groups.flatMap(group => group.topics))
    const written = led.filter(partition => ends.get(partitionKey(partition))! > 0)
    const unconsumed = written.filter(({ topic }) => !consumed.has(topic))
    const [starts, firstRecent] = await Promise.all([
      offsetsByKey(cluster, written, 'earliest'),
      offsetsByKey(cluster, unconsumed, cluster.clock.wallMs() - unusedAfterMs),
    ])
    return topics.flatMap(({ name: topic, partitions }): Remark[] => {
      const keys = partitions.map((_, partition) => partitionKey({ topic, partition }))
      if (!keys.every(key => ends.has(key))) return []
      const counts = keys.map(key => Math.max(0, ends.get(key)! - (starts.get(key) ?? 0)))
      const isIdle = keys.every(key => (firstRecent.get(key) ?? 0) >= ends.get(key)!)
      if (isIdle && !consumed.has(topic) && problems.length === 0)
        return [{ topic, kind: 'unused', records: sum(counts) }]
      const skew = skewOf(counts)
      return skew === null ? [] : [{ topic, kind: 'skewed', partitions: counts.length, ...skew }]
    })
  }
}

/** The partition that has far more records than the others, if there is one. */
export function skewOf(counts: readonly number[]): { partition: number; share: number } | null {
  const total = sum(counts)
  const largest = counts.reduce((max, count) => Math.max(max, count), 0)
  if (counts.length < 2 || largest < minSkewedRecords) return null
  const others = (total - largest) / (counts.length - 1)
  return largest < skewFactor * others ? null : { partition: counts.indexOf(largest), share: largest / total }
}

function sum(values: readonly number[]): number {
  return values.reduce((total, value) => total + value, 0)
}
