import { Admin, type Cluster as ClientCluster } from '@vivarium/kafka-client'
import { partitionMetadataOf } from '../common/metadata.ts'
import { offsetsAt } from '../common/offsets.ts'
import type { BrokerMetadata, Cluster, CoordinatorMetadata } from '../types/consumer.ts'
import type { PartitionMetadata, TopicOffsets } from '../types/records.ts'

/** The argument `cluster` of a custom assigner. */
export class ClusterView implements Cluster {
  readonly #cluster: ClientCluster
  /** The topics that the assigner has asked about. */
  readonly #topics = new Set<string>()

  constructor(cluster: ClientCluster) {
    this.#cluster = cluster
  }

  findTopicPartitionMetadata(topic: string): PartitionMetadata[] {
    this.#topics.add(topic)
    return partitionMetadataOf(this.#cluster.known(topic))
  }

  findLeaderForPartitions(topic: string, partitions: number[]): { [leader: string]: number[] } {
    const byLeader = Map.groupBy(partitions, partition => this.#cluster.leaderOf(topic, partition))
    byLeader.delete(null)
    return Object.fromEntries(byLeader)
  }

  async findGroupCoordinatorMetadata({ groupId }: { groupId: string }): Promise<CoordinatorMetadata> {
    const { id: nodeId, host, port } = await this.#cluster.coordinatorOf('group', groupId)
    return { errorCode: 0, coordinator: { nodeId, host, port } }
  }

  fetchTopicsOffset(topics: Parameters<Cluster['fetchTopicsOffset']>[0]): Promise<TopicOffsets[]> {
    return Promise.all(
      topics.map(async ({ topic, partitions, fromBeginning, fromTimestamp }) => {
        const wanted = partitions.map(({ partition }) => ({ topic, partition }))
        const offsets = await offsetsAt(
          this.#cluster,
          wanted,
          fromTimestamp ?? (fromBeginning ? 'earliest' : 'latest'),
        )
        return {
          topic,
          partitions: offsets.map(({ partition, offset }) => ({ partition, offset: `${offset}` })),
        }
      }),
    )
  }

  addTargetTopic(topic: string): Promise<void> {
    return this.addMultipleTargetTopics([topic])
  }

  addMultipleTargetTopics(topics: string[]): Promise<void> {
    for (const topic of topics) this.#topics.add(topic)
    return this.refreshMetadata()
  }

  async refreshMetadata(): Promise<void> {
    await this.#cluster.refresh([...this.#topics])
  }

  async refreshMetadataIfNecessary(): Promise<void> {
    if (!this.#topics.values().every(topic => this.#cluster.isCurrent(topic))) await this.refreshMetadata()
  }

  async metadata(): Promise<BrokerMetadata> {
    const topics = await new Admin(this.#cluster).describeTopics()
    return {
      brokers: [...this.#cluster.brokers].map(([nodeId, { host, port, rack }]) => ({
        nodeId,
        host,
        port,
        ...(rack !== null && { rack }),
      })),
      topicMetadata: topics.map(topic => ({
        topic: topic.name,
        topicErrorCode: 0,
        partitionMetadata: partitionMetadataOf(topic),
      })),
    }
  }

  getNodeIds(): number[] {
    return [...this.#cluster.brokers.keys()]
  }

  isConnected(): boolean {
    return !this.#cluster.isClosed && !this.#cluster.isUnreachable
  }
}
