/**
 * When a topic is undeleted, this module ends the transactions that were open in the topic at the time of its
 * deletion.
 *
 * A transaction coordinator cannot write markers to a deleted topic, and it must not wait for an undelete
 * that may never come. Without its marker, the transaction would block `read_committed` consumers after the
 * undelete, or share the outcome of the producer's next transaction. The outcome is therefore passed on
 * through ZooKeeper:
 *
 * 1. Before the coordinator skips a deleted topic, or sends the marker to a new topic of the same name, it
 *    saves the outcome under `/admin/kept_transactions/<topic id>`.
 * 2. A broker reads the outcomes of a topic before it opens a log of that topic.
 * 3. Each new leader appends the missing markers before it accepts a record.
 *
 * Invariants:
 * - An outcome is saved only while the topic is kept, so the outcomes are complete when the topic is
 *   undeleted.
 * - For each deletion and producer, the first outcome wins. Later transactions cannot have written to the
 *   kept logs.
 * - An outcome applies only to records from leader epochs up to the deletion, and an undeleted topic
 *   continues with higher epochs. So step 3 can be repeated by any number of leaders.
 */
import { background, type Log } from '@vivarium/platform'
import { topicsOf } from '../../coordination/topic-partitions.ts'
import {
  type KeptTopic,
  type KeptTransaction,
  keptTopicPath,
  keptTransactionsPath,
  readKeptTransaction,
} from '../../metadata/kept-topic-znode.ts'
import { childPaths, readChildren } from '../../metadata/many-znodes.ts'
import { isCode, zooKeeperErrorCode } from '../../metadata/zookeeper-session.ts'
import type { Partition } from '../../replication/partition.ts'
import { markerBatch } from '../../transactions/marker-batch.ts'
import type { Transaction } from '../../transactions/transaction.ts'
import { retentionMsOf, type UndeleteHost } from './host.ts'
import type { KeptTopicStore } from './kept-topic-store.ts'
import type { Deletion, KnownDeletions } from './known-deletions.ts'

/**
 * The safety margin for comparing a transaction's start time with a topic's deletion time. It covers clock
 * skew, and the delay until a coordinator learns of the deletion.
 */
const marginMs = 60_000

export class KeptTransactions {
  readonly #broker: UndeleteHost
  readonly #store: KeptTopicStore
  readonly #log: Log
  readonly #deletions: KnownDeletions
  /**
   * A transaction may have written to topics that have since been deleted. This map lists, for each ending
   * transaction, the deletions for which `save` has nothing left to do: either the transaction's outcome is
   * stored in ZooKeeper, or the topic can no longer be undeleted.
   */
  readonly #handled = new WeakMap<Transaction, Deletion[]>()
  /** The saved transaction outcomes (commit or abort) for undeleted topics, by topic id and producer id. */
  readonly #outcomes = new Map<string, Map<number, KeptTransaction[]>>()
  /** The partitions that got missed commit markers, with the offset after the last one. */
  readonly #markerEnds = new Map<Partition, number>()

  constructor(broker: UndeleteHost, store: KeptTopicStore, deletions: KnownDeletions, log: Log) {
    this.#deletions = deletions
    this.#broker = broker
    this.#store = store
    this.#log = log
  }

  /** Loads all saved transaction outcomes. Call this before the broker registers. */
  async start(): Promise<void> {
    const { zookeeper } = this.#broker
    for (const path of await childPaths(zookeeper, keptTransactionsPath))
      await this.load(path.slice(keptTransactionsPath.length + 1))
  }

  // ---- the coordinator's side ----

  /** Whether `save` must succeed before the markers of this ended transaction are sent. */
  mustSave(transaction: Transaction): boolean {
    if (retentionMsOf(this.#broker) === 0) return false
    return !this.#deletions.isCurrent || this.#unhandledDeletions(transaction).length > 0
  }

  #unhandledDeletions(transaction: Transaction): Deletion[] {
    if (this.#deletions.isEmpty) return []
    return topicsOf(transaction.partitions)
      .flatMap(({ name }) => this.#deletions.since(name, transaction.startedMs - marginMs))
      .filter(({ topic, topicId }) => this.#broker.metadata.topic(topic)?.topicId !== topicId)
      .filter(deletion => !this.#handled.get(transaction)?.includes(deletion))
  }

  /**
   * Saves whether the transaction committed or aborted, for each deleted topic that can still be undeleted
   * and to which the transaction may have written. If the promise rejects, the caller must retry.
   */
  async save(transaction: Transaction): Promise<void> {
    await this.#deletions.catchUp()
    for (const deletion of this.#unhandledDeletions(transaction)) {
      const kept = await this.#store.find(deletion.topicId)
      if (kept !== null) await this.#saveOutcome(kept, transaction)
      else if (await this.#store.isInUse(deletion.topic, deletion.topicId))
        throw new Error(`the undeleted topic ${deletion.topic} is not in this broker's metadata yet`)
      this.#handled.set(transaction, [...(this.#handled.get(transaction) ?? []), deletion])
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

  /**
   * Loads the saved transaction outcomes of a topic. The caller must have synced with the ZooKeeper leader
   * first.
   */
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

  /** A partition whose missed commit marker is not replicated yet, so that a transaction is visible only in part. */
  get committingPartition(): Partition | undefined {
    this.#forgetReplicated()
    return this.#markerEnds.keys().next().value
  }

  #forgetReplicated(): void {
    for (const [partition, endOffset] of this.#markerEnds)
      if (!partition.isLeader || partition.highWatermark >= endOffset) this.#markerEnds.delete(partition)
  }

  /**
   * Writes the markers of transactions that ended while the topic was deleted. Call this when the broker
   * becomes the partition's leader. The markers are appended synchronously, so they precede any new records.
   */
  writeMissedMarkers(partition: Partition): void {
    const { log, leaderEpoch } = partition
    const { clock } = this.#broker
    const outcomes = this.#outcomes.get(log.topicId ?? '')
    if (outcomes === undefined) return
    this.#forgetReplicated()
    for (const { id, epoch, transactionStart, lastOffset, coordinatorEpoch } of log.producers.active()) {
      if (transactionStart < 0) continue
      // The epoch of deleted records is unknown. Any marker will do for them, because nobody can read them.
      const batchEpoch = lastOffset < log.logStartOffset ? 0 : log.leaderEpochs.epochOf(lastOffset)
      const outcome = firstOutcomeSince(outcomes.get(id) ?? [], partition.partition, batchEpoch)
      if (outcome === undefined) continue
      const marker = {
        producerId: id,
        producerEpoch: Math.max(epoch, outcome.producerEpoch),
        coordinatorEpoch: Math.max(0, coordinatorEpoch),
        transactionResult: outcome.isCommitted,
      }
      log.appendAsLeader(markerBatch(marker, clock.wallMs()), leaderEpoch, 'coordinator')
      if (outcome.isCommitted) this.#markerEnds.set(partition, log.logEndOffset)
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

/**
 * Finds the saved outcome of a transaction that is open in partition `index`, and whose last batch has the
 * leader epoch `batchEpoch`. A topic that was deleted several times can have several outcomes for one
 * producer, so this picks the outcome from the first deletion after that batch.
 */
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
