/**
 * The replication throttle of one job (KIP-73).
 *
 * A throttle has two parts, which Kafka stores without an owner: a rate on each broker, and lists of throttled
 * replicas on each topic. Operators also set both by hand, to keep a standing throttle. So a job remembers
 * what it has added, and takes only that back.
 *
 * Invariants:
 * - A rate is removed only from a broker that had none before, and only while it still has this job's value.
 * - The replicas that a topic listed before stay listed.
 * - `remove` returns a warning for everything that it has to leave behind.
 */
import {
  Admin,
  type Cluster,
  type ConfigResource,
  KafkaError,
  type OngoingReassignment,
  type TopicPartition,
} from '@vivarium/kafka-client'
import {
  ReplicationThrottles,
  throttledRateKeys,
  throttledReplicasKeys,
} from '@vivarium/kafka-client/internal'
import { splitList } from '@vivarium/platform/internal/base'
import { Refusal } from './refusal.ts'

export interface Move extends TopicPartition {
  readonly from: readonly number[]
  readonly to: readonly number[]
}

/** The throttled brokers of a move: the existing replicas as leaders, and the new ones as followers. */
const sides = [({ from }: Move) => from, ({ from, to }: Move) => to.filter(id => !from.includes(id))]

/** The parts of a throttle that a job has added, as JSON. */
export interface SavedThrottle {
  rates: [broker: number, bytesPerSecond: number][]
  pairs: [topic: string, sides: string[][]][]
}

export class OwnThrottle {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #throttles: ReplicationThrottles
  /** The rates that this job has set, by broker. */
  readonly #rates = new Map<number, number>()
  /** The rates of others that this job has overwritten, by broker. */
  readonly #overwritten = new Map<number, number>()
  /** The `partition:broker` pairs that this job has added, by topic, for each side. */
  readonly #pairs = new Map<string, Set<string>[]>()

  readonly #save: (throttle: SavedThrottle | null) => Promise<void>

  /** `save` is called before each addition and after each removal, for a job that must outlive its process. */
  constructor(cluster: Cluster, save: (throttle: SavedThrottle | null) => Promise<void> = async () => {}) {
    this.#save = save
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#throttles = new ReplicationThrottles(this.#admin)
  }

  get isSet(): boolean {
    return this.#rates.size + this.#pairs.size > 0
  }

  /** Takes over the throttle that an earlier process has saved. */
  adopt({ rates, pairs }: SavedThrottle): void {
    for (const [id, rate] of rates) this.#rates.set(id, rate)
    for (const [topic, own] of pairs)
      this.#pairs.set(
        topic,
        own.map(side => new Set(side)),
      )
  }

  #saveState(): Promise<void> {
    const pairs: SavedThrottle['pairs'] = Array.from(this.#pairs, ([topic, own]) => [
      topic,
      own.map(side => [...side]),
    ])
    return this.#save(this.isSet ? { rates: [...this.#rates], pairs } : null)
  }

  /** Refuses if somebody else has a throttle, because a broker has only one rate for all reassignments. */
  async demandNoOther(): Promise<void> {
    const others = [...this.#cluster.brokers.keys()].filter(id => !this.#rates.has(id))
    if ((await this.#throttles.rate(others)) !== null)
      throw new Refusal(
        'conflict',
        'The brokers already have a replication throttle. Fix: wait for the reassignment that set it, or start this one without a throttle',
      )
  }

  /** Throttles these moves. A broker that has somebody else's rate gets the new rate, and keeps it for good. */
  async set(moves: readonly Move[], bytesPerSecond: number): Promise<void> {
    for (const [topic, ofTopic] of Map.groupBy(moves, ({ topic }) => topic)) {
      const own = this.#pairs.get(topic) ?? sides.map(() => new Set<string>())
      this.#pairs.set(topic, own)
      await this.#changeLists(topic, (listed, side) => {
        const added = listed.has('*') ? new Set<string>() : pairsOf(ofTopic, side).difference(listed)
        for (const pair of added) own[side]!.add(pair)
        return listed.union(added)
      })
    }
    for (const id of [...this.#cluster.brokers.keys()]) {
      const present = await this.#throttles.rate([id])
      if (present === null || present === this.#rates.get(id)) this.#rates.set(id, bytesPerSecond)
      else if (!this.#overwritten.has(id)) this.#overwritten.set(id, present)
      await this.#saveState()
      await this.#throttles.setRate([id], bytesPerSecond)
    }
  }

  /** Removes what `set` has added. Returns warnings about the rest, which another call tries again. */
  async remove(): Promise<string[]> {
    const warnings = [...this.#overwritten].map(
      ([id, rate]) =>
        `broker-${id} keeps the changed throttle, because it had one before, of ${rate} bytes/s. Fix: set that rate again, or remove the throttle`,
    )
    this.#overwritten.clear()
    const attempt = (owner: string, work: () => Promise<void>) =>
      work().catch((error: unknown) => {
        if (!(error instanceof KafkaError)) throw error
        warnings.push(
          `${owner} is still throttled: ${error.message}. Fix: delete its replication.throttled configs later`,
        )
      })
    for (const [id, rate] of this.#rates)
      await attempt(`broker-${id}`, async () => {
        await this.#cluster.refresh([])
        if (!this.#cluster.brokers.has(id)) throw new KafkaError('it is down')
        const owner: ConfigResource = { type: 'broker', name: String(id) }
        const entries = await this.#admin.describeConfigs(owner, throttledRateKeys)
        const { own = [], changed = [] } = Object.groupBy(
          entries.filter(({ isOwn }) => isOwn),
          ({ value }) => (Number(value) === rate ? 'own' : 'changed'),
        )
        await this.#admin.alterConfigs(owner, Object.fromEntries(own.map(({ name }) => [name, null])))
        if (changed.length > 0)
          warnings.push(`broker-${id} keeps its throttle, because somebody else has changed it`)
        this.#rates.delete(id)
      })
    for (const [topic, own] of this.#pairs)
      await attempt(`Topic ${topic}`, async () => {
        await this.#changeLists(topic, (listed, side) => listed.difference(own[side]!))
        this.#pairs.delete(topic)
      })
    await this.#saveState()
    return warnings
  }

  async #changeLists(
    topic: string,
    change: (listed: Set<string>, side: number) => Set<string>,
  ): Promise<void> {
    const entries = (await this.#admin.describeTopicConfigs([topic], throttledReplicasKeys)).get(topic)
    if (entries === undefined) return
    const lists = listsIn(entries)
    const changed = lists.map(change)
    await this.#saveState()
    await writeLists(this.#admin, topic, lists, changed)
  }
}

/**
 * Removes the throttle that an interrupted job for these topics, with this rate, has left behind. Returns
 * `kept` if it may be a standing throttle: a job lists only single replicas, and only those of its own topics.
 */
export async function removeLeftoverThrottle(
  cluster: Cluster,
  topics: readonly string[],
  bytesPerSecond: number,
): Promise<'none' | 'removed' | 'kept'> {
  const admin = new Admin(cluster)
  const throttles = new ReplicationThrottles(admin)
  const brokers: number[] = []
  for (const id of [...cluster.brokers.keys()])
    if ((await throttles.rate([id])) === bytesPerSecond) brokers.push(id)
  if (brokers.length === 0 || (await throttles.among(topics)).length === 0) return 'none'
  const all = await admin.listTopics({ listInternal: true })
  for (const [topic, entries] of await admin.describeTopicConfigs(all, throttledReplicasKeys)) {
    const listed = entries.flatMap(({ value }) => splitList(value))
    if (topics.includes(topic) ? listed.includes('*') : listed.length > 0) return 'kept'
  }
  if ((await admin.listPartitionReassignments()).length > 0)
    throw new Refusal(
      'conflict',
      'Another reassignment may need the replication throttle. Try again when that has ended',
    )
  await throttles.clear(brokers, topics)
  return 'removed'
}

/**
 * Lifts the throttle at an operator's request, whoever has set it. Removes all rates, and the listed replicas
 * that stem from a reassignment. Returns the topics that keep a list, which is idle without a rate.
 */
export async function liftThrottle(cluster: Cluster): Promise<string[]> {
  const admin = new Admin(cluster)
  const topics = await admin.listTopics({ listInternal: true })
  await new ReplicationThrottles(admin).clear([...cluster.brokers.keys()], [])
  const running = Map.groupBy(await admin.listPartitionReassignments(), ({ topic }) => topic)
  const kept: string[] = []
  for (const [topic, entries] of await admin.describeTopicConfigs(topics, throttledReplicasKeys)) {
    const lists = listsIn(entries)
    const [leaders, followers] = lists as [Set<string>, Set<string>]
    if (leaders.size + followers.size === 0) continue
    // Only a reassignment throttles some replicas as leaders and different replicas as followers.
    const isOfReassignment =
      lists.every(listed => listed.size > 0 && !listed.has('*')) && leaders.isDisjointFrom(followers)
    const moves = (running.get(topic) ?? []).map(moveOf)
    const rest = lists.map((listed, side) =>
      isOfReassignment ? new Set<string>() : listed.difference(pairsOf(moves, side)),
    )
    await writeLists(admin, topic, lists, rest)
    if (rest.some(listed => listed.size > 0)) kept.push(topic)
  }
  return kept
}

export function moveOf({ topic, partition, replicas, adding }: OngoingReassignment): Move {
  return { topic, partition, from: replicas.filter(id => !adding.includes(id)), to: replicas }
}

function pairsOf(moves: readonly Move[], side: number): Set<string> {
  return new Set(moves.flatMap(move => sides[side]!(move).map(id => `${move.partition}:${id}`)))
}

/** Returns the throttled replicas of a topic, for each side. */
function listsIn(entries: readonly { name: string; value: string | null }[]): Set<string>[] {
  return throttledReplicasKeys.map(
    key => new Set(splitList(entries.find(({ name }) => name === key)?.value ?? null)),
  )
}

/** Does not wait until the brokers report the change, because partitions often leave a broker that is slow. */
function writeLists(admin: Admin, topic: string, before: Set<string>[], after: Set<string>[]): Promise<void> {
  const changes = throttledReplicasKeys.flatMap((key, side) =>
    after[side]!.size === before[side]!.size ? [] : [[key, [...after[side]!].join() || null] as const],
  )
  return admin.alterConfigs({ type: 'topic', name: topic }, Object.fromEntries(changes), {
    awaitsBrokers: false,
  })
}
