/**
 * Plans reassignments, for the controller and for the dashboard. The planner does no I/O.
 *
 * An optimal placement is a bin-packing problem, and every move costs a copy. So the planner starts from the
 * present placement and improves it greedily, largest partition first. Callers chain the steps that they
 * need:
 *
 *     drain             takes all replicas off some brokers
 *     relieve           takes replicas off the disks that are above their limit
 *     balance           spreads partitions over racks, then evens out bytes (by capacity) and replica counts
 *     balanceLeaders    reorders replicas, which copies nothing
 *
 * Invariants:
 * - A new replica must fit below the limit of one disk. Space that other moves of the same round will free
 *   does not count, so the moves of a round are safe in any order, and never wait for each other. `nextRound`
 *   makes the freed space available.
 * - The number of racks that a partition spans is never reduced for the sake of balance or space. A replica
 *   that fits nowhere stays where it is, and `strandedOn` reports it.
 * - Balancing keeps only the passes that clearly reduce the imbalance, so repeated planning comes to an end.
 */
import { assert } from '@vivarium/platform'
import { pushTo } from '@vivarium/platform/internal/base'
import { capacitiesOf, DiskLedger } from './disk-ledger.ts'
import { Loads, tolerance } from './loads.ts'
import type { DiskLoad, Move, PartitionLoad, Target } from './model.ts'

type DisksByBroker = ReadonlyMap<number, DiskLoad>

/** A partition with its planned replicas. */
interface Placement {
  readonly of: PartitionLoad
  replicas: readonly number[]
  /** The disks that have a replica at the start of this round. */
  held: DisksByBroker
  /** The disks that get a new replica in this round. */
  added: DisksByBroker
}

const noDisks: DisksByBroker = new Map()
/** The minimum reduction in imbalance that justifies reassigning partitions. */
const minGain = 0.005
/** Weight of the balance of data relative to the balance of replica counts. */
const dataPriority = 4
/** A move may transfer up to this multiple of the load that would exactly equalize the two brokers. */
const maxOvershoot = 1.2
const minScales = { bytes: 1_000_000, bytesPerSecond: 100 }

export class Planner {
  readonly #racks: ReadonlyMap<number, string | null>
  readonly #disks: ReadonlyMap<number, readonly DiskLoad[]>
  readonly #ledger = new DiskLedger()
  /**
   * The partitions, largest first, so that the small partitions are placed last and can even out the
   * remaining differences.
   */
  readonly #placements: Placement[]
  readonly #data: Loads
  readonly #replicas: Loads
  readonly #leaders: Loads

  constructor(
    partitions: readonly PartitionLoad[],
    brokers: readonly Target[],
    measure: keyof typeof minScales = 'bytes',
  ) {
    const weightOf = (partition: PartitionLoad) => partition[measure] ?? 0
    this.#racks = new Map(brokers.map(({ id, rack }) => [id, rack]))
    this.#disks = new Map(brokers.map(({ id, disks = [] }) => [id, disks]))
    const capacities = measure === 'bytes' ? capacitiesOf(brokers) : null
    this.#data = new Loads(brokers, weightOf, minScales[measure], capacities)
    this.#replicas = new Loads(brokers, () => 1)
    this.#leaders = new Loads(brokers, () => 1)
    this.#placements = partitions
      .toSorted((a, b) => weightOf(b) - weightOf(a))
      .map(of => ({ of, replicas: of.replicas, held: of.disks ?? noDisks, added: noDisks }))
    for (const placement of this.#placements) this.#count(placement, 1)
  }

  /** The planned reassignments, each with the number of bytes that it must copy. */
  get moves(): Move[] {
    return this.#placements.flatMap(({ of: { topic, partition, replicas: from, bytes }, replicas: to }) => {
      if (from.join() === to.join()) return []
      const added = to.filter(id => !from.includes(id)).length
      return [{ topic, partition, from: [...from], to: [...to], bytes: bytes * added }]
    })
  }

  /**
   * Moves all replicas away from these brokers, which must not be targets. A replica stays if no target can
   * take it. `racks` has the racks of these brokers. A broker whose rack is unknown counts as a rack of its
   * own.
   */
  drain(brokers: readonly number[], racks: ReadonlyMap<number, string | null> = new Map()): this {
    for (const placement of this.#placements)
      for (const from of placement.replicas.filter(id => brokers.includes(id))) {
        const staying = placement.replicas.filter(id => !brokers.includes(id))
        let to = this.#bestAddition(placement, staying)
        // If the racks without a replica of this partition have no broker with room, accept any broker with
        // room, provided that another replica stays in the drained broker's rack. The partition then still
        // spans as many racks as before.
        if (to === undefined && staying.some(id => this.#rackOf(id) === racks.get(from))) {
          const withRoom = [...this.#racks.keys()].filter(
            id => !staying.includes(id) && this.#hasRoom(placement, id),
          )
          to = this.#leastLoaded(placement.of, withRoom)
        }
        if (to !== undefined) this.#place(placement, exchanged(placement.replicas, from, to))
      }
    return this
  }

  /** Removes replicas on these brokers from each partition that has more replicas than there are targets. */
  narrow(brokers: readonly number[]): this {
    for (const placement of this.#placements)
      for (const id of placement.replicas.filter(each => brokers.includes(each)))
        if (placement.replicas.length > this.#racks.size)
          this.#place(placement, without(placement.replicas, id))
    return this
  }

  /**
   * Returns the partitions that still have a replica on these brokers, largest first. A partition is listed
   * once for each such replica.
   */
  strandedOn(brokers: readonly number[]): PartitionLoad[] {
    return this.#placements.flatMap(({ of, replicas }) =>
      replicas.filter(id => brokers.includes(id)).map(() => of),
    )
  }

  /** Moves replicas away from the disks that are above their limit, as far as other brokers have room. */
  relieve(): this {
    for (const placement of this.#placements)
      for (const [from, disk] of placement.held) {
        const { replicas, of } = placement
        if (of.bytes === 0 || !replicas.includes(from) || this.#ledger.excessOn(disk) <= 0) continue
        const allowed = [...this.#racks.keys()].filter(id => this.#mayMove(placement, from, id))
        const to = this.#leastLoaded(of, allowed)
        if (to !== undefined) this.#place(placement, exchanged(replicas, from, to))
      }
    return this
  }

  /**
   * Starts a new planning round, in which the disk space freed by the moves so far is available. Returns
   * false if these moves free no space.
   */
  nextRound(): boolean {
    for (const placement of this.#placements) {
      const { held, added, replicas } = placement
      placement.held = new Map([...held, ...added].filter(([id]) => replicas.includes(id)))
      placement.added = noDisks
    }
    return this.#ledger.settle()
  }

  /** Spreads partitions over the racks, then balances data and numbers of replicas. */
  balance(): this {
    for (const placement of this.#placements) this.#spread(placement)
    const imbalance = () => dataPriority * this.#data.imbalance + this.#replicas.imbalance
    const evenData = () => this.#even(this.#data, this.#placements)
    const evenBoth = () => {
      // Balance the replica counts with the smallest partitions, which are the cheapest to move. Then correct
      // the data imbalance that this has caused.
      this.#even(this.#replicas, this.#placements.toReversed())
      evenData()
    }
    this.#improve(imbalance, evenData)
    this.#improve(imbalance, evenBoth)
    return this
  }

  /** Balances the preferred leaders by reordering replicas, which copies nothing. */
  balanceLeaders(): this {
    this.#improve(
      () => this.#leaders.imbalance,
      () => this.#even(this.#leaders, this.#placements.toReversed()),
    )
    return this
  }

  /**
   * Adds or removes replicas until each partition has the replication factor `factor`. A partition gets fewer
   * replicas if no broker can take another replica.
   */
  replicate(factor: number): this {
    for (const placement of this.#placements) {
      while (placement.replicas.length < factor) {
        const to = this.#bestAddition(placement, placement.replicas)
        if (to === undefined) break
        this.#place(placement, [...placement.replicas, to])
      }
      while (placement.replicas.length > factor)
        this.#place(placement, without(placement.replicas, this.#replicaToRemove(placement)))
    }
    return this
  }

  withFewerReplicasThan(factor: number): PartitionLoad[] {
    return this.#placements.filter(({ replicas }) => replicas.length < factor).map(({ of }) => of)
  }

  /**
   * Repeats `step` while it reduces the imbalance by more than `minGain`, and undoes the first step that
   * gains less. Planning again on the result therefore produces no further moves.
   */
  #improve(imbalance: () => number, step: () => void): void {
    for (let before = imbalance(); before > 0; before = imbalance()) {
      const saved = this.#placements.map(({ replicas, added }) => ({ replicas, added }))
      step()
      if (imbalance() < before - minGain) continue
      for (const [at, placement] of this.#placements.entries()) this.#update(placement, saved[at]!)
      return
    }
  }

  /**
   * Evens out a load in two passes. The first pass moves load only from brokers above the mean to brokers
   * below it, which copies the least data. The second pass closes the gaps that remain because of rack
   * constraints or large partitions.
   */
  #even(loads: Loads, candidates: readonly Placement[]): void {
    const { mean, scale } = loads
    this.#transfer(loads, candidates, (from, to) =>
      Math.min((loads.of(from) - mean) * loads.sizeOf(from), (mean - loads.of(to)) * loads.sizeOf(to)),
    )
    this.#transfer(loads, candidates, (from, to) => {
      const gap = loads.of(from) - loads.of(to)
      const closingWeight = gap / (1 / loads.sizeOf(from) + 1 / loads.sizeOf(to))
      return gap > tolerance * scale ? maxOvershoot * closingWeight : 0
    })
  }

  /**
   * Moves partitions from more loaded to less loaded brokers. `room(from, to)` is the maximum load that may
   * still move between two brokers.
   */
  #transfer(
    loads: Loads,
    candidates: readonly Placement[],
    room: (from: number, to: number) => number,
  ): void {
    const negligible = (loads.scale * tolerance) / 10
    const byBroker = new Map<number, Placement[]>()
    for (const placement of candidates)
      if (loads.weightOf(placement.of) > 0)
        for (const id of placement.replicas) pushTo(byBroker, id, placement)
    for (const from of loads.ascending.reverse()) {
      const held = byBroker.get(from) ?? []
      // Prefer replicas that the plan already moves, because changing their destination copies no additional
      // data.
      if (loads === this.#data)
        held.sort((a, b) => Number(a.of.replicas.includes(from)) - Number(b.of.replicas.includes(from)))
      for (const to of loads.ascending) {
        let left = room(from, to)
        for (const placement of held) {
          if (left <= negligible) break
          const { replicas, of } = placement
          if (loads.weightOf(of) > left) continue
          const isAllowed =
            loads === this.#leaders
              ? replicas[0] === from && replicas.includes(to)
              : this.#mayMove(placement, from, to)
          if (!isAllowed) continue
          this.#place(placement, exchanged(replicas, from, to))
          if (loads !== this.#leaders) pushTo(byBroker, to, placement)
          left = room(from, to)
        }
      }
    }
  }

  #mayMove(placement: Placement, from: number, to: number): boolean {
    const { replicas } = placement
    if (!replicas.includes(from) || replicas.includes(to)) return false
    const sharesRack = (id: number) =>
      replicas.some(other => other !== from && this.#rackOf(other) === this.#rackOf(id))
    const losesRack = sharesRack(to) && !sharesRack(from)
    return !losesRack && this.#hasRoom(placement, to)
  }

  #hasRoom({ of, replicas, held }: Placement, broker: number): boolean {
    const disks = this.#disks.get(broker) ?? []
    if (disks.length === 0 || replicas.includes(broker)) return true
    // If the broker already stores this replica, keeping it there needs no copy, but the disk must still end
    // up within its limit.
    const present = held.get(broker)
    if (present !== undefined) return this.#ledger.excessOn(present) + of.bytes <= 0
    return this.#ledger.diskFor(disks, of.bytes) !== undefined
  }

  #spread(placement: Placement): void {
    if (this.#rackCount(placement.replicas) === placement.replicas.length) return
    for (const from of placement.replicas.toSorted((a, b) => this.#data.of(b) - this.#data.of(a))) {
      const { replicas } = placement
      const next = exchanged(replicas, from, this.#bestAddition(placement, without(replicas, from)) ?? from)
      if (this.#rackCount(next) > this.#rackCount(replicas)) this.#place(placement, next)
    }
  }

  /**
   * Chooses a broker with enough disk space for a new replica, given the partition's other replicas. If a
   * rack has none of these replicas, the broker must be in such a rack.
   */
  #bestAddition(placement: Placement, others: readonly number[]): number | undefined {
    const racks = others.map(id => this.#rackOf(id))
    const unused = [...this.#racks.keys()].filter(id => !others.includes(id))
    const inOtherRacks = unused.filter(id => !racks.includes(this.#rackOf(id)))
    const candidates = inOtherRacks.length > 0 ? inOtherRacks : unused
    return this.#leastLoaded(
      placement.of,
      candidates.filter(id => this.#hasRoom(placement, id)),
    )
  }

  /** The broker on which the partition adds least to the imbalance. */
  #leastLoaded(partition: PartitionLoad, brokers: readonly number[]): number | undefined {
    const dataWeight =
      dataPriority * this.#data.weightOf(partition) * (this.#replicas.scale / this.#data.scale) ** 2
    const costs = brokers.map(id => dataWeight * this.#data.of(id) + this.#replicas.of(id))
    const lowest = Math.min(...costs)
    return brokers.filter((_, index) => costs[index] === lowest).sort((a, b) => a - b)[0]
  }

  /**
   * Chooses the replica to remove. The following replicas are kept if possible, the most important first:
   * in-sync replicas, the leader, replicas that are alone in their rack, and the preferred leader. Ties are
   * broken by removing the replica of the most loaded broker.
   */
  #replicaToRemove({ of: { leader, isr = [] }, replicas }: Placement): number {
    const isOnlyInRack = (id: number) => this.#rackCount(without(replicas, id)) < this.#rackCount(replicas)
    const worth = (id: number) =>
      8 * Number(isr.includes(id)) +
      4 * Number(id === leader) +
      2 * Number(isOnlyInRack(id)) +
      Number(id === replicas[0])
    const [data, count] = [this.#data, this.#replicas]
    return replicas.toSorted(
      (a, b) => worth(a) - worth(b) || data.of(b) - data.of(a) || count.of(b) - count.of(a),
    )[0]!
  }

  #rackOf(id: number): string | number {
    return this.#racks.get(id) ?? id
  }

  #rackCount(brokers: readonly number[]): number {
    return new Set(brokers.map(id => this.#rackOf(id))).size
  }

  /** Changes the replicas of a partition, and chooses a disk for each new replica. */
  #place(placement: Placement, replicas: readonly number[]): void {
    const added = new Map([...placement.added].filter(([id]) => replicas.includes(id)))
    for (const id of replicas) {
      const disks = this.#disks.get(id) ?? []
      if (disks.length === 0 || placement.replicas.includes(id) || placement.held.has(id)) continue
      const disk = this.#ledger.diskFor(disks, placement.of.bytes)
      assert(disk !== undefined, 'a replica is only planned on a broker that has room for it')
      added.set(id, disk)
    }
    this.#update(placement, { replicas, added })
  }

  #update(placement: Placement, { replicas, added }: Pick<Placement, 'replicas' | 'added'>): void {
    if (replicas === placement.replicas) return
    this.#count(placement, -1)
    placement.replicas = replicas
    placement.added = added
    this.#count(placement, 1)
  }

  #count({ of, replicas, held, added }: Placement, sign: 1 | -1): void {
    for (const disk of added.values()) this.#ledger.arrive(disk, sign * of.bytes)
    for (const [id, disk] of held) if (!replicas.includes(id)) this.#ledger.leave(disk, sign * of.bytes)
    this.#data.add(replicas, of, sign)
    this.#replicas.add(replicas, of, sign)
    this.#leaders.add(replicas.slice(0, 1), of, sign)
  }
}

const without = (replicas: readonly number[], id: number) => replicas.filter(other => other !== id)

/** Replaces `from` with `to` in a replica list. If the list contains both brokers, swaps their positions. */
function exchanged(replicas: readonly number[], from: number, to: number): number[] {
  return replicas.map(id => (id === from ? to : id === to ? from : id))
}
