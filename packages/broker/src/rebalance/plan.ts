import { partitionKey } from '@vivarium/kafka-protocol/internal'
import { replicaSizes } from '../cluster/replica-sizes.ts'
import type { Controller, ControllerHost } from '../controller/controller.ts'
import type { ClusterFeatures } from '../metadata/cluster-features.ts'
import type { MetadataCache } from '../metadata/metadata-cache.ts'
import { effectOf, Planner } from '../planner/index.ts'

/** The parts of its broker that the rebalancer uses. */
export interface RebalanceHost extends ControllerHost {
  readonly controller: Controller
  readonly metadata: MetadataCache
  readonly features: ClusterFeatures
  readonly channels: ControllerHost['controlChannels']
  readonly earlyRequests: { readonly isClusterKnown: boolean }
}

export type Move = Planner['moves'][number]

/** A broker fills at most this many new replicas at a time. Each start and end of a reassignment makes clients retry. */
const maxMovesPerBroker = 5

/** Measures the cluster, and plans the way to the goal. Rejects with the reason if there is none. */
export async function planRebalance(broker: RebalanceHost, leaving: readonly number[]) {
  const { metadata, controller, features } = broker
  if (!features.hasRebalancer)
    throw new Error(
      'Some brokers run Apache Kafka or an earlier release. Fix: upgrade them, or use kafka-reassign-partitions.sh',
    )
  const live = metadata.liveBrokers()
  const sizes = await Promise.all(live.map(({ id }) => replicaSizes(broker.channels, id)))
  const ongoing = ongoingMoves(broker)
  const partitions = [...metadata.partitions()]
    .filter(({ topic }) => !controller.isDeleting(topic))
    .map(one => {
      const key = partitionKey(one)
      const bytes = Math.max(0, ...sizes.map(own => own.get(key) ?? 0))
      return { ...one, replicas: ongoing.get(key)?.to ?? one.replicas, bytes, bytesPerSecond: null }
    })
  const known = [...new Set([...live.map(({ id }) => id), ...partitions.flatMap(({ replicas }) => replicas)])]
  // Without racks, replicas at least stay on different machines.
  const targets = live
    .filter(({ id }) => !leaving.includes(id))
    .map(({ id, rack, machine }) => ({ id, rack: rack ?? machine ?? null }))
  const down = known.find(id => !leaving.includes(id) && !targets.some(target => target.id === id))
  if (down !== undefined) throw new Error(brokerIsDown(down))
  const wide = partitions.find(({ replicas }) => replicas.length > targets.length)
  if (wide !== undefined)
    throw new Error(
      `The topic ${wide.topic} has ${wide.replicas.length} replicas, but only ${targets.length} brokers would remain. Fix: add a broker, or lower its replication factor`,
    )
  const { moves } = new Planner(partitions, targets).drain(leaving).balance().balanceLeaders()
  return { moves, brokers: effectOf(moves, partitions, known) }
}

/** The controller's reassignments, by `partitionKey`. */
export function ongoingMoves({ controller }: RebalanceHost): Map<string, Move> {
  const moves = (controller.reassignments() ?? []).map(({ topic, index, origin, target }) => {
    return { topic, partition: index, from: [...origin], to: [...target], bytes: 0 }
  })
  return new Map(moves.map(move => [partitionKey(move), move]))
}

/** Why a reassignment cannot complete now; null if it can. */
export function obstacleTo({ topic, partition, to }: Move, { metadata }: RebalanceHost): string | null {
  const down = to.find(id => !metadata.isAlive(id))
  if (down !== undefined) return brokerIsDown(down)
  const state = metadata.partition(topic, partition)
  if (state === null || (state.leader >= 0 && !to.some(id => state.offlineReplicas.includes(id)))) return null
  return `${topic}-${partition} has no leader, or a replica on a failed disk. Fix: see vivarium doctor`
}

const brokerIsDown = (id: number) =>
  `Broker ${id} is down. Fix: start it, or replace its replicas with vivarium drain ${id}`

/** Chooses the waiting moves that may start beside the ongoing ones. */
export function nextMoves(waiting: readonly Move[], ongoing: readonly Move[]): Move[] {
  const counts = new Map<number, number>()
  const admit = ({ from, to }: Move) => {
    const added = to.filter(id => !from.includes(id))
    const busy = added.length > 0 ? added : to.slice(0, 1)
    if (busy.some(id => counts.get(id) === maxMovesPerBroker)) return false
    for (const id of busy) counts.set(id, (counts.get(id) ?? 0) + 1)
    return true
  }
  for (const move of ongoing) admit(move)
  return waiting.filter(admit)
}
