/**
 * Keeps deleted topics for `vivarium.deleted.topic.retention.ms`, so that an operator can undelete them.
 *
 *     in use ── delete ──► kept ── purge, or the end of the retention ──► purged
 *        ▲                  │
 *        └──── undelete ────┘
 *
 * The controller stores a kept topic in ZooKeeper before it tells any broker of the deletion. Brokers keep
 * the topic's logs, offsets, share-group state and remote segments for as long as ZooKeeper stores the kept
 * topic. An undeleted topic has its former id, and continues with higher leader epochs. The admin client
 * coordinates an undelete, because an undelete has to ask every broker which logs that broker still has
 * (`admin/kept-topics.ts` of the Kafka client).
 *
 * Invariants:
 * - A purged topic never comes back (`kept-topic-store.ts`).
 * - An undeleted partition is led only by a replica that was in sync at the deletion. A replica that has missed
 *   the deletion is chosen only when no other member of that ISR can still return.
 * - No log is erased merely because ZooKeeper does not know it (`stray-logs.ts`).
 */
import { errorCode } from '@vivarium/kafka-protocol'
import type { KeptLog } from '@vivarium/log-storage/internal'
import type { Log } from '@vivarium/platform'
import type { KeptTopic } from '../../metadata/kept-topic-znode.ts'
import { paths } from '../../metadata/zookeeper-layout.ts'
import { retentionMsOf, type UndeleteHost } from './host.ts'
import { isPurged, KeptTopicStore } from './kept-topic-store.ts'
import { KeptTransactions } from './kept-transactions.ts'
import { KnownDeletions } from './known-deletions.ts'
import { NameReservations } from './name-reservations.ts'
import { restoredZnodes, type Sources } from './restored-znodes.ts'
import { StrayLogs } from './stray-logs.ts'

const sweepIntervalMs = 30_000

export class KeptTopics {
  readonly store: KeptTopicStore
  readonly strayLogs: StrayLogs
  readonly deletions: KnownDeletions
  readonly transactions: KeptTransactions
  readonly reservations: NameReservations
  readonly #broker: UndeleteHost
  readonly #log: Log
  /**
   * The names of the kept topics in the last listing, by topic id. They are needed to recognize an undeleted
   * topic that is already in ZooKeeper but not yet in this broker's metadata.
   */
  #names = new Map<string, string>()
  readonly #stopping = new AbortController()

  constructor(broker: UndeleteHost) {
    this.#broker = broker
    this.#log = broker.log.named('kafka.server.KeptTopics')
    this.store = new KeptTopicStore(broker.zookeeper, this.#log)
    this.strayLogs = new StrayLogs(broker, this.store, this.#log)
    this.deletions = new KnownDeletions(broker, this.store, this.#log)
    this.transactions = new KeptTransactions(broker, this.store, this.deletions, this.#log)
    this.reservations = new NameReservations(broker)
  }

  get isEnabled(): boolean {
    return retentionMsOf(this.#broker) > 0
  }

  /** This broker's logs that an undelete could open again. */
  get logs(): KeptLog[] {
    return this.strayLogs.all.filter(log => !log.isSuperseded)
  }

  get #isUnused(): boolean {
    return !this.isEnabled && this.strayLogs.all.length === 0
  }

  /**
   * Starts tracking deletions and loads the saved transaction outcomes. Call this before the broker
   * registers, so that the outcomes are loaded before the first request from the controller.
   */
  async prepare(): Promise<void> {
    if (this.isEnabled) this.deletions.start()
    await this.transactions.start()
  }

  start(): void {
    const { replicas, tasks } = this.#broker
    replicas.disks.onFull(directory => this.strayLogs.evictOldest(directory, log => this.#mayEvict(log)))
    tasks.repeat('Purging expired topics and stray logs', sweepIntervalMs, this.#stopping.signal, () =>
      this.#sweep(),
    )
  }

  stop(): void {
    this.#stopping.abort()
    this.reservations.stop()
  }

  /**
   * Whether a deleted topic's log may be erased to free disk space. The log must not be erased during or
   * after an undelete, because the undelete chooses the new ISRs from the logs that the brokers have
   * reported.
   */
  #mayEvict({ topic, topicId, reason }: KeptLog): boolean {
    if (this.reservations.mayBeInUse(topic) || this.#broker.metadata.topicName(topicId) !== null) return false
    return reason === 'deleted' || this.#names.has(topicId)
  }

  async isKept(topicId: string): Promise<boolean> {
    return !this.#isUnused && this.store.has(topicId)
  }

  /**
   * Whether a topic's data is still needed, because the topic is either kept or has been undeleted. `isKept`
   * is checked both before and after the lookup of the live topic, because the topic may be undeleted and
   * deleted again between these reads.
   */
  async isNeeded(topicId: string, name = this.#names.get(topicId)): Promise<boolean> {
    if (await this.isKept(topicId)) return true
    return name !== undefined && ((await this.store.idOf(name)) === topicId || this.isKept(topicId))
  }

  async list(): Promise<KeptTopic[]> {
    return this.#remember(await this.store.list())
  }

  /**
   * Updates the caches from ZooKeeper's list of deleted topics. Returns the topics that have not been purged.
   */
  #remember(listing: readonly KeptTopic[]): KeptTopic[] {
    const topics = listing.filter(topic => !isPurged(topic))
    this.#names = new Map(topics.map(({ topicId, name }) => [topicId, name]))
    this.deletions.noteListing(topics)
    return topics
  }

  /**
   * Recreates the topic's znodes. The controller then elects leaders from these ISRs. Returns an error code.
   */
  async undelete(topicId: string, sources: readonly Sources[]): Promise<number> {
    const topic = await this.store.find(topicId)
    // If the topic has already been undeleted, report success, because this request may be a retry.
    if (topic === null)
      return (await this.#isUndeleted(topicId)) ? errorCode.NONE : errorCode.RESOURCE_NOT_FOUND
    const { name, partitions } = topic
    const wereInSync = partitions.every(({ isr: formerIsr }, index) => {
      const { isr = [], eligibleLeaders = [] } = sources[index] ?? {}
      return isr.length > 0 && [...isr, ...eligibleLeaders].every(id => formerIsr.includes(id))
    })
    if (!wereInSync) return errorCode.INVALID_REQUEST
    if ((await this.store.idOf(name)) !== null) return errorCode.TOPIC_ALREADY_EXISTS
    const hasConfig = (await this.#broker.zookeeper.exists(paths.config('topics', name))) !== null
    const isReplaced = await this.store.replace(topic, restoredZnodes(topic, sources, { hasConfig }))
    if (!isReplaced && (await this.store.idOf(name)) !== topicId) return errorCode.TOPIC_ALREADY_EXISTS
    this.#log.info(`Undeleted topic ${name} with id ${topicId}`)
    return errorCode.NONE
  }

  async #isUndeleted(topicId: string): Promise<boolean> {
    const name = this.#names.get(topicId) ?? this.#broker.metadata.topicName(topicId)
    return name !== null && this.store.isInUse(name, topicId)
  }

  /** Permanently deletes a kept topic, and erases its logs on this broker. Returns an error code. */
  async purge(topicId: string): Promise<number> {
    const topic = await this.store.find(topicId)
    const isFirst = topic !== null && (await this.store.markPurged(topic, { version: 1 }))
    const isProven = isFirst || (await this.store.proofOfPurge(topicId)) !== null
    if (!isProven && (await this.#isUndeleted(topicId))) return errorCode.TOPIC_ALREADY_EXISTS
    // Wait for pending controller requests, because a StopReplica request may still be setting this topic's
    // logs aside.
    await this.#broker.replicas.control.idle()
    const logs = this.strayLogs.all.filter(log => log.topicId === topicId)
    const hasOpenLog = this.#broker.replicas
      .directories()
      .some(
        directory =>
          directory.failure === null && [...directory.partitions()].some(log => log.topicId === topicId),
      )
    // ZooKeeper may have no record of the purge. Without one, erase the logs only if the topic is
    // neither kept nor in use.
    if (!isProven && (await this.isNeeded(topicId, logs[0]?.topic))) return errorCode.TOPIC_ALREADY_EXISTS
    for (const log of logs) await this.strayLogs.erase(log, 'its topic has been purged')
    // A replica that was stopped after the purge had begun was not kept, and its files are removed in the background.
    await Promise.all(this.#broker.replicas.directories().flatMap(({ removals }) => [...removals]))
    if (isFirst) await this.#finishPurge(topic)
    // While a log of the topic is still open, return a retriable error, so that the client retries until the
    // controller has deleted the remaining replicas.
    return hasOpenLog ? errorCode.REQUEST_TIMED_OUT : errorCode.NONE
  }

  async #finishPurge({ name, topicId }: KeptTopic): Promise<void> {
    await this.store.removePurged(topicId)
    this.#log.info(`Purged the deleted topic ${name} with id ${topicId}`)
  }

  async #sweep(): Promise<void> {
    const { zookeeper, controller, clock } = this.#broker
    if (!zookeeper.isConnected) return
    if (controller.isActive) await this.store.forgetOldPurges()
    if (this.#isUnused) return
    const listing = await this.store.list()
    this.#remember(listing)
    const keptIds = new Set<string>()
    for (const topic of listing) {
      if (isPurged(topic)) await this.store.removePurged(topic.topicId)
      else if (topic.expiresMs <= clock.wallMs()) await this.#expire(topic.topicId)
      else keptIds.add(topic.topicId)
    }
    await this.strayLogs.sweep(keptIds)
  }

  async #expire(topicId: string): Promise<void> {
    const topic = await this.store.find(topicId)
    // Check the expiry again, because the topic may have been undeleted, and even deleted again, since it was
    // listed.
    if (topic === null || topic.expiresMs > this.#broker.clock.wallMs()) return
    const leaderEpochs = topic.partitions.map(({ leaderEpoch }) => leaderEpoch)
    if (await this.store.markPurged(topic, { version: 1, leaderEpochs })) await this.#finishPurge(topic)
  }
}
