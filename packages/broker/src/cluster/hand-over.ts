import { controlledShutdown, errorCode, errorName } from '@vivarium/kafka-protocol'
import { sleep } from '@vivarium/platform'
import type { Broker } from '../broker.ts'

const requestVersion = 3
/** Longest pause before a stopping broker asks again whether others lead its partitions. */
const maxBackoffMs = 1000

/**
 * Asks the controller to move partition leaders to other brokers. Otherwise clients wait until this session expires. A broker that
 * has only just come back may still be copying records, so this asks again for as long as the settings allow, or as long as leaders move.
 */
export async function handOver(broker: Broker): Promise<void> {
  const { settings, clock, zookeeper, metadata } = broker
  const log = broker.log.named('kafka.server.KafkaServer')
  const name = `[KafkaServer id=${broker.id}]`
  const backoffMs = settings.values['controlled.shutdown.retry.backoff.ms']
  const maxWaitMs = settings.values['controlled.shutdown.max.retries'] * backoffMs
  let endMs = clock.monotonicMs() + maxWaitMs
  let fewest = leadersToMove(broker)
  let hasComplained = false
  while (broker.epoch >= 0 && clock.monotonicMs() < endMs) {
    if (!zookeeper.isConnected) {
      return log.warn(
        `${name} stops without moving its partition leaders to other brokers: ZooKeeper is not reachable`,
      )
    }
    const problem = await leadersLeft(broker).catch((error: Error) => error.message)
    if (problem === null) return log.info(`${name} Controlled shutdown request returned successfully`)
    if (!hasComplained) log.warn(`${name} has not moved its partition leaders yet: ${problem}`)
    hasComplained = true
    // There is no other broker that could take over.
    if (metadata.liveBrokers().length <= 1) return
    const left = leadersToMove(broker)
    if (left < fewest) endMs = clock.monotonicMs() + maxWaitMs
    fewest = Math.min(fewest, left)
    await sleep(clock, Math.min(maxBackoffMs, backoffMs))
  }
}

/** How many partitions this broker leads that have other replicas. */
export function leadersToMove({ replicas }: Broker): number {
  let count = 0
  for (const { isLeader, state } of replicas.partitions()) if (isLeader && state.replicas.length > 1) count++
  return count
}

/** Asks the controller to move the partition leaders. Resolves to null if none is left here, and else to the reason. */
async function leadersLeft({ id, epoch, metadata, channels }: Broker): Promise<string | null> {
  const { controllerId } = metadata
  if (controllerId === null) return 'the controller is unknown'
  const { errorCode: code, remainingPartitions } = await channels.request(
    controllerId,
    controlledShutdown,
    requestVersion,
    { brokerId: id, brokerEpoch: epoch },
    { timeoutMs: 10_000, purpose: 'shutdown' },
  )
  if (code !== errorCode.NONE) return `the controller answered ${errorName(code)}`
  if (remainingPartitions.length === 0) return null
  return `no other replica of ${remainingPartitions.length} partitions is in sync`
}
