import {
  type Api,
  buildBatch,
  type Encodable,
  errorCode,
  type Fields,
  type Infer,
  type MetadataResponse,
  metadata,
  produce,
} from '@vivarium/kafka-protocol'
import type { Clock } from '@vivarium/platform'
import type { World } from '@vivarium/simulator'
import { brokerPort, type SimulatedCluster } from '../../../test-support/src/simulation/cluster.ts'
import { BrokerChannels } from '../../src/cluster/broker-channels.ts'

export type TopicMetadata = MetadataResponse['topics'][number]

/** The base of all simulated clients. Each runs on its own simulated machine. */
export class ClusterClient {
  readonly name: string
  readonly world: World
  readonly clock: Clock
  readonly cluster: SimulatedCluster
  readonly #channels: BrokerChannels
  isStopped = false

  constructor(name: string, host: string, cluster: SimulatedCluster) {
    this.name = name
    this.world = cluster.world
    this.cluster = cluster
    const access = cluster.world.machine(host).start()
    this.clock = access.clock
    this.#channels = new BrokerChannels(access, name, () => null)
  }

  stop(): void {
    this.isStopped = true
  }

  pause(ms: number): Promise<void> {
    return new Promise(resolve => this.clock.after(ms, resolve))
  }

  /** Sends a request. Returns null if no response came; the request may or may not have been carried out then. */
  async ask<Q extends Fields, R extends Fields>(
    broker: number,
    api: Api<Q, R>,
    version: number,
    body: Encodable<Infer<Q>>,
    timeoutMs = 3_000,
  ): Promise<Infer<R> | null> {
    const address = { host: this.cluster.brokers[broker - 1]!.host, port: brokerPort }
    try {
      return await this.#channels.requestTo(address, api, version, body, { timeoutMs })
    } catch (error) {
      if (error instanceof TypeError) throw error
      return null
    }
  }

  /** Asks a random broker for metadata. Returns null if it does not answer. */
  async metadata(topics: readonly string[]): Promise<MetadataResponse | null> {
    const broker = this.world.chance.pick(this.cluster.brokers).id
    const named = topics.map(name => ({ name }))
    return await this.ask(broker, metadata, 12, { topics: named, allowAutoTopicCreation: false })
  }

  /** Asks a random broker for a topic. Returns null if it does not know it, or does not answer. */
  async topic(name: string): Promise<TopicMetadata | null> {
    const [topic] = (await this.metadata([name]))?.topics ?? []
    return topic === undefined || topic.errorCode !== errorCode.NONE ? null : topic
  }

  /** The partition's leader and leader epoch, as reported by a random broker. */
  async leader(topic: string, partition: number): Promise<{ id: number; epoch: number } | null> {
    const known = (await this.topic(topic))?.partitions.find(one => one.partitionIndex === partition)
    if (known === undefined || known.leaderId < 0) return null
    return { id: known.leaderId, epoch: known.leaderEpoch }
  }

  /** Writes one record with acks=all, once. Resolves to an error code, or to null without an answer. */
  async write(
    broker: number,
    topic: string,
    index: number,
    value: string,
    waitMs = 2_500,
  ): Promise<number | null> {
    const records = buildBatch({ records: [{ key: null, value: Buffer.from(value), timestampMs: 1 }] })
    const answer = await this.ask(broker, produce, 9, {
      acks: -1,
      timeoutMs: waitMs,
      topicData: [{ name: topic, partitionData: [{ index, records }] }],
    })
    return answer?.responses[0]?.partitionResponses[0]?.errorCode ?? null
  }
}
