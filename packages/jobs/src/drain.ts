import { type Cluster, KafkaError, ServerError } from '@vivarium/kafka-client'
import { listKept } from '@vivarium/kafka-client/internal'
import { errorCode } from '@vivarium/kafka-protocol'
import { rebalance } from '@vivarium/kafka-protocol/internal'
import { Refusal } from './refusal.ts'

export interface RebalancerRequest {
  /** `start`, `cancel` or `undrain`. Without an action, the request only asks for the state. */
  action?: string
  /** The brokers to drain, or to let have replicas again. */
  brokers?: number[]
  throttle?: number
  validateOnly?: boolean
  /** Whether topics lose replicas if too few brokers remain. */
  reducesReplicas?: boolean
}

/** Sends a request to the controller's rebalancer, which drains brokers and remembers that across restarts. */
export async function askRebalancer(cluster: Cluster, request: RebalancerRequest) {
  const status = await cluster.controller(rebalance, request, answer => [answer.errorCode])
  if (status.errorCode === errorCode.NONE) return status
  throw status.problem === ''
    ? new ServerError(status.errorCode, 'rebalancing')
    : new Refusal('conflict', status.problem)
}

/**
 * Warns about each deleted topic that can still be undeleted, if one of its partitions exists only on the
 * drained brokers. A drain does not move the partitions of deleted topics, so removing the drained brokers
 * would lose that data.
 */
export async function keptTopicWarnings(cluster: Cluster, drained: readonly number[]): Promise<string[]> {
  try {
    return (await listKept(cluster, null))
      .filter(({ partitions }) =>
        partitions.some(({ isr }) => isr.length > 0 && isr.every(id => drained.includes(id))),
      )
      .map(
        ({ name }) =>
          `only drained brokers have some partitions of the deleted topic ${name}. If you need it, run vivarium undelete ${name} before you remove them`,
      )
  } catch (error) {
    if (!(error instanceof KafkaError)) throw error
    return [`could not check whether the drained brokers keep deleted topics: ${error.message}`]
  }
}
