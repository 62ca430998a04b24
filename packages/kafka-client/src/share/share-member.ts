import { errorCode, randomUuid, shareGroupHeartbeat } from '@vivarium/kafka-protocol'
import type { Cluster } from '../cluster/cluster.ts'
import { logOf } from '../cluster/internals.ts'
import { refusalBackoffMs } from '../cluster/refusals.ts'
import { switchedOff } from '../cluster/share-support.ts'
import { type AssignedTopics, resolveAssignment, type TopicWatch } from '../cluster/topic-watch.ts'
import { Condition } from '../common/condition.ts'
import { check, isRetriable, KafkaError } from '../common/errors.ts'
import type { TopicPartition } from '../common/records.ts'
import { settlesWithin } from '../common/timeouts.ts'
import { sendLeave } from '../consumer/membership/leave-group.ts'

export interface AssignedPartition extends TopicPartition {
  topicId: string
}

/** Member epochs with a special meaning. */
const joining = 0
const leaving = -1

/**
 * The heartbeat interval until the member has an assignment. The coordinator assigns new partitions only
 * after it has initialized their share state, so the first heartbeats may return no partitions.
 */
const hopefulMs = 200
/** Number of such heartbeats after each change of the topics. */
const maxHopeful = 25
const retryBackoffMs = 200
const missingTopicsMs = 500
/** Longest time in which to leave the group. */
const leaveTimeoutMs = 5_000

/**
 * A member of a share group (KIP-932). Several members can be assigned the same partition, so a member
 * applies its assignment without waiting for other members to release partitions.
 */
export class ShareMember {
  readonly id: string
  /** Whether the group has ever accepted this member. */
  hasJoined = false
  readonly #cluster: Cluster
  readonly #groupId: string
  readonly #rackId: string | null
  readonly #topics: TopicWatch
  readonly #onAssigned: (partitions: readonly AssignedPartition[]) => void | Promise<void>
  readonly #tolerates: (error: unknown) => boolean
  #epoch = joining
  #intervalMs = hopefulMs
  #hopes = maxHopeful
  /** The assignment whose topics are not looked up yet. */
  #target: AssignedTopics | null = null
  /** The topics that the coordinator knows of. */
  #toldTopics = ''
  /** Whether this member has room for more jobs. Other members get the partitions of one that has not. */
  #isHungry = true
  /** Whether the coordinator must hear of a change at once. */
  #hasChanged = false
  #isClosed = false
  readonly #changes: Condition
  #running: Promise<void> | null = null

  constructor(
    cluster: Cluster,
    { groupId, rackId = null }: { groupId: string; rackId?: string | null | undefined },
    topics: TopicWatch,
    onAssigned: (partitions: readonly AssignedPartition[]) => void | Promise<void>,
    tolerates: (error: unknown) => boolean,
  ) {
    this.#tolerates = tolerates
    this.#cluster = cluster
    this.#changes = new Condition(cluster.clock)
    this.#groupId = groupId
    this.#rackId = rackId
    this.#topics = topics
    this.#onAssigned = onAssigned
    this.id = randomUuid(count => cluster.random.bytes(count))
  }

  /** Resolves after `close`. Rejects if the group refuses this member. */
  run(): Promise<void> {
    this.#running ??= this.#live()
    return this.#running
  }

  topicsChanged(): void {
    this.#hasChanged = true
    this.#changes.notify()
  }

  /**
   * Tells the member whether it has capacity for more jobs. While it has none, it gives up its partitions to
   * other members, but keeps the jobs that it has already acquired.
   */
  setHungry(isHungry: boolean): void {
    if (isHungry === this.#isHungry) return
    this.#isHungry = isHungry
    this.topicsChanged()
  }

  /** Leaves the group, which also releases the jobs that this member still has. */
  async close(): Promise<void> {
    this.#isClosed = true
    this.#changes.notify()
    // If no broker answers, the group removes this member after the session timeout.
    if (this.#running !== null) await settlesWithin(this.#cluster.clock, this.#running, leaveTimeoutMs)
  }

  async #live(): Promise<void> {
    while (!this.#isClosed)
      try {
        this.#hasChanged = false
        const topics = await this.#topics.names()
        if (topics.length === 0) {
          await this.#wait(missingTopicsMs)
          continue
        }
        await this.#beat(this.#isHungry || this.#epoch === joining ? topics : [])
        if (this.#target !== null) {
          await this.#onAssigned(await resolveAssignment(this.#cluster, this.#topics, this.#target))
          this.#target = null
        } else if (this.#epoch !== joining)
          await this.#wait(this.#hopes-- > 0 ? Math.min(hopefulMs, this.#intervalMs) : this.#intervalMs)
      } catch (error) {
        if (this.#isClosed) break
        if (isRetriable(error)) logOf(this.#cluster).retrying(error as Error)
        else if (!this.#tolerates(error)) throw error
        await this.#wait(isRetriable(error) ? retryBackoffMs : refusalBackoffMs)
      }
    await this.#leave()
  }

  /** Waits until something has changed, but not longer than `ms`. */
  async #wait(ms: number): Promise<void> {
    await this.#changes.until(() => this.#isClosed || this.#hasChanged, ms)
  }

  async #beat(topics: readonly string[]): Promise<void> {
    const isJoining = this.#epoch === joining
    const names = [...topics].sort()
    const told = names.join(' ')
    const answer = await this.#cluster.coordinator(
      'group',
      this.#groupId,
      shareGroupHeartbeat,
      {
        groupId: this.#groupId,
        memberId: this.id,
        memberEpoch: this.#epoch,
        rackId: isJoining ? this.#rackId : null,
        subscribedTopicNames: isJoining || told !== this.#toldTopics ? names : null,
      },
      ({ errorCode: code }) => code,
      { retryForMs: 0 },
    )
    const { errorCode: code, errorMessage, memberEpoch, heartbeatIntervalMs, assignment } = answer
    if (code === errorCode.UNKNOWN_MEMBER_ID || code === errorCode.FENCED_MEMBER_EPOCH) return this.#lose()
    // The group was deleted, or the whole cluster was recreated. Drop the assignment and rejoin, which
    // creates the group again.
    if (code === errorCode.GROUP_ID_NOT_FOUND && !isJoining) return this.#lose()
    if (code === errorCode.UNSUPPORTED_VERSION) throw switchedOff(this.#cluster)
    if (code === errorCode.GROUP_ID_NOT_FOUND || code === errorCode.INCONSISTENT_GROUP_PROTOCOL)
      throw otherKind(this.#groupId)
    check(code, `membership in queue ${this.#groupId}`, errorMessage)
    this.hasJoined = true
    this.#epoch = memberEpoch
    this.#intervalMs = heartbeatIntervalMs
    if (told !== this.#toldTopics) this.#hopes = names.length === 0 ? 0 : maxHopeful
    this.#toldTopics = told
    if (assignment === null) return
    this.#target = assignment.topicPartitions
    if (assignment.topicPartitions.length > 0) this.#hopes = 0
  }

  /** The group has removed this member, which joins again. */
  async #lose(): Promise<void> {
    this.#epoch = joining
    this.#target = null
    await this.#onAssigned([])
  }

  async #leave(): Promise<void> {
    if (this.#epoch === joining || this.#cluster.isClosed) return
    const body = { groupId: this.#groupId, memberId: this.id, memberEpoch: leaving }
    await sendLeave(this.#cluster, shareGroupHeartbeat, body)
  }
}

function otherKind(groupId: string): KafkaError {
  return new KafkaError(`${groupId} is a consumer group, not a queue: choose another \`groupId\``)
}
