import type { BrokerLoad, MovePlan, PlannedMove } from '../../api/moves.ts'

/** A partition as the planner sees it. */
export interface PartitionLoad {
  topic: string
  partition: number
  replicas: readonly number[]
  /** Needed only to remove replicas. */
  leader?: number
  isr?: readonly number[]
  bytes: number
  /** null if it was not measured. */
  bytesPerSecond: number | null
}

export interface Target {
  id: number
  rack: string | null
}

/** Most moves of one plan. A longer one could not be read, and its first part would be old before the last one begins. */
const maxMoves = 500
/** An empty replica also costs files and requests: as much as this many bytes, or bytes a second. */
const emptyReplica = { bytes: 1_000_000, bytesPerSecond: 100 }
/** Brokers count as even if they differ by this share of the mean. */
const tolerance = 0.1

/** Plans reassignments. Replicas stay in as many racks as possible. Pure. */
class Planner {
  readonly #partitions: readonly PartitionLoad[]
  readonly #racks: ReadonlyMap<number, string | null>
  readonly #measure: 'bytes' | 'bytesPerSecond'
  readonly #load = new Map<number, number>()
  readonly #replicas = new Map<PartitionLoad, number[]>()
  /** Partitions with a replica on each broker. */
  readonly #held = new Map<number, Set<PartitionLoad>>()

  constructor(
    partitions: readonly PartitionLoad[],
    brokers: readonly Target[],
    measure: 'bytes' | 'bytesPerSecond',
  ) {
    this.#partitions = partitions
    this.#measure = measure
    this.#racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
    for (const { id } of brokers) {
      this.#load.set(id, 0)
      this.#held.set(id, new Set())
    }
    for (const partition of partitions) {
      this.#replicas.set(partition, [...partition.replicas])
      for (const id of partition.replicas) {
        this.#add(id, this.#costOf(partition))
        this.#held.get(id)?.add(partition)
      }
    }
  }

  /** Moves every replica away from a broker, each to the broker with the least load. Returns whether more are left. */
  empty(broker: number): boolean {
    const held = this.#partitions.filter(({ replicas }) => replicas.includes(broker))
    // The largest first: small ones even out the rest.
    held.sort((a, b) => this.#costOf(b) - this.#costOf(a))
    for (const partition of held.slice(0, maxMoves)) {
      const to = this.#byLoad().find(id => id !== broker && this.#mayMove(partition, broker, id))
      if (to === undefined) continue
      this.#move(partition, broker, to)
    }
    return held.length > maxMoves
  }

  /** Moves replicas from the broker with the most load to that with the least, as long as that helps. */
  balance(): boolean {
    const full = new Set<number>()
    for (let count = 0; count < maxMoves; ) {
      const brokers = this.#byLoad()
      const from = brokers.findLast(id => !full.has(id))
      if (from === undefined) return false
      const mean = brokers.reduce((sum, id) => sum + this.#load.get(id)!, 0) / brokers.length
      const move = this.#bestMove(from, brokers, mean * tolerance)
      if (move === null) full.add(from)
      else {
        this.#move(move.partition, from, move.to)
        count++
      }
    }
    return true
  }

  /** Adds and removes replicas until each partition has `factor`. Returns whether more partitions are left. */
  replicate(factor: number): boolean {
    const uneven = this.#partitions.filter(({ replicas }) => replicas.length !== factor)
    for (const partition of uneven.slice(0, maxMoves)) {
      const replicas = this.#replicas.get(partition)!
      while (replicas.length < factor) {
        const free = this.#byLoad().filter(id => !replicas.includes(id))
        const added =
          free.find(id => this.#rackCount([...replicas, id]) > this.#rackCount(replicas)) ?? free[0]!
        replicas.push(added)
        this.#add(added, this.#costOf(partition))
      }
      while (replicas.length > factor) {
        const removed = this.#leastNeeded(partition, replicas)
        replicas.splice(replicas.indexOf(removed), 1)
        this.#add(removed, -this.#costOf(partition))
      }
    }
    return uneven.length > maxMoves
  }

  /** Keeps in-sync replicas, then the leader, then the racks, then the preferred leader. Else relieves the busiest broker. */
  #leastNeeded({ leader, isr = [] }: PartitionLoad, replicas: readonly number[]): number {
    const isOnlyInRack = (id: number) =>
      this.#rackCount(replicas.filter(other => other !== id)) < this.#rackCount(replicas)
    const worth = (id: number) =>
      8 * Number(isr.includes(id)) +
      4 * Number(id === leader) +
      2 * Number(isOnlyInRack(id)) +
      Number(id === replicas[0])
    const load = (id: number) => this.#load.get(id) ?? Number.MAX_VALUE
    return replicas.toSorted((a, b) => worth(a) - worth(b) || load(b) - load(a))[0]!
  }

  #rackCount(brokers: readonly number[]): number {
    return new Set(brokers.map(id => this.#racks.get(id) ?? `broker ${id}`)).size
  }

  #bestMove(
    from: number,
    brokers: readonly number[],
    tolerated: number,
  ): { partition: PartitionLoad; to: number } | null {
    const held = this.#held.get(from)!
    for (const to of brokers) {
      const gap = this.#load.get(from)! - this.#load.get(to)!
      if (gap <= tolerated) return null
      let best: PartitionLoad | null = null
      const rest = (one: PartitionLoad) => Math.abs(gap - 2 * this.#costOf(one))
      // Moving more than the gap would only exchange the roles.
      for (const one of held)
        if (
          this.#costOf(one) < gap &&
          (best === null || rest(one) < rest(best)) &&
          this.#mayMove(one, from, to)
        )
          best = one
      if (best !== null) return { partition: best, to }
    }
    return null
  }

  #mayMove(partition: PartitionLoad, from: number, to: number): boolean {
    const now = this.#replicas.get(partition)!
    if (now.includes(to)) return false
    const next = now.map(id => (id === from ? to : id))
    return this.#rackCount(next) >= this.#rackCount(now)
  }

  #move(partition: PartitionLoad, from: number, to: number): void {
    const replicas = this.#replicas.get(partition)!
    replicas[replicas.indexOf(from)] = to
    this.#held.get(from)?.delete(partition)
    this.#held.get(to)?.add(partition)
    this.#add(from, -this.#costOf(partition))
    this.#add(to, this.#costOf(partition))
  }

  #add(broker: number, cost: number): void {
    const load = this.#load.get(broker)
    // Brokers that are down take part in nothing.
    if (load !== undefined) this.#load.set(broker, load + cost)
  }

  #costOf(partition: PartitionLoad): number {
    return (partition[this.#measure] ?? 0) + emptyReplica[this.#measure]
  }

  /** The brokers, the one with the least load first. */
  #byLoad(): number[] {
    return [...this.#load].sort(([a, x], [b, y]) => x - y || a - b).map(([id]) => id)
  }

  result(hasMore: boolean): MovePlan {
    const moves = this.#partitions.flatMap((partition): PlannedMove[] => {
      const to = this.#replicas.get(partition)!
      const from = [...partition.replicas]
      const added = to.filter(id => !from.includes(id)).length
      return added === 0 && to.length === from.length
        ? []
        : [
            {
              topic: partition.topic,
              partition: partition.partition,
              from,
              to,
              bytes: partition.bytes * added,
            },
          ]
    })
    const after = this.#partitions.map(one => ({ ...one, replicas: this.#replicas.get(one)! }))
    const brokers = [...this.#racks.keys()]
      .sort((a, b) => a - b)
      .map(id => ({ id, before: loadOf(id, this.#partitions), after: loadOf(id, after) }))
    return { moves, hasMore, brokers }
  }
}

/** Evens out the brokers by the size of their data, or by what is written to them. */
export function planBalance(
  partitions: readonly PartitionLoad[],
  brokers: readonly Target[],
  by: 'size' | 'traffic',
): MovePlan {
  const planner = new Planner(partitions, brokers, by === 'size' ? 'bytes' : 'bytesPerSecond')
  return planner.result(planner.balance())
}

/** Moves everything away from a broker that is to leave. */
export function planEmptying(
  partitions: readonly PartitionLoad[],
  brokers: readonly Target[],
  broker: number,
): MovePlan {
  const planner = new Planner(partitions, brokers, 'bytes')
  return planner.result(planner.empty(broker))
}

/** Gives each partition `factor` replicas, which must not exceed the number of brokers. */
export function planReplication(
  partitions: readonly PartitionLoad[],
  brokers: readonly Target[],
  factor: number,
): MovePlan {
  const planner = new Planner(partitions, brokers, 'bytes')
  return planner.result(planner.replicate(factor))
}

function loadOf(broker: number, partitions: readonly PartitionLoad[]): BrokerLoad {
  const load: BrokerLoad = { replicas: 0, leads: 0, bytes: 0, bytesPerSecond: 0 }
  for (const { replicas, bytes, bytesPerSecond } of partitions) {
    if (!replicas.includes(broker)) continue
    load.replicas++
    if (replicas[0] === broker) load.leads++
    load.bytes += bytes
    load.bytesPerSecond = bytesPerSecond === null ? null : (load.bytesPerSecond ?? 0) + bytesPerSecond
  }
  return load
}
