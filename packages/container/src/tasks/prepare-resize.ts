/**
 * Prepares a cluster for a StatefulSet of BROKER_COUNT brokers, whose ids are 0 to BROKER_COUNT − 1.
 *
 * Kubernetes removes pods without regard to their data. Helm therefore runs this task before every upgrade
 * and rollback, and changes nothing if the task fails. The task asks the cluster which brokers exist, because
 * Helm does not know the current size in a rollback or in `helm template`.
 *
 * Invariants:
 * - The task succeeds only if no broker that is about to be removed has a replica.
 * - An upgrade that removes no broker goes ahead while the cluster is down, because the upgrade may repair
 *   the cluster. Such an upgrade also goes ahead while the TLS certificate is missing, because the upgrade
 *   may be about to request the certificate.
 */
import { setTimeout as delay } from 'node:timers/promises'
import { ToolError } from '@vivarium/cli/internal'
import { KafkaError } from '@vivarium/kafka-client'
import { type Brokers, describeBrokers } from './brokers.ts'
import { brokerCountIn, type TaskContext } from './task.ts'

/**
 * The number of times to check that drained brokers have no replicas. One check is not enough, because the
 * brokers' metadata lags briefly behind the controller when a reassignment completes.
 */
const metadataAttempts = 30
const metadataBackoffMs = 1_000
/**
 * The number of DNS lookups to make while waiting for a pod's name to disappear. A removed pod stays in DNS
 * while it shuts down, and usually for another 30 s in caches.
 */
const dnsAttempts = 90
const dnsBackoffMs = 1_000

export async function prepareResize(context: TaskContext): Promise<void> {
  const count = brokerCountIn(context, 'BROKER_COUNT')
  const isShrinking =
    brokerCountIn(context, 'PREVIOUS_BROKER_COUNT', count) > count || (await context.hasPod(count))
  let brokers: Brokers
  try {
    await using cluster = await context.connect()
    brokers = await describeBrokers(cluster)
  } catch (error) {
    if (!(error instanceof KafkaError || error instanceof ToolError)) throw error
    if (isShrinking)
      throw new ToolError(
        `Brokers cannot be removed now, because they cannot be drained: ${error.message}. Fix: repair the cluster first, and keep the number of brokers until then`,
      )
    context.report(
      `The cluster does not respond (${error.message}). No broker is being removed, so the upgrade continues.`,
    )
    return
  }
  await undrainReturning(context, count, brokers)
  const leaving = [...brokers.registered.union(brokers.withReplicas)].filter(id => id >= count)
  if (leaving.length === 0) context.report('No broker has to be drained.')
  else
    await drain(
      context,
      leaving.sort((a, b) => a - b),
    )
}

/**
 * Undoes the drain of brokers that a scale-down removed and that are now added again. The cluster remembers
 * drained ids, so these brokers would otherwise get no replicas. If the pod of a drained broker was never
 * removed, an operator drained that broker on purpose, and the drain stays in place.
 */
async function undrainReturning(context: TaskContext, count: number, brokers: Brokers): Promise<void> {
  for (const id of brokers.drained) {
    if (id >= count) continue
    if (!(await wasRemoved(context, id, brokers))) {
      context.report(
        `broker-${id} stays drained. To give it replicas again, run: vivarium drain ${id} --undo`,
      )
      continue
    }
    context.report(`broker-${id} is being added again, and may get replicas from now on.`)
    if ((await context.runCommand(['drain', String(id), '--undo'])) !== 0)
      throw new ToolError(
        `broker-${id} is still marked as drained. Fix: see the error above, and upgrade again`,
      )
  }
}

/**
 * Returns whether an earlier scale-down has removed this broker's pod. Compares the id with
 * PREVIOUS_BROKER_COUNT if that variable is set, and otherwise looks the pod up in DNS.
 */
async function wasRemoved(context: TaskContext, id: number, brokers: Brokers): Promise<boolean> {
  if (context.env.PREVIOUS_BROKER_COUNT) return id >= brokerCountIn(context, 'PREVIOUS_BROKER_COUNT')
  if (!(await context.hasPod(id))) return !brokers.registered.has(id)
  context.report(`broker-${id} is drained. Waiting to see whether its pod is being removed.`)
  for (let attempt = 0; attempt < dnsAttempts; attempt++) {
    await delay(dnsBackoffMs)
    if (!(await context.hasPod(id))) return true
  }
  return false
}

async function drain(context: TaskContext, ids: readonly number[]): Promise<void> {
  const names = ids.map(id => `broker-${id}`)
  context.report(`Draining ${names.join(', ')}.`)
  const refusal = `${names.join(', ')} could not be drained, so no broker is removed`
  if ((await context.runCommand(['drain', ...names])) !== 0)
    throw new ToolError(`${refusal}. Fix: see the error above, or keep the number of brokers`)
  // Verify that no replicas remain, because `vivarium drain` also succeeds if an operator undoes the drain
  // while the command runs.
  await using cluster = await context.connect()
  for (let attempt = 0; attempt < metadataAttempts; attempt++) {
    const { withReplicas } = await describeBrokers(cluster)
    if (!ids.some(id => withReplicas.has(id))) return context.report(`${names.join(', ')} can be removed.`)
    await cluster.pause(metadataBackoffMs)
  }
  throw new ToolError(`${refusal}: replicas remain. Fix: check vivarium drain --status, and upgrade again`)
}
