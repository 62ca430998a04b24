/**
 * Ends the transactions that were open in a topic when it was deleted, once that topic is undeleted.
 *
 * A transaction coordinator cannot write markers to a deleted topic, and it must not wait for an undelete that may
 * never come. Without its marker, the transaction would block `read_committed` consumers after the undelete, or
 * share the outcome of the producer's next transaction. So the outcome takes a detour through ZooKeeper:
 *
 * 1. Before the coordinator skips a deleted topic, or sends the marker to a new topic of the same name, it saves
 *    the outcome under `/admin/kept_transactions/<topic id>`.
 * 2. A broker reads the outcomes of a topic before it opens a log of that topic.
 * 3. Each new leader appends the missing markers before it accepts a record.
 *
 * Invariants:
 * - An outcome is saved only while the topic is kept, so the outcomes are complete when the topic is undeleted.
 * - For each deletion and producer, the first outcome wins. Later transactions cannot have written to the kept logs.
 * - An outcome applies only to records from leader epochs up to the deletion, and an undeleted topic continues
 *   with higher epochs. So step 3 can be repeated by any number of leaders.
 */
import { background, type Log } from '@vivarium/platform'
import { getOrInsert } from '@vivarium/platform/internal/base'
import { topicsOf } from '../coordination/topic-partitions.ts'
import {
  type KeptTopic,
  type KeptTransaction,
  keptTopicPath,
  keptTransactionsPath,
  readKeptTransaction,
} from '../metadata/kept-topic-znode.ts'
import { childPaths, readChildren } from '../metadata/many-znodes.ts'
import { isCode, zooKeeperErrorCode } from '../metadata/zookeeper-session.ts'
import type { Partition } from '../replication/partition.ts'
import { markerBatch } from '../transactions/marker-batch.ts'
import type { Transaction } from '../transactions/transaction.ts'
import { retentionMsOf, type UndeleteHost } from './host.ts'
import type { KeptTopicStore } from './kept-topic-store.ts'

/** Allows for different clocks, and for the time that the news of a deletion or an undelete takes to reach a broker. */
const marginMs = 60_000

/** The deletion of a topic that may be kept. */
interface Deletion {
  readonly topic: string
  readonly topicId: string
  readonly deletedMs: number
  /** When this broker last had evidence of the deletion, on the monotonic clock. */
  readonly seenMs: number
  /** The transactions whose outcomes need not be saved any more. */
  readonly handled: WeakSet<Transaction>
}

export class KeptTransactions {
  readonly #broker: UndeleteHost
  readonly #store: KeptTopicStore
  readonly #log: Log
  /** By topic name and topic id. With this cache, the transactions on other topics never wait for ZooKeeper. */
  readonly #deletions = new Map<string, Map<string, Deletion>>()
  /** The broker epoch in which the kept topics were listed. A broker misses deletions while it is not registered. */
  #listedEpoch: number | null = null
  #listing: Promise<void> | null = null
  /** The saved outcomes of undeleted topics, by topic id and producer id. */
  readonly #outcomes = new Map<string, Map<number, KeptTransaction[]>>()

  constructor(broker: UndeleteHost, store: KeptTopicStore, log: Log) {
    this.#broker = broker
    this.#store = store
    this.#log = log
  }

  /** Call before the broker registers. */
  async start(): Promise<void> {
    const { zookeeper, metadata } = this.#broker
    for (const path of await childPaths(zookeeper, keptTransactionsPath))
      await this.load(path.slice(keptTransactionsPath.length + 1))
    if (retentionMsOf(this.#broker) > 0) metadata.onUpdate(() => this.#metadataUpdated())
  }

  // ---- the coordinator's side ----

  #metadataUpdated(): void {
    const { metadata, clock } = this.#broker
    for (const [topic, topicId] of metadata.deletedIds) this.#noteDeletion(topic, topicId, clock.wallMs())
    background(this.#listOncePerEpoch(), error => this.#log.warn('Could not list the kept topics', error))
  }

  async #listOncePerEpoch(): Promise<void> {
    const { epoch } = this.#broker
    if (this.#listedEpoch === epoch) return
    this.#listing ??= this.#store
      .list()
      .then(topics => {
        this.noteListing(topics)
        this.#listedEpoch = epoch
      })
      .finally(() => {
        this.#listing = null
      })
    await this.#listing
  }

  /** Call with all kept topics from time to time, so that the other deletions are forgotten. */
  noteListing(topics: readonly KeptTopic[]): void {
    for (const { name, topicId, deletedMs } of topics) this.#noteDeletion(name, topicId, deletedMs)
    const oldestMs = this.#broker.clock.monotonicMs() - marginMs
    for (const [name, deletions] of this.#deletions) {
      for (const { topicId, seenMs } of deletions.values()) if (seenMs < oldestMs) deletions.delete(topicId)
      if (deletions.size === 0) this.#deletions.delete(name)
    }
  }

  #noteDeletion(topic: string, topicId: string, deletedMs: number): void {
    const deletions = getOrInsert(this.#deletions, topic, () => new Map())
    deletions.set(topicId, {
      topic,
      topicId,
      deletedMs: Math.max(deletedMs, deletions.get(topicId)?.deletedMs ?? 0),
      seenMs: this.#broker.clock.monotonicMs(),
      handled: new WeakSet(),
    })
  }

  /** Whether `save` must succeed before the markers of this ended transaction are sent. */
  mustSave(transaction: Transaction): boolean {
    if (retentionMsOf(this.#broker) === 0) return false
    return this.#listedEpoch !== this.#broker.epoch || this.#unhandledDeletions(transaction).length > 0
  }

  #unhandledDeletions(transaction: Transaction): Deletion[] {
    if (this.#deletions.size === 0) return []
    return topicsOf(transaction.partitions)
      .flatMap(({ name }) => [...(this.#deletions.get(name)?.values() ?? [])])
      .filter(({ topic, topicId }) => this.#broker.metadata.topic(topic)?.topicId !== topicId)
      .filter(
        ({ deletedMs, handled }) =>
          transaction.startedMs <= deletedMs + marginMs && !handled.has(transaction),
      )
  }

  /** Saves the outcome for each kept topic to which the transaction may have written. Rejects if it must be retried. */
  async save(transaction: Transaction): Promise<void> {
    await this.#listOncePerEpoch()
    for (const deletion of this.#unhandledDeletions(transaction)) {
      const kept = await this.#store.find(deletion.topicId)
      if (kept !== null) await this.#saveOutcome(kept, transaction)
      else if (await this.#store.isInUse(deletion.topic, deletion.topicId))
        throw new Error(`the undeleted topic ${deletion.topic} is not in this broker's metadata yet`)
      deletion.handled.add(transaction)
    }
  }

  async #saveOutcome(kept: KeptTopic, transaction: Transaction): Promise<void> {
    const { zookeeper } = this.#broker
    const { producerId, producerEpoch, status } = transaction
    const partitions = topicsOf(transaction.partitions)
      .flatMap(({ name, partitions }) => (name === kept.name ? partitions : []))
      .filter(partition => partition < kept.partitions.length)
      .map(partition => ({ partition, leaderEpoch: kept.partitions[partition]!.leaderEpoch }))
    const outcome: KeptTransaction = {
      version: 1,
      producerId,
      producerEpoch,
      isCommitted: status === 'PrepareCommit',
      partitions,
    }
    const parent = `${keptTransactionsPath}/${kept.topicId}`
    await zookeeper.ensure(parent)
    try {
      await zookeeper.multi([
        { op: 'check', path: keptTopicPath(kept.topicId), version: -1 },
        { op: 'create', path: `${parent}/${kept.deletedMs}-${producerId}`, data: JSON.stringify(outcome) },
      ])
    } catch (error) {
      if (!isCode(error, zooKeeperErrorCode.NODEEXISTS)) throw error
    }
  }

  // ---- the leader's side ----

  /** Reads the saved outcomes of a topic. The caller must have synced with ZooKeeper's leader. */
  async load(topicId: string): Promise<void> {
    const outcomes = await readChildren(
      this.#broker,
      `${keptTransactionsPath}/${topicId}`,
      readKeptTransaction,
    )
    if (outcomes.length > 0)
      this.#outcomes.set(
        topicId,
        Map.groupBy(outcomes, ({ producerId }) => producerId),
      )
  }

  /** Call when this broker has become the leader of a partition. The markers get their offsets synchronously. */
  writeMissedMarkers(partition: Partition): void {
    const { log, leaderEpoch } = partition
    const { clock } = this.#broker
    const outcomes = this.#outcomes.get(log.topicId ?? '')
    if (outcomes === undefined) return
    for (const { id, epoch, transactionStart, lastOffset, coordinatorEpoch } of log.producers.active()) {
      if (transactionStart < 0) continue
      const outcome = firstOutcomeSince(
        outcomes.get(id) ?? [],
        partition.partition,
        log.leaderEpochs.epochOf(Math.max(lastOffset, log.logStartOffset)),
      )
      if (outcome === undefined) continue
      const marker = {
        producerId: id,
        producerEpoch: Math.max(epoch, outcome.producerEpoch),
        coordinatorEpoch: Math.max(0, coordinatorEpoch),
        transactionResult: outcome.isCommitted,
      }
      log.appendAsLeader(markerBatch(marker, clock.wallMs()), leaderEpoch, 'coordinator')
      this.#log.info(
        `${outcome.isCommitted ? 'Committed' : 'Aborted'} the transaction of producer ${id} in ${log.name}, which ended while the topic was deleted`,
      )
    }
    const announced = log.written().then(() => {
      partition.advance(clock.monotonicMs())
      partition.wake()
    })
    background(announced, error =>
      this.#log.warn(`Could not write transaction markers to ${log.name}`, error),
    )
  }
}

/** Among a producer's outcomes, finds the outcome of the transaction whose last batch has the given leader epoch. */
function firstOutcomeSince(
  outcomes: readonly KeptTransaction[],
  index: number,
  batchEpoch: number,
): KeptTransaction | undefined {
  if (batchEpoch < 0) return undefined
  const epochOf = ({ partitions }: KeptTransaction) =>
    partitions.find(({ partition }) => partition === index)?.leaderEpoch ?? -1
  return outcomes.filter(outcome => epochOf(outcome) >= batchEpoch).sort((a, b) => epochOf(a) - epochOf(b))[0]
}
