/**
 * Brings back a kept topic, in these steps:
 *
 * 1. Reserve the name on all brokers, because running clients would recreate the topic.
 * 2. If they have already done so, and that namesake never had a record, delete it. The reservation keeps it empty.
 * 3. Commit the kept offsets. They come before the topic, so that no running consumer resets its position.
 * 4. Have a broker recreate the topic's znodes, and wait until all brokers know the topic.
 * 5. If the topic has returned to a drained broker, resume the drain.
 *
 * An interrupted undelete can be run again. A broker that restarts forgets the reservation, and could accept a
 * record for the namesake. Even that record is not lost: the namesake is kept like any deleted topic, and is purged
 * only if its kept logs are empty.
 */
import { deleteTopics, errorCode, metadata, ZERO_UUID } from '@vivarium/kafka-protocol'
import { alterKeptTopic, rebalance, reserveTopicName } from '@vivarium/kafka-protocol/internal'
import type { Cluster } from '../cluster/cluster.ts'
import { partitionsOf, type TopicInfo } from '../cluster/known-topics.ts'
import { offsetsOf } from '../cluster/log-offsets.ts'
import { KafkaError } from '../common/errors.ts'
import { askAll, type KeptTopic, listKept, purge } from './kept-topics.ts'
import { brokersWith, checked, commitRestored } from './own-requests.ts'

/** How long an undelete waits for the brokers to finish deleting a topic that was deleted just before. */
const deletionTimeoutMs = 3_000
const reservationMs = 30_000
/**
 * How long to wait after deleting the empty topic that has taken the name. Its consumers must rebalance, and
 * so discard their positions, before the original topic returns. They learn of the deletion with their next
 * heartbeat, by default within three to five seconds.
 */
const rebalanceMs = 6_000
const concurrentCommits = 32

const nameIsTaken =
  'another topic has its name, and has had records. Fix: stop its producers, delete it, and undelete with --topic-id'

export interface UndeletedTopic extends KeptTopic {
  /** Messages for the operator about side effects of the undelete, and about steps that remain to be done. */
  readonly notices: string[]
}

/** Returns the reason why the topic cannot be undeleted now, or null if nothing prevents the undelete. */
export async function obstacleToUndelete(cluster: Cluster, kept: KeptTopic): Promise<string | null> {
  const [namesake] = await cluster.refresh([kept.name])
  return obstacleWith(cluster, kept, namesake)
}

async function obstacleWith(
  cluster: Cluster,
  kept: KeptTopic,
  namesake: TopicInfo | undefined,
): Promise<string | null> {
  const { partitions, isDeleting, absentBrokers, topicId } = kept
  const lost = partitions.findIndex(({ isr }) => isr.length === 0)
  if (lost >= 0)
    return `no live broker has partition ${lost}. It was on brokers ${partitions[lost]!.formerIsr}, which are down or have needed the space`
  if (namesake === undefined || namesake.topicId === topicId)
    return isDeleting ? unfinishedDeletion(absentBrokers) : null
  const down = namesake.partitions.flatMap(({ replicas }) => replicas).find(id => !cluster.brokers.has(id))
  if (down !== undefined)
    return `another topic has its name, with a replica on broker ${down}, which is down. Fix: start or drain that broker`
  const ends = await offsetsOf(cluster, partitionsOf([namesake]), 'latest')
  return ends.some(({ offset }) => offset > 0) ? nameIsTaken : null
}

function unfinishedDeletion(absentBrokers: readonly number[]): string {
  const down = absentBrokers.length > 0 ? ` (down: ${absentBrokers.join(', ')})` : ''
  return `a deletion still waits for a broker${down}. Fix: start all brokers that have replicas of a topic of this name, or drain those that are lost`
}

/**
 * Undeletes a topic, and waits until it appears in the metadata of all brokers. If the topic cannot be
 * undeleted, rejects with a KafkaError that says why.
 */
export function undelete(cluster: Cluster, kept: KeptTopic): Promise<UndeletedTopic> {
  return new Undelete(cluster, kept).run()
}

class Undelete {
  readonly #cluster: Cluster
  readonly #notices: string[] = []
  /** The topic as the brokers have last described it. */
  #kept: KeptTopic
  /** When the name was last reserved; null before the first reservation. */
  #reservedMs: number | null = null
  #namesakeId = ZERO_UUID
  /**
   * Whether the request to recreate the topic has been sent. If so, the topic may already exist, even if the
   * response was lost.
   */
  #wasRequested = false

  constructor(cluster: Cluster, kept: KeptTopic) {
    this.#cluster = cluster
    this.#kept = kept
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
    await this.#followUp('Could not purge the replaced topic', () => this.#purgeNamesake())
    await this.#followUp('Could not move the topic off drained brokers', () => this.#resumeDrain(replicas))
    return { ...this.#kept, notices: this.#notices }
  }

  /**
   * Rejects if the topic cannot be undeleted now. If an empty topic with the same name exists, resolves to
   * that topic.
   */
  async #checkObstacles(): Promise<TopicInfo | undefined> {
    const { name, topicId } = this.#kept
    const kept = (await listKept(this.#cluster, name)).find(topic => topic.topicId === topicId)
    if (kept === undefined)
      throw new KafkaError(`Topic ${name} is no longer kept`, { isRetriable: this.#wasRequested })
    this.#kept = kept
    const [present] = await this.#cluster.refresh([name])
    const obstacle = await obstacleWith(this.#cluster, kept, present)
    if (obstacle !== null) throw this.#refusal(obstacle)
    return present?.topicId === topicId ? undefined : present
  }

  async #attempt(): Promise<void> {
    const cluster = this.#cluster
    const { name, topicId } = this.#kept
    if (this.#wasRequested && (await cluster.refresh([name]))[0]?.topicId === topicId) return
    await this.#reserve()
    // Check before committing the groups' offsets. Otherwise a refused undelete would leave those offsets
    // behind for the next topic with this name.
    const namesake = await this.#checkObstacles()
    if (namesake !== undefined) {
      await this.#deleteNamesake(namesake)
      if ((await this.#checkObstacles()) !== undefined)
        throw this.#refusal('clients keep creating another topic of its name')
    }
    await this.#commitOffsets()
    this.#wasRequested = true
    const answer = await cluster.any(alterKeptTopic, {
      topicId,
      isPurge: false,
      partitions: this.#kept.partitions,
    })
    if (answer.errorCode === errorCode.TOPIC_ALREADY_EXISTS)
      throw this.#refusal('its znodes were changed at the same time. Fix: try again')
    checked(answer, `Undeleting ${name}`)
  }

  /** Reserves the topic name, or renews the reservation, on all brokers that support reservations. */
  async #reserve(): Promise<void> {
    const cluster = this.#cluster
    const request = { name: this.#kept.name, replacedTopicId: this.#namesakeId, durationMs: reservationMs }
    this.#reservedMs = cluster.clock.monotonicMs()
    await askAll(cluster, async id => {
      if (!(await cluster.connection(id)).versions.has(reserveTopicName.key)) return
      const answer = await cluster.broker(id, reserveTopicName, request)
      if (answer.errorCode === errorCode.TOPIC_ALREADY_EXISTS) throw this.#refusal(nameIsTaken)
      checked(answer, `Reserving the name ${request.name} on broker ${id}`)
    })
  }

  /** Ends the reservation. On a broker that cannot be reached, the reservation expires by itself. */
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
    // Delete by topic id rather than by name, so that a delayed duplicate of this request cannot delete the
    // undeleted topic.
    const request = { topics: [{ name: null, topicId }], timeoutMs: cluster.requestTimeoutMs }
    const { responses } = await cluster.broker(cluster.controllerId, deleteTopics, request, {
      lane: 'admin',
      versions: [6, 6],
    })
    for (const response of responses)
      if (response.errorCode !== errorCode.UNKNOWN_TOPIC_ID)
        checked(response, `Deleting the empty topic ${name}`)
    cluster.forget([name])
    if (this.#kept.groups.length > 0) await cluster.pause(rebalanceMs)
  }

  async #commitOffsets(): Promise<void> {
    const { name: topic, topicId, groups } = this.#kept
    for (let at = 0; at < groups.length; at += concurrentCommits) {
      if (this.#cluster.clock.monotonicMs() > this.#reservedMs! + reservationMs / 3) await this.#reserve()
      const batch = groups.slice(at, at + concurrentCommits)
      await Promise.all(batch.map(group => commitRestored(this.#cluster, { ...group, topic, topicId })))
    }
  }

  /** Waits until every broker knows the leaders of the topic. Resolves to the brokers that have its replicas. */
  async #untilKnown(): Promise<number[]> {
    const { name } = this.#kept
    const [replicas = []] = await askAll(this.#cluster, async id => {
      const { topics } = await this.#cluster.broker(id, metadata, {
        topics: [{ name }],
        allowAutoTopicCreation: false,
      })
      const { partitions } = topics[0]!
      for (const part of [...topics, ...partitions]) checked(part, `Topic ${name} on broker ${id}`)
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
        `${replaced}. It may have got records at the last moment, and is kept as a deleted topic.`,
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
      isRetriable: reason !== nameIsTaken,
    })
  }
}
