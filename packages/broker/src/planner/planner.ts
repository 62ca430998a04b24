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

/** A broker that may get replicas. */
export interface Target {
  id: number
  rack: string | null
}

/** A partition with its planned replicas. */
interface Placement {
  readonly of: PartitionLoad
  replicas: readonly number[]
}

/** The brokers' shares of one resource. */
class Loads {
  readonly weightOf: (partition: PartitionLoad) => number
  readonly #minScale: number
  readonly #byBroker: Map<number, number>

  /** Differences are relative to the mean, or to `minScale` in a cluster that is almost empty. */
  constructor(brokers: readonly Target[], weightOf: Loads['weightOf'], minScale = 1) {
    this.#byBroker = new Map(brokers.map(({ id }) => [id, 0]))
    this.weightOf = weightOf
    this.#minScale = minScale
  }

  add(brokers: readonly number[], partition: PartitionLoad, sign: 1 | -1): void {
    for (const id of brokers)
      if (this.#byBroker.has(id)) this.#byBroker.set(id, this.of(id) + sign * this.weightOf(partition))
  }

  of(id: number): number {
    return this.#byBroker.get(id) ?? Number.MAX_VALUE
  }

  get ascending(): number[] {
    return [...this.#byBroker.keys()].sort((a, b) => this.of(a) - this.of(b) || a - b)
  }

  get mean(): number {
    return this.#byBroker.values().reduce((sum, load) => sum + load, 0) / this.#byBroker.size
  }

  get scale(): number {
    return Math.max(this.mean, this.#minScale)
  }

  /** The sum of the squared relative deviations from the mean; 0 if all are tolerated. */
  get imbalance(): number {
    const { mean, scale } = this
    const deviations = [...this.#byBroker.values()].map(load => Math.abs(load - mean) / scale)
    return Math.max(...deviations) <= tolerance ? 0 : deviations.reduce((sum, one) => sum + one ** 2, 0)
  }
}

/** Balancing begins when a broker differs from the mean by this share. It aims much closer, so that it does not begin again soon. */
const tolerance = 0.08
/** A smaller reduction of the imbalance is not worth any reassignment. */
const minGain = 0.005
/** How much more balanced data counts than balanced numbers of replicas. */
const dataPriority = 4
const minScales = { bytes: 1_000_000, bytesPerSecond: 100 }

/** Plans reassignments, for the controller and the dashboard. Replicas stay in as many racks as possible. Pure. */
export class Planner {
  readonly #racks: ReadonlyMap<number, string | null>
  /** Largest first: small partitions even out the rest. */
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
    this.#data = new Loads(brokers, weightOf, minScales[measure])
    this.#replicas = new Loads(brokers, () => 1)
    this.#leaders = new Loads(brokers, () => 1)
    this.#placements = partitions
      .toSorted((a, b) => weightOf(b) - weightOf(a))
      .map(of => ({ of, replicas: of.replicas }))
    for (const placement of this.#placements) this.#count(placement, 1)
  }

  /** The planned changes, with the bytes that each copies. */
  get moves() {
    return this.#placements.flatMap(({ of: { topic, partition, replicas: from, bytes }, replicas: to }) => {
      if (from.join() === to.join()) return []
      const added = to.filter(id => !from.includes(id)).length
      return [{ topic, partition, from: [...from], to: [...to], bytes: bytes * added }]
    })
  }

  /** Moves all replicas away from these brokers, which must not be targets. A replica stays if no target can take it. */
  drain(brokers: readonly number[]): this {
    for (const placement of this.#placements)
      for (const from of placement.replicas.filter(id => brokers.includes(id))) {
        const to = this.#bestAddition(
          placement.of,
          placement.replicas.filter(id => !brokers.includes(id)),
        )
        if (to !== undefined) this.#place(placement, exchanged(placement.replicas, from, to))
      }
    return this
  }

  /** Spreads partitions over the racks, then balances data and numbers of replicas. */
  balance(): this {
    for (const placement of this.#placements) this.#spread(placement)
    const imbalance = () => dataPriority * this.#data.imbalance + this.#replicas.imbalance
    const evenData = () => this.#even(this.#data, this.#placements)
    const evenBoth = () => {
      // Small partitions fix the numbers at little cost. The data that they add is taken back from the planned moves.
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

  /** Adds and removes replicas until each partition has `factor`, which must not exceed the number of targets. */
  replicate(factor: number): this {
    for (const one of this.#placements) {
      while (one.replicas.length < factor)
        this.#place(one, [...one.replicas, this.#bestAddition(one.of, one.replicas)!])
      while (one.replicas.length > factor) this.#place(one, without(one.replicas, this.#replicaToRemove(one)))
    }
    return this
  }

  /** Repeats `step` as long as it is worthwhile, and undoes the last one. So a second plan finds nothing to do. */
  #improve(imbalance: () => number, step: () => void): void {
    for (let before = imbalance(); before > 0; before = imbalance()) {
      const saved = this.#placements.map(({ replicas }) => replicas)
      step()
      if (imbalance() < before - minGain) continue
      for (const [at, placement] of this.#placements.entries()) this.#place(placement, saved[at]!)
      return
    }
  }

  /** First moves load only from above the mean to below it, which wastes nothing. Racks and large partitions may need more. */
  #even(loads: Loads, candidates: readonly Placement[]): void {
    const { mean, scale } = loads
    this.#transfer(loads, candidates, (from, to) => Math.min(from - mean, mean - to))
    this.#transfer(loads, candidates, (from, to) => (from - to > tolerance * scale ? (from - to) * 0.6 : 0))
  }

  /** Moves each candidate that fits into the `room` between the loads of two brokers. */
  #transfer(
    loads: Loads,
    candidates: readonly Placement[],
    room: (from: number, to: number) => number,
  ): void {
    const negligible = (loads.scale * tolerance) / 10
    for (const from of loads.ascending.reverse()) {
      const held = candidates.filter(({ replicas }) => replicas.includes(from))
      // Redirecting a planned move costs nothing.
      if (loads === this.#data)
        held.sort((a, b) => Number(a.of.replicas.includes(from)) - Number(b.of.replicas.includes(from)))
      for (const to of loads.ascending)
        for (const placement of held) {
          const left = room(loads.of(from), loads.of(to))
          if (left <= negligible) break
          const { replicas, of } = placement
          const weight = loads.weightOf(of)
          if (weight === 0 || weight > left) continue
          const isAllowed =
            loads === this.#leaders
              ? replicas[0] === from && replicas.includes(to)
              : this.#mayMove(replicas, from, to)
          if (isAllowed) this.#place(placement, exchanged(replicas, from, to))
        }
    }
  }

  #mayMove(replicas: readonly number[], from: number, to: number): boolean {
    if (!replicas.includes(from) || replicas.includes(to)) return false
    return this.#rackCount(exchanged(replicas, from, to)) >= this.#rackCount(replicas)
  }

  #spread(placement: Placement): void {
    if (this.#rackCount(placement.replicas) === placement.replicas.length) return
    for (const from of placement.replicas.toSorted((a, b) => this.#data.of(b) - this.#data.of(a))) {
      const { of, replicas } = placement
      const next = exchanged(replicas, from, this.#bestAddition(of, without(replicas, from)) ?? from)
      if (this.#rackCount(next) > this.#rackCount(replicas)) this.#place(placement, next)
    }
  }

  /** Prefers a broker in another rack, then the one where the partition adds least to the imbalance. */
  #bestAddition(partition: PartitionLoad, others: readonly number[]): number | undefined {
    const racks = others.map(id => this.#rackOf(id))
    const sharesRack = (id: number) => Number(racks.includes(this.#rackOf(id)))
    const dataWeight =
      dataPriority * this.#data.weightOf(partition) * (this.#replicas.scale / this.#data.scale) ** 2
    const cost = (id: number) => dataWeight * this.#data.of(id) + this.#replicas.of(id)
    const free = [...this.#racks.keys()].filter(id => !others.includes(id))
    return free.sort((a, b) => sharesRack(a) - sharesRack(b) || cost(a) - cost(b) || a - b)[0]
  }

  /** Keeps in-sync replicas, then the leader, then the racks, then the preferred leader. Else relieves the busiest broker. */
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

  #place(placement: Placement, replicas: readonly number[]): void {
    this.#count(placement, -1)
    placement.replicas = replicas
    this.#count(placement, 1)
  }

  #count({ of, replicas }: Placement, sign: 1 | -1): void {
    this.#data.add(replicas, of, sign)
    this.#replicas.add(replicas, of, sign)
    this.#leaders.add(replicas.slice(0, 1), of, sign)
  }
}

const without = (replicas: readonly number[], id: number) => replicas.filter(other => other !== id)

/** Puts `to` in the position of `from`, and the other way round if both are replicas. */
function exchanged(replicas: readonly number[], from: number, to: number): number[] {
  return replicas.map(id => (id === from ? to : id === to ? from : id))
}

/** The load of each broker before and after `moves`. */
export function effectOf(
  moves: Planner['moves'],
  partitions: readonly PartitionLoad[],
  brokers: readonly number[],
) {
  const targets = new Map(moves.map(({ topic, partition, to }) => [`${topic} ${partition}`, to]))
  const after = partitions.map(one => ({
    ...one,
    replicas: targets.get(`${one.topic} ${one.partition}`) ?? one.replicas,
  }))
  return brokers
    .toSorted((a, b) => a - b)
    .map(id => ({ id, before: loadOf(id, partitions), after: loadOf(id, after) }))
}

function loadOf(broker: number, partitions: readonly PartitionLoad[]) {
  const load = { replicas: 0, leads: 0, bytes: 0, bytesPerSecond: 0 as number | null }
  for (const { replicas, bytes, bytesPerSecond } of partitions) {
    if (!replicas.includes(broker)) continue
    load.replicas++
    if (replicas[0] === broker) load.leads++
    load.bytes += bytes
    load.bytesPerSecond = bytesPerSecond === null ? null : (load.bytesPerSecond ?? 0) + bytesPerSecond
  }
  return load
}
