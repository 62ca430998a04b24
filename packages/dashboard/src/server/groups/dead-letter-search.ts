/**
 * Finds the topics that hold dead letters of a group.
 *
 * Workers that write their own dead letters tell the brokers nothing about that topic. Only the headers of the
 * letters name the group. So this class reads the last records of topics, a limited number in each round, and
 * those with a likely name first. A topic that it does not list may therefore still have such letters.
 */
import { type Cluster, KafkaError, type PartitionOffset, type TopicInfo } from '@vivarium/kafka-client'
import { partitionsOf } from '@vivarium/kafka-client/internal'
import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { isSystemTopic } from '@vivarium/monitor/internal/system-topics'
import { groupHeader } from '../../api/dead-letters.ts'
import { Cached } from '../cached.ts'
import { readAt } from '../records/read-at.ts'
import { boundsOf } from '../topics/partition-offsets.ts'

const likelyName = /dead|dlq|dlt|fail/i
const maxTopicsPerRound = 50
/** Several groups can share a dead-letter topic, so one record is not enough. */
const lastRecords = 200
const fetchBytes = 256 * 1024
/** A topic with ordinary records, or one that cannot be read, is left alone for this long. */
const restMs = 3_600_000
const maxGroupsPerTopic = 1_000

interface Examined {
  readonly groups: Set<string>
  /** The end offsets up to which it has been examined, by partition. */
  readonly ends: Map<number, number>
  /** When it is next examined. */
  dueMs: number
}

export class DeadLetterSearch {
  readonly #cluster: Cluster
  readonly #round = new Cached(() => this.#search())
  /** By topic id and name, so that a recreated topic is a new one. */
  #examined = new Map<string, Examined & { name: string }>()

  constructor(cluster: Cluster) {
    this.#cluster = cluster
  }

  async topicsOf(groupId: string): Promise<string[]> {
    await this.#round.get()
    return [...this.#examined.values()]
      .flatMap(({ name, groups }) => (groups.has(groupId) ? name : []))
      .sort()
  }

  async #search(): Promise<void> {
    const keyOf = ({ name, topicId }: TopicInfo) => `${topicId} ${name}`
    const topics = (await this.#cluster.refresh(null)).filter(({ name }) => !isSystemTopic(name))
    const fresh = ({ name }: TopicInfo) => ({ name, groups: new Set<string>(), ends: new Map(), dueMs: 0 })
    this.#examined = new Map(
      topics.map(topic => [keyOf(topic), this.#examined.get(keyOf(topic)) ?? fresh(topic)]),
    )
    const nowMs = performance.now()
    const due = topics
      .map(topic => ({
        topic,
        known: this.#examined.get(keyOf(topic))!,
        rank: likelyName.test(topic.name) ? 0 : 1,
      }))
      .filter(({ known }) => known.dueMs <= nowMs)
      .sort((a, b) => a.known.dueMs - b.known.dueMs || a.rank - b.rank)
      .slice(0, maxTopicsPerRound)
    const { starts, ends } = await boundsOf(this.#cluster, partitionsOf(due.map(({ topic }) => topic)))
    for (const { topic, known, rank } of due) {
      known.dueMs = nowMs
      for (const place of partitionsOf([topic])) {
        const [start, end] = [starts.get(partitionKey(place)), ends.get(partitionKey(place))]
        if (start === undefined || end === undefined) continue
        const offset = Math.max(start, end - lastRecords, known.ends.get(place.partition) ?? 0)
        if (offset >= end) continue
        const isRead = await this.#read({ ...place, offset }, known)
        if (isRead && (rank === 0 || known.groups.size > 0)) continue
        known.dueMs = nowMs + restMs
        break
      }
    }
  }

  /** Returns false if the brokers refuse the read. */
  async #read(from: PartitionOffset, { groups, ends }: Examined): Promise<boolean> {
    try {
      const records = await readAt(this.#cluster, from, fetchBytes)
      while (records.next()) {
        const group = records.headers.findLast(([name]) => name === groupHeader)?.[1]
        if (group != null && groups.size < maxGroupsPerTopic) groups.add(group.toString())
      }
      ends.set(from.partition, records.nextOffset)
      return true
    } catch (error) {
      if (error instanceof KafkaError) return error.isRetriable
      throw error
    }
  }
}
