import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import {
  type Api,
  buildBatch,
  createTopics,
  type Encodable,
  errorCode,
  type Fields,
  type Infer,
  metadata,
  produce,
} from '@vivarium/kafka-protocol'
import { nodeClock, nodeNetwork } from '@vivarium/platform/node'
import { BrokerChannels } from '../../../packages/broker/src/cluster/broker-channels.ts'
import { until } from '../../../packages/test-support/src/until.ts'

/**
 * Sends single requests about the topic `orders` to a systemd deployment, so that no client's timeout or
 * backoff is measured.
 */
export class Orders implements Disposable {
  readonly #channels = new BrokerChannels({ clock: nodeClock, network: nodeNetwork }, 'test', id => ({
    host: `host${id}`,
    port: 9092,
  }))
  /** The broker that is asked for metadata. */
  informant = 1

  ask<Q extends Fields, R extends Fields>(
    broker: number,
    api: Api<Q, R>,
    version: number,
    body: Encodable<Infer<Q>>,
    purpose = api.name,
  ): Promise<Infer<R>> {
    return this.#channels.request(broker, api, version, body, { timeoutMs: 20_000, purpose })
  }

  async describe(informant = this.informant) {
    const request = { topics: [{ name: 'orders' }], allowAutoTopicCreation: false }
    const { controllerId, brokers, topics } = await this.ask(informant, metadata, 12, request)
    return {
      controllerId,
      brokerCount: brokers.length,
      partitions: topics[0]!.partitions.toSorted((a, b) => a.partitionIndex - b.partitionIndex),
    }
  }

  /** Broker n leads partition n − 1. */
  async create(): Promise<void> {
    const assignments = [0, 1, 2].map(partitionIndex => ({
      partitionIndex,
      brokerIds: [0, 1, 2].map(n => ((partitionIndex + n) % 3) + 1),
    }))
    const configs = [{ name: 'min.insync.replicas', value: '2' }]
    const topics = [{ name: 'orders', numPartitions: -1, replicationFactor: -1, assignments, configs }]
    const created = await this.ask((await this.describe()).controllerId, createTopics, 5, {
      topics,
      timeoutMs: 20_000,
    })
    assert.equal(created.topics[0]!.errorCode, errorCode.NONE)
    await this.untilInSync()
  }

  /** Asks every broker, because one that has been cut off still shows the replicas that were in sync before. */
  async untilInSync(): Promise<void> {
    const isInSyncFor = (broker: number) =>
      this.describe(broker).then(
        ({ partitions }) => partitions.flatMap(({ isrNodes }) => isrNodes).length === 9,
        () => false,
      )
    await until(
      async () => (await Promise.all([1, 2, 3].map(isInSyncFor))).every(Boolean),
      () => 'not all replicas are in sync',
      120_000,
    )
  }

  /** Writes once with acks=all. Resolves to an error code. */
  async write(index: number, sizeBytes = 100): Promise<number> {
    const records = buildBatch({
      records: [{ key: null, value: Buffer.alloc(sizeBytes, 'x'), timestampMs: Date.now() }],
    })
    const request = {
      acks: -1,
      timeoutMs: 15_000,
      topicData: [{ name: 'orders', partitionData: [{ index, records }] }],
    }
    try {
      const { leaderId } = (await this.describe()).partitions[index]!
      if (leaderId < 0) return errorCode.LEADER_NOT_AVAILABLE
      const { responses } = await this.ask(leaderId, produce, 9, request, `write ${index}`)
      return responses[0]!.partitionResponses[0]!.errorCode
    } catch {
      return errorCode.NETWORK_EXCEPTION
    }
  }

  /** Starts a write every 50 ms. Resolves to the time until one is acknowledged. */
  async msUntilWritten(index: number): Promise<number> {
    const beganMs = performance.now()
    const codes = new Set<number>()
    while (!codes.has(errorCode.NONE)) {
      assert.ok(performance.now() - beganMs < 90_000, `orders-${index} returns only ${[...codes]}`)
      void this.write(index).then(code => codes.add(code))
      await sleep(50)
    }
    return Math.round(performance.now() - beganMs)
  }

  [Symbol.dispose](): void {
    this.#channels.close()
  }
}
