import { Admin, PartitionsError } from '@vivarium/kafka-client'
import type { Connection } from '../client/connection.ts'
import { checkTopic, latest, need, offsetOf, partitionOf } from '../common/checks.ts'
import { currentPartitionsOf } from '../common/metadata.ts'
import { offsetsAt } from '../common/offsets.ts'
import { protocolErrorOf } from '../common/protocol-errors.ts'
import type { SeekEntry } from '../types/admin.ts'
import {
  KafkaJSBrokerNotFound,
  KafkaJSDeleteTopicRecordsError,
  KafkaJSNonRetriableError,
} from '../types/errors.ts'
import type { AdminArgument } from './argument.ts'

export async function fetchTopicOffsets(
  connection: Connection,
  topic: string,
): Promise<(SeekEntry & { high: string; low: string })[]> {
  checkTopic(topic)
  return connection.use(async cluster => {
    const partitions = await currentPartitionsOf(cluster, topic)
    const lows = await offsetsAt(cluster, partitions, 'earliest')
    const highs = await offsetsAt(cluster, partitions, 'latest')
    return highs.map(({ partition, offset }) => ({
      partition,
      offset: `${offset}`,
      high: `${offset}`,
      low: `${lows[partition]!.offset}`,
    }))
  })
}

export async function fetchTopicOffsetsByTimestamp(
  connection: Connection,
  topic: string,
  timestamp?: number,
): Promise<SeekEntry[]> {
  checkTopic(topic)
  const at = Number(timestamp ?? latest)
  need(Number.isSafeInteger(at), `Invalid timestamp ${timestamp}`)
  const offsets = await connection.use(async cluster =>
    offsetsAt(cluster, await currentPartitionsOf(cluster, topic), at),
  )
  return offsets.map(({ partition, offset }) => ({ partition, offset: `${offset}` }))
}

export async function deleteTopicRecords(
  connection: Connection,
  { topic, partitions }: AdminArgument<'deleteTopicRecords'>,
): Promise<void> {
  need(topic && typeof topic === 'string', `Invalid topic "${topic}"`)
  need(partitions?.length, 'Invalid partitions')
  const before = partitions.map(({ partition, offset }) => ({
    topic,
    partition: partitionOf(partition),
    offset: offsetOf(offset, latest),
  }))
  const entryOf = (partition: number) => ({
    partition,
    offset: `${before.find(entry => entry.partition === partition)!.offset}`,
  })
  await connection.use(async cluster => {
    const all = await currentPartitionsOf(cluster, topic)
    const missing = before.filter(({ partition }) => partition >= all.length)
    if (missing.length > 0) {
      const error = new KafkaJSBrokerNotFound('Could not find the leader for the partition', {
        retriable: false,
      })
      throw new KafkaJSDeleteTopicRecordsError({
        partitions: missing.map(({ partition }) => ({ ...entryOf(partition), error })),
      })
    }
    const starts = await new Admin(cluster).deleteRecords(before).catch(error => {
      if (!(error instanceof PartitionsError)) throw error
      const refused = error.refusals.map(refusal => ({
        ...entryOf(refusal.partition),
        error: protocolErrorOf(refusal.error),
      }))
      const cause = new KafkaJSDeleteTopicRecordsError({ partitions: refused })
      throw new KafkaJSNonRetriableError(cause, { cause })
    })
    for (const { partition, offset: start } of starts) {
      const { offset } = entryOf(partition)
      if (Number(offset) >= 0 && Number(offset) < start)
        connection.logger.warn(
          'The requested offset is before the earliest offset maintained on the partition - no records will be deleted from this partition',
          { topic, partition, offset },
        )
    }
  })
}
