import assert from 'node:assert/strict'
import {
  buildBatch,
  createTopics,
  decodeResponse,
  deleteTopics,
  describeConfigs,
  describeGroups,
  fetch,
  listGroups,
  metadata,
  offsetCommit,
  offsetFetch,
} from '@vivarium/kafka-protocol'
import { until } from '../../brokers.ts'
import { range, repeat } from '../careless/careless-client.ts'
import { type KafkaCluster, recordOf, write } from '../careless/kafka-cluster.ts'
import { KafkaConnection } from '../careless/kafka-connection.ts'
import type { HeavyClient } from './heavy-client.ts'

const topicNames = range(1_000).map(at => `orders-${at}`)
const groupIds = range(300).map(at => `service-${at}`)

async function countTopics(connection: KafkaConnection): Promise<number> {
  const { topics } = await connection.ask(metadata, 9, { topics: null })
  return topics.filter(({ name }) => name!.startsWith('orders-')).length
}

/** Creates the topics, and lets each group commit an offset in each of them, unless that has been done. */
async function populate({ open, openController }: KafkaCluster): Promise<void> {
  const [connection, controller] = [await open(), await openController()]
  if ((await countTopics(connection)) === topicNames.length) return
  const shape = { numPartitions: 1, replicationFactor: 1, assignments: [], configs: [] }
  for (const first of range(10)) {
    const topics = topicNames.slice(first * 100, first * 100 + 100).map(name => ({ name, ...shape }))
    // Apache's brokers hide a topic as soon as its deletion begins, but refuse its name until the deletion has ended.
    const isCreated = async () => {
      const answer = await controller.ask(createTopics, 5, { topics, timeoutMs: 120_000 })
      return answer.topics.every(({ errorMessage }) => !errorMessage?.includes('marked for deletion'))
    }
    await until(isCreated, () => 'the topics of the last run are still being deleted', 600_000)
  }
  await until(
    async () => (await countTopics(connection)) === topicNames.length,
    () => 'the topics are missing',
  )
  const partitions = [{ partitionIndex: 0, committedOffset: 1, committedMetadata: '' }]
  const topics = topicNames.map(name => ({ name, partitions }))
  for (const groupId of groupIds) {
    const response = await connection.ask(offsetCommit, 8, { groupId, topics })
    assert.equal(response.topics[0]!.partitions[0]!.errorCode, 0)
  }
}

async function countOffsets(connection: KafkaConnection, ids: readonly string[]): Promise<number> {
  const { groups } = await connection.ask(offsetFetch, 8, {
    groups: ids.map(groupId => ({ groupId, topics: null })),
  })
  return groups.reduce((sum, { topics }) => sum + topics.length, 0)
}

/** Creates a topic with this many batches of 900 KB. */
async function backlog(
  { open, createTopic }: KafkaCluster,
  topic: string,
  batchCount: number,
): Promise<void> {
  await createTopic(topic)
  using connection = await open()
  await repeat(batchCount, 1, () => write(connection, topic, buildBatch({ records: [recordOf(900_000)] })))
}

/** Reads these offsets of a `backlog`, in which each batch has one record. */
async function consume(port: number, topic: string, from: number, to: number, partitionMaxBytes: number) {
  using connection = await KafkaConnection.open(port)
  for (let fetchOffset = from; fetchOffset < to; ) {
    const topics = [{ topic, partitions: [{ partition: 0, fetchOffset, partitionMaxBytes }] }]
    const frame = await connection.send(fetch, 11, { maxWaitMs: 500, minBytes: 1, topics })
    const { errorCode, records } = decodeResponse(fetch, 11, frame).body.responses[0]!.partitions[0]!
    assert.equal(errorCode, 0)
    fetchOffset += Math.floor((records?.length ?? 0) / 900_000)
  }
}

export const heavyKafkaClients: readonly HeavyClient<KafkaCluster>[] = [
  {
    title: 'catches up on 90 MB in fetches of 10 MB, as a replica or a mirror does',
    async prepare(cluster) {
      await backlog(cluster, 'behind', 100)
      return port => consume(port, 'behind', 1, 101, 10_000_000)
    },
  },
  {
    title: 'reads a batch of 900 KB in each of 200 consumers',
    async prepare(cluster) {
      await backlog(cluster, 'broadcast', 1)
      return port => repeat(200, 200, () => consume(port, 'broadcast', 1, 2, 1_048_576))
    },
  },
  {
    title: 'loads 45 MB with acks=all on ten connections',
    async prepare({ createTopic }) {
      await createTopic('loaded')
      const batch = buildBatch({ records: [recordOf(900_000)] })
      return port =>
        repeat(10, 10, async () => {
          using connection = await KafkaConnection.open(port)
          await repeat(5, 5, () => write(connection, 'loaded', batch))
        })
    },
  },
  {
    title: 'exports the lag of 300 groups in 1,000 topics',
    async prepare(cluster) {
      await populate(cluster)
      return async port => {
        using connection = await KafkaConnection.open(port)
        await connection.send(listGroups, 4, {})
        await connection.send(describeGroups, 5, { groups: groupIds })
        assert.equal(await countOffsets(connection, groupIds), groupIds.length * topicNames.length)
      }
    },
  },
  {
    title: 'describes the configuration of 1,000 topics, with synonyms',
    async prepare(cluster) {
      await populate(cluster)
      const resources = topicNames.map(resourceName => ({
        resourceType: 2,
        resourceName,
        configurationKeys: null,
      }))
      return async port => {
        using connection = await KafkaConnection.open(port)
        const { results } = await connection.ask(describeConfigs, 4, { resources, includeSynonyms: true })
        assert.equal(results.filter(({ errorCode }) => errorCode === 0).length, topicNames.length)
      }
    },
  },
  {
    title: 'deletes 1,000 topics in which 300 groups have offsets',
    consumesData: true,
    async prepare(cluster) {
      await populate(cluster)
      const controller = await cluster.openController()
      return async port => {
        using connection = await KafkaConnection.open(port)
        await controller.ask(deleteTopics, 4, { topicNames, timeoutMs: 60_000 })
        const countGroups = async () =>
          (await connection.ask(listGroups, 4, {})).groups.filter(({ groupId }) => groupIds.includes(groupId))
            .length
        await until(
          async () => (await countTopics(connection)) + (await countGroups()) === 0,
          () => 'its topics or groups stay',
        )
      }
    },
  },
]
