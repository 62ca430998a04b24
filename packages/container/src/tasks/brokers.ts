// Functions with which the Helm chart's tasks ask the cluster which brokers exist.
import { setTimeout as delay } from 'node:timers/promises'
import { metadataOf, ToolError } from '@vivarium/cli/internal'
import { type Cluster, KafkaError } from '@vivarium/kafka-client'
import { errorCode } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import type { TaskContext } from './task.ts'

const pollMs = 2_000

export interface Brokers {
  readonly registered: ReadonlySet<number>
  readonly withReplicas: ReadonlySet<number>
  readonly drained: readonly number[]
}

export async function describeBrokers(cluster: Cluster): Promise<Brokers> {
  const status = await cluster.controller(rebalance, {}, answer => [answer.errorCode])
  if (status.errorCode !== errorCode.NONE)
    throw new ToolError(`the controller responds with error ${status.errorCode} ${status.problem}`.trim())
  const { brokers, topics } = await metadataOf(cluster, null)
  if (brokers.length === 0) throw new ToolError('the broker that responded has no metadata yet')
  const partitions = topics.flatMap(topic => topic.partitions)
  return {
    registered: new Set(brokers.map(({ nodeId }) => nodeId)),
    withReplicas: new Set(partitions.flatMap(({ replicaNodes }) => replicaNodes)),
    drained: status.drained,
  }
}

/**
 * Waits until `count` brokers are registered. There is no timeout here, because the Kubernetes Job has its
 * own deadline.
 */
export async function untilRegistered(context: TaskContext, count: number): Promise<void> {
  for (let reported = ''; ; await delay(pollMs)) {
    let reason: string
    try {
      await using cluster = await context.connect()
      const { brokers } = await metadataOf(cluster, [])
      if (brokers.length >= count) return
      reason = `${brokers.length} of ${count} are registered`
    } catch (error) {
      if (!(error instanceof KafkaError || error instanceof ToolError)) throw error
      reason = error.message
    }
    if (reason !== reported) context.report(`Waiting for the brokers: ${reason}`)
    reported = reason
  }
}
