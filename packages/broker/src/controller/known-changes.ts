import { errorCode } from '@vivarium/kafka-protocol'
import type { Clock, Log } from '@vivarium/platform'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import type { Refusal } from '../metadata/topic-creation.ts'
import { paths } from '../metadata/zookeeper-layout.ts'
import type { ZooKeeperSession } from '../metadata/zookeeper-session.ts'
import type { Controller } from './controller.ts'

interface Host {
  readonly metadata: MetadataCache
  readonly controller: Controller
  readonly zookeeper: ZooKeeperSession
  readonly clock: Clock
  readonly log: Log
}

/** Maximum wait for the metadata of a broker that has just registered. */
const newBrokerMs = 2_000
/**
 * The shortest request timeout that counts as long. With a long timeout, a change that is stored in ZooKeeper
 * is reported as successful before the timeout, even if it has not reached the brokers yet. With a shorter
 * timeout, the client is assumed to want to know whether the change has completed in that time.
 */
const longTimeoutMs = 10_000
/** By default, clients time out a request after 30 seconds, whatever timeout it specifies. */
const maxWaitMs = 20_000
/** Errors that one more broker could fix. */
const tooFewBrokers: ReadonlySet<number> = new Set([
  errorCode.INVALID_REPLICATION_FACTOR,
  errorCode.INVALID_REPLICA_ASSIGNMENT,
])

/**
 * Waits until this broker's metadata satisfies `isReached`, and resolves to false if that takes longer than
 * `timeoutMs`. If the condition is met in time, also waits until the other brokers are informed, so that a
 * client sees its own change on whichever broker it asks next.
 */
export async function changeKnown(
  broker: Host,
  isReached: () => boolean,
  timeoutMs: number,
): Promise<boolean> {
  const deadlineMs = broker.clock.monotonicMs() + timeoutMs
  if (!(await knownHere(broker, isReached, timeoutMs))) return false
  await broker.controller.brokersInformed(deadlineMs - broker.clock.monotonicMs())
  return true
}

/**
 * Like `changeKnown`, for a change that is already stored in ZooKeeper. The deadline is
 * `startMs + timeoutMs`. A stored change is certain to complete. If `timeoutMs` is at least `longTimeoutMs`,
 * success is therefore reported before the deadline even if the brokers do not know the change yet. Otherwise
 * the client would time out and retry, and be told that the topic that it has just created already exists.
 */
export async function storedChangeKnown(
  broker: Host,
  change: string,
  isReached: () => boolean,
  { startMs, timeoutMs }: { startMs: number; timeoutMs: number },
): Promise<boolean> {
  const isLong = timeoutMs >= longTimeoutMs
  const waitMs = isLong ? Math.min((2 * timeoutMs) / 3, maxWaitMs) : timeoutMs
  if (await changeKnown(broker, isReached, startMs + waitMs - broker.clock.monotonicMs())) return true
  if (isLong)
    broker.log
      .named('kafka.server.ZkAdminManager')
      .warn(
        `${change} is stored and confirmed, but the brokers have not completed it after ${Math.round(waitMs)} ms`,
      )
  return isLong
}

/**
 * Runs `place` to assign replicas. If there are too few brokers, waits for any newly registered brokers to
 * appear in the metadata, and retries once. This helps scripts that create topics as soon as the last broker
 * has started.
 */
export async function withNewBrokers<T extends object | null>(
  broker: Host,
  place: () => Promise<T | Refusal>,
): Promise<T | Refusal> {
  const { zookeeper, metadata } = broker
  const known = metadata.liveBrokers().length
  const result = await place()
  if (result === null || !('code' in result) || !tooFewBrokers.has(result.code)) return result
  await zookeeper.sync(paths.brokerIds)
  const { children } = await zookeeper.getChildren(paths.brokerIds)
  await knownHere(broker, () => metadata.liveBrokers().length >= children.length, newBrokerMs)
  return metadata.liveBrokers().length > known ? place() : result
}

function knownHere({ metadata, clock }: Host, isReached: () => boolean, timeoutMs: number): Promise<boolean> {
  if (isReached()) return Promise.resolve(true)
  if (timeoutMs <= 0) return Promise.resolve(false)
  return new Promise(resolve => {
    const settle = (result: boolean) => {
      stop()
      timer.cancel()
      resolve(result)
    }
    const stop = metadata.onUpdate(() => {
      if (isReached()) settle(true)
    })
    const timer = clock.after(timeoutMs, () => settle(false))
  })
}
