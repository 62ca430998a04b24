import {
  type Cluster as ClientCluster,
  type CustomAssignor,
  consumerProtocol,
  type GroupConsumerOptions,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { byTopic } from '@vivarium/kafka-client/internal'
import type { Logger } from '../types/client.ts'
import type {
  Assigner,
  Assignment,
  ConsumerConfig,
  ISerializer,
  MemberAssignment,
  MemberMetadata,
  PartitionAssigner,
} from '../types/consumer.ts'
import { ClusterView } from './cluster-view.ts'

const noData: Buffer = Buffer.alloc(0)

export function assignmentOf(partitions: readonly TopicPartition[]): Assignment {
  return Object.fromEntries(
    byTopic('topic', partitions).map(({ topic, partitions: numbers }) => [topic, numbers]),
  )
}

/** Encodes and decodes the messages between the members of a group and their assigner. */
export const AssignerProtocol: {
  MemberMetadata: ISerializer<MemberMetadata>
  MemberAssignment: ISerializer<MemberAssignment>
} = {
  MemberMetadata: {
    encode: ({ version, topics, userData = noData }) =>
      consumerProtocol.encodeSubscription({ topics, userData }, version),
    decode: bytes => {
      if (bytes.length === 0) return null
      const { version, topics, userData } = consumerProtocol.decodeSubscription(bytes)
      return { version, topics: [...topics], userData: userData ?? noData }
    },
  },
  MemberAssignment: {
    encode: ({ version, assignment, userData = noData }) => {
      const partitions = Object.entries(assignment).flatMap(([topic, list]) =>
        list.map(partition => ({ topic, partition })),
      )
      return consumerProtocol.encodeAssignment({ partitions, userData }, version)
    },
    decode: bytes => {
      if (bytes.length === 0) return null
      const { version, partitions, userData } = consumerProtocol.decodeAssignment(bytes)
      return { version, assignment: assignmentOf(partitions), userData: userData ?? noData }
    },
  },
}

/**
 * Assigns partitions round-robin. Unlike the kafkajs assigner, it gives a member only partitions of topics to
 * which that member has subscribed.
 */
const roundRobin: PartitionAssigner = ({ cluster }) => ({
  name: 'RoundRobinAssigner',
  version: 0,
  protocol({ topics }) {
    return {
      name: this.name,
      metadata: consumerProtocol.encodeSubscription({ topics, userData: noData }, this.version),
    }
  },
  async assign({ members, topics }) {
    const shares = members
      .map(({ memberId, memberMetadata }) => {
        const subscribed = memberMetadata
          ? consumerProtocol.decodeSubscription(memberMetadata).topics
          : topics
        return { memberId, topics: new Set(subscribed), partitions: [] as TopicPartition[] }
      })
      .sort((a, b) => (a.memberId < b.memberId ? -1 : 1))
    let turn = 0
    for (const topic of new Set(shares.flatMap(share => [...share.topics])))
      for (const { partitionId: partition } of cluster.findTopicPartitionMetadata(topic)) {
        while (!shares[turn % shares.length]!.topics.has(topic)) turn++
        shares[turn++ % shares.length]!.partitions.push({ topic, partition })
      }
    return shares.map(({ memberId, partitions }) => ({
      memberId,
      memberAssignment: consumerProtocol.encodeAssignment({ partitions, userData: noData }, this.version),
    }))
  },
})

export const PartitionAssigners: { roundRobin: PartitionAssigner } = { roundRobin }

/**
 * Returns the assignors that a consumer advertises when it joins a group. If the consumer uses the default
 * kafkajs assigner, the result also has the assignors of Java's client and librdkafka. The consumer can then
 * join a group whose members use those clients.
 */
export function assignorsOf(
  { groupId, partitionAssigners = [roundRobin] }: ConsumerConfig,
  client: ClientCluster,
  logger: Logger,
): NonNullable<GroupConsumerOptions['assignors']> {
  const cluster = new ClusterView(client)
  const own = partitionAssigners.map(create => assignorOf(create({ cluster, groupId, logger })))
  const others = (['range', 'roundrobin'] as const).filter(name =>
    own.every(assigner => assigner.name !== name),
  )
  return partitionAssigners.includes(roundRobin) ? [...own, ...others] : own
}

function assignorOf(assigner: Assigner): CustomAssignor {
  let topics: string[] = []
  return {
    name: assigner.name,
    subscribe: subscribed => {
      topics = [...subscribed]
      return assigner.protocol({ topics }).metadata
    },
    assign: async subscriptions => {
      const members = subscriptions.map(({ memberId, subscription }) => ({
        memberId,
        memberMetadata: subscription,
      }))
      const plan = await assigner.assign({ members, topics })
      return plan.map(({ memberId, memberAssignment }) => ({ memberId, assignment: memberAssignment }))
    },
  }
}
