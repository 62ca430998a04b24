import assert from 'node:assert/strict'
import {
  type ConsumerGroupHeartbeatRequest,
  consumerGroupDescribe,
  consumerGroupHeartbeat,
  createTopics,
  errorCode,
  findCoordinator,
  offsetCommit,
} from '@vivarium/kafka-protocol'
import { InspectableCluster, type InspectableOptions } from '../../../test-support/src/inspectable-cluster.ts'
import { until } from '../../../test-support/src/until.ts'

export const timeoutMs = 15_000

/** Starts a broker that coordinates groups, with the topic `orders` of four partitions. */
export async function start(
  settings: readonly string[] = [],
  options: InspectableOptions = {},
): Promise<InspectableCluster> {
  const cluster = await InspectableCluster.start(1, ['offsets.topic.num.partitions=1', ...settings], options)
  await createTopic(cluster, 'orders', 4)
  await coordinated(cluster)
  return cluster
}

export async function createTopic(
  cluster: InspectableCluster,
  name: string,
  numPartitions: number,
): Promise<void> {
  const topics = [{ name, numPartitions, replicationFactor: 1, assignments: [], configs: [] }]
  await cluster.client.requestTo(cluster.address(0), createTopics, 5, { topics, timeoutMs }, { timeoutMs })
  await until(
    () => cluster.brokers.get(0)!.replicas.partition(name, numPartitions - 1)?.isLeader === true,
    () => `${name} has no leader:\n${cluster.log()}`,
  )
}

export async function coordinated(cluster: InspectableCluster): Promise<void> {
  const request = { key: 'readers', keyType: 0 }
  await until(
    async () => {
      const answer = await cluster.client.requestTo(cluster.address(0), findCoordinator, 3, request, {
        timeoutMs,
      })
      return (
        answer.errorCode === errorCode.NONE && typeof cluster.brokers.get(0)!.groups.groups() === 'object'
      )
    },
    () => `the group has no coordinator:\n${cluster.log()}`,
  )
}

type Fields = Partial<ConsumerGroupHeartbeatRequest>

const subscription: Fields = {
  rebalanceTimeoutMs: 60_000,
  subscribedTopicNames: ['orders'],
  topicPartitions: [],
}

/** A consumer that sends heartbeats when the test says so. */
export class Member {
  readonly #cluster: InspectableCluster
  readonly id: string
  epoch = 0
  partitions: number[] = []
  /** The heartbeat interval that the coordinator asks for. */
  heartbeatMs = 0
  readonly #fields: Fields

  constructor(cluster: InspectableCluster, id: string, fields: Fields = {}) {
    this.#cluster = cluster
    this.id = id
    this.#fields = fields
  }

  /** Returns the error code. Takes over the partitions that it is given, and revokes the others. */
  async beat(fields: Fields = {}, memberEpoch = this.epoch): Promise<number> {
    const cluster = this.#cluster
    const answer = await cluster.client.requestTo(
      cluster.address(0),
      consumerGroupHeartbeat,
      1,
      {
        groupId: 'readers',
        memberId: this.id,
        memberEpoch,
        ...(memberEpoch === 0 ? subscription : { topicPartitions: await this.#owned() }),
        ...this.#fields,
        ...fields,
      },
      { timeoutMs },
    )
    if (answer.errorCode !== errorCode.NONE) return answer.errorCode
    this.epoch = answer.memberEpoch
    this.heartbeatMs = answer.heartbeatIntervalMs
    if (answer.assignment !== null)
      this.partitions = answer.assignment.topicPartitions.flatMap(({ partitions }) => partitions).sort()
    return errorCode.NONE
  }

  async #owned() {
    const { topicId } = this.#cluster.brokers.get(0)!.metadata.topic('orders')!
    return this.partitions.length === 0 ? [] : [{ topicId, partitions: this.partitions }]
  }

  async commit(offset: number, { version = 9, epoch = this.epoch } = {}): Promise<number> {
    const partitions = [{ partitionIndex: 0, committedOffset: offset, committedMetadata: '' }]
    const { topics } = await this.#cluster.client.requestTo(
      this.#cluster.address(0),
      offsetCommit,
      version,
      {
        groupId: 'readers',
        memberId: this.id,
        generationIdOrMemberEpoch: epoch,
        topics: [{ name: 'orders', partitions }],
      },
      { timeoutMs },
    )
    return topics[0]!.partitions[0]!.errorCode
  }
}

/** Lets the members send heartbeats in turn until the group is stable. */
export async function settle(cluster: InspectableCluster, ...members: Member[]): Promise<void> {
  await until(
    async () => {
      for (const member of members) assert.equal(await member.beat(), errorCode.NONE, member.id)
      return (await describe(cluster)).groupState === 'Stable'
    },
    () => `the group is not stable:\n${cluster.log()}`,
  )
}

export async function describe(cluster: InspectableCluster) {
  const request = { groupIds: ['readers'], includeAuthorizedOperations: false }
  const answer = await cluster.client.requestTo(cluster.address(0), consumerGroupDescribe, 1, request, {
    timeoutMs,
  })
  return answer.groups[0]!
}

export const all = [0, 1, 2, 3]
