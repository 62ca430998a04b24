import type { BrokersRecord, Trouble } from '../../records.ts'
import { isSystemTopic } from '../../system-topics.ts'

export interface Partition {
  topic: string
  partition: number
  /** `topic-partition` */
  name: string
  leader: number
  replicas: readonly number[]
  isr: readonly number[]
}

const maxNamed = 20
/**
 * With fewer brokers than this, a replication factor of 1 is assumed to be deliberate: a two-broker cluster
 * is a test cluster, or is being resized.
 */
const enoughForReplicas = 3
/** Healthy followers fetch a record within milliseconds. */
const stalledAfterMs = 10_000

type Health = Pick<
  BrokersRecord,
  | 'offline'
  | 'underReplicated'
  | 'underMinIsr'
  | 'notPreferred'
  | 'singleCopy'
  | 'needAll'
  | 'awaitingIsrShrink'
>

/**
 * Evaluates the health of partitions from their metadata and from the probed state of the brokers. `brokers`
 * includes brokers that are down.
 *
 * `addingReplicas` maps a partition's name to the number of replicas that a reassignment is adding. As in
 * Apache Kafka (KIP-352), a partition is not under-replicated merely because these new replicas are still
 * catching up.
 */
export function healthOf(
  partitions: readonly Partition[],
  brokers: readonly { id: number; isUp: boolean }[],
  minIsrOf: (topic: string, factor: number) => number,
  addingReplicas: ReadonlyMap<string, number> = new Map(),
): Health {
  const up = new Set(brokers.filter(({ isUp }) => isUp).map(({ id }) => id))
  const inSync = ({ isr }: Partition) => isr.filter(id => up.has(id)).length
  const led = partitions.filter(({ leader }) => up.has(leader))
  const spreadable = brokers.length >= enoughForReplicas ? partitions : []
  const lagging = partitions.filter(partition => inSync(partition) < partition.replicas.length)
  const factorOf = ({ name, replicas }: Partition) => replicas.length - (addingReplicas.get(name) ?? 0)
  const isUnderReplicated = (partition: Partition) => inSync(partition) < factorOf(partition)
  const awaitingIsrShrink = led.filter(partition => inSync(partition) < partition.isr.length).length
  return {
    ...(awaitingIsrShrink > 0 && { awaitingIsrShrink }),
    offline: trouble(partitions.filter(({ leader }) => !up.has(leader))),
    underReplicated: trouble(lagging.filter(isUnderReplicated)),
    underMinIsr: trouble(
      lagging.filter(partition => inSync(partition) < minIsrOf(partition.topic, factorOf(partition))),
    ),
    notPreferred: led.filter(({ leader, replicas }) => leader !== replicas[0] && up.has(replicas[0]!)).length,
    singleCopy: trouble(spreadable.filter(({ replicas }) => replicas.length === 1)),
    needAll: trouble(
      spreadable.filter(({ topic, replicas: { length } }) => length > 1 && length <= minIsrOf(topic, length)),
    ),
  }
}

/**
 * Counts the affected partitions, and names some of them. Partitions of user topics are named before
 * partitions of system topics, because user topics show which applications are affected.
 */
export function trouble(partitions: readonly { name: string }[]): Trouble {
  const { user = [], system = [] } = Object.groupBy(partitions, ({ name }) =>
    isSystemTopic(name.replace(/-\d+$/, '')) ? 'system' : 'user',
  )
  return { count: partitions.length, names: [...user, ...system].slice(0, maxNamed).map(({ name }) => name) }
}

/** Finds partitions whose metadata looks healthy, but whose leader has records that it cannot acknowledge. */
export class StalledPartitions {
  #waiting = new Map<string, { highWatermark: number | null; sinceMs: number }>()

  /**
   * `earlier` lists the partitions that were stalled in the monitor's previous run. They count as stalled
   * immediately.
   */
  constructor(earlier: readonly string[] = []) {
    for (const name of earlier)
      this.#waiting.set(name, { highWatermark: null, sinceMs: Number.NEGATIVE_INFINITY })
  }

  /** Takes offsets by partition name. The log end offsets must have been read after the high watermarks. */
  add(
    highWatermarks: ReadonlyMap<string, number>,
    logEnds: ReadonlyMap<string, number>,
    nowMs: number,
  ): void {
    const known = this.#waiting
    this.#waiting = new Map()
    for (const [name, highWatermark] of highWatermarks) {
      if (!((logEnds.get(name) ?? 0) > highWatermark)) continue
      const before = known.get(name)
      const isStill = before !== undefined && (before.highWatermark ?? highWatermark) === highWatermark
      this.#waiting.set(name, { highWatermark, sinceMs: isStill ? before.sinceMs : nowMs })
    }
  }

  /** Whether any partition may turn out to be stalled. */
  get hasSuspects(): boolean {
    return this.#waiting.size > 0
  }

  at(nowMs: number): Trouble {
    const stalled = [...this.#waiting].filter(([, { sinceMs }]) => nowMs - sinceMs >= stalledAfterMs)
    return trouble(stalled.map(([name]) => ({ name })))
  }
}
