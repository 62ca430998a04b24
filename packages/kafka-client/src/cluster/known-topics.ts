import { errorCode, type MetadataResponse, ZERO_UUID } from '@vivarium/kafka-protocol'
import { ServerError } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'

export interface PartitionInfo {
  /** Id of the leading broker; −1 while there is none. */
  leader: number
  /** Grows with each new leader. */
  leaderEpoch: number
  replicas: number[]
  isr: number[]
}

export interface TopicInfo {
  name: string
  /** The zero UUID if brokers give none. */
  topicId: string
  isInternal: boolean
  partitions: PartitionInfo[]
}

export function partitionsOf(topics: readonly TopicInfo[]): TopicPartition[] {
  return topics.flatMap(({ name, partitions }) =>
    partitions.map((_, partition) => ({ topic: name, partition })),
  )
}

interface Known {
  readonly info: TopicInfo
  readonly learnedMs: number
  /** Time since which brokers have reported that the topic does not exist; null if they have not. */
  deniedSinceMs: number | null
}

/**
 * A known topic counts as deleted only after brokers have reported it missing for this long. A broker that
 * has just started learns of the other brokers before it learns of the topics, so it may briefly report an
 * existing topic as missing.
 */
export const disbeliefMs = 5_000
/** Topics in use are looked up again at this share of their greatest age, so that callers never wait. */
const renewalShare = 0.8

/** The topics of a cluster, as its brokers describe them. */
export class KnownTopics {
  /** Called when a topic, or the whole cluster, was deleted and created again. */
  readonly onRecreated = new Set<() => void>()
  readonly #maxAgeMs: number
  readonly #topics = new Map<string, Known>()

  constructor(maxAgeMs: number) {
    this.#maxAgeMs = maxAgeMs
  }

  get(name: string): TopicInfo | undefined {
    return this.#topics.get(name)?.info
  }

  /** Whether a topic was described recently enough to trust its number of partitions. */
  isCurrent(name: string, nowMs: number): boolean {
    const known = this.#topics.get(name)
    return known !== undefined && known.deniedSinceMs === null && nowMs - known.learnedMs <= this.#maxAgeMs
  }

  isDueForRenewal(name: string, nowMs: number): boolean {
    const known = this.#topics.get(name)
    return known !== undefined && nowMs - known.learnedMs > this.#maxAgeMs * renewalShare
  }

  forget(names: readonly string[]): void {
    for (const name of names) this.#topics.delete(name)
  }

  /** Forgets the topics of a cluster that no longer exists. */
  clear(): void {
    this.#topics.clear()
    for (const notify of this.onRecreated) notify()
  }

  /**
   * Whether any of the named topics is in doubt: brokers report the topic as missing, but not yet for long
   * enough to treat it as deleted. If `names` is null, checks all known topics.
   */
  hasDoubts(names: readonly string[] | null): boolean {
    const isDenied = (known: Known | undefined) => known !== undefined && known.deniedSinceMs !== null
    return (names === null ? [...this.#topics.values()] : names.map(name => this.#topics.get(name))).some(
      isDenied,
    )
  }

  /**
   * Applies a Metadata response, and returns the topics that exist. `isWhole` is true if the response covers
   * all topics of the cluster. If a topic has an error, such as an authorization failure, throws that error
   * after processing the other topics.
   */
  learn(answer: MetadataResponse, isWhole: boolean, nowMs: number): TopicInfo[] {
    const found: TopicInfo[] = []
    let problem: ServerError | null = null
    for (const topic of answer.topics) {
      const { name, errorCode: code } = topic
      if (name === null) continue
      if (code === errorCode.UNKNOWN_TOPIC_OR_PARTITION) this.#deny(name, nowMs)
      else if (code !== errorCode.NONE && code !== errorCode.LEADER_NOT_AVAILABLE)
        problem ??= new ServerError(code, `metadata of topic ${name}`)
      else {
        const info = this.#merge(name, topic)
        this.#topics.set(name, { info, learnedMs: nowMs, deniedSinceMs: null })
        found.push(info)
      }
    }
    if (isWhole) {
      const described = new Set(answer.topics.map(({ name }) => name))
      for (const name of this.#topics.keys()) if (!described.has(name)) this.#deny(name, nowMs)
    }
    if (problem !== null) throw problem
    return found
  }

  #deny(name: string, nowMs: number): void {
    const known = this.#topics.get(name)
    if (known === undefined) return
    known.deniedSinceMs ??= nowMs
    if (nowMs - known.deniedSinceMs >= disbeliefMs) this.#topics.delete(name)
  }

  #merge(name: string, { topicId, isInternal, partitions }: MetadataResponse['topics'][number]): TopicInfo {
    const before = this.get(name)
    const isSame = topicId !== ZERO_UUID && before?.topicId === topicId
    if (!isSame && topicId !== ZERO_UUID && before !== undefined)
      for (const notify of this.onRecreated) notify()
    const info: TopicInfo = { name, topicId, isInternal, partitions: [] }
    for (const { partitionIndex: index, leaderId, leaderEpoch, replicaNodes, isrNodes } of partitions) {
      const known = isSame ? before.partitions[index] : undefined
      // A broker without contact to the others still reports leaders that have been replaced (KIP-320).
      info.partitions[index] =
        known !== undefined && known.leaderEpoch > leaderEpoch
          ? known
          : { leader: leaderId, leaderEpoch, replicas: replicaNodes, isr: isrNodes }
    }
    return info
  }
}
