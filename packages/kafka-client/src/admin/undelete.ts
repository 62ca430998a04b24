/**
 * Restores a deleted topic whose data the brokers still keep:
 *
 * 1. Reserve the topic name on all brokers, so that running clients cannot auto-create the topic.
 * 2. If clients have already created a new topic with that name (the namesake), and it has never had a
 *    record, delete the namesake. The reservation blocks writes to it in the meantime.
 * 3. Commit the saved group offsets before the topic exists, so that no running consumer resets its position.
 *    Groups that have been reading a namesake rebalance, so that their members drop their positions in it.
 * 4. Have a broker recreate the topic's znodes, and wait until all brokers know the topic.
 * 5. If the topic has replicas on a drained broker, resume the drain.
 *
 * An interrupted undelete can be run again. A broker that restarts forgets the reservation, and could accept
 * a record for the namesake. Even that record is not lost: the brokers keep the namesake's data, as for any
 * deleted topic, and the undelete purges that data only if the logs are empty.
 */
import { deleteTopics, errorCode, metadata, ZERO_UUID } from '@vivarium/kafka-protocol'
import { alterKeptTopic, rebalance, reserveTopicName } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { partitionsOf, type TopicInfo } from '../cluster/known-topics.ts'
import { offsetsOf } from '../cluster/log-offsets.ts'
import { KafkaError, ServerError } from '../common/errors.ts'
import { findGroups, type ListedGroup } from './groups.ts'
import { askAll, type KeptTopic, listKept, purge } from './kept-topics.ts'
import { brokersWith, checked, commitRestored } from './own-requests.ts'

/** How long an undelete waits for the brokers to finish deleting a topic that was deleted just before. */
const deletionTimeoutMs = 3_000
const reservationMs = 30_000
/**
 * How long to wait for a group that uses the consumer protocol (KIP-848), even if the group reports `Stable`.
 * Such a group notices that a topic was deleted only at its next heartbeat, by default within 5 s.
 */
const heartbeatMs = 6_000
/**
 * How long an undelete waits for the topic's consumer groups to rebalance. After this time, the topic is
 * restored anyway.
 */
const rebalanceTimeoutMs = 20_000
const rebalancePollMs = 250
const statesWithMembers = ['Stable', 'PreparingRebalance', 'CompletingRebalance', 'Assigning', 'Reconciling']
const concurrentCommits = 32

const nameIsTaken =
  'a topic with the same name exists, and records have been written to it. Fix: stop its producers, delete that topic, and'
const flagAdvice = { byId: 'undelete with --topic-id', partial: 'pass --partial' }

export interface UndeletedTopic extends KeptTopic {
  /** Messages for the operator about side effects of the undelete, and about steps that remain to be done. */
  readonly notices: string[]
}

export interface UndeleteOptions {
  /** Whether to restore the topic although no live broker has some of its partitions. */
  readonly isPartial?: boolean
  /** Tells the user how to choose a topic by its id, and how to set `isPartial`. Default: the flags of the command. */
  readonly advice?: typeof flagAdvice
}

/** Returns the reason why the topic cannot be undeleted now, or null if nothing prevents the undelete. */
export async function obstacleToUndelete(
  cluster: Cluster,
  kept: KeptTopic,
  options: UndeleteOptions = {},
): Promise<string | null> {
  const [namesake] = await cluster.refresh([kept.name])
  return obstacleWith(cluster, kept, namesake, options)
}

async function obstacleWith(
  cluster: Cluster,
  kept: KeptTopic,
  namesake: TopicInfo | undefined,
  { isPartial, advice = flagAdvice }: UndeleteOptions,
): Promise<string | null> {
  const { partitions, isDeleting, absentBrokers, topicId } = kept
  const unsure = partitions.findIndex(({ awaited }) => awaited.length > 0)
  if (unsure >= 0)
    return `the live replicas of partition ${unsure} missed the deletion, and may lack records that brokers ${partitions[unsure]!.awaited} have. Fix: start those brokers, or drain them if they are lost`
  const lost = partitions.findIndex(({ isr }) => isr.length === 0)
  if (lost >= 0 && !isPartial)
    return `no live broker has partition ${lost}. It was on brokers ${partitions[lost]!.formerIsr}, which are down, have purged it to free disk space, or failed before they created its log. Fix: start those brokers, or ${advice.partial} to do without that partition’s records`
  if (namesake === undefined || namesake.topicId === topicId)
    return isDeleting ? unfinishedDeletion(absentBrokers) : null
  const down = namesake.partitions.flatMap(({ replicas }) => replicas).find(id => !cluster.brokers.has(id))
  if (down !== undefined)
    return `a topic with the same name exists, and has a replica on broker ${down}, which is down. Fix: start or drain that broker`
  const ends = await offsetsOf(cluster, partitionsOf([namesake]), 'latest')
  return ends.some(({ offset }) => offset > 0) ? `${nameIsTaken} ${advice.byId}` : null
}

function unfinishedDeletion(absentBrokers: readonly number[]): string {
  const down = absentBrokers.length > 0 ? ` (down: ${absentBrokers.join(', ')})` : ''
  return `a deletion still waits for a broker${down}. Fix: start all brokers that have replicas of a topic with this name, or drain the brokers that are lost or have a failed disk`
}

/**
 * Undeletes a topic, and waits until it appears in the metadata of all brokers. If the topic cannot be
 * undeleted, rejects with a KafkaError that says why.
 */
export function undelete(
  cluster: Cluster,
  kept: KeptTopic,
  options: UndeleteOptions = {},
): Promise<UndeletedTopic> {
  return new Undelete(cluster, kept, options).run()
}

class Undelete {
  readonly #cluster: Cluster
  readonly #options: UndeleteOptions
  readonly #notices: string[] = []
  /** The deleted topic to restore, as the brokers most recently described it. */
  #kept: KeptTopic
  /**
   * When this undelete last reserved the topic name, which stops clients from auto-creating the topic; null
   * before the first reservation.
   */
  #reservedMs: number | null = null
  /**
   * The id of a newer, empty topic with the same name (a "namesake"), which this undelete deletes to free the
   * name; ZERO_UUID if there is no such topic.
   */
  #namesakeId = ZERO_UUID
  /**
   * The id of a newer topic with the same name that the operator or an interrupted undelete has already
   * deleted; ZERO_UUID if there is no such topic.
   */
  #deletedNamesakeId = ZERO_UUID
  /**
   * Whether the request to recreate the topic has been sent. If so, the topic may already exist, even if the
   * response was lost.
   */
  #wasRequested = false

  constructor(cluster: Cluster, kept: KeptTopic, options: UndeleteOptions) {
    this.#cluster = cluster
    this.#options = options
    this.#kept = kept
  }

  /**
   * The id of the newer topic that was created under the deleted topic's name; ZERO_UUID if there is no such
   * topic. Running consumers may have positions in the newer topic, and must not use those positions in the
   * restored topic.
   */
  get #replacedTopicId(): string {
    return this.#namesakeId === ZERO_UUID ? this.#deletedNamesakeId : this.#namesakeId
  }

  async run(): Promise<UndeletedTopic> {
    const cluster = this.#cluster
    let replicas: number[]
    try {
      await cluster.retry(() => this.#checkObstacles(), deletionTimeoutMs)
      await cluster.retry(() => this.#attempt())
      replicas = await this.#untilKnown()
    } finally {
      if (this.#reservedMs !== null) await this.#release()
    }
    this.#noteUnconfirmedPartitions()
    this.#noteMissingPartitions()
    this.#noteOutdatedPartitions()
    await this.#followUp('Could not purge the replaced topic', () => this.#purgeNamesake())
    await this.#followUp('Could not move the topic off drained brokers', () => this.#resumeDrain(replicas))
    return { ...this.#kept, notices: this.#notices }
  }

  #noteMissingPartitions(): void {
    const indexes = this.#missingPartitions
    if (indexes.length === 0) return
    this.#notices.push(
      `No live broker had these partitions: ${indexes.join(', ')}. Each starts empty once all its replicas are running and none has a record.`,
    )
  }

  get #missingPartitions(): number[] {
    return this.#kept.partitions.flatMap(({ isr }, index) => (isr.length === 0 ? [index] : []))
  }

  #noteOutdatedPartitions(): void {
    const indexes = this.#outdatedPartitions
    if (indexes.length === 0) return
    this.#notices.push(
      `The in-sync replicas of these partitions are from an older snapshot of a volume: ${indexes.join(', ')}. Each stays offline while another replica has more records or is down, and vivarium doctor then names the fix.`,
    )
  }

  get #outdatedPartitions(): number[] {
    return this.#kept.partitions.flatMap(({ isOutdated }, index) => (isOutdated ? [index] : []))
  }

  #noteUnconfirmedPartitions(): void {
    const indexes = this.#kept.partitions.flatMap(({ mayLackRecords }, index) =>
      mayLackRecords ? [index] : [],
    )
    if (indexes.length === 0) return
    this.#notices.push(
      `These partitions were restored from brokers that missed the deletion, and may lack their last records if those brokers had lost power: ${indexes.join(', ')}.`,
    )
  }

  /**
   * Rejects if the topic cannot be undeleted now. If an empty topic with the same name exists, resolves to
   * that topic.
   */
  async #checkObstacles(): Promise<TopicInfo | undefined> {
    const { name, topicId } = this.#kept
    const keptWithName = await listKept(this.#cluster, name)
    const kept = keptWithName.find(topic => topic.topicId === topicId)
    if (kept === undefined)
      throw new KafkaError(`Topic ${name} is no longer kept`, { isRetriable: this.#wasRequested })
    this.#kept = kept
    const [present] = await this.#cluster.refresh([name])
    const obstacle = await obstacleWith(this.#cluster, kept, present, this.#options)
    if (obstacle !== null) throw this.#refusal(obstacle)
    const newest = keptWithName.at(-1)!
    if (newest !== kept) this.#deletedNamesakeId = newest.topicId
    return present?.topicId === topicId ? undefined : present
  }

  async #attempt(): Promise<void> {
    const cluster = this.#cluster
    const { name, topicId } = this.#kept
    if (this.#wasRequested && (await cluster.refresh([name]))[0]?.topicId === topicId) return
    if (!this.#wasRequested) await this.#requireDeleted()
    await this.#reserve()
    // Check before committing the groups' offsets. Otherwise a refused undelete would leave those offsets
    // behind for the next topic with this name.
    const namesake = await this.#checkObstacles()
    if (namesake !== undefined) {
      await this.#deleteNamesake(namesake)
      if ((await this.#checkObstacles()) !== undefined)
        throw this.#refusal('clients keep creating a new topic with the same name')
    }
    await this.#restoreGroups()
    this.#wasRequested = true
    const answer = await cluster.any(alterKeptTopic, {
      topicId,
      isPurge: false,
      // The brokers treat a missing partition like a lost volume, so they erase no copy that turns up later.
      partitions: this.#kept.partitions.map(({ isr, formerIsr, eligibleLeaders }) => ({
        isr: isr.length > 0 ? isr : formerIsr,
        eligibleLeaders,
      })),
    })
    if (answer.errorCode === errorCode.TOPIC_ALREADY_EXISTS)
      throw this.#refusal('the topic’s znodes were modified concurrently. Fix: try again')
    checked(answer, `Undeleting ${name}`)
  }

  async #requireDeleted(): Promise<void> {
    try {
      await this.#requireForgotten(this.#kept.topicId, 'the topic')
    } catch (error) {
      // A broker also knows the topic if another undelete has restored it meanwhile.
      await this.#checkObstacles()
      throw error
    }
  }

  /** Reserves the topic name, or renews the reservation, on all brokers that support reservations. */
  async #reserve(): Promise<void> {
    const cluster = this.#cluster
    const request = {
      name: this.#kept.name,
      replacedTopicId: this.#replacedTopicId,
      durationMs: reservationMs,
    }
    this.#reservedMs = cluster.clock.monotonicMs()
    await askAll(cluster, async id => {
      if (!(await cluster.connection(id)).versions.has(reserveTopicName.key)) return
      const answer = await cluster.broker(id, reserveTopicName, request)
      if (answer.errorCode === errorCode.TOPIC_ALREADY_EXISTS)
        throw this.#refusal(`${nameIsTaken} ${(this.#options.advice ?? flagAdvice).byId}`)
      checked(answer, `Reserving the name ${request.name} on broker ${id}`)
    })
  }

  async #renewReservation(): Promise<void> {
    if (this.#cluster.clock.monotonicMs() > this.#reservedMs! + reservationMs / 3) await this.#reserve()
  }

  /**
   * Releases the reservation of the topic name. Errors are ignored, because a reservation expires by itself.
   */
  async #release(): Promise<void> {
    const request = { name: this.#kept.name, replacedTopicId: ZERO_UUID, durationMs: 0 }
    await Promise.allSettled(
      this.#cluster.brokers.keys().map(id => this.#cluster.broker(id, reserveTopicName, request)),
    )
  }

  async #deleteNamesake({ name, topicId }: TopicInfo): Promise<void> {
    const cluster = this.#cluster
    await brokersWith(cluster, reserveTopicName, `replace the empty topic ${name}`)
    this.#namesakeId = topicId
    await this.#reserve()
    let isAccepted = false
    await cluster.retry(async () => {
      if (!isAccepted) isAccepted = await this.#requestDeletion(topicId)
      cluster.forget([name])
      await this.#requireForgotten(topicId, 'the empty topic with the same name')
    })
    await this.#reserve()
  }

  /**
   * Resolves to false if the controller's broker does not know the topic. It may be gone, or too new. Deletes by
   * id, so that a delayed duplicate of this request cannot delete the undeleted topic.
   */
  async #requestDeletion(topicId: string): Promise<boolean> {
    const cluster = this.#cluster
    // The controller may have changed since the last attempt.
    await cluster.refresh([])
    const request = { topics: [{ name: null, topicId }], timeoutMs: cluster.requestTimeoutMs }
    const { responses } = await cluster.broker(cluster.controllerId, deleteTopics, request, {
      lane: 'admin',
      versions: [6, 6],
    })
    if (responses[0]!.errorCode === errorCode.UNKNOWN_TOPIC_ID) return false
    checked(responses[0]!, `Deleting the empty topic ${this.#kept.name}`)
    return true
  }

  /**
   * Rejects unless every broker has learned that a topic is deleted. A coordinator saves and drops a topic's
   * committed offsets when it learns of the deletion, so a late coordinator would drop the offsets that the
   * undelete is about to restore.
   */
  async #requireForgotten(topicId: string, subject: string): Promise<void> {
    const request = { topics: [{ name: this.#kept.name }], allowAutoTopicCreation: false }
    const late = await askAll(this.#cluster, async id => {
      const { topics } = await this.#cluster.broker(id, metadata, request)
      return topics[0]?.topicId === topicId ? [id] : []
    })
    const [id] = late.flat()
    if (id !== undefined) throw this.#refusal(`broker ${id} has not yet learned that ${subject} is deleted`)
  }

  async #restoreGroups(): Promise<void> {
    const { groups } = this.#kept
    if (groups.length === 0 || this.#replacedTopicId === ZERO_UUID) return this.#commitOffsets(groups)
    // Restore the offsets of running groups first, and wait for those groups to rebalance. Groups without
    // members come last. An undelete that is interrupted during the wait then does not leave the memberless
    // groups with offsets for a topic that does not exist.
    const running = new Set((await this.#runningGroups()).map(({ groupId }) => groupId))
    await this.#commitOffsets(groups.filter(({ groupId }) => running.has(groupId)))
    if (running.size > 0) await this.#untilRebalanced()
    await this.#commitOffsets(groups.filter(({ groupId }) => !running.has(groupId)))
  }

  /**
   * Returns the groups that have members now, and had committed offsets for the topic when it was deleted.
   */
  async #runningGroups(): Promise<ListedGroup[]> {
    const groupIds = new Set(this.#kept.groups.map(({ groupId }) => groupId))
    const running = await findGroups(this.#cluster, { states: statesWithMembers, mayBePartial: true })
    return running.filter(({ groupId }) => groupIds.has(groupId))
  }

  /**
   * Waits until the topic's running groups have rebalanced, for at most `rebalanceTimeoutMs`. A coordinator
   * starts such a rebalance when it receives a group's restored offsets.
   */
  async #untilRebalanced(): Promise<void> {
    const { clock } = this.#cluster
    const startMs = clock.monotonicMs()
    for (;;) {
      await this.#renewReservation()
      const waitedMs = clock.monotonicMs() - startMs
      const rebalancing = (await this.#runningGroups()).filter(
        ({ state, type }) => state !== 'Stable' || (type === 'consumer' && waitedMs < heartbeatMs),
      )
      if (rebalancing.length === 0) return
      if (waitedMs >= rebalanceTimeoutMs) {
        const names = rebalancing.map(({ groupId }) => groupId).join(', ')
        this.#notices.push(
          `These consumer groups did not rebalance within ${rebalanceTimeoutMs / 1_000} s, and may continue at their positions in the replaced topic: ${names}.`,
        )
        return
      }
      await this.#cluster.pause(rebalancePollMs)
    }
  }

  async #commitOffsets(groups: KeptTopic['groups']): Promise<void> {
    const { name: topic, topicId } = this.#kept
    for (let at = 0; at < groups.length; at += concurrentCommits) {
      await this.#renewReservation()
      const batch = groups.slice(at, at + concurrentCommits)
      try {
        await Promise.all(batch.map(group => commitRestored(this.#cluster, { ...group, topic, topicId })))
      } catch (error) {
        if (!(error instanceof ServerError && error.code === errorCode.TOPIC_ALREADY_EXISTS)) throw error
        throw this.#refusal('another topic with the same name is being created or undeleted')
      }
    }
  }

  /**
   * Waits until every broker knows the leaders of the topic. Resolves to the ids of the brokers that host the
   * topic's replicas.
   */
  async #untilKnown(): Promise<number[]> {
    const { name } = this.#kept
    const [replicas = []] = await askAll(this.#cluster, async id => {
      const { topics } = await this.#cluster.broker(id, metadata, {
        topics: [{ name }],
        allowAutoTopicCreation: false,
      })
      const { partitions } = topics[0]!
      const mayBeOffline = [...this.#missingPartitions, ...this.#outdatedPartitions]
      const restored = partitions.filter(({ partitionIndex }) => !mayBeOffline.includes(partitionIndex))
      for (const part of [...topics, ...restored]) checked(part, `Topic ${name} on broker ${id}`)
      return partitions.flatMap(({ replicaNodes }) => replicaNodes)
    })
    return replicas
  }

  /**
   * Runs a cleanup step after a successful undelete. If the step fails, the error becomes a notice for the
   * operator and does not fail the undelete.
   */
  async #followUp(failure: string, step: () => Promise<void>): Promise<void> {
    try {
      await step()
    } catch (error) {
      if (!(error instanceof KafkaError)) throw error
      this.#notices.push(`${failure}: ${error.message}`)
    }
  }

  async #purgeNamesake(): Promise<void> {
    if (this.#namesakeId === ZERO_UUID) return
    const replaced = `Replaced the topic of the same name with id ${this.#namesakeId}`
    const kept = (await listKept(this.#cluster, null)).find(({ topicId }) => topicId === this.#namesakeId)
    if (kept !== undefined && (kept.sizeBytes > 0 || kept.partitions.some(({ isr }) => isr.length === 0))) {
      this.#notices.push(
        `${replaced}. The replaced topic may have received records just before its deletion, so it can still be undeleted.`,
      )
      return
    }
    this.#notices.push(`${replaced}, which never had a record.`)
    if (kept !== undefined) await purge(this.#cluster, kept)
  }

  async #resumeDrain(replicas: readonly number[]): Promise<void> {
    const ask = (action: string, throttle = 0) =>
      this.#cluster.controller(rebalance, { action, throttle }, answer => [answer.errorCode])
    const goal = checked(await ask(''), 'Asking for the drained brokers')
    const drained = goal.drained.filter(id => replicas.includes(id))
    if (drained.length === 0) return
    const situation = `The topic has replicas on the drained brokers ${drained.join(', ')}`
    if (goal.state === 'cancelled') {
      this.#notices.push(`${situation}. To move them, run vivarium rebalance.`)
      return
    }
    const answer = await ask('start', goal.throttle)
    checked({ errorCode: answer.errorCode, errorMessage: answer.problem }, 'Resuming the drain')
    this.#notices.push(`${situation}, so the drain has been resumed.`)
  }

  #refusal(reason: string): KafkaError {
    return new KafkaError(`Cannot undelete topic ${this.#kept.name}: ${reason}`, {
      isRetriable: !reason.startsWith(nameIsTaken),
    })
  }
}
