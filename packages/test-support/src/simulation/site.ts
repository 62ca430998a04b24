import type { KafkaBroker } from '@vivarium/broker'
import type { World } from '@vivarium/simulator'
import { clusterOf, type SimulatedCluster } from './cluster.ts'
import { type Fault, faults, healNetwork } from './faults.ts'

/** After the last fault, all programs must have finished their work within this time. */
export const recoveryMs = 60_000
const replicas = 2
const unknownTopicMs = 500
/**
 * The time that a group member needs, after a network partition has healed, to learn that its partitions were
 * reassigned. It covers one heartbeat and a new connection.
 */
const newsMs = 500

/** Small limits, so that a run needs little virtual time. */
const limits = {
  'default.replication.factor': replicas,
  'min.insync.replicas': 1,
  'offsets.topic.replication.factor': replicas,
  'transaction.state.log.replication.factor': replicas,
  'transaction.state.log.min.isr': 1,
  'transaction.state.log.num.partitions': 1,
  'transaction.abort.timed.out.transaction.cleanup.interval.ms': 1_000,
  'group.min.session.timeout.ms': 1_000,
  'group.consumer.min.session.timeout.ms': 1_000,
  'group.consumer.session.timeout.ms': 2_000,
  'group.consumer.min.heartbeat.interval.ms': 100,
  'group.consumer.heartbeat.interval.ms': 300,
  'group.initial.rebalance.delay.ms': 50,
  'share.coordinator.state.topic.num.partitions': 1,
  'share.coordinator.state.topic.min.isr': 1,
  'group.share.record.lock.duration.ms': 5_000,
  'group.share.min.record.lock.duration.ms': 5_000,
  'log.segment.bytes': 1_000_000,
}

/** Settings with which brokers notice within seconds what has expired after `World.skipCalendar`. */
export const promptExpiry = {
  'offsets.retention.check.interval.ms': 2_000,
  'producer.id.expiration.check.interval.ms': 2_000,
  'transaction.remove.expired.transaction.cleanup.interval.ms': 2_000,
  'log.initial.task.delay.ms': 2_000,
}

/** Even in a crash loop, starting brokers report existing topics as unknown for no longer than this. */
const maxDenyingMs = 3_000

/** The environment of the programs: brokers, topics, virtual time, and a list of all events. */
export class BrokerSite {
  readonly world: World
  readonly cluster: SimulatedCluster
  /** Number of admin requests in flight. */
  requests = 0
  /** Names of the faults and other events that occurred, so that a test can check that all kinds do. */
  readonly events = new Set<string>()
  /** All behaviour that a user would call a bug in the library. */
  readonly problems: string[] = []
  /** Time at which all faults had ended. After that, handlers no longer hang. */
  recoveredMs = Number.POSITIVE_INFINITY
  readonly #topics: readonly string[]
  readonly #history: string[] = []
  /** When starting brokers began to deny topics; null once a broker knows the cluster again. */
  #denyingSinceMs: number | null = null
  readonly #troubles: { fromMs: number; toMs: number }[] = []

  constructor(world: World, topics: readonly string[], settings: Readonly<Record<string, number>> = {}) {
    this.#topics = topics
    this.world = world
    this.cluster = clusterOf(replicas, world, { settings: { ...limits, ...settings } })
    for (const host of this.cluster.brokers) host.onCreated = broker => this.#answerEarly(broker)
  }

  /**
   * Makes a starting broker behave like Apache's brokers, which wrongly report existing topics as unknown
   * until they have received the metadata. Vivarium's brokers normally hold client requests until they know
   * all topics. The broker gives the wrong responses only briefly, and stops before a client would conclude
   * that the topic is really missing.
   */
  #answerEarly({ earlyRequests, metadata }: Pick<KafkaBroker, 'earlyRequests' | 'metadata'>): void {
    // Apache's controller announces the brokers before the topics, whereas ours announces both at once.
    // Clients ignore a response that names no broker.
    const all = this.cluster.brokers.map(({ id, host }) => ({ id, host, port: 9092, rack: null }))
    const known = metadata.brokers.bind(metadata)
    metadata.brokers = listenerName => (earlyRequests.isClusterKnown ? known(listenerName) : all)
    let untilMs: number | null = null
    const wait = earlyRequests.wait.bind(earlyRequests)
    earlyRequests.wait = sizeBytes => {
      untilMs ??= this.world.nowMs + unknownTopicMs
      this.#denyingSinceMs ??= this.world.nowMs
      const endMs = Math.min(untilMs, this.#denyingSinceMs + maxDenyingMs)
      return this.world.nowMs < endMs ? Promise.resolve() : wait(sizeBytes)
    }
    const onMetadataUpdate = earlyRequests.onMetadataUpdate.bind(earlyRequests)
    earlyRequests.onMetadataUpdate = request => {
      onMetadataUpdate(request)
      if (earlyRequests.isClusterKnown) this.#denyingSinceMs = null
    }
  }

  /** Records an event. */
  note(name: string, detail = ''): void {
    this.events.add(name)
    this.#history.push(`${this.world.nowMs.toFixed()} ms: ${name}${detail}`)
  }

  /** Records that something has failed. Its effects last until `recover`. */
  trouble(name: string, detail = ''): void {
    this.note(name, detail)
    this.#troubles.push({ fromMs: this.world.nowMs, toMs: Number.POSITIVE_INFINITY })
  }

  /**
   * Records a failure that is already over. Because of this failure, the records that were handled between
   * `fromMs` and now may be handled a second time.
   */
  mishap(name: string, fromMs: number): void {
    this.note(name)
    this.#troubles.push({ fromMs, toMs: this.world.nowMs })
  }

  /** Ends all faults. */
  heal(): void {
    healNetwork(this.world)
    this.world.network.inTransit = null
    for (const broker of this.cluster.brokers) if (!broker.isUp) broker.boot()
  }

  /** Ends all faults, and waits until all replicas are in sync. */
  async recover(): Promise<void> {
    this.heal()
    const offsetsEnd = this.#offsetsLog?.logEndOffset ?? 0
    await this.world.until('all replicas are in sync', recoveryMs, () => {
      for (const broker of this.cluster.brokers) if (!broker.isUp) broker.boot()
      return this.#isWhole() && this.#areCommitsReplicated(offsetsEnd)
    })
    this.note('recovered')
    this.recoveredMs = this.world.nowMs
    for (const trouble of this.#troubles) trouble.toMs = Math.min(trouble.toMs, this.world.nowMs + newsMs)
  }

  get isRecovered(): boolean {
    return this.recoveredMs < Number.POSITIVE_INFINITY
  }

  /** Whether any fault had an effect between two moments. */
  hadTrouble(fromMs: number, toMs: number): boolean {
    return this.#troubles.some(trouble => trouble.fromMs <= toMs && trouble.toMs >= fromMs)
  }

  partitionsOf(topic: string): number {
    const counts = this.cluster.brokers.map(
      ({ broker }) => broker?.metadata.topic(topic)?.partitions.size ?? 0,
    )
    return Math.max(...counts)
  }

  /** Whether all brokers serve and have every partition in sync, and nothing is about to change. */
  #isWhole(): boolean {
    const { brokers } = this.cluster
    return (
      this.requests === 0 &&
      brokers.every(({ broker, isServing }) => {
        if (!isServing || broker!.metadata.liveBrokers().length < brokers.length) return false
        return this.#topics.every(topic => {
          const partitions = [...(broker!.metadata.topic(topic)?.partitions.values() ?? [])]
          const isInSync = partitions.every(({ leader, isr }) => leader >= 0 && isr.length === replicas)
          return partitions.length > 0 && partitions.length === this.partitionsOf(topic) && isInSync
        })
      })
    )
  }

  /** The leader's log of the committed offsets. */
  get #offsetsLog() {
    const replicas = this.cluster.brokers.map(({ broker }) =>
      broker?.replicas.partition('__consumer_offsets', 0),
    )
    return replicas.find(replica => replica?.isLeader)?.log
  }

  /**
   * An ISR can still name a follower that has stopped fetching. Commits then wait for it, and the heartbeats of their
   * members wait behind them.
   */
  #areCommitsReplicated(end: number): boolean {
    const log = this.#offsetsLog
    return log === undefined || log.highWatermark >= Math.min(end, log.logEndOffset)
  }

  /** Prints the logs of the brokers and all events. */
  tell(): void {
    for (const { id, log } of this.cluster.brokers) console.error(`---- broker ${id}\n${log}`)
    console.error(['---- events', ...this.#history, '---- problems', ...this.problems].join('\n'))
  }
}

function hitAnyBroker({ world, cluster }: BrokerSite, fault: Fault): void {
  faults[fault]({ world, victim: world.chance.pick(cluster.brokers), servers: cluster.brokers })
}

/** The faults of the brokers that programs must survive, by name. */
export const brokerFaults: Readonly<Record<string, (scene: { readonly site: BrokerSite }) => void>> = {
  'broker killed': ({ site }) => hitAnyBroker(site, 'kill'),
  'broker shut down': ({ site }) => hitAnyBroker(site, 'shutdown'),
  'all brokers killed': ({ site: { world, cluster } }) =>
    faults['kill of all']({ world, victim: cluster.brokers[0]!, servers: cluster.brokers }),
}
