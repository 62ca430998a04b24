import { consumerGroupHeartbeat, errorCode, randomUuid } from '@vivarium/kafka-protocol'
import type { Cluster } from '../../cluster/cluster.ts'
import { missing } from '../../cluster/consumer-protocol.ts'
import { logOf } from '../../cluster/internals.ts'
import { refusalBackoffMs } from '../../cluster/refusals.ts'
import { type AssignedTopics, resolveAssignment } from '../../cluster/topic-watch.ts'
import { check, isRetriable, KafkaError } from '../../common/errors.ts'
import { faultOf } from '../../common/faults.ts'
import type { Membership } from '../../common/records.ts'
import type { ConsumerContext } from '../context.ts'
import { nameOf } from '../progress/positions.ts'
import { sendLeave, untilLeft } from './leave-group.ts'
import type { Member, Rebalancer } from './rebalancer.ts'

/** Member epochs with a special meaning. */
const joining = 0
const leaving = -1
const pausing = -2

const firstIntervalMs = 1_000
const retryBackoffMs = 200

/**
 * A member of a group that uses the consumer protocol (KIP-848). The coordinator computes the assignment, and
 * moves each partition separately: the new owner gets a partition only after the old owner has released it.
 */
export class ConsumerMember implements Member {
  readonly #cluster: Cluster
  readonly #context: ConsumerContext
  readonly #rebalancer: Rebalancer
  #memberId: string
  #epoch = joining
  #intervalMs = firstIntervalMs
  /** The partitions that the coordinator has assigned to this member, and those that it owns now. */
  #target: AssignedTopics | null = null
  #owned: AssignedTopics = []
  #isReconciling = false
  /** Parts of the next heartbeat that the coordinator has not received yet. */
  #mustTell = { topics: true, owned: true }
  #isSuspended = false
  /**
   * Settles when the application has finished its records in progress, so that this member can leave the
   * group. Null unless the member is about to leave.
   */
  #releasing: Promise<void> | null = null
  #isReleased = false
  #isClosed = false
  #wake: (() => void) | null = null
  #running: Promise<void> | null = null

  constructor(context: ConsumerContext, rebalancer: Rebalancer) {
    this.#cluster = context.cluster
    this.#context = context
    this.#rebalancer = rebalancer
    this.#memberId = randomUuid(count => context.cluster.random.bytes(count))
  }

  get membership(): Membership | null {
    const { groupId, groupInstanceId = null } = this.#context.options
    return this.#epoch <= joining
      ? null
      : { groupId, generationId: this.#epoch, memberId: this.#memberId, groupInstanceId }
  }

  run(): Promise<void> {
    this.#running ??= this.#live()
    return this.#running
  }

  rejoin(): void {
    this.#mustTell.topics = true
    this.#wake?.()
  }

  suspend(): void {
    this.#isSuspended = true
    // Heartbeats continue in the meantime.
    this.#releasing ??= this.#rebalancer
      .release()
      .catch(this.#context.fail)
      .then(() => {
        this.#isReleased = true
        this.#wake?.()
      })
  }

  resume(): void {
    if (!this.#isSuspended) return
    this.#isSuspended = false
    this.#wake?.()
  }

  async close(): Promise<void> {
    await this.#rebalancer.release()
    this.#isClosed = true
    this.#wake?.()
    // The last commit has had its time, so it only has to leave.
    await untilLeft(this.#cluster, this.#running, false)
  }

  async #live(): Promise<void> {
    while (!this.#isClosed) {
      if (this.#isReleased) {
        await this.#leave()
        this.#isReleased = false
        this.#releasing = null
      }
      if (this.#isSuspended && this.#releasing === null) {
        await this.#wait(null)
        continue
      }
      try {
        await this.#beat()
        if (this.#epoch !== joining && !this.#mustTell.topics && !this.#mustTell.owned)
          await this.#wait(this.#intervalMs)
      } catch (error) {
        if (this.#isClosed) break
        // The coordinator may have answered with new partitions.
        this.#mustTell = { topics: true, owned: true }
        await this.#backOff(error as Error)
      }
    }
    await this.#leave()
  }

  /** Waits before the next heartbeat. If retrying cannot help, leaves the group and throws. */
  async #backOff(error: Error): Promise<void> {
    if (isRetriable(error)) {
      logOf(this.#cluster).retrying(error)
      return this.#cluster.pause(retryBackoffMs)
    }
    this.#context.fail(error)
    if (faultOf(error) !== 'refusal') {
      await this.#leave()
      throw error
    }
    // Without heartbeats, this member would not learn that its partitions have other owners.
    this.#lose()
    await this.#wait(refusalBackoffMs)
  }

  /** Waits until something has changed, but not longer than `ms`. */
  async #wait(ms: number | null): Promise<void> {
    if (this.#isClosed) return
    const { promise, resolve } = Promise.withResolvers<void>()
    const timer = ms === null ? null : this.#cluster.clock.after(ms, resolve)
    this.#wake = resolve
    await promise
    timer?.cancel()
    this.#wake = null
  }

  async #beat(): Promise<void> {
    const { groupId, groupInstanceId = null, rackId = null, rebalanceTimeoutMs } = this.#context.options
    const topics = await this.#context.topics.names()
    const isJoining = this.#epoch === joining
    const tell = this.#mustTell
    this.#mustTell = { topics: false, owned: false }
    const isWhole = isJoining || (tell.topics && tell.owned)
    const answer = await this.#cluster.coordinator(
      'group',
      groupId,
      consumerGroupHeartbeat,
      {
        groupId,
        memberId: this.#memberId,
        memberEpoch: this.#epoch,
        instanceId: isWhole ? groupInstanceId : null,
        rackId: isWhole ? rackId : null,
        rebalanceTimeoutMs: isWhole ? rebalanceTimeoutMs : -1,
        subscribedTopicNames: isWhole || tell.topics ? topics : null,
        topicPartitions: isJoining ? [] : isWhole || tell.owned ? this.#owned : null,
      },
      ({ errorCode: code }) => code,
      { retryForMs: 0 },
    )
    const { errorCode: code, errorMessage, memberId, memberEpoch, heartbeatIntervalMs, assignment } = answer
    if (code === errorCode.UNKNOWN_MEMBER_ID || code === errorCode.FENCED_MEMBER_EPOCH) return this.#lose()
    // The group was deleted, or the whole cluster was recreated. Drop the assignment and rejoin, which
    // creates the group again.
    if (code === errorCode.GROUP_ID_NOT_FOUND && !isJoining) return this.#lose()
    if (code === errorCode.UNSUPPORTED_VERSION) throw unsupported()
    check(code, `membership in group ${groupId}`, errorMessage)
    if (memberId !== null) this.#memberId = memberId
    this.#epoch = memberEpoch
    this.#context.changes.notify()
    this.#intervalMs = Math.min(heartbeatIntervalMs, this.#context.options.heartbeatMs ?? heartbeatIntervalMs)
    if (assignment === null) return
    this.#target = assignment.topicPartitions
    void this.#reconcile().catch(this.#context.fail)
  }

  /**
   * Revokes and adds partitions until this member owns exactly its target assignment. Heartbeats continue in
   * the meantime.
   */
  async #reconcile(): Promise<void> {
    if (this.#isReconciling) return
    this.#isReconciling = true
    try {
      while (this.#target !== null && !this.#isClosed && this.#releasing === null)
        try {
          await this.#approach(this.#target)
        } catch (error) {
          if (!isRetriable(error) && faultOf(error) !== 'refusal') throw error
          if (!isRetriable(error)) this.#context.fail(error as Error)
          await this.#cluster.pause(isRetriable(error) ? retryBackoffMs : refusalBackoffMs)
        }
    } finally {
      this.#isReconciling = false
    }
  }

  async #approach(target: AssignedTopics): Promise<void> {
    const wanted = (await resolveAssignment(this.#cluster, this.#context.topics, target)).map(nameOf)
    const leaving = missing(this.#context.positions.owned, wanted)
    if (leaving.length > 0) await this.#rebalancer.release(leaving)
    if (this.#target !== target || this.#releasing !== null) return
    await this.#rebalancer.assign(wanted)
    if (this.#epoch === joining) this.#rebalancer.lose()
    if (this.#target !== target) return
    this.#target = null
    this.#owned = target
    this.#mustTell.owned = true
    this.#wake?.()
  }

  /** The group has removed this member: its partitions may already have other owners. */
  #lose(): void {
    this.#epoch = joining
    this.#target = null
    this.#owned = []
    this.#rebalancer.lose()
    this.#wake?.()
  }

  async #leave(): Promise<void> {
    const { groupId, groupInstanceId = null } = this.#context.options
    const epoch = this.#epoch
    this.#lose()
    if (epoch === joining || this.#cluster.isClosed) return
    const body = {
      groupId,
      memberId: this.#memberId,
      instanceId: groupInstanceId,
      memberEpoch: groupInstanceId === null ? leaving : pausing,
    }
    await sendLeave(this.#cluster, consumerGroupHeartbeat, body)
  }
}

function unsupported(): KafkaError {
  return new KafkaError(
    "these brokers lack the consumer protocol (KIP-848); leave out `protocol: 'consumer'` to join a classic group",
  )
}
