/**
 * Starts a rebalance after brokers were added to a StatefulSet of BROKER_COUNT brokers.
 *
 * Helm runs this task after every upgrade and rollback. PREVIOUS_BROKER_COUNT is not enough to identify the
 * new brokers, because Helm does not know the previous count in a rollback or in `helm template`. So a broker
 * without any replica also counts as new, unless an operator has drained that broker.
 */

import { ToolError } from '@vivarium/cli/internal'
import { KafkaError } from '@vivarium/kafka-client'
import { describeBrokers, untilRegistered } from './brokers.ts'
import { brokerCountIn, type TaskContext } from './task.ts'

export async function finishResize(context: TaskContext): Promise<void> {
  const count = brokerCountIn(context, 'BROKER_COUNT')
  const hasGrown = brokerCountIn(context, 'PREVIOUS_BROKER_COUNT', count) < count
  if (!hasGrown && !(await hasEmptyBroker(context, count))) return context.report('No rebalance is started.')
  await untilRegistered(context, count)
  if ((await context.runCommand(['rebalance', '--no-wait'])) !== 0)
    throw new ToolError(
      'The new brokers have no replicas yet. Fix: see the error above, and run vivarium rebalance',
    )
}

/**
 * Whether some broker has no replicas although it is not drained. Returns false while the cluster is down, so
 * that this task does not fail an upgrade that is meant to repair the cluster.
 */
async function hasEmptyBroker(context: TaskContext, count: number): Promise<boolean> {
  try {
    await using cluster = await context.connect()
    const { withReplicas, drained } = await describeBrokers(cluster)
    const ids = Array.from({ length: count }, (_, id) => id)
    const empty = ids.filter(id => !withReplicas.has(id) && !drained.includes(id))
    for (const id of empty) context.report(`broker-${id} has no replicas.`)
    return empty.length > 0
  } catch (error) {
    if (!(error instanceof KafkaError || error instanceof ToolError)) throw error
    context.report(
      `The cluster does not respond (${error.message}). If brokers were added, run vivarium rebalance later.`,
    )
    return false
  }
}
