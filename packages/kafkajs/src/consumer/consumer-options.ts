import type { GroupConsumerOptions } from '@vivarium/kafka-client'
import { type Context, ignoredInFlightLimit, type OptionTable } from '../client/context.ts'
import { need } from '../common/checks.ts'
import type { ConsumerConfig, ConsumerRunConfig } from '../types/consumer.ts'

const options: OptionTable<ConsumerConfig> = {
  groupId: true,
  partitionAssigners: true,
  readUncommitted: true,
  rackId: true,
  retry: true,
  sessionTimeout: true,
  rebalanceTimeout: true,
  heartbeatInterval: true,
  metadataMaxAge: true,
  minBytes: true,
  maxBytes: true,
  maxBytesPerPartition: true,
  maxWaitTimeInMs: true,
  allowAutoTopicCreation: true,
  maxInFlightRequests: ignoredInFlightLimit,
}

export const runOptions: OptionTable<ConsumerRunConfig> = {
  eachMessage: true,
  eachBatch: true,
  eachBatchAutoResolve: true,
  partitionsConsumedConcurrently: true,
  autoCommit: true,
  autoCommitInterval: true,
  autoCommitThreshold: true,
}

export type GroupOptions = ReturnType<typeof groupOptionsOf>

/** Checks the configuration of a consumer, and translates it with kafkajs's defaults. */
export function groupOptionsOf(context: Context, config: ConsumerConfig) {
  context.checkOptions('consumer', config, options)
  const { groupId, sessionTimeout = 30_000, heartbeatInterval = 3_000, minBytes = 1, rackId } = config
  need(groupId, 'Consumer groupId must be a non-empty string.')
  need(
    Number(heartbeatInterval) < Number(sessionTimeout),
    `Consumer heartbeatInterval (${heartbeatInterval}) must be lower than sessionTimeout (${sessionTimeout}). It is recommended to set heartbeatInterval to approximately a third of the sessionTimeout.`,
  )
  // Default to a shorter fetch wait time than kafkajs, so that `seek` and `resume` take effect sooner. If
  // `minBytes` is above 1, a shorter wait would also make batches smaller, so keep the kafkajs default in
  // that case.
  const { maxWaitTimeInMs = minBytes > 1 ? 5_000 : 500 } = config
  return {
    groupId,
    sessionTimeoutMs: Number(sessionTimeout),
    heartbeatMs: Number(heartbeatInterval),
    rebalanceTimeoutMs: Number(config.rebalanceTimeout ?? 60_000),
    maxPollIntervalMs: Math.max(sessionTimeout, 300_000),
    fetchMinBytes: Math.max(minBytes, 1),
    fetchMaxWaitMs: Math.max(maxWaitTimeInMs, 1),
    fetchMaxBytes: config.maxBytes ?? 10 * 1024 * 1024,
    maxPartitionFetchBytes: config.maxBytesPerPartition ?? 1024 * 1024,
    isReadCommitted: !config.readUncommitted,
    commits: false,
    ...(rackId && { rackId }),
  } satisfies Partial<GroupConsumerOptions>
}
