/**
 * Raises the brokers' own topics to three replicas as brokers arrive.
 *
 * A cluster that begins with one broker creates `__consumer_offsets` with one replica. If that stayed so, one
 * lost disk would make every group skip or repeat records, however large the cluster has become. So the
 * controller adds replicas to each of these topics whose replication factor is not set. A drain to fewer than three
 * brokers takes them back. The minimum of in-sync replicas follows by itself (`metadata/min-isr.ts`), unless one is
 * stored, as by older releases. Such a minimum is removed once it no longer fits.
 *
 * Invariants:
 * - Replicas are added only after a broker has arrived, or by a new controller to a topic that has not been
 *   reassigned since the brokers registered, or may have lost its replicas in a drain. An operator who reassigns the partitions in order to remove
 *   brokers is therefore not overruled while those brokers still run.
 * - No replica is moved or removed here, and no leader changes.
 * - The minimum never rises while that would make a partition refuse writes.
 */
import { safeReplication } from '@vivarium/kafka-protocol/internal'
import type { Log, Timer } from '@vivarium/platform'
import { brokersTopics, chosenMinIsr, followsClusterSize } from '../../metadata/internal-topics.ts'
import type { CachedPartition } from '../../metadata/metadata-cache.ts'
import { minIsrKey } from '../../metadata/min-isr.ts'
import { paths } from '../../metadata/zookeeper-layout.ts'
import { BlockedCommits } from './blocked-commits.ts'
import { startIfUnchanged } from './controller-view.ts'
import { ongoingMoves, type RebalanceHost } from './host.ts'
import { Planner } from './planner/index.ts'
import type { Rebalancer } from './rebalancer.ts'

/** Brokers that start together cause only one reassignment. */
const delayMs = 2_000

type Host = RebalanceHost & { readonly epoch: number; readonly rebalancer: Rebalancer }

export class InternalReplicas {
  readonly #broker: Host
  readonly #log: Log
  readonly #blockedCommits: BlockedCommits
  /** For each topic, the live brokers that it has already been offered. */
  readonly #offered = new Map<string, readonly number[]>()
  #timer: Timer | null = null
  #isChecking = false
  #isOutdated = false
  #stopListening: (() => void) | null = null

  constructor(broker: Host) {
    this.#broker = broker
    this.#log = broker.log.named('kafka.controller.InternalReplicas')
    this.#blockedCommits = new BlockedCommits(broker, this.#log)
  }

  start(): void {
    this.#blockedCommits.start()
    this.#stopListening = this.#broker.metadata.onUpdate(() => this.#schedule())
    this.#broker.rebalancer.onUndrain(brokers => this.#schedule(brokers))
  }

  stop(): void {
    this.#blockedCommits.stop()
    this.#stopListening?.()
    this.#stopListening = null
    this.#timer?.cancel()
  }

  get #topics(): string[] {
    const { metadata, settings } = this.#broker
    return [...brokersTopics.keys()].filter(
      topic => metadata.topic(topic) !== null && followsClusterSize(settings, topic),
    )
  }

  /** The brokers in `undrained` count as having just arrived. */
  #schedule(undrained: readonly number[] = []): void {
    const { controller, clock, metadata } = this.#broker
    if (!controller.isActive) return this.#offered.clear()
    // Otherwise the first look at a topic would take the work of the drain for an operator's choice.
    for (const topic of undrained.length > 0 ? this.#topics : [])
      this.#offered.set(topic, this.#offered.get(topic) ?? [])
    for (const [topic, ids] of this.#offered)
      this.#offered.set(
        topic,
        ids.filter(id => metadata.isAlive(id) && !undrained.includes(id)),
      )
    this.#isOutdated = true
    if (this.#timer !== null || this.#isChecking || this.#stopListening === null || this.#topics.length === 0)
      return
    this.#timer = clock.after(delayMs, () => void this.#check())
  }

  async #check(): Promise<void> {
    this.#timer = null
    this.#isChecking = true
    this.#isOutdated = false
    try {
      for (const topic of this.#broker.controller.isActive ? this.#topics : []) {
        if (!(await this.#addReplicas(topic))) this.#isOutdated = true
        await this.#removeStoredMinIsr(topic)
      }
    } catch (error) {
      this.#isOutdated = true
      if (this.#stopListening !== null)
        this.#log.warn('Cannot add replicas to the internal topics yet', error)
    }
    this.#isChecking = false
    if (this.#isOutdated) this.#schedule()
  }

  #partitionsOf(topic: string): (CachedPartition & { partition: number })[] {
    const partitions = this.#broker.metadata.topic(topic)?.partitions ?? []
    return Array.from(partitions, ([partition, state]) => ({ ...state, partition }))
  }

  /** Returns false if it must try again, because a partition has no leader or is being reassigned. */
  async #addReplicas(topic: string): Promise<boolean> {
    const { metadata, controller, rebalancer } = this.#broker
    // A drain that was planned while another broker was down may have left fewer replicas than there is room for.
    const hasDrained = rebalancer.goal.drained.length > 0
    if (!this.#offered.has(topic) && !hasDrained) {
      const passedOver = await this.#passedOver(topic)
      // A drain may have been taken back meanwhile.
      if (!this.#offered.has(topic)) this.#offered.set(topic, passedOver)
    }
    const targets = metadata
      .liveBrokers()
      .filter(({ id }) => !rebalancer.retiredBrokers.includes(id))
      .map(({ id, rack, machine }) => ({ id, rack: rack ?? machine ?? null }))
    const offered = this.#offered.get(topic) ?? []
    if (targets.every(({ id }) => offered.includes(id))) return true
    const isMoving = ongoingMoves(this.#broker)
      .values()
      .some(move => move.topic === topic)
    if (isMoving || rebalancer.goal.state === 'running') return false
    const narrow = this.#partitionsOf(topic).filter(
      ({ replicas }) => replicas.length < safeReplication.factor,
    )
    const loads = narrow
      .filter(({ leader }) => leader >= 0)
      .map(({ partition, replicas }) => ({ topic, partition, replicas, bytes: 0, bytesPerSecond: null }))
    const { moves } = new Planner(loads, targets).replicate(safeReplication.factor)
    if (moves.length > 0) this.#log.info(`Adding replicas to ${topic}, because there are more brokers`)
    let isDone = loads.length === narrow.length
    for (const move of moves) if (!(await startIfUnchanged(controller, move))) isDone = false
    if (isDone)
      this.#offered.set(
        topic,
        targets.map(({ id }) => id),
      )
    return isDone
  }

  /** The brokers that were already running when the whole topic was last reassigned, with them or without. */
  async #passedOver(topic: string): Promise<number[]> {
    const { id, epoch, features, zookeeper } = this.#broker
    const stat = await zookeeper.exists(paths.topic(topic))
    const factors = new Set(this.#partitionsOf(topic).map(({ replicas }) => replicas.length))
    if (stat === null || stat.version === 0 || factors.size > 1) return []
    return [{ id, epoch }, ...features.peers.values()]
      .filter(broker => broker.epoch < Number(stat.mzxid))
      .map(broker => broker.id)
  }

  async #removeStoredMinIsr(topic: string): Promise<void> {
    const { settings, configs, features, rebalancer } = this.#broker
    if (chosenMinIsr(settings, topic) !== null) return
    const partitions = this.#partitionsOf(topic)
    const { factor, minIsr } = safeReplication
    const isSafe = partitions.length > 0 && partitions.every(({ isr }) => isr.length >= factor)
    const isDrained =
      rebalancer.goal.drained.length > 0 && partitions.some(({ replicas }) => replicas.length < factor)
    if (!isSafe && !isDrained) return
    await configs.loadTopic(topic)
    const present = configs.topicTexts(topic).get(minIsrKey)
    // The topics with a setting of their own got its value at their creation, so that 1 is nobody's choice.
    const isTooLow = isSafe && present === '1' && brokersTopics.get(topic)!.minIsrKey !== undefined
    const isTooHigh = isDrained && present === String(minIsr)
    if (!isTooHigh && !(isTooLow && features.derivesMinIsr)) return
    const { [minIsrKey]: _, ...others } = await configs.read('topics', topic)
    await configs.write('topics', topic, others)
    this.#log.info(`${topic} no longer has ${minIsrKey}=${present}, so its minimum follows its replicas`)
  }
}
