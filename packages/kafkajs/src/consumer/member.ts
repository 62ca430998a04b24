import {
  Admin,
  type BatchAttempt,
  type Cluster,
  type ConsumerEvent,
  GroupConsumer,
  type PartitionOffset,
  type ReceivedRecord,
  type TopicPartition,
} from '@vivarium/kafka-client'
import { availableOffsets, partitionKey } from '@vivarium/kafka-client/internal'
import type { Connection } from '../client/connection.ts'
import { earliest } from '../common/checks.ts'
import type { ConsumerConfig, ConsumerRunConfig } from '../types/consumer.ts'
import type { PausedTopic } from '../types/helpers.ts'
import { assignorsOf } from './assigners.ts'
import { Commits, type Progress } from './commits.ts'
import type { GroupOptions } from './consumer-options.ts'
import { Delivery, type Host } from './delivery.ts'
import { GroupReporter } from './group-reporter.ts'
import type { Pauses } from './pauses.ts'

/** The settings and wishes of one call of `run`, which outlast crashes. */
export interface Plan {
  readonly consumerConfig: ConsumerConfig
  readonly groupOptions: GroupOptions
  readonly runConfig: ConsumerRunConfig
  /** The subscribed topics, each with its start. */
  readonly topics: ReadonlyMap<string, 'earliest' | 'latest'>
  readonly pauses: Pauses
  /** Seeks that wait for their partition, for its handler, or for the offset at one of its ends. */
  readonly seeks: Map<string, PartitionOffset>
  /** Reaches the member that is running when it is called, which may be a later one. */
  setPaused(topics: readonly PausedTopic[], isPaused: boolean): void
}

/** Time for which a rebalance lets handlers finish before their `heartbeat` rejects. */
const rebalanceGraceMs = 5_000

/** A member of the group, from its start until it stops or crashes. */
export class Member implements Host {
  readonly connection: Connection
  readonly config: ConsumerRunConfig
  readonly commits: Commits
  /** Resolves to the error with which it has crashed, or to null, once it has left the group. */
  readonly ended: Promise<Error | null>
  /** The partitions of the last rebalance. */
  assignment: readonly TopicPartition[] = []
  isRunning = true
  readonly #cluster: Cluster
  readonly #plan: Plan
  readonly #consumer: GroupConsumer
  readonly #reporter: GroupReporter
  readonly #onJoined: () => void
  readonly #lookups = new WeakSet<PartitionOffset>()
  #failure: Error | null = null

  constructor(connection: Connection, cluster: Cluster, plan: Plan, onJoined: () => void) {
    const topics = [...plan.topics.keys()]
    this.connection = connection
    this.config = plan.runConfig
    this.#cluster = cluster
    this.#plan = plan
    this.#onJoined = onJoined
    this.#consumer = new GroupConsumer(cluster, {
      ...plan.groupOptions,
      topics,
      startAtByTopic: new Map(plan.topics),
      assignors: assignorsOf(plan.consumerConfig, cluster, connection.logger),
      onAssigned: partitions => this.#assigned(partitions),
      onRevoked: () => this.#revoked(),
      onLost: () => this.commits.reset(),
      endsAtRefusal: true,
      onEvent: event => this.#handle(event),
      onLateStart: (partition, offset) => this.#commitLateStart(partition, offset),
    })
    this.commits = new Commits(connection, this.#consumer, plan.runConfig)
    const isIdle = () => this.assignment.every(partition => plan.pauses.has(partition))
    this.#reporter = new GroupReporter(
      connection,
      cluster,
      topics,
      isIdle,
      Math.max(plan.groupOptions.fetchMaxWaitMs, 100),
    )
    this.ended = this.#run()
  }

  async #run(): Promise<Error | null> {
    const { onTransactionalCommit } = this.connection.context
    const markCommitted = (groupId: string, offsets: readonly PartitionOffset[]) => {
      if (groupId === this.#plan.groupOptions.groupId) this.commits.markCommitted(offsets)
    }
    onTransactionalCommit.add(markCommitted)
    const concurrency = this.config.partitionsConsumedConcurrently ?? 1
    await this.#consumer
      .eachBatch((records, attempt) => this.#process(records, attempt), { concurrency, retries: 0 })
      .catch(this.#fail)
    await this.#consumer.close()
    onTransactionalCommit.delete(markCommitted)
    this.#reporter.close()
    return this.#failure
  }

  /** Lets the handlers finish their current calls, commits, and leaves the group. */
  stop(): void {
    this.isRunning = false
    // `ended` waits for it.
    this.#consumer.close().catch(() => {})
  }

  readonly #fail = (error: unknown): void => {
    this.#failure ??= this.connection.errorOf(error)
    this.stop()
  }

  async #process(records: readonly ReceivedRecord[], attempt: BatchAttempt): Promise<void> {
    const first = records[0]!
    const progress = this.commits.get(first)
    if (progress === undefined) return attempt.stopAt(first.offset)
    const delivery = new Delivery(this, progress, records, attempt)
    progress.isBusy = true
    await delivery.run().catch(this.#fail)
    progress.isBusy = false
    const { next } = delivery
    attempt.stopAt(next)
    if (!progress.isGone && !this.isStale(progress) && (next < first.offset || next > attempt.nextOffset))
      this.seek(progress, next)
    else if (this.isStale(progress)) this.steer([progress])
  }

  async #assigned(partitions: readonly TopicPartition[]): Promise<void> {
    const { seeks, topics, groupOptions } = this.#plan
    const committed = await new Admin(this.#cluster).listConsumerGroupOffsets(
      groupOptions.groupId,
      partitions,
      { includeResets: true },
    )
    const before = new Set(this.assignment.map(partitionKey))
    for (const entry of committed)
      if (entry.offset === earliest && !seeks.has(partitionKey(entry)) && !before.has(partitionKey(entry)))
        seeks.set(partitionKey(entry), entry)
    this.assignment = partitions
    this.commits.reset(partitions)
    const hasOffset = new Set(committed.filter(({ offset }) => offset >= 0).map(partitionKey))
    const startsAtEnd = (partition: TopicPartition) =>
      topics.get(partition.topic) === 'latest' &&
      !hasOffset.has(partitionKey(partition)) &&
      !seeks.has(partitionKey(partition))
    // `admin.resetOffsets` stores "earliest" as the committed offset −2. If any partition has that marker, do
    // not commit the offsets at which this consumer starts, because the commit would overwrite the marker.
    const isReset = committed.some(({ offset }) => offset === earliest)
    if (!isReset && partitions.some(startsAtEnd)) this.commits.commitStarts()
    this.steer()
    this.#reporter.assigned(partitions)
    this.#onJoined()
  }

  async #revoked(): Promise<void> {
    await this.commits.autoCommit().catch(this.#fail)
    this.commits.reset()
  }

  #handle(event: ConsumerEvent): void {
    const progress = event.type === 'skipped' ? this.commits.get(event) : undefined
    if (event.type === 'skipped' && progress !== undefined && !this.isStale(progress))
      this.#resolveAndCommit(progress, event.nextOffset)
    this.#reporter.report(event)
  }

  /** Completes `commitStarts`, which had to omit the partitions without a leader. */
  #commitLateStart(partition: TopicPartition, offset: number): void {
    const progress = this.commits.get(partition)
    if (progress === undefined || progress.committed !== null || this.isStale(progress)) return
    if (this.#plan.topics.get(partition.topic) === 'latest') this.#resolveAndCommit(progress, offset)
  }

  #resolveAndCommit(progress: Progress, offset: number): void {
    this.commits.resolve(progress, offset, 0)
    this.commits.autoCommit().catch(this.#fail)
  }

  /** Applies the program's pauses and seeks to some partitions, or to all. */
  steer(partitions: readonly TopicPartition[] = this.commits.all): void {
    const { seeks, pauses } = this.#plan
    for (const partition of partitions) {
      const progress = this.commits.get(partition)
      if (progress === undefined) continue
      const seek = seeks.get(partitionKey(progress))
      const isUnknown = seek !== undefined && seek.offset < 0
      if (isUnknown || pauses.has(progress)) this.#consumer.pause([progress])
      else this.#consumer.resume([progress])
      if (isUnknown) this.#lookUp(seek).catch(this.#fail)
      else if (seek !== undefined && !progress.isBusy) {
        seeks.delete(partitionKey(progress))
        this.#consumer.seek(seek)
        this.#resolveAndCommit(progress, seek.offset)
      }
    }
  }

  /** Replaces a seek to one end of a partition with one to that offset. */
  async #lookUp(seek: PartitionOffset): Promise<void> {
    if (this.#lookups.has(seek)) return
    this.#lookups.add(seek)
    const { seeks, groupOptions } = this.#plan
    const { topic, partition } = seek
    const { isReadCommitted } = groupOptions
    const at = seek.offset === earliest ? 'earliest' : 'latest'
    const isWanted = () => this.isRunning && seeks.get(partitionKey(seek)) === seek
    // A partition may lack a leader for any length of time, and the other partitions are read meanwhile.
    for (let isFirst = true; isWanted(); isFirst = false) {
      const { offsets, failures } = await availableOffsets(this.#cluster, [seek], at, { isReadCommitted })
      if (!isWanted()) return
      if (offsets.length > 0) return this.seek(seek, offsets[0]!.offset)
      if (isFirst)
        this.connection.logger.warn('The seek waits until its partition has a leader', {
          topic,
          partition,
          error: failures[0]?.error.message,
        })
    }
  }

  seek({ topic, partition }: TopicPartition, offset: number): void {
    this.#plan.seeks.set(partitionKey({ topic, partition }), { topic, partition, offset })
    this.steer([{ topic, partition }])
  }

  isStale(progress: Progress): boolean {
    return this.#plan.seeks.size > 0 && this.#plan.seeks.has(partitionKey(progress))
  }

  isPaused(progress: Progress): boolean {
    return this.#plan.pauses.has(progress)
  }

  pause({ topic, partition }: Progress): () => void {
    const topics = [{ topic, partitions: [partition] }]
    this.#plan.setPaused(topics, true)
    return () => this.#plan.setPaused(topics, false)
  }

  get isRebalanceOverdue(): boolean {
    const { rebalancingSinceMs } = this.#reporter
    const graceMs = Math.min(rebalanceGraceMs, this.#plan.groupOptions.rebalanceTimeoutMs / 2)
    return rebalancingSinceMs !== null && Date.now() - rebalancingSinceMs > graceMs
  }
}
