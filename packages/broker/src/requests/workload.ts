import {
  alterPartition,
  consumerGroupDescribe,
  describeAcls,
  describeClientQuotas,
  describeConfigs,
  describeGroups,
  describeLogDirs,
  describeProducers,
  describeShareGroupOffsets,
  describeTransactions,
  leaderAndIsr,
  listConfigResources,
  listGroups,
  listOffsets,
  listPartitionReassignments,
  listTransactions,
  metadata,
  offsetFetch,
  shareGroupDescribe,
  stopReplica,
  updateMetadata,
} from '@vivarium/kafka-protocol'
import { peerHeartbeat } from '@vivarium/kafka-protocol/internal'
import type { Clock } from '@vivarium/platform'
import { FairShares, SerialWork, type Steps, UnsentBytes } from '@vivarium/platform/internal/base'
import type { Broker } from '../broker.ts'
import type { Client } from '../security/client.ts'

/**
 * The bound for the responses that all clients together have not read yet. It leaves room beside the records
 * of Fetch responses, which shrink as their own pool fills.
 */
const maxUnsentBytes = 96 * 1024 * 1024

/** The budgets that all connections of a broker share. */
export class Workload {
  readonly shares: FairShares
  readonly unsent: UnsentBytes
  readonly #largeResponses: SerialWork

  constructor(clock: Clock) {
    this.shares = new FairShares(clock)
    this.unsent = new UnsentBytes(clock, maxUnsentBytes)
    this.#largeResponses = new SerialWork(clock)
  }

  /** Builds large responses one after another, each over several turns. */
  buildLarge<T>(steps: Steps<T>): Promise<T> {
    const built = Promise.withResolvers<T>()
    this.#largeResponses.addSteps(this.#build(steps, built))
    return built.promise
  }

  *#build<T>(steps: Steps<T>, { resolve, reject }: PromiseWithResolvers<T>): Steps {
    try {
      resolve(yield* steps)
    } catch (error) {
      reject(error)
    }
    // Let the connection write this response first, so that it counts before the next one is built.
    yield Promise.resolve()
  }
}

const workloads = new WeakMap<Broker, Workload>()

export function workloadOf(broker: Broker): Workload {
  if (!workloads.has(broker)) workloads.set(broker, new Workload(broker.clock))
  return workloads.get(broker)!
}

/**
 * The requests that change nothing, and whose responses can grow with the stored state. The size of a response
 * is known only after it has been built. If there is no room for it, it is dropped, and built again later.
 */
export const repeatableKeys: ReadonlySet<number> = new Set(
  [
    metadata,
    listOffsets,
    offsetFetch,
    describeGroups,
    listGroups,
    consumerGroupDescribe,
    shareGroupDescribe,
    describeShareGroupOffsets,
    describeAcls,
    describeConfigs,
    listConfigResources,
    describeLogDirs,
    describeClientQuotas,
    describeProducers,
    describeTransactions,
    listTransactions,
    listPartitionReassignments,
  ].map(({ key }) => key),
)

/** The requests on which failover depends. A follower's Fetch is not one, or catching up could starve clients. */
const urgentKeys: ReadonlySet<number> = new Set(
  [peerHeartbeat, leaderAndIsr, updateMetadata, stopReplica, alterPartition].map(({ key }) => key),
)

/** Whether a request comes from another broker, and must not wait behind the work of clients. */
export function isUrgent(apiKey: number, client: Client, { settings }: Broker): boolean {
  if (!urgentKeys.has(apiKey)) return false
  const { listenerName } = client
  const isOnPeerListener =
    listenerName === settings.interBrokerListener || listenerName === settings.controlPlaneListener
  return isOnPeerListener && client.sees('ClusterAction', 'Cluster')
}
