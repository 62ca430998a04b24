import type { Random } from '@vivarium/platform'

export interface AssignableBroker {
  id: number
  rack: string | null
  /** From `machineOf`. Brokers without it may run anywhere. */
  machine?: string
}

/**
 * Identifies a broker's machine by the set of hosts in its advertised listeners. Brokers on different
 * machines may share one host, such as a proxy, but do not share the whole set.
 */
export function machineOf(hosts: Iterable<string>): string {
  return [...new Set(hosts)].sort().join(' ')
}

/** The replicas of new partitions cannot be placed as requested. */
export class AssignmentError extends Error {
  override name = 'AssignmentError'
  readonly code: 'INVALID_REPLICATION_FACTOR' | 'INVALID_PARTITIONS'
  constructor(code: AssignmentError['code'], message: string) {
    super(message)
    this.code = code
  }
}

/**
 * The position at which the round-robin replica placement starts. It is random for a new topic. When
 * partitions are added to a topic, it is derived from the leader of the topic's first partition.
 */
export interface AssignmentStart {
  firstIndex: number
  shift: number
  /** Index of the first new partition. */
  firstPartition: number
}

/**
 * Spreads replicas over brokers. Leaders are assigned round robin. The followers' distance from the leader in
 * the broker list grows by one in each round, so that the partitions of a failed broker are spread over all
 * other brokers. With racks, replicas go to as many racks as possible (KIP-36). If no broker has a rack, the
 * brokers on one machine are treated as one rack.
 *
 *     5 brokers, 10 partitions, 3 replicas, start at broker 0, shift 0:
 *
 *     p0  0 1 2     p5  0 2 3
 *     p1  1 2 3     p6  1 3 4
 *     p2  2 3 4     p7  2 4 0
 *     p3  3 4 0     p8  3 0 1
 *     p4  4 0 1     p9  4 1 2
 */
export function assignReplicas(
  brokers: readonly AssignableBroker[],
  partitionCount: number,
  replicationFactor: number,
  at: Random | AssignmentStart,
): number[][] {
  if (partitionCount <= 0) {
    throw new AssignmentError('INVALID_PARTITIONS', 'Number of partitions must be larger than 0.')
  }
  if (replicationFactor <= 0) {
    throw new AssignmentError('INVALID_REPLICATION_FACTOR', 'Replication factor must be larger than 0.')
  }
  if (replicationFactor > brokers.length) {
    throw new AssignmentError(
      'INVALID_REPLICATION_FACTOR',
      `Replication factor: ${replicationFactor} larger than available brokers: ${brokers.length}.`,
    )
  }
  const withRack = brokers.filter(({ rack }) => rack !== null).length
  if (withRack > 0 && withRack < brokers.length) {
    throw new AssignmentError(
      'INVALID_REPLICATION_FACTOR',
      'Not all brokers have rack information for replica rack aware assignment.',
    )
  }
  const start =
    'below' in at
      ? { firstIndex: at.below(brokers.length), shift: at.below(brokers.length), firstPartition: 0 }
      : at
  const placed = withRack === 0 ? byMachine(brokers) : brokers
  return spread(
    placed === null ? brokers : alternatingByRack(placed),
    partitionCount,
    replicationFactor,
    start,
  )
}

/** Treats machines as racks. Null if every broker has its own, or all share one. */
function byMachine(brokers: readonly AssignableBroker[]): AssignableBroker[] | null {
  const placed = brokers.map(({ id, machine }) => ({ id, rack: machine ?? `broker ${id}` }))
  const count = new Set(placed.map(({ rack }) => rack)).size
  return count === 1 || count === brokers.length ? null : placed
}

/** Assigns replicas evenly across brokers and racks. All brokers without a rack are treated as one rack. */
function spread(
  brokers: readonly AssignableBroker[],
  count: number,
  factor: number,
  start: AssignmentStart,
): number[][] {
  const rackOf = new Map(brokers.map(({ id, rack }) => [id, rack!]))
  const ids = brokers.map(({ id }) => id)
  const n = ids.length
  const rackCount = new Set(rackOf.values()).size
  let shift = start.shift
  return Array.from({ length: count }, (_, i) => {
    const partition = start.firstPartition + i
    if (partition > 0 && partition % n === 0) shift++
    const first = (partition + start.firstIndex) % n
    const leader = ids[first]!
    const replicas = [leader]
    const usedRacks = new Set([rackOf.get(leader)!])
    for (let j = 0, k = 0; j < factor - 1; k++) {
      const index = (first + 1 + ((shift * rackCount + k) % (n - 1))) % n
      const candidate = ids[index]!
      const rack = rackOf.get(candidate)!
      const isRackWanted = !usedRacks.has(rack) || usedRacks.size === rackCount
      if (!isRackWanted || replicas.includes(candidate)) continue
      replicas.push(candidate)
      usedRacks.add(rack)
      j++
    }
    return replicas
  })
}

/** Takes one broker from each rack in turn: racks by name, brokers of a rack by id. */
function alternatingByRack(brokers: readonly AssignableBroker[]): AssignableBroker[] {
  const racks = Map.groupBy(brokers, ({ rack }) => rack!)
  const queues = [...racks.keys()].sort().map(rack => racks.get(rack)!.sort((a, b) => a.id - b.id))
  return brokers.flatMap((_, round) => queues.flatMap(queue => queue[round] ?? []))
}
