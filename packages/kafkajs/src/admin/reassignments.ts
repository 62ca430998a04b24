import { Admin, PartitionsError } from '@vivarium/kafka-client'
import { byTopic, partitionKey } from '@vivarium/kafka-client/internal'
import type { Connection } from '../client/connection.ts'
import { ignoredTimeout as timeout } from '../client/context.ts'
import { checkTopicList, need } from '../common/checks.ts'
import { protocolErrorOf } from '../common/protocol-errors.ts'
import type { ListPartitionReassignmentsResponse } from '../types/admin.ts'
import { KafkaJSAggregateError, KafkaJSAlterPartitionReassignmentsError } from '../types/errors.ts'
import type { AdminArgument } from './argument.ts'

const isId = (id: number) => Number.isInteger(id) && id >= 0

export async function alterPartitionReassignments(
  connection: Connection,
  options: AdminArgument<'alterPartitionReassignments'>,
): Promise<void> {
  connection.context.checkOptions('alterPartitionReassignments', options, { topics: true, timeout })
  checkTopicList(options.topics, 'topics')
  const changes = options.topics.flatMap(({ topic, partitionAssignment }) => {
    need(
      Array.isArray(partitionAssignment),
      `Invalid partitions array: ${partitionAssignment} for topic: ${topic}`,
    )
    return partitionAssignment.map(({ partition, replicas }) => {
      need(isId(partition), `Invalid partitions index: ${partition} for topic: ${topic}`)
      const invalid = `Invalid replica assignment: ${replicas} for topic: ${topic} on partition: ${partition}`
      need(Array.isArray(replicas), invalid)
      need(replicas.every(isId), `${invalid}. Replicas must be a non negative number`)
      return { topic, partition, replicas }
    })
  })
  await connection.use(cluster =>
    new Admin(cluster).alterPartitionReassignments(changes).catch(error => {
      if (!(error instanceof PartitionsError)) throw error
      const errors = error.refusals.map(
        refusal =>
          new KafkaJSAlterPartitionReassignmentsError(
            protocolErrorOf(refusal.error),
            refusal.topic,
            refusal.partition,
          ),
      )
      throw new KafkaJSAggregateError('Errors altering partition reassignments', errors)
    }),
  )
}

export async function listPartitionReassignments(
  connection: Connection,
  options: AdminArgument<'listPartitionReassignments'> = {},
): Promise<ListPartitionReassignmentsResponse> {
  connection.context.checkOptions('listPartitionReassignments', options, { topics: true, timeout })
  const { topics } = options
  checkTopicList(topics ?? [], 'topics')
  const wanted = new Set(
    topics?.flatMap(({ topic, partitions }) => {
      const invalid = `Invalid partition array: ${partitions} for topic: ${topic}`
      need(Array.isArray(partitions), invalid)
      need(
        partitions.every(isId),
        `${invalid}. The partition indices have to be a valid number greater than 0.`,
      )
      return partitions.map(partition => partitionKey({ topic, partition }))
    }),
  )
  const ongoing = await connection.use(cluster => new Admin(cluster).listPartitionReassignments())
  const listed = byTopic(
    'topic',
    ongoing.filter(reassignment => !topics || wanted.has(partitionKey(reassignment))),
    // kafkajs documents `partitionIndex`, and returns `partition`.
    ({ partition, replicas, adding, removing }) => ({
      partition,
      partitionIndex: partition,
      replicas,
      addingReplicas: adding,
      removingReplicas: removing,
    }),
  )
  return { topics: listed }
}
