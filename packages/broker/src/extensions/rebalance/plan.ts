import { partitionName } from '@vivarium/kafka-protocol/internal'
import { counted, formatSize } from '@vivarium/platform/internal/base'
import type { AssignableBroker } from '../../metadata/replica-assignment.ts'
import type { Measurement } from './measurement.ts'
import { brokerIsDown } from './obstacles.ts'
import { effectOf, type PartitionLoad, Planner, type Target } from './planner/index.ts'

/**
 * The maximum number of planning rounds before a drain is rejected. A drain needs several rounds if some
 * moves must wait for the space that other moves free.
 */
const maxRounds = 8
const maxBrokersInMessage = 5

interface Wanted {
  /** The brokers that must give up all their replicas. */
  readonly leaving: readonly number[]
  readonly balances: boolean
  /** Whether a topic loses replicas if fewer brokers remain. Any other topic then makes the goal unreachable. */
  readonly mayNarrow?: (topic: string) => boolean
}

/**
 * Plans the reassignments that reach the goal, or throws an error that explains why the goal is unreachable.
 * `moves` is the whole plan, and `firstRound` contains the moves for which there is disk space now. This
 * function does no I/O.
 */
export function planRebalance(
  measurement: Measurement,
  live: readonly AssignableBroker[],
  { leaving, balances, mayNarrow = () => false }: Wanted,
) {
  const partitions = [...measurement.partitions.values()]
  const known = [...new Set([...live.map(({ id }) => id), ...partitions.flatMap(({ replicas }) => replicas)])]
  // If no racks are configured, treat each machine as a rack, so that the replicas of a partition stay on
  // different machines.
  const racks = new Map(live.map(({ id, rack, machine }) => [id, rack ?? machine ?? null]))
  const targets = [...racks]
    .filter(([id]) => !leaving.includes(id))
    .map(([id, rack]) => ({ id, rack, disks: measurement.disksOf(id) }))
  const down = known.find(id => !leaving.includes(id) && !targets.some(target => target.id === id))
  if (down !== undefined) throw new Error(brokerIsDown(down))
  for (const [id, failure] of measurement.failures)
    if (!leaving.includes(id))
      throw new Error(`Broker ${id} has not reported its disks: ${failure}. Fix: see vivarium doctor`)
  const wide = partitions.find(
    ({ topic, replicas }) => replicas.length > targets.length && (targets.length === 0 || !mayNarrow(topic)),
  )
  if (wide !== undefined)
    throw new Error(
      `The topic ${wide.topic} has ${wide.replicas.length} replicas, but only ${targets.length} brokers would remain. Fix: add a broker, or lower its replication factor, as vivarium drain --reduce-replicas does for all topics`,
    )

  const planner = new Planner(partitions, targets).narrow(leaving)
  const planRound = () => {
    planner.drain(leaving, racks)
    if (balances) planner.relieve().balance().balanceLeaders()
    return planner.strandedOn(leaving)
  }
  let stranded = planRound()
  const firstRound = planner.moves
  for (let round = 1; stranded.length > 0 && round < maxRounds && planner.nextRound(); round++)
    stranded = planRound()
  if (stranded.length > 0) throw new Error(lackOfSpace(stranded, leaving, targets))
  const { moves } = planner
  return { moves, firstRound, brokers: effectOf(moves, partitions, known) }
}

function lackOfSpace(
  stranded: readonly PartitionLoad[],
  leaving: readonly number[],
  targets: readonly Target[],
): string {
  const sources = leaving.filter(id => stranded.some(({ replicas }) => replicas.includes(id)))
  const strandedBytes = stranded.reduce((sum, { bytes }) => sum + bytes, 0)
  const largest = stranded[0]!
  const rooms = targets
    .map(({ id, disks = [] }) => ({
      id,
      bytes: disks.reduce((sum, { limitBytes, usedBytes }) => sum + Math.max(0, limitBytes - usedBytes), 0),
    }))
    .sort((a, b) => b.bytes - a.bytes)
    .slice(0, maxBrokersInMessage)
    .map(({ id, bytes }) => `${formatSize(bytes)} on broker ${id}`)
  return [
    `The replicas of broker ${sources.join(', ')} do not fit on the other brokers' disks: there is no space for ${counted(stranded.length, 'replica')} with ${formatSize(strandedBytes)}, such as ${partitionName(largest)} (${formatSize(largest.bytes)}).`,
    `The most space available for new replicas is ${rooms.join(', ')}; the replicas of a partition must also stay in different racks.`,
    'Fix: add a broker, enlarge the disks, lower the retention, purge deleted topics, or raise vivarium.rebalance.max.disk.percent',
  ].join(' ')
}
