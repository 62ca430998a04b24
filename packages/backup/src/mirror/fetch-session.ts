import type { Cluster } from '@vivarium/kafka-client'
import { checked } from '@vivarium/kafka-client/internal'
import { type FetchResponse, fetch, ZERO_UUID } from '@vivarium/kafka-protocol'
import { firstCount, getOrInsert, nextCount } from '@vivarium/platform/internal/base'
import type { MirroredPartition } from './mirrored-partition.ts'

export type FetchedPart = FetchResponse['responses'][number]['partitions'][number]

const idleWaitMs = 250
/** Kafka 3.6 and 3.7 cancel a read from tiered storage when the fetch's wait ends (KAFKA-15776). */
const backlogWaitMs = 3_000
const maxPartitionBytes = 2 * 1024 * 1024
/** Version 9 adds the leader epoch. Version 13 names topics by id, so it never reads a recreated topic. */
const versionsByName = [9, 12] as const
const versionsById = [9, 13] as const

/**
 * Fetches from one source broker with a fetch session (KIP-227), so that idle partitions appear in neither the
 * request nor the response. Reads uncommitted, because the target needs aborted records and markers too.
 */
export class FetchSession {
  readonly #source: Cluster
  readonly #broker: number
  readonly #lifetimeMs: number
  /** The fetch offsets and leader epochs that the broker's session has. */
  readonly #sent = new Map<MirroredPartition, { fetchOffset: number; currentLeaderEpoch: number }>()
  #sessionId = 0
  #sessionEpoch = 0
  #startedMs = 0

  /**
   * A session is replaced after `lifetimeMs`, in case the source does not tell it when retention advances
   * the log start offset of an idle partition.
   */
  constructor(source: Cluster, broker: number, lifetimeMs: number) {
    this.#lifetimeMs = lifetimeMs
    this.#source = source
    this.#broker = broker
  }

  /** Returns the parts of the response. A partition without a part has not changed since its last part. */
  async fetch(
    partitions: readonly MirroredPartition[],
    maxBytes: number,
  ): Promise<Map<MirroredPartition, FetchedPart> | 'throttled'> {
    // A full request replaces the session. Partitions leave too rarely to be worth removing one by one.
    if (partitions.filter(partition => this.#sent.has(partition)).length < this.#sent.size)
      this.#sessionEpoch = 0
    const nowMs = this.#source.clock.monotonicMs()
    if (nowMs - this.#startedMs > this.#lifetimeMs) this.#sessionEpoch = 0
    if (this.#sessionEpoch === 0) {
      this.#sent.clear()
      this.#startedMs = nowMs
    }
    const sessionEpoch = this.#sessionEpoch
    const topics = this.#changesIn(sessionEpoch === 0 ? this.#rotated(partitions) : partitions)
    const request = {
      replicaId: -1,
      maxWaitMs: partitions.some(({ position, source }) => position < source.endOffset)
        ? backlogWaitMs
        : idleWaitMs,
      minBytes: 1,
      maxBytes,
      sessionId: this.#sessionId,
      sessionEpoch,
      topics,
    }
    const hasIds = partitions.every(({ copy }) => copy.sourceTopicId !== ZERO_UUID)
    const options = { lane: 'fetch', versions: hasIds ? versionsById : versionsByName, partitions } as const

    this.#sessionEpoch = 0
    const answer = checked(await this.#source.broker(this.#broker, fetch, request, options), 'Fetching')
    // A quota empties the response, which then says nothing about the partitions.
    if (answer.throttleTimeMs > 0 && answer.responses.length === 0) return 'throttled'
    this.#sessionId = answer.sessionId
    if (answer.sessionId !== 0)
      this.#sessionEpoch = sessionEpoch === 0 ? firstCount(this.#source.clock, 1) : nextCount(sessionEpoch)
    return partsOf(answer, partitions)
  }

  /** A broker without a free session fills its response in the order of the request, which could starve the last. */
  #rotated(partitions: readonly MirroredPartition[]): MirroredPartition[] {
    const first = this.#source.random.below(partitions.length)
    return [...partitions.slice(first), ...partitions.slice(0, first)]
  }

  #changesIn(partitions: readonly MirroredPartition[]) {
    const changed = partitions.filter(partition => {
      const sent = this.#sent.get(partition)
      return (
        sent?.fetchOffset !== partition.fetchOffset ||
        sent.currentLeaderEpoch !== partition.source.leaderEpoch
      )
    })
    for (const partition of changed)
      this.#sent.set(partition, {
        fetchOffset: partition.fetchOffset,
        currentLeaderEpoch: partition.source.leaderEpoch,
      })
    return Array.from(
      Map.groupBy(changed, ({ copy }) => copy),
      ([copy, list]) => ({
        topic: copy.name,
        topicId: copy.sourceTopicId,
        partitions: list.map(one => ({
          ...this.#sent.get(one)!,
          partition: one.partition,
          partitionMaxBytes: maxPartitionBytes,
        })),
      }),
    )
  }
}

function partsOf({ responses }: FetchResponse, partitions: readonly MirroredPartition[]) {
  const byTopic = new Map<string, Map<number, FetchedPart>>()
  for (const { topic, topicId, partitions: parts } of responses) {
    const byIndex = getOrInsert(byTopic, topic || topicId, () => new Map())
    for (const part of parts) byIndex.set(part.partitionIndex, part)
  }
  const found = new Map<MirroredPartition, FetchedPart>()
  for (const partition of partitions) {
    const part = (byTopic.get(partition.copy.sourceTopicId) ?? byTopic.get(partition.topic))?.get(
      partition.partition,
    )
    if (part !== undefined) found.set(partition, part)
  }
  return found
}
