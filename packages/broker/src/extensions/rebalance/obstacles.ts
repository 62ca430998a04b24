import { partitionName } from '@vivarium/kafka-protocol/internal'
import { awaitedReplicas } from '../../controller/awaited-replicas.ts'
import type { ControllerView } from './controller-view.ts'
import { addedBrokers } from './host.ts'
import type { Measurement } from './measurement.ts'
import type { Move } from './planner/index.ts'

/**
 * Returns what prevents a reassignment from completing, apart from its new replicas having to catch up.
 * Returns null if there is no obstacle.
 */
export function obstacleTo(move: Move, view: ControllerView, measurement: Measurement): string | null {
  const { topic, partition, from, to } = move
  const down = to.find(id => !view.isAlive(id))
  if (down !== undefined) return brokerIsDown(down)
  const state = view.partition(topic, partition)
  if (state === null) return null
  // The new set of replicas supplies the quorum that an election after a crash waits for.
  const staysLeaderless = state.leader < 0 && !view.awaitsQuorum(topic, partition)
  if (staysLeaderless || to.some(id => !view.isOnline(topic, partition, id)))
    return `${partitionName(move)} has no leader, or a replica on a failed disk. Fix: see vivarium doctor`
  const onlyReorders = from.length === to.length && addedBrokers(move).length === 0
  if (onlyReorders) return null
  const lagging = awaitedReplicas({ origin: from, target: to }, state.isr, () => true).find(id =>
    from.includes(id),
  )
  if (lagging === undefined) return null
  const waiting = `The reassignment of ${partitionName(move)} needs its replica on broker ${lagging} to be in sync`
  return measurement.isNearlyFull(move, lagging)
    ? `${waiting}, but that broker's disk is full. Fix: lower the retention, enlarge the disk, or add a broker`
    : `${waiting}. Fix: wait until the replica has caught up, or see vivarium doctor`
}

export function brokerIsDown(id: number): string {
  return `Broker ${id} is down. Fix: start it, or replace its replicas with vivarium drain ${id}`
}
