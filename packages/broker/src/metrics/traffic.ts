import { FetchTimes } from './fetch-times.ts'
import { ProducerTraffic, type Sender } from './producer-traffic.ts'

/** Counts records and bytes of one topic. Requests only add to these fields, to save time. */
export class Traffic {
  messagesIn = 0
  bytesIn = 0
  bytesOut = 0
  bytesRejected = 0
  replicationBytesIn = 0
  replicationBytesOut = 0
  reassignmentBytesIn = 0
  reassignmentBytesOut = 0
  totalProduceRequests = 0
  failedProduceRequests = 0
  totalFetchRequests = 0
  failedFetchRequests = 0
  produceMessageConversions = 0
  fetchMessageConversions = 0
  /** Batches that were acknowledged to producers, and the sum of the times that this took. */
  acknowledgedBatches = 0
  acknowledgeTimeMs = 0
}

export type TrafficField = keyof Traffic

/** A batch of a produce request, once its outcome is known. */
interface SettledBatch {
  readonly errorCode: number
  readonly recordCount: number
  readonly sizeBytes: number
}

/** The traffic of each topic that has a partition on this broker. */
export class TrafficByTopic {
  readonly producers: ProducerTraffic = new ProducerTraffic()
  readonly fetchTimes: FetchTimes = new FetchTimes()
  readonly #topics = new Map<string, Traffic>()
  /** Sum of the deleted topics, so that the broker's totals never decrease. */
  readonly #deleted = new Traffic()

  of(topic: string): Traffic {
    const known = this.#topics.get(topic)
    if (known !== undefined) return known
    const added = new Traffic()
    this.#topics.set(topic, added)
    return added
  }

  /** Counts the successful batches of a produce request that is about to be answered. */
  acknowledged(
    sender: Sender,
    topics: readonly { name: string; partitionResponses: readonly SettledBatch[] }[],
    startedMs: number,
    nowMs: number,
  ): void {
    for (const { name, partitionResponses } of topics) {
      const traffic = this.#topics.get(name)
      if (traffic === undefined) continue
      for (const { errorCode, recordCount, sizeBytes } of partitionResponses) {
        if (errorCode !== 0) continue
        traffic.acknowledgedBatches++
        traffic.acknowledgeTimeMs += nowMs - startedMs
        this.producers.add(name, sender, recordCount, sizeBytes, nowMs)
      }
    }
  }

  /** Call when the topic was deleted. */
  forget(topic: string): void {
    this.producers.forget(topic)
    const traffic = this.#topics.get(topic)
    if (traffic === undefined) return
    this.#topics.delete(topic)
    for (const field of Object.keys(traffic) as TrafficField[]) this.#deleted[field] += traffic[field]
  }

  total(field: TrafficField): number {
    let sum = this.#deleted[field]
    for (const traffic of this.#topics.values()) sum += traffic[field]
    return sum
  }

  /** Topics with any such traffic. */
  *byTopic(field: TrafficField): Generator<readonly [topic: string, value: number]> {
    for (const [topic, traffic] of this.#topics) if (traffic[field] > 0) yield [topic, traffic[field]]
  }
}
