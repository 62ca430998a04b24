import {
  askRebalancer,
  keptTopicWarnings,
  liftThrottle,
  moveOf,
  OwnThrottle,
  planReplication,
  Refusal,
  type SavedThrottle,
  startReassignment,
  surveyBrokers,
} from '@vivarium/jobs/internal'
import { Admin, type Cluster, KafkaError, type TopicInfo, type TopicPartition } from '@vivarium/kafka-client'
import { ReplicationThrottles } from '@vivarium/kafka-client/internal'
import { partitionName } from '@vivarium/kafka-protocol/internal'
import { background, type Clock, type Log, Semaphore, silentLog, sleep } from '@vivarium/platform'
import { nullOnFailure, reportIfBug } from '@vivarium/platform/internal/base'
import type {
  DrainState,
  MovePlan,
  NewMoves,
  PlanQuery,
  RebalanceStatus,
  RunningMoves,
} from '../../api/moves.ts'
import { readable } from '../brokers/broker-pings.ts'
import { RequestError } from '../http.ts'
import { offsetsByKey } from '../topics/partition-offsets.ts'
import { manyTopics } from '../topics/topics.ts'
import { type PartitionLoad, planBalance, planEmptying, planOf, withDrained } from './plan.ts'
import { cancelRebalance, rebalanceStatus } from './rebalancer.ts'
import type { ThrottleFile } from './throttle-file.ts'

/** Traffic is averaged over this period. */
const trafficMs = 3_600_000
const watchEveryMs = 2_000

/**
 * Plans, starts and cancels reassignments. When they have ended, it removes the throttle that it has set
 * itself, also after a restart. Showing them changes nothing.
 */
export class Moves {
  readonly #cluster: Cluster
  readonly #admin: Admin
  readonly #throttles: ReplicationThrottles
  readonly #clock: Clock
  readonly #manyTopics: number
  readonly #ownThrottle: OwnThrottle
  readonly #file: ThrottleFile | undefined
  readonly #log: Log
  /** Lets one change of the throttle run at a time. */
  readonly #changes = new Semaphore(1)
  readonly #warnings = new Set<string>()
  #isWatching = false
  #isClosed = false

  constructor(
    cluster: Cluster,
    clock: Clock,
    options: { manyTopics?: number; log?: Log; file?: ThrottleFile } = {},
  ) {
    this.#cluster = cluster
    this.#admin = new Admin(cluster)
    this.#throttles = new ReplicationThrottles(this.#admin)
    this.#clock = clock
    this.#manyTopics = options.manyTopics ?? manyTopics
    this.#ownThrottle = new OwnThrottle(cluster, throttle => this.#save(throttle))
    this.#file = options.file
    this.#log = options.log ?? silentLog
  }

  /** Takes over the throttle that this dashboard had set when it stopped. Waits for the brokers if necessary. */
  async resume(): Promise<void> {
    const saved = await this.#file?.read()
    if (saved == null) return
    await this.#change(async () => {
      while (!this.#isClosed && (await this.#cluster.refresh([]).catch(nullOnFailure)) === null)
        await sleep(this.#clock, watchEveryMs)
      if (saved.clusterId === this.#cluster.clusterId) this.#ownThrottle.adopt(saved)
    })
  }

  async #save(throttle: SavedThrottle | null): Promise<void> {
    await this.#file
      ?.write(this.#cluster.clusterId, throttle)
      .catch((error: Error) =>
        this.#warnOnce(
          `The replication throttle would outlive a restart of the dashboard: ${error.message}. Fix: set tokenFile to a file in a writable directory`,
        ),
      )
  }

  async plan({ goal, broker, topic, replicas }: PlanQuery): Promise<MovePlan> {
    if (goal === 'replication') {
      const { planner, partitions, targets } = await planReplication(this.#cluster, [topic!], {
        factor: replicas!,
      })
      return planOf(planner, partitions, targets)
    }
    const topics = await this.#cluster.refresh(null)
    const { targets, drained, sizes } = await surveyBrokers(this.#cluster)
    const hasTraffic = goal === 'traffic' || topics.length <= this.#manyTopics
    const partitions = await this.#measure(topics, sizes, hasTraffic)
    if (goal !== 'empty') return withDrained(planBalance(partitions, targets, goal), partitions, drained)
    const isKnown = partitions.some(({ replicas }) => replicas.includes(broker!))
    const drain = await this.#drainState(broker!)
    if (!isKnown && !drain.isDrained && !this.#cluster.brokers.has(broker!))
      throw new RequestError(404, `there is no broker ${broker}: it is not running and has no replicas`)
    return { ...withDrained(planEmptying(partitions, targets, broker!), partitions, drained), drain }
  }

  async #drainState(broker: number): Promise<DrainState> {
    const status = await rebalanceStatus(this.#cluster)
    if (status === null)
      return {
        isDrained: false,
        obstacle: 'The controller is Apache Kafka’s, or the dashboard lacks the ACL Alter on the cluster',
        warnings: [],
      }
    const obstacle = await askRebalancer(this.#cluster, {
      action: 'start',
      brokers: [broker],
      validateOnly: true,
    }).then(
      () => null,
      error => {
        if (error instanceof Refusal || error instanceof KafkaError) return error.message
        throw error
      },
    )
    const warnings = await keptTopicWarnings(this.#cluster, [...status.drained, broker])
    return { isDrained: status.drained.includes(broker), obstacle, warnings }
  }

  /** Has the controller move all replicas off a broker, and place no new ones on it. */
  async drain(broker: number, limit: number | null): Promise<void> {
    await askRebalancer(this.#cluster, { action: 'start', brokers: [broker], throttle: limit ?? 0 })
  }

  async undrain(broker: number): Promise<void> {
    await askRebalancer(this.#cluster, { action: 'undrain', brokers: [broker] })
  }

  start({ moves, limit }: NewMoves): Promise<void> {
    const throttle = limit === null ? null : { own: this.#ownThrottle, bytesPerSecond: limit }
    return this.#change(() => startReassignment(this.#cluster, moves, throttle))
  }

  async progress(): Promise<RunningMoves> {
    const [moves, limit] = await Promise.all([
      this.#admin.listPartitionReassignments(),
      this.#throttles.rate(this.#cluster.brokers.keys()),
    ])
    const sizes = await this.#sizesOf(new Set(moves.flatMap(({ replicas }) => replicas)), moves)
    return {
      limit,
      moves: moves.map(({ topic, partition, replicas, adding, removing }) => {
        const sizeOn = (id: number) => sizes.get(`${id} ${topic} ${partition}`) ?? null
        const complete = replicas.filter(id => !adding.includes(id)).map(sizeOn)
        const full = complete.every(size => size === null)
          ? null
          : Math.max(...complete.map(size => size ?? 0))
        const copied = adding.reduce((sum, id) => sum + (sizeOn(id) ?? 0), 0)
        const total = full === null ? null : full * adding.length
        return {
          topic,
          partition,
          adding,
          removing,
          copiedBytes: total === null ? null : Math.min(copied, total),
          totalBytes: total,
        }
      }),
    }
  }

  rebalance(): Promise<RebalanceStatus | null> {
    return rebalanceStatus(this.#cluster)
  }

  /** Changes the throttle of the reassignments in progress; null removes it. */
  limit(limit: number | null): Promise<void> {
    return this.#change(async () => {
      if (limit === null) {
        await this.#removeOwnThrottle()
        for (const topic of await liftThrottle(this.#cluster))
          this.#warnOnce(
            `Topic ${topic} keeps its throttled replicas, which may have been set by hand. Fix: delete its replication.throttled configs if they are not needed`,
          )
        return
      }
      const moves = await this.#admin.listPartitionReassignments()
      if (moves.length === 0) throw new RequestError(409, 'no reassignment is in progress')
      await this.#ownThrottle.set(moves.map(moveOf), limit)
    })
  }

  /** Cancels the reassignments in progress, so that the partitions keep their original replicas. */
  async cancel(): Promise<void> {
    // If a rebalance is running, cancel the rebalance itself. If only its reassignments were cancelled, the
    // controller would start them again.
    if ((await rebalanceStatus(this.#cluster))?.isRunning) await cancelRebalance(this.#cluster)
    else {
      const moves = await this.#admin.listPartitionReassignments()
      await this.#admin.alterPartitionReassignments(
        moves.map(({ topic, partition }) => ({ topic, partition, replicas: null })),
      )
    }
    await this.#change(() => this.#removeOwnThrottle())
  }

  /** Even a change that fails may have set a part of the throttle. */
  #change(work: () => Promise<void>): Promise<void> {
    return this.#changes.run(work).finally(() => this.#watch())
  }

  async #removeOwnThrottle(): Promise<void> {
    for (const warning of await this.#ownThrottle.remove()) this.#warnOnce(warning)
  }

  #warnOnce(warning: string): void {
    if (!this.#warnings.has(warning)) this.#log.warn(warning)
    this.#warnings.add(warning)
  }

  /**
   * Removes this dashboard's throttle once all reassignments have ended, and retries for brokers that are down.
   * The throttle would otherwise slow down replicas that catch up after a restart.
   */
  #watch(): void {
    if (this.#isWatching) return
    this.#isWatching = true
    const removeIfIdle = async () => {
      if ((await this.#admin.listPartitionReassignments()).length === 0) await this.#removeOwnThrottle()
    }
    const watch = async () => {
      while (this.#ownThrottle.isSet && !this.#isClosed) {
        await sleep(this.#clock, watchEveryMs)
        if (this.#isClosed) break
        await this.#changes.run(removeIfIdle).catch((error: Error) => {
          reportIfBug(error)
          this.#warnOnce(`Cannot remove the replication throttle yet: ${error.message}`)
        })
      }
      this.#warnings.clear()
      this.#isWatching = false
    }
    background(watch(), reportIfBug)
  }

  async #measure(
    topics: readonly TopicInfo[],
    sizes: ReadonlyMap<string, number>,
    hasTraffic: boolean,
  ): Promise<PartitionLoad[]> {
    const all = topics.flatMap(({ name: topic, partitions }) =>
      partitions.map(({ replicas }, partition) => ({ topic, partition, replicas })),
    )
    const bytesOf = (partition: TopicPartition) => sizes.get(partitionName(partition)) ?? 0
    if (!hasTraffic)
      return all.map(partition => ({ ...partition, bytes: bytesOf(partition), bytesPerSecond: null }))
    // Skip empty partitions: they have no traffic, so their leaders need not look up offsets.
    const written = all.filter(partition => bytesOf(partition) > 0)
    const led = await readable(this.#cluster, written)
    const offsets = (at: 'earliest' | 'latest' | number) => offsetsByKey(this.#cluster, led, at)
    const [starts, ends, hourAgo] = await Promise.all([
      offsets('earliest'),
      offsets('latest'),
      offsets(this.#clock.wallMs() - trafficMs),
    ])
    return all.map(partition => {
      const name = `${partition.topic} ${partition.partition}`
      const bytes = bytesOf(partition)
      const [start = 0, end = 0] = [starts.get(name), ends.get(name)]
      const records = Math.max(0, end - Math.max(start, hourAgo.get(name) ?? end))
      const recordBytes = end > start ? bytes / (end - start) : 0
      return { ...partition, bytes, bytesPerSecond: (records * recordBytes * 1000) / trafficMs }
    })
  }

  /** Bytes of replicas by `broker topic partition`. Brokers that are down are left out. */
  async #sizesOf(
    brokers: Iterable<number>,
    partitions: readonly TopicPartition[],
  ): Promise<Map<string, number>> {
    const sizes = new Map<string, number>()
    await Promise.all(
      [...brokers].map(async id => {
        const directories = await this.#admin.describeLogDirs(id, partitions).catch(nullOnFailure)
        for (const { replicas } of directories ?? [])
          for (const { topic, partition, sizeBytes } of replicas)
            sizes.set(`${id} ${topic} ${partition}`, sizeBytes)
      }),
    )
    return sizes
  }

  close(): void {
    this.#isClosed = true
    if (this.#ownThrottle.isSet)
      this.#log.warn(
        'The dashboard stops while its replication throttle is set. The throttle stays until the dashboard runs again',
      )
  }
}
